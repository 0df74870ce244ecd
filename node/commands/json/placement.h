// Decides where JSON.SET, JSON.MSET and JSON.MERGE put a value, and stores it there.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "node/commands/json/targets.h"

namespace holdfast::node::json_commands {

enum class Condition : uint8_t { always, if_absent, if_present };

struct Placement {
  // The values to replace, or the one object that gets a new member. There are none if the command does nothing.
  Targets targets = {};
  std::optional<std::string> new_name = {};  // escaped

  bool replaces_root() const { return !new_name && !targets.empty() && targets[0].positions.empty(); }
};

// Evaluates the path `text`. `root` is absent if the key is missing.
// Only the root, or the last member of a singular path, can be created.
Result<Placement> find_placement(const Call& call, std::optional<View> root, std::string_view text,
                                 Condition condition = Condition::always);

// Removes nested targets and checks the limits. `copied_bytes` sums up the memory for check_copies() over a command.
Result<> prepare_to_store(const Call& call, std::optional<View> root, Placement& placement, View value,
                          size_t& copied_bytes);

// Stores a prepared value and publishes the command's event.
void store(Call& call, std::string_view key, const Dict::Place& place, const Placement& placement, View value);

}  // namespace holdfast::node::json_commands
