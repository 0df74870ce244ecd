// How a node reports to the proxies which request keeps its executor from serving, and how a proxy then makes the next
// primary reject that request. Pure.
//
// After +OK, a connection that has sent PROXY WATCH receives notices as RESP3 pushes of simple strings:
//   running|ended|crashed <tag> <position> <milliseconds> [grew]
// A rejection precedes the replayed notes, as PROXY REJECT <position> (named) or PROXY SUSPECT <position>.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "common/resp/reply.h"
#include "common/time/clock.h"

namespace holdfast::link {

struct RunningNotice {
  uint64_t tag = 0;       // of the link, from its welcome
  uint64_t position = 0;  // at which the request begins in the client's input
  Millis duration{0};     // it has been running for at least this long
  bool crashed = false;   // the node has crashed while executing it
  bool ended = false;     // it is no longer running
  bool grew = false;      // the node's memory has grown considerably while it was running

  bool operator==(const RunningNotice&) const = default;
};
std::string text_of(const RunningNotice& notice);  // a RESP3 push
std::optional<RunningNotice> parse_running_notice(const resp::Reply& push);

// A note that the proxy adds itself.
struct Rejection {
  enum class Kind : uint8_t {
    named,      // the request that begins at the position
    suspected,  // the requests that end at or before the position, except for quick ones
  };
  Kind kind = Kind::named;
  uint64_t position = 0;

  // A `quick` request takes constant time, so it is unlikely to have taken down a primary.
  bool covers(uint64_t begin, uint64_t bytes, bool quick) const {
    return kind == Kind::named ? begin == position : !quick && begin + bytes <= position;
  }
};
std::string text_of(const Rejection& rejection);  // an inline command
std::optional<Rejection> parse_rejection(std::span<const std::string_view> args);

}  // namespace holdfast::link
