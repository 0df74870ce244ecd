// Decides which requests wait while the proxies resume their clients. Without it, PUBLISH or PUBSUB NUMSUB would miss
// subscribers that have never been disconnected. Pure.
//
// A client may never return, so the wait ends once no link has been resumed for kQuiet, and after kLongest in any case.
#pragma once

#include <cstdint>
#include <optional>

#include "common/time/clock.h"

namespace holdfast::node {

class ReturningClients {
 public:
  static constexpr Millis kQuiet{500};
  static constexpr Seconds kLongest{5};

  // What a request observes of other clients.
  enum class Sees : uint8_t { nothing, maybe_subscribers, subscribers, any_client };

  // Reports how many subscribers the links of the previous primary had, if that is known.
  void expect(std::optional<uint64_t> subscribers);
  // A subscriber's link has closed. The client has probably left, so no request waits for it unless links are resumed.
  void subscriber_lost();
  // Returns whether this client was the last missing subscriber.
  bool resumed(bool subscriber);
  // Reports time during which the proxies could resume their clients.
  void pass(Nanos time);

  bool waiting() const { return waiting_; }
  bool delays(Sees sees) const;
  uint64_t awaited_subscribers() const { return waiting_ ? missing_ : 0; }

 private:
  bool waiting_ = false;
  bool count_unknown_ = false;
  uint64_t missing_ = 0;  // subscribers
  Nanos quiet_{0}, waited_{0};
};

}  // namespace holdfast::node
