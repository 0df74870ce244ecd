#include "node/proxy/returning_clients.h"

#include <algorithm>

namespace holdfast::node {

void ReturningClients::expect(std::optional<uint64_t> subscribers) {
  *this = {};
  waiting_ = true;
  count_unknown_ = !subscribers;
  missing_ = subscribers.value_or(0);
}

void ReturningClients::subscriber_lost(uint64_t link) {
  if (lost_links_.size() < kMaxLostLinks) lost_links_.insert(link);
  ++missing_;
  if (!waiting_) quiet_ = {};
}

bool ReturningClients::resumed(bool subscriber, uint64_t former_link) {
  waiting_ = true;
  quiet_ = {};
  const bool awaited = lost_links_.erase(former_link) > 0 || subscriber;
  if (!awaited || missing_ == 0) return false;
  return --missing_ == 0;
}

void ReturningClients::pass(Nanos time, bool tls) {
  // No client can return while the node stalls, so a single stall must not end the wait.
  time = std::min<Nanos>(time, kQuiet / 2);
  quiet_ += time;
  if (waiting_) waited_ += time;
  const Millis patience = tls && missing_ > 0 ? kQuietWithTls : kQuiet;
  if (waiting_ ? quiet_ >= patience || waited_ >= kLongest : quiet_ >= kLongest) *this = {};
}

bool ReturningClients::delays(Sees sees) const {
  if (!waiting_ || sees == Sees::nothing) return false;
  return missing_ > 0 || sees == Sees::any_client || (sees == Sees::subscribers && count_unknown_);
}

}  // namespace holdfast::node
