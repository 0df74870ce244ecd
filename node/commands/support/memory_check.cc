#include "node/commands/support/memory_check.h"

#include <algorithm>

#include "node/engine/evictor.h"
#include "node/engine/node.h"
#include "node/engine/process_control.h"

namespace holdfast::node {
namespace {

// Any command may exceed the limits a little.
constexpr uint64_t kUncheckedBytes = uint64_t{64} << 10;

// The keyspace does not count these bytes, because every write would pay for that.
uint64_t estimate_expiring_bytes(Node& node) {
  constexpr size_t kSamples = 256;
  const Keyspace& keys = node.keys();
  uint64_t total = 0;
  for (int db = 0; db < keys.database_count(); ++db) {
    if (keys.expire_count(db) == 0) continue;
    uint64_t bytes = 0, sampled = 0;
    keys.sample(db, kSamples, true, node.random(), [&](const Entry& entry) {
      bytes += entry.memory_bytes();
      ++sampled;
    });
    if (sampled > 0) total += std::min<uint64_t>(bytes / sampled * keys.expire_count(db), keys.memory_bytes(db));
  }
  return total;
}

// Eviction makes room afterwards, as for any other write, but cannot help a value that exceeds the limit by itself.
bool fits_max_memory(Node& node, uint64_t more, uint64_t present) {
  const uint64_t limit = node.config().max_memory_bytes;
  if (limit == 0) return true;
  const uint64_t needed = node.evictor().memory_load().counted() + more;
  if (needed <= limit) return true;
  if (!node.evictor().may_evict() || present + more > limit) return false;
  return !only_volatile(node.config().eviction_policy) || needed - limit <= estimate_expiring_bytes(node);
}

}  // namespace

Result<> check_memory(const Call& call, std::string_view purpose, uint64_t more, uint64_t present) {
  if (more <= kUncheckedBytes || call.origin != Origin::client) return {};
  constexpr std::string_view kNearLimit = "come too close to the memory limit of the container or machine";
  const auto refusal = [&](std::string_view reason, std::string_view advice = "") -> Result<> {
    return fail("OOM not enough memory for {}: another {} bytes would {}. Nothing was changed.{}", purpose, more,
                reason, advice);
  };
  Node& node = call.node;
  if (!fits_max_memory(node, more, present)) return refusal("exceed 'maxmemory'");

  Evictor& evictor = node.evictor();
  const uint64_t used = node.process().used_memory();
  if (evictor.guard() == nullptr || !evictor.guard()->budget().enabled()) {
    // Nothing else keeps headroom, so one command may take only half of what is left.
    const uint64_t total = node.process().facts().total_system_bytes;
    return total == 0 || used + 2 * more <= total ? Result<>() : refusal(kNearLimit);
  }
  // A filter's bitmap becomes resident only as it fills, so the allocated memory counts too.
  MemoryBudget& budget = evictor.guard()->budget();
  if (budget.pressure_at(std::max(used, budget.resident()) + more) < MemoryPressure::critical) {
    budget.take_room(more);
    return {};
  }
  if (!evictor.may_evict()) return refusal(kNearLimit);
  // Evicting afterwards would be too late, because evicted keys free their pages only after compaction.
  budget.request_room(more, node.clock().now());
  evictor.start_in_background();
  return refusal(kNearLimit, " The node is making room, so try again in a few seconds.");
}

}  // namespace holdfast::node
