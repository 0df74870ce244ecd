// Files contain no Pub/Sub messages, so a node that has restarted cannot tell by itself whether a subscriber has missed
// any. The primary therefore records when a period without messages begins and ends. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "common/quorum/history.h"

namespace holdfast::node {

class QuietPeriod {
 public:
  // A period ends with its replication ID, because the next primary may be of a version that would not record the end.
  bool lasts_in(const RunId& id) const { return begin_ && begin_->id == id; }
  void begin(const HistoryPosition& since) { begin_ = since; }
  void end() { begin_.reset(); }

  // Returns the offset from which data that was loaded up to `present` is known to have had no messages. `former` is the
  // previous replication ID with the last offset that both share.
  int64_t since(const HistoryPosition& present, const HistoryPosition& former) const;

  std::string text() const;          // the body of a record
  void load(std::string_view text);  // An empty or malformed text ends the period.

 private:
  std::optional<HistoryPosition> begin_;
};

}  // namespace holdfast::node
