// The state of one connection to an instance: outstanding requests, and when the instance last answered. There is one
// for each instance and kind of link; `last_ok` and `last_reply` outlive reconnects.
#pragma once

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "sentinel/model/actions.h"
#include "sentinel/model/types.h"

namespace holdfast::sentinel {

// Before any Instant in use, and far enough from the type's end for arithmetic.
inline constexpr Instant kLongAgo = Instant(-std::chrono::hours(24 * 365));
inline constexpr Instant kNever = Instant::max();

struct PendingRequest {
  RequestId id = 0;
  Request::Kind kind = Request::Kind::ping;
  uint32_t primary = 0;  // whose business it is, on a link shared by several primaries
  Epoch epoch;           // of a vote request: the election; 0 where only the state was asked
  Instant sent;
  Instant awaited_since = sent;  // Timeouts count from here. It moves forward when this process stalls.
};

struct Link {
  enum class State : uint8_t { down, connecting, up };

  LinkKind kind = LinkKind::command;
  State state = State::down;
  LinkId id = 0;
  Instant connect_started;
  bool shakes_hands = false;     // this attempt has come as far as the TLS handshake
  int abandoned_handshakes = 0;  // since it was last up
  Instant retry_at;              // not tried again before
  std::string local_ip;
  std::optional<Instant> closed_by_order;  // about then: an order to a node closes its clients' connections, ours too
  std::vector<PendingRequest> pending;

  // Since when it owes a good answer, on this connection or earlier ones: since it was asked first, or, if it has closed
  // the connection, since its last one. Nothing: it owes none.
  std::optional<Instant> silent_since;
  Instant busy_at = kLongAgo;      // when the node last reported that commands keep it from replying here
  uint64_t progress = 0;           // from that report
  Instant progress_at = kLongAgo;  // when it last changed
  RequestId last_answered = 0;
  bool has_answered = false;                  // on this connection
  std::optional<Instant> ping_pending_since;  // the oldest PING without an answer
  Instant last_ping_sent;     // a PING, or another request whose answer shows as well that the node lives
  bool stood_in = false;      // another request has stood for a PING since the last one
  bool ping_refused = false;  // the last PING was answered by none of the acceptable replies
  Instant last_ok;            // last acceptable reply to one of these (see failure_detector.h)
  Instant last_reply;         // last reply to one of these; to a PING, of any kind
  Instant last_activity;      // of a pubsub link: the last message seen
  std::optional<Nanos> round_trip;

  bool up() const { return state == State::up; }

  void reset(Instant now) {  // a new instance: it has down-after from now to answer
    last_ok = last_reply = last_activity = now;
    silent_since = now;
    last_ping_sent = Instant{};
    ping_pending_since = std::nullopt;
  }

  // A PING, or a request that stands for one, was sent.
  void asked(Instant now) {
    if (!silent_since) silent_since = now;
  }
  // The instance has given a good answer. It owes one still for what was sent since.
  void answered(Instant now) {
    last_ok = now;
    has_answered = true;
    silent_since.reset();
    for (const PendingRequest& later : pending) {
      if (later.id < last_answered) continue;
      const bool shows_life = later.kind == Request::Kind::ping || later.kind == Request::Kind::info ||
                              later.kind == Request::Kind::publish_hello;
      if (shows_life) return asked(later.awaited_since);
    }
  }

  // Removes the request from the list and returns it. Also removes earlier ones of the same kind about the same
  // primary: their replies are lost. (That cannot happen on a TCP connection, but does in the simulator.) Replies about
  // different primaries may overtake each other, because requests that wait for a save leave later.
  std::optional<PendingRequest> take(RequestId request) {
    const auto found = std::find_if(pending.begin(), pending.end(), [&](const auto& p) { return p.id == request; });
    if (found == pending.end()) return std::nullopt;
    const PendingRequest taken = *found;
    last_answered = request;
    std::erase_if(pending, [&](const auto& p) {
      return p.id == request || (p.kind == taken.kind && p.primary == taken.primary && p.id < request);
    });
    return taken;
  }

  // The request was not sent after all.
  void drop(RequestId request) {
    std::erase_if(pending, [&](const auto& p) { return p.id == request; });
  }

  // This process was stalled for `by`. The peer's answers were waiting meanwhile, so the time does not count as
  // silence. An instance that is already down stays down until it answers.
  void excuse(Nanos by, Instant now, bool is_down) {
    const auto later = [&](Instant t) { return std::min(t + by, now); };
    last_ok = later(last_ok);
    last_activity = later(last_activity);
    connect_started = later(connect_started);
    if (ping_pending_since) ping_pending_since = later(*ping_pending_since);
    for (PendingRequest& request : pending) request.awaited_since = later(request.awaited_since);
    if (is_down) return;
    busy_at = later(busy_at);
    progress_at = later(progress_at);
    if (silent_since) silent_since = later(*silent_since);
  }
};

}  // namespace holdfast::sentinel
