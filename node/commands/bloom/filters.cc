#include "node/commands/bloom/filters.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/command/command_replies.h"
#include "node/engine/evictor.h"
#include "node/engine/node.h"
#include "node/engine/process_control.h"

namespace holdfast::node {

namespace {

// Eviction makes room afterwards, as for any other write, but cannot help a filter that exceeds the limit by itself.
bool fits_max_memory(Node& node, uint64_t present, uint64_t more) {
  const uint64_t limit = node.config().max_memory_bytes;
  return limit == 0 || (node.evictor().may_evict() ? present : node.evictor().memory_load().counted()) + more <= limit;
}

// A new bitmap becomes resident only as it fills, so the allocated memory counts too. Without a memory budget, nothing
// else keeps headroom, so one command may take only half of what is left.
bool fits_machine(Node& node, uint64_t more) {
  const uint64_t used = node.process().used_memory();
  if (const MemoryGuard* guard = node.evictor().guard(); guard != nullptr && guard->budget().enabled()) {
    return guard->budget().pressure_at(std::max(used, guard->budget().resident()) + more) < MemoryPressure::critical;
  }
  const uint64_t total = node.process().facts().total_system_bytes;
  return total == 0 || used + 2 * more <= total;
}

}  // namespace

bool filter_may_grow(Call& call, uint64_t present, uint64_t more) {
  if (more <= BloomPiece::kBytes || call.origin != Origin::client) return true;
  const bool within_max_memory = fits_max_memory(call.node, present, more);
  if (within_max_memory && fits_machine(call.node, more)) return true;
  call.reply.error(fmt::format(
      "OOM not enough memory for the Bloom filter: another {} bytes would {}. Nothing was changed.", more,
      within_max_memory ? "come too close to the memory limit of the container or machine" : "exceed 'maxmemory'"));
  return false;
}

void reply_filter_arity_error(Call& call) { call.reply.error(command::wrong_arity_error(call.command.name)); }

}  // namespace holdfast::node
