// The message by which a primary that was told to stop asks a sentinel to have a replica take over first. The primary
// publishes it on kHelloChannel to its own subscribers, not to its replicas. redis-sentinel ignores it, because it does not
// have the eight fields of a hello. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "common/base/run_id.h"

namespace holdfast {

// `sentinel`: the one that is to order the failover. One is asked at a time, so that elections do not compete.
std::string format_resignation(const RunId& sentinel);
std::optional<RunId> parse_resignation(std::string_view text);

// A sentinel publishes this on the same channel if asking it again is pointless, so that the primary need not wait.
struct HandoverRefusal {
  RunId sentinel;
  bool paused = false;  // an operator has turned failovers off; otherwise the sentinel reaches no replica
};
std::string format_handover_refusal(const HandoverRefusal& refusal);
std::optional<HandoverRefusal> parse_handover_refusal(std::string_view text);

}  // namespace holdfast
