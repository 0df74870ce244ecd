// What must hold in a group in strict mode, by an account of its own of what nodes and sentinels have done.
//
// The promise: what a primary has called committed begins the data of each later epoch. It takes several faults at the right
// moments to break that, so the rules that it follows from are checked one by one as well:
//   - a copy keeps its promise and all that it has counted for, on disk if it would survive its process;
//   - enough voters have counted for what is committed, and so have enough of a list that is published;
//   - a record comes into force when a majority of its keepers has saved it, and no keeper goes back to an older one;
//   - an epoch has one primary and the voters of the newest record, enough of which were fenced no further than the primary.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "common/quorum/group_record.h"

namespace holdfast::simulation {

class StrictNode;

class Invariants {
 public:
  explicit Invariants(std::function<void(const std::string&)> fail) : fail_(std::move(fail)) {}

  // --- Copies.
  void check_copy(const StrictNode& node);
  void fenced(const RunId& copy, uint64_t epoch, const DataPosition& at);
  void counts(const RunId& copy, const DataPosition& up_to);

  // --- Primaries.
  // `at`: where the leader believes the primary to be. To be called before the marker is appended.
  void begins(const StrictNode& primary, const GroupRecord& record, const DataPosition& at);
  void commits(const StrictNode& primary, int64_t entries);
  void publishes(const StrictNode& primary);
  void in_force(const GroupRecord& record);
  void check_in_the_end(const StrictNode& primary);

  // --- Keepers.
  void saved(const RunId& sentinel, const GroupRecord& record);
  void tells(const RunId& sentinel, const GroupRecord& record);

 private:
  struct Copy {
    uint64_t promised = 0;
    DataPosition counted;
    std::map<uint64_t, DataPosition> fenced;  // by epoch
  };
  struct Epoch {
    std::vector<uint64_t> began_with, committed;
  };
  struct Saved {
    GroupRecord record;
    std::set<RunId> by;
  };
  using Version = std::pair<uint64_t, uint64_t>;

  bool has_majority(const GroupRecord& record) const;
  bool continues_newest(const GroupRecord& record) const;
  void check_held(const StrictNode& primary, const GroupRecord& record, int64_t entries);

  std::function<void(const std::string&)> fail_;
  std::map<RunId, Copy> copies_;
  std::map<uint64_t, Epoch> epochs_;
  std::map<Version, Saved> records_;
  std::map<RunId, Version> newest_;  // that a sentinel has saved
};

}  // namespace holdfast::simulation
