// What a replica in strict mode knows to be committed, of the stream that it has executed. Replies that show anything beyond
// that wait until a marker of the primary covers it. Pure.
//
// Offsets are those of the replication stream. One object for each history: a full resync begins with a new one. See
// docs/internals/strict-mode.md.
#pragma once

#include <algorithm>
#include <cstdint>

#include "common/time/clock.h"

namespace holdfast::node {

class KnownCommit {
 public:
  static constexpr Seconds kStall{1};

  // Nothing is known of the data, which ends at `end`.
  KnownCommit(int64_t end, Instant now) : end_(end), since_(now) {}

  // The last write that was executed ends here.
  void executed(int64_t offset, Instant now) {
    if (!behind()) since_ = now;
    if (offset > end_) end_ = offset;
  }
  // A marker says that the stream is committed up to here; 0: nothing is so far. Returns whether that is news.
  bool committed(int64_t offset, Instant now) {
    if (offset <= 0 || offset <= committed_) return false;
    committed_ = offset;
    since_ = now;
    return true;
  }
  // This process has not run for so long, or has executed one command.
  void stood_still(Nanos lost, Instant now) { since_ = std::min(since_ + lost, now); }

  int64_t end() const { return end_; }
  bool knows_any() const { return committed_ >= 0; }
  bool behind() const { return committed_ < end_; }
  // Returns when to give up the clients that wait, unless there is news; Instant::max() if all is committed.
  Instant stalls_at() const { return behind() ? since_ + kStall : Instant::max(); }

 private:
  int64_t end_;
  int64_t committed_ = -1;
  Instant since_;  // the last news, or the first write behind it
};

}  // namespace holdfast::node
