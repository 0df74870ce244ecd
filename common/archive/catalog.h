// Works out from the names of an archive's files which seconds can be restored, and which files each one needs. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "common/archive/file_names.h"
#include "common/archive/period.h"
#include "common/base/result.h"

namespace holdfast::archive {

// Consecutive seconds that can all be restored.
struct Span {
  PeriodName period;
  Second first = 0, last = 0;
};

// A second during which at least one FLUSHALL or FLUSHDB arrived.
struct ListedFlush {
  PeriodName period;
  Second time = 0;
};

// The writes that a failover discarded. `--branch` with this ID restores them.
struct AbandonedBranch {
  PeriodName period;
  RunId branch;
  Second last = 0;  // the newest second of that branch
};

// What a user wants to restore.
struct Moment {
  // Without `before_flush`, nothing means the newest second. With it, this selects the last flush up to that second.
  std::optional<Second> at{};
  bool before_flush = false;
  std::string branch{};  // "", or the beginning of a replication ID, of a period's ID or of an owner
};

// An entry of a segment's index: the last whole transaction that had arrived when that second began ends at this offset.
struct IndexEntry {
  Second time = 0;
  int64_t offset = 0;

  bool operator==(const IndexEntry&) const = default;
};

struct RestorePlan {
  PeriodName period;
  Base base;
  // The segments to replay after the base, in order, each up to the offset `limit`. The last one holds the moment.
  struct Piece {
    Segment segment;
    int64_t limit = 0;
  };
  std::vector<Piece> pieces;
  Second time = 0;  // the second to restore, or with `before_flush` the one during which the flush arrived
  bool before_flush = false;

  // Returns the offset at which the replay stops, given the index of the last piece.
  int64_t target(std::span<const IndexEntry> index) const;
  Second as_of() const;  // Returns the last second up to `time` whose writes the archiver received as they happened.
};

class Catalog {
 public:
  // Ignores the files that do not belong to an archive, and those of other groups unless `group` is empty.
  explicit Catalog(std::vector<StoredFile> files, const std::string& group = "");

  const std::vector<Period>& periods() const { return periods_; }  // the oldest first
  size_t later_formats() const { return later_formats_; }  // the number of periods that this version cannot read

  // These are sorted by time.
  std::vector<Span> spans() const;
  std::vector<ListedFlush> flushes() const;  // only those before which the data can be restored
  std::vector<AbandonedBranch> abandoned_branches() const;

  // An error is a complete message, with the nearest times that work, or the values for --branch.
  Result<RestorePlan> plan(const Moment& moment) const;

  // Returns the files whose absence the others reveal.
  std::vector<DamagedFile> missing_files() const;
  // Two groups with one name may share a location, as production and staging do. They are rivals if they were recorded at
  // the same time, and plan() then needs a branch. This leaves out the rivals of one owner, but not a lost group before it.
  void drop_rivals_of(const std::string& owner);
  // Continues as if this file were missing.
  void forget(const std::string& path);

 private:
  std::vector<Period> periods_;
  size_t later_formats_ = 0;
};

}  // namespace holdfast::archive
