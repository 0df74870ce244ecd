#include "node/engine/active_expiry.h"

#include <algorithm>

#include "node/engine/blocking.h"
#include "node/engine/local_expiries.h"
#include "node/engine/node.h"
#include "node/engine/site_data.h"
#include "node/engine/statistics.h"

namespace holdfast::node {

namespace {

// How many of a writable replica's own keys to check at each tick.
constexpr size_t kLocalExpirySlice = 64;
// How many expired fields of hashes to remove between two looks at the clock.
constexpr size_t kElementsAtOnce = 64;
// How long each tick may spend on the producer state of streams.
constexpr Micros kProducerCleanupTime{500};

WallTime expiry_time(const Node& node) {
  const WallTime wall = node.clock().wall_now();
  return node.site().has_state ? node.site().data->time_at(wall) : wall;
}

}  // namespace

// Returns whether keys may expire now. They may not in the middle of a transaction or of a long script, during which
// the event loop may run.
bool ActiveExpiry::allowed() const {
  return enabled_ && !node_.loading() && !node_.is_replica() &&
         node_.server().paused() == server::Server::Pause::none && !node_.in_transaction();
}

// Removes expired keys that clients wrote on a replica itself: the primary will never send a DEL for them.
void ActiveExpiry::expire_own_keys() {
  if (!node_.is_replica()) return node_.local_expiries().clear();
  if (!enabled_ || node_.loading() || node_.in_transaction() || node_.local_expiries().size() == 0) return;
  node_.local_expiries().expire(node_.keys(), node_.clock().wall_now(), kLocalExpirySlice);
  node_.pass_on_removals();
}

// Frees the idempotent IDs of streams that have expired. Nothing is propagated, so replicas do this for themselves.
void ActiveExpiry::clean_up_producers() {
  if (node_.loading() || node_.in_transaction()) return;
  const int64_t now_ms = to_unix_ms(node_.clock().wall_now());
  const Instant until = node_.clock().now() + kProducerCleanupTime;
  while (node_.keys().clean_up_producers(now_ms) && node_.clock().now() < until) {
  }
}

void ActiveExpiry::begin() {
  expire_own_keys();
  clean_up_producers();
  if (!allowed()) return;
  if (!running()) time_spent_ = Nanos(0);
  Keyspace& keys = node_.keys();
  cycle_.begin(keys, node_.config().hz);
  keys.begin(expiry_time(node_), ExpiryMode::remove);
  elements_due_ = keys.elements_due();
}

bool ActiveExpiry::slice(Instant until) {
  Keyspace& keys = node_.keys();
  if (!allowed()) {
    cycle_.stop(keys, false);
    elements_due_ = false;
  }
  if (!running()) return false;
  const NodeConfig& config = node_.config();
  const Instant start = node_.clock().now();
  Instant now = start;
  keys.begin(expiry_time(node_), ExpiryMode::remove);
  const auto out_of_time = [&] {
    node_.pass_on_removals();
    now = node_.clock().now();
    return now >= until;
  };
  // Removes some fields first, however many keys are still to expire.
  if (elements_due_ && cycle_.running()) elements_due_ = keys.expire_elements_some(kElementsAtOnce);
  cycle_.slice(keys, out_of_time);
  while (elements_due_ && !cycle_.running()) {
    elements_due_ = keys.expire_elements_some(kElementsAtOnce);
    if (out_of_time()) break;
  }
  const Nanos taken = now - start;
  node_.statistics().counters.expire_cycle_time += taken;
  time_spent_ += taken;
  node_.statistics().note_latency("expire-cycle", taken);  // a client may have waited for one slice
  const Nanos period = std::chrono::duration_cast<Nanos>(Seconds(1)) / std::max(config.hz, 1);
  const auto most =
      Nanos(static_cast<int64_t>(static_cast<double>(period.count()) * ExpiryCycle::share(config.expire_effort)));
  if (running() && time_spent_ >= most) {
    cycle_.stop(keys, true);
    elements_due_ = false;
  }
  node_.blocking().serve();
  return running();
}

}  // namespace holdfast::node
