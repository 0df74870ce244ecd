// Decides where JSON.SET, JSON.MSET and JSON.MERGE put a value, and stores it there.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "node/commands/json/targets.h"

namespace holdfast::node::json_commands {

enum class Condition : uint8_t { always, if_absent, if_present };

struct Placement {
  // The values to replace, or the objects whose member `new_name` is set. There are none if the command does nothing.
  Targets targets = {};
  std::optional<std::string> new_name = {};  // escaped
  bool only_in_valkey = false;  // RedisJSON refuses the path, so the command must not be propagated as it is

  bool replaces_root() const { return !new_name && !targets.empty() && targets[0].positions.empty(); }
  // Returns the location of the value that is replaced at a target, or nothing if a member is added there.
  std::optional<json::OwnedLocation> replaced_value(const Document& document, json::Location target) const;
};

// Evaluates the path `text`. `root` is absent if the key is missing.
// Only the root, or the last member of a singular path, can be created.
Result<Placement> find_placement(const Call& call, std::optional<View> root, std::string_view text,
                                 Condition condition = Condition::always);

// Does the same for JSON.SET and JSON.MSET, which follow json-dialect. In valkey-json, a wildcard or filter may lead
// nowhere, and it may lead to objects that get a new member.
Result<Placement> find_assignment(const Call& call, std::optional<View> root, std::string_view text,
                                  Condition condition = Condition::always);

// Removes nested targets and checks the limits. `copied_bytes` sums up the memory for check_copies() over a command.
Result<> prepare_to_store(const Call& call, std::optional<View> root, Placement& placement, View value,
                          size_t& copied_bytes);

// Stores a prepared value and publishes the command's event.
void store(Call& call, std::string_view key, const Dict::Place& place, const Placement& placement, View value);

}  // namespace holdfast::node::json_commands
