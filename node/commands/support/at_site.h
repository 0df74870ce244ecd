// What several handlers do for active-active replication. On a node without sites, each of these costs one comparison.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "node/engine/cell_writes.h"
#include "node/engine/node.h"
#include "node/engine/site_writes.h"

namespace holdfast::node {

// Returns whether a site's refusals apply to this command. They begin before the site records its writes.
inline bool at_site(const Call& call) { return call.node.site().configured && call.origin == Origin::client; }

// Returns a site's error for editing a string or JSON document of this size in place, if it is too large.
Result<> check_edit_at_site(uint64_t bytes);
// Records an edit that leaves a string with this length. Returns false after replying an error.
inline bool record_string_edit(Call& call, std::string_view key, uint64_t length) {
  if (!at_site(call)) return true;
  const Result<> allowed = check_edit_at_site(length);
  if (!allowed) call.reply.error(allowed.error().text);
  if (allowed && call.cells != nullptr) call.cells->put_value(key, CellType::string);
  return allowed.has_value();
}

// A command that takes all elements names them too, because a clear would also end an eviction that another site may
// still cancel, and remove an earlier string that has not arrived.
inline void record_removals(Call& call, std::string_view key, CellType type, std::span<const std::string> elements) {
  if (call.cells != nullptr)
    call.cells->remove(key, type, std::vector<std::string_view>(elements.begin(), elements.end()));
}

// Propagates the key's value, which has no expiry, or its absence instead of the command.
void propagate_stored(Call& call, std::string_view key);
// Must follow a command that has stored or deleted a key according to other keys. Replicas cannot repeat that at a site,
// because they would also read the expired keys that it keeps.
inline void record_stored(Call& call, std::string_view key) {
  if (call.cells == nullptr) return;
  if (call.keys.peek(call.db(), key) == nullptr) call.cells->clear(key);
  propagate_stored(call, key);
}

}  // namespace holdfast::node
