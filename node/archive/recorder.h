// Divides the replication stream into segments and periods, and decides when another base is due. Pure, apart from the
// spool's files.
//
// After an error the recorder is disconnected, and is back at the last complete segment.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "node/archive/spool.h"
#include "node/archive/stream_clock.h"
#include "node/archive/transaction_scanner.h"

namespace holdfast::node {

class Recorder {
 public:
  using Second = archive::Second;

  struct Limits {
    Second with_write = 10, idle = 300;  // how long a segment stays open
    Second after_flush = 3600;           // For this long, an idle segment is treated like one with a write.
    int64_t segment_bytes = int64_t{64} << 20;
    size_t held_bytes = size_t{1} << 20;  // of an incomplete transaction
    Second base_age = 86'400;
    int64_t bytes_after_base = int64_t{1} << 30;
  };

  Recorder(Spool& spool, Limits limits) : spool_(spool), limits_(limits) {}

  // Returns where the stream must continue, or nothing if a new period has to begin.
  std::optional<HistoryPosition> position(Second now) const;
  // Returns whether it is too early to connect, because the last segment has claimed the coming second.
  bool rests(Second now) const;

  // Call it with the offset that a node has just reported.
  void observe(const HistoryPosition& reported, Second now) { clock_.observe(reported, now); }
  // Returns by how many seconds the received stream is behind the group.
  Second lag(Second now) const { return open_ ? now - open_->name.end : 0; }

  // Begins a period, once the payload of a full sync is in the spool. The stream follows.
  Result<> begin_period(const archive::PeriodName& period, const HistoryPosition& at, Second now);
  // Continues the period after a partial resync. `at` is before position() if the new primary is missing writes.
  void resume(const HistoryPosition& at, Second now);
  Result<> feed(std::string_view bytes, Second now);
  Result<> tick(Second now);  // Call it several times a second.
  Result<> disconnect(Second now);
  bool connected() const { return open_.has_value(); }

  bool wants_base(Second now) const;
  void forget_base() { base_lost_ = true; }  // The store has lost a file that the newest seconds need.
  // Adds the payload of another full sync to the period. It must come from the node that sends the stream.
  Result<> add_base(const HistoryPosition& at, Second time);

 private:
  struct OpenSegment {
    archive::SegmentName name;  // `end` is the second that the stream has reached
    std::vector<archive::IndexEntry> index{};
    bool has_write = false;
    bool within_transaction = false;  // The file has the beginning of a transaction that was too long to hold back.
  };

  void open_segment(const HistoryPosition& at, Second begin);
  StreamClock::Reading read_clock(Second now) { return clock_.read({open_->name.branch, scanner_.offset()}, now); }
  Result<> move_to(Second time, Second now);
  Result<> take(std::string_view bytes);
  void advance(Second to);
  bool due() const;
  Result<> append(std::string_view bytes, size_t incomplete);
  Result<> complete_segment();
  Result<> unless_failed(Result<> result);

  Spool& spool_;
  const Limits limits_;
  Recording recording_;
  std::optional<OpenSegment> open_;
  TransactionScanner scanner_{0};
  StreamClock clock_;
  std::string held_;  // an incomplete transaction, which may belong to the next segment
  Second last_flush_ = INT32_MIN;
  bool base_lost_ = false, malformed_ = false;
};

}  // namespace holdfast::node
