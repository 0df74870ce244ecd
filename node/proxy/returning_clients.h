// Decides which requests wait while the proxies resume their clients. Without it, PUBLISH or PUBSUB NUMSUB would miss
// subscribers that have never been disconnected. Pure.
//
// A client may never return, so the wait ends once no link has been resumed for kQuiet, and after kLongest in any case.
#pragma once

#include <cstdint>
#include <optional>
#include <unordered_set>

#include "common/time/clock.h"

namespace holdfast::node {

class ReturningClients {
 public:
  static constexpr Millis kQuiet{500};
  static constexpr Seconds kQuietWithTls{2};  // while subscribers are missing, whose handshakes may be queued
  static constexpr Seconds kLongest{5};

  // What a request observes of other clients.
  enum class Sees : uint8_t { nothing, maybe_subscribers, subscribers, any_client };

  // Reports how many subscribers the links of the previous primary had, if that is known.
  void expect(std::optional<uint64_t> subscribers);
  // A subscriber's link has broken. Its proxy may be gone, so no request waits for it unless links are resumed.
  void subscriber_lost(uint64_t link);
  // Returns whether this client was the last missing subscriber. It can return without subscriptions if the reply to its
  // SUBSCRIBE was lost.
  bool resumed(bool subscriber, uint64_t former_link = 0);
  // Reports time during which the proxies could resume their clients.
  void pass(Nanos time, bool tls = false);

  bool waiting() const { return waiting_; }
  bool delays(Sees sees) const;
  uint64_t awaited_subscribers() const { return waiting_ ? missing_ : 0; }

 private:
  static constexpr size_t kMaxLostLinks = 10'000;

  bool waiting_ = false;
  bool count_unknown_ = false;
  uint64_t missing_ = 0;  // subscribers
  std::unordered_set<uint64_t> lost_links_;
  Nanos quiet_{0}, waited_{0};
};

}  // namespace holdfast::node
