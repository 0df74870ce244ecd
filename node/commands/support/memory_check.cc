#include "node/commands/support/memory_check.h"

#include <algorithm>

#include "node/engine/atomic_unit.h"
#include "node/engine/evictor.h"
#include "node/engine/node.h"
#include "node/engine/process_control.h"
#include "node/engine/running_script.h"

namespace holdfast::node {
namespace {

std::string near_limit(Node& node) { return fmt::format("come too close to {}", node.evictor().hard_limit_text()); }

Result<> memory_refusal(const Call& call, std::string_view purpose, uint64_t more, std::string_view reason,
                        std::string_view advice = "") {
  Result<> refusal = fail("OOM not enough memory for {}: another {} bytes would {}. This command changed nothing.{}",
                          purpose, more, reason, advice);
  if (AtomicUnit* unit = AtomicUnit::of(call)) unit->refuse(refusal.error().text);
  return refusal;
}

// A filter's bitmap becomes resident only as it fills, so the allocated memory counts too.
bool fits_budget(const MemoryBudget& budget, uint64_t used, uint64_t more) {
  return budget.fits_value(std::max(used, budget.resident()) + more);
}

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
  Node& node = call.node;
  // As in Redis, maxmemory does not stop a script halfway.
  const bool halfway = node.running_script() != nullptr && node.running_script()->has_changed_data();
  if (!halfway && !fits_max_memory(node, more, present))
    return memory_refusal(call, purpose, more, "exceed 'maxmemory'");

  Evictor& evictor = node.evictor();
  const uint64_t used = node.process().used_memory();
  MemoryBudget unguarded;
  if (evictor.guard() == nullptr) {
    const uint64_t total = node.process().facts().total_system_bytes;
    unguarded.configure(total, total, 0);
  }
  MemoryBudget& budget = evictor.guard() == nullptr ? unguarded : evictor.guard()->budget();
  if (fits_budget(budget, used, more)) {
    budget.take_room(more);
    return {};
  }
  // Evicting afterwards would be too late, because evicted keys free their pages only after compaction.
  if (!budget.enabled() || !evictor.may_evict() || !budget.request_room(more, node.clock().now())) {
    return memory_refusal(call, purpose, more, near_limit(node));
  }
  evictor.start_in_background();
  return memory_refusal(call, purpose, more, near_limit(node),
                        " The node is making room, so try again in a few seconds.");
}

Result<> check_temporary_memory(const Call& call, std::string_view purpose, uint64_t more) {
  if (more <= kUncheckedBytes || call.origin != Origin::client) return {};
  const MemoryGuard* guard = call.node.evictor().guard();
  if (guard == nullptr || fits_budget(guard->budget(), call.node.process().used_memory(), more)) return {};
  return memory_refusal(call, purpose, more, near_limit(call.node));
}

}  // namespace holdfast::node
