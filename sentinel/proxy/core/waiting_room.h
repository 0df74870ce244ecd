// Decides which of the clients without a link may try to get one, and when. Pure.
//
// While the primary does not serve, only one client tries at a time, so that thousands of them cost no more than one.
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
  static constexpr Millis kRetryPause{20};

  using ClientId = uint64_t;
  using Ticket = std::pair<bool, uint64_t>;

  explicit WaitingRoom(Instant now) : down_since_(now) {}

  // `urgent` clients, which wait for a reply, go first.
  Ticket enter(ClientId client, bool urgent);
  void leave(const Ticket& ticket) { waiting_.erase(ticket); }

  // Returns a client that may begin an attempt now, and takes it out of the room. Each attempt must be reported.
  std::optional<ClientId> admit(Instant now);
  enum class Outcome : uint8_t {
    served,     // the primary has answered as a primary
    failed,     // it is unreachable or does not serve
    abandoned,  // the attempt says nothing about it
  };
  void attempt_ended(Outcome outcome, Instant now);
  void primary_changed() { next_attempt_ = {}; }

  // Returns when admit() should be called again even if nothing happens.
  std::optional<Instant> deadline() const;
  // Returns since when no attempt has succeeded; nothing while the primary serves.
  const std::optional<Instant>& down_since() const { return down_since_; }

  void describe(Fields& field);  // see saved_state.cc

 private:
  std::map<Ticket, ClientId> waiting_;
  uint64_t tickets_ = 0;
  size_t attempts_ = 0;
  std::optional<Instant> down_since_;
  Instant next_attempt_;
};

}  // namespace holdfast::sentinel::proxy
