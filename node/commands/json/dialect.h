// The commands about which Redis and Valkey disagree.
//
// Clients get the behaviour that json-dialect selects, and a replayed command follows the server that wrote it. In both
// cases, the propagated effects have the same result in every dialect.
#pragma once

#include <string_view>

#include "node/commands/json/targets.h"
#include "node/engine/call.h"
#include "node/json/view.h"

namespace holdfast::node::json_commands {

// Returns whether the command is a client's, under `json-dialect valkey`.
bool answers_like_valkey(const Call& call);

// Returns whether JSON.SET does nothing, instead of failing, if a wildcard or filter leads nowhere. Valkey propagates such
// commands. No other server does, so this also holds for an AOF that does not name its writer.
inline bool accepts_unmatched_path(const Call& call) { return call.origin != Origin::client; }

// Creates or replaces the document of `key`, whose entry is `old` or null. Redis keeps the expiry, and Valkey clears it.
void replace_root(Call& call, std::string_view key, const Entry* old, json::View value);

// Implements a JSON.DEL that removes all members or elements of the root. Only Redis 8 deletes the key.
void empty_root(Call& call, std::string_view key, json::Kind container);

// Propagates the JSON.SET that stores `value` at `path`, instead of the command. The path of the root must be `$`.
void propagate_as_set(Call& call, std::string_view key, std::string_view path, json::View value);
// Does the same for the present values at these places of the document.
void propagate_as_sets(Call& call, std::string_view key, const Targets& targets);

}  // namespace holdfast::node::json_commands
