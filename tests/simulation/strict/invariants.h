// What must hold in a group in strict mode, checked against an independent account of what nodes and sentinels have done.
//
// The guarantee: only committed writes are acknowledged or readable on replicas, and the dataset of each later epoch
// begins with them. Breaking that takes several faults at the right moments, so the rules behind it are checked too:
//   - A voter keeps its promise and all that it has acknowledged, on disk if its voter ID would survive a crash.
//   - Enough voters have acknowledged what is committed, in the record that is in force and in one that is published.
//   - A write that changed nothing is acknowledged only if no later epoch had committed anything before it.
//   - The only voter of a group would survive a power failure.
//   - A record comes into force once a majority of its keepers has saved it, and no keeper returns to an older one.
//   - An epoch has one primary and the voters of the newest record. Enough of them were fenced at or before the
//     primary's position.
//   - A rebuild fences every voter of the newest record. A voter keeps its generation and the records that it published.
//   - The first record, a recovery's, and one that accepts a loss name only voters that have the primary's data.
//   - A committed write is lost only if a voter lost it in a crash, and only after a node has reported a possible loss,
//     or if an operator accepts a loss.
//   - A recovery fences every voter that has files, or its stand-in, unless a stand-in has been back for newest-data-timeout.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "common/quorum/group_record.h"
#include "common/time/clock.h"
#include "tests/simulation/node/dataset.h"

namespace holdfast::simulation {

class HoldfastNode;

class Invariants {
 public:
  Invariants(Millis down_after, Millis newest_data_timeout, std::function<void(const std::string&)> fail)
      : longest_unnoticed_(down_after + Seconds(2)),
        newest_data_timeout_(newest_data_timeout),
        fail_(std::move(fail)) {}

  // --- Copies.
  void check_copy(const HoldfastNode& node);
  void fenced(const RunId& copy, uint64_t epoch, const DataPosition& at);
  void counts(const RunId& copy, const HoldfastNode& primary, int64_t offset);
  // The node has crashed with `before` in memory, and has lost its vote.
  void forfeits(const Dataset& before, const Dataset& on_disk);
  bool is_forfeited(uint64_t write) const { return forfeited_.contains({0, write}); }
  // The node has restarted from its own files, and had this voter ID before.
  void restarted(const HoldfastNode& node, const RunId& before);
  void reports(const HoldfastNode& node);  // Call this when it has been fenced.
  void wiped(const RunId& copy) { copies_[copy].is_wiped = true; }
  uint64_t recoveries() const { return recoveries_; }

  // --- Primaries.
  // Call before the marker is added to the dataset. The primary was at `position`, and its leader believed it to be `at`.
  // `is_newest_of_all` means that every node is running, and none has newer data.
  void begins(const HoldfastNode& primary, const DataPosition& position, const GroupRecord& record,
              const DataPosition& at, bool is_newest_of_all);
  void commits(const HoldfastNode& primary, int64_t offset);
  void publishes(const HoldfastNode& primary);
  void in_force(const GroupRecord& record);
  void check_in_the_end(const HoldfastNode& primary);

  // --- Clients.
  void acknowledges(const HoldfastNode& node, size_t index, const Entry& write);
  uint64_t newest_epoch_with_commits() const;
  // The primary of `epoch` acknowledges a write that changed nothing. The function above returned `newest` when it came.
  void confirms(const HoldfastNode& node, uint64_t epoch, uint64_t newest);
  void allows_reads(const HoldfastNode& replica, int64_t offset);

  // --- Keepers.
  void saved(const RunId& sentinel, const GroupRecord& record);
  // An operator has switched the mode off and on, so the next record need not continue one.
  void allow_founding() { founds_ = true; }
  // After ACCEPT-LOSS, neither does the next generation. The caller must check which writes its primary has.
  void accept_loss() { accepts_loss_ = true; }
  void tells(const RunId& keeper, const GroupRecord& record);

 private:
  struct Copy {
    uint64_t promised = 0, generation = 0;
    std::optional<GroupRecord> published;
    DataPosition counted;
    DataPosition owed;  // the last entry in that; a restart may go back over the repeated markers after it
    std::map<uint64_t, DataPosition> fenced;  // by epoch
    std::set<RunId> former_ids;               // of the same files
    Instant started_at{}, seen_at{};
    bool is_wiped = false;
  };
  struct Epoch {
    Dataset began_with, committed;
    int64_t committed_offset = 0;
    bool is_lost = false;  // A later primary has none of its entries.
  };
  struct Saved {
    GroupRecord record;
    std::set<RunId> by;
  };
  using Version = std::tuple<uint64_t, uint64_t, uint64_t>;
  static Version version_of(const GroupRecord& record) { return {record.generation, record.epoch, record.version}; }

  static std::pair<uint64_t, uint64_t> key_of(const Entry& entry) {
    return {entry.write == 0 ? entry.epoch : 0, entry.write};
  }

  bool is_committed(size_t index, const Entry& entry) const;
  bool has_majority(const GroupRecord& record) const;
  bool has_committed(const Dataset& data, const Dataset& committed) const;
  bool is_recovery_of(const GroupRecord& record, const GroupRecord& former);
  std::vector<const GroupRecord*> predecessors_of(const GroupRecord& record) const;
  bool has_waited_for(const GroupRecord& former, uint64_t epoch, Instant now);
  void check_recovery(const GroupRecord& record, const DataPosition& position);
  void check_voters(const GroupRecord& record, const DataPosition& position, bool is_newest_of_all, Instant now);
  void check_held(const HoldfastNode& primary, const GroupRecord& record, int64_t offset);

  const Millis longest_unnoticed_;  // down-after-milliseconds, and a ping period before and after it
  const Millis newest_data_timeout_;
  std::function<void(const std::string&)> fail_;
  std::map<RunId, Copy> copies_;
  std::map<uint64_t, Epoch> epochs_;
  std::map<Version, Saved> records_;
  std::map<RunId, Version> newest_;  // that a keeper has saved
  bool founds_ = true, accepts_loss_ = false;
  std::set<std::pair<uint64_t, uint64_t>> forfeited_;  // see key_of()
  uint64_t reported_loss_ = 0;                         // the highest epoch that a node has named
  uint64_t generation_ = 0;                            // the highest in which an epoch has begun
  uint64_t recoveries_ = 0;
};

}  // namespace holdfast::simulation
