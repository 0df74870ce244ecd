#include "node/hotkeys/key_tracking.h"

namespace holdfast::node::hotkeys {

void KeyTracking::record(const Cost& cost, unsigned slot, const UsedKeys& keys) {
  totals_.all += cost;
  if (!options_.slots.empty() && !options_.slots[slot]) return;
  totals_.selected += cost;
  if (options_.sample_ratio > 1 && random_.below(static_cast<uint64_t>(options_.sample_ratio)) != 0) return;
  totals_.sampled += cost;
  const Cost share{1, options_.cpu ? cost.nanos / keys.size() : 0, options_.net ? cost.bytes / keys.size() : 0};
  totals_.key_bytes += share.bytes * keys.size();
  for (size_t i = 0; i < keys.size(); ++i) keys_.add(keys.hash(i), share, [&] { return KeyName(keys.db, keys[i]); });
}

}  // namespace holdfast::node::hotkeys
