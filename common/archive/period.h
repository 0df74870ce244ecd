// The files of one period, and the lines of history that its segments form. Pure.
//
// A segment normally begins at the offset where the previous one ended. After a failover it may begin earlier, because the
// new primary never received the last writes of the old one. Those bytes are then abandoned, with any base among them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "common/archive/file_names.h"

namespace holdfast::archive {

// While the archiver is disconnected, it cannot tell when the writes happen. Such seconds restore to the data that it had
// before, but only if it was back within this time. Otherwise they are a gap.
inline constexpr Second kLongestAbsence = 60;

struct Base {
  BaseName name;
  StoredFile file;
};

struct Segment {
  SegmentName name;
  StoredFile file;
};

struct Period {
  PeriodName name;
  std::vector<Base> bases;        // by offset
  std::vector<Segment> segments;  // by number
};

// Consecutive segments of a period, as the history of the last one. It refers to the period, which must not change.
class Lineage {
 public:
  Lineage(const Period& period, std::span<const Segment> segments);
  // Returns one lineage for each run of segments in which none is missing.
  static std::vector<Lineage> all_of(const Period& period);

  struct Step {
    const Segment* segment = nullptr;
    int64_t limit = 0;           // The history leaves the segment here. An abandoned one has a limit before its start.
    Second first = 0, last = 0;  // the seconds that it restores; none if first > last
    const Base* base = nullptr;  // the newest one before it; null if its seconds cannot be restored
    size_t needs_from = 0;       // the first step that must be kept with that base

    bool restorable() const { return base != nullptr && first <= last; }
  };

  const Period& period() const { return *period_; }
  std::span<const Segment> segments() const { return segments_; }
  const std::vector<Step>& steps() const { return steps_; }
  bool has_branch(const RunId& branch) const;

 private:
  void assign_bases();

  const Period* period_;
  std::span<const Segment> segments_;
  std::vector<Step> steps_;
};

}  // namespace holdfast::archive
