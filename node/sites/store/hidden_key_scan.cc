#include "node/sites/store/hidden_key_scan.h"

#include <functional>
#include <utility>

#include "node/engine/node.h"
#include "node/tracking/invalidations.h"

namespace holdfast::node {

void HiddenKeyScan::tick(Node& node, WallTime now) {
  constexpr Millis kTimePerTick{1};
  Invalidations& invalidations = node.invalidations();
  if (!invalidations.on()) return;
  Keyspace& keys = node.keys();
  if (databases_left_ == 0) {
    databases_left_ = keys.database_count();
    from_ = std::exchange(until_, now);
  }
  const Instant end = node.clock().now() + kTimePerTick;
  while (databases_left_ > 0 && node.clock().now() < end) {
    const int db = databases_left_ - 1;
    const auto visit = [&](const Entry& entry) {
      if (entry.expires_at() >= from_ && entry.expires_at() < until_) invalidations.expired(db, entry.key());
    };
    cursor_ = keys.expire_count(db) == 0 ? 0 : keys.table(db).scan(cursor_, std::ref(visit));
    if (cursor_ == 0) --databases_left_;
  }
  if (invalidations.any()) invalidations.tell();
}

}  // namespace holdfast::node
