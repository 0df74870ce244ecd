// Ends one client of a proxy that is stopping, so that the client gets the reply to every request that was executed. Its
// library can then send the other requests to another proxy. Pure.
//
// The proxy first stops forwarding the client's input, then waits for the outstanding replies, and closes the connection
// once they have been delivered.
#pragma once

#include <cstddef>
#include <optional>

#include "common/time/clock.h"
#include "sentinel/proxy/core/proxied_client.h"

namespace holdfast::sentinel::proxy {

class Drain {
 public:
  static constexpr Seconds kIdle{1};   // a client that has been silent for this long is not about to finish its work
  static constexpr Seconds kGrace{2};  // active clients are served for this long, so that short-lived ones can leave
  // After this time, forwarding stops even within a request or a transaction, and blocking commands are cancelled.
  static constexpr Seconds kLimit{4};
  // The proxy gives up on a client that has read nothing for kStalled, once its last reply is kUnread old.
  static constexpr Seconds kStalled{5}, kUnread{20};

  explicit Drain(Instant began) : began_(began) {}

  // Call it after serving the client, and regularly. `more_input`: the client has sent bytes that are still unread.
  void advance(ProxiedClient& client, bool more_input, Instant now);

  // Input must still be read after forwarding has stopped. A client may not read its replies until it has sent a whole
  // pipeline, and closing a socket with unread input resets the connection.
  bool discards_input() const { return stopped_; }
  void input_discarded(Instant now) { discarded_at_ = now; }

  // Returns whether to close the socket of an ended client, whose host has yet to receive `undelivered` bytes. Input that
  // arrives after the close causes a reset, at which libraries drop the replies that they have not read.
  bool may_close(size_t undelivered, Instant now);

 private:
  void advance_relayed(ProxiedClient& client, bool more_input, Instant now);

  Instant began_;
  Instant active_at_, discarded_at_;
  bool stopped_ = false;
  std::optional<size_t> undelivered_;
  Instant delivered_at_;  // when undelivered_ last changed
};

}  // namespace holdfast::sentinel::proxy
