// Decides which of the clients without a link may try to get one, and when. Pure.
//
// While the primary does not serve, only one client tries at a time, so that thousands of them cost no more than one.
// Concurrent TLS handshakes share a CPU and end together, so too many of them would all time out, again and again. Their
// number therefore starts low, and grows only while they are quick.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <utility>

#include "common/time/clock.h"

namespace holdfast::sentinel::proxy {

class Fields;

class WaitingRoom {
 public:
  static constexpr size_t kMaxAttempts = 256;  // at once, which a node's accept queue can take
  static constexpr size_t kMinHandshakes = 4;
  static constexpr Millis kQuickHandshake{250};  // beyond the fastest one
  static constexpr Millis kDistantHandshake{750};
  static constexpr Millis kRetryPause{20};

  using ClientId = uint64_t;
  enum class Priority : uint8_t { urgent, subscriber, idle };
  using Ticket = std::pair<Priority, uint64_t>;

  explicit WaitingRoom(Instant now, bool encrypted = false)
      : min_attempts_(encrypted ? kMinHandshakes : kMaxAttempts), down_since_(now) {}

  // `urgent` clients, which wait for a reply, go first. Subscribers follow, because publishers wait for them.
  Ticket enter(ClientId client, bool urgent, bool subscriber = false);
  void make_urgent(Ticket& ticket);
  void leave(const Ticket& ticket) { waiting_.erase(ticket); }

  // Returns a client that may begin an attempt now, and takes it out of the room. Each attempt must be reported.
  std::optional<ClientId> admit(Instant now);
  void connected(Nanos duration);  // including the handshake
  enum class Outcome : uint8_t {
    served,       // the primary has answered as a primary
    failed,       // it does not serve, or the connection has broken
    refused,      // its host has refused the connection, so its process has ended
    unreachable,  // its host has not responded
    abandoned,    // the attempt says nothing about it
  };
  void attempt_ended(Outcome outcome, Instant now);
  void primary_changed();

  // Returns when admit() should be called again even if nothing happens.
  std::optional<Instant> deadline() const;
  // Returns since when no attempt has succeeded; nothing while the primary serves.
  const std::optional<Instant>& down_since() const { return down_since_; }
  bool has_queue() const { return !waiting_.empty(); }
  bool keeps_clients_waiting() const { return down_since_ || attempts_ > 0 || !waiting_.empty(); }
  // Returns whether the primary's host does not respond, and a direct connection to it would still be open.
  bool is_unreachable() const { return unreachable_ && !refused_; }

  void describe(Fields& field);  // see saved_state.cc

 private:
  std::map<Ticket, ClientId> waiting_;
  uint64_t tickets_ = 0;
  size_t attempts_ = 0;
  size_t min_attempts_, allowed_attempts_ = min_attempts_;
  Nanos fastest_ = kDistantHandshake;  // of the connections to this node, which allows for a distant one
  std::optional<Instant> down_since_;
  bool refused_ = false;      // any attempt since then
  bool unreachable_ = false;  // in the last attempt
  Instant next_attempt_;
};

}  // namespace holdfast::sentinel::proxy
