#include "node/commands/json/placement.h"

#include <algorithm>

#include "node/commands/json/dialect.h"
#include "node/commands/json/limits.h"

namespace holdfast::node::json_commands {
namespace {

constexpr std::string_view kNotSingular = "Err wrong static path";

Result<Placement> place_new_member(const Call& call, View root, const Path& path) {
  Placement placement;
  if (const auto name = path.last_name()) {
    const auto parents = path.select_parents(root);
    if (!parents) return fail("ERR {}", parents.error().text);
    if (const auto fits = check_targets(call, *parents); !fits) return std::unexpected(fits.error());
    placement = {targets_of(*parents, has_kind<Kind::object>), std::string(*name)};
  }
  if (path.is_singular()) {
    if (!placement.new_name) return refuse("ERR array index out of range");
  } else if (!placement.targets.empty() || !accepts_unmatched_path(call)) {
    return refuse(kNotSingular);
  }
  return placement;
}

}  // namespace

Result<Placement> find_placement(const Call& call, std::optional<View> root, std::string_view text,
                                 Condition condition) {
  if (!root && condition == Condition::if_present) return Placement{};
  const auto path = parse_path(text);
  if (!path) return std::unexpected(path.error());
  if (path->is_root()) {
    if (root && condition == Condition::if_absent) return Placement{};
    return Placement{{Target{{}, root.value_or(View())}}};
  }
  if (!root) return refuse("ERR new objects must be created at the root");
  if (const auto allowed = check_edit(call, *root); !allowed) return std::unexpected(allowed.error());
  const auto matches = find_matches(*path, *root);
  if (!matches) return std::unexpected(matches.error());
  if (condition == Condition::if_present || (condition == Condition::always && !matches->empty())) {
    if (const auto fits = check_targets(call, *matches); !fits) return std::unexpected(fits.error());
    return Placement{targets_of(*matches)};
  }
  if (matches->empty()) return place_new_member(call, *root, *path);
  if (!path->is_singular()) return refuse(kNotSingular);
  return Placement{};
}

Result<> prepare_to_store(const Call& call, std::optional<View> root, Placement& placement, View value,
                          size_t& copied_bytes) {
  Targets& targets = placement.targets;
  if (targets.empty()) return {};
  keep_outermost(targets);
  const std::optional<std::string>& name = placement.new_name;
  // At the root, the parser has already checked the depth.
  if (const size_t level = deepest_level(targets) + (name ? 1 : 0); level > 0) {
    if (auto fits = check_depth(call, level + value.depth()); !fits) return fits;
  }
  const size_t memory = value.memory_bytes() + (name ? name->size() : 0);
  if (targets.size() > 1) {
    for (const Target& target : targets) copied_bytes += memory - std::min(memory, target.value.memory_bytes());
    if (auto fits = check_copies(call, copied_bytes); !fits) return fits;
  }
  return check_growth(call, root.value_or(View()), memory * targets.size(), [&] {
    int64_t growth = text_bytes(value) * std::ssize(targets);
    if (name) return growth + name_bytes(*name) + (targets[0].value.size() > 0 ? 1 : 0);
    for (const Target& target : targets) growth -= text_bytes(target.value);
    return growth;
  });
}

void store(Call& call, std::string_view key, const Dict::Place& place, const Placement& placement, View value) {
  if (placement.targets.empty()) return;
  if (placement.replaces_root()) {
    replace_root(call, key, place.entry, value);
  } else {
    RemovedValues removed(call);
    edit_targets(call, place, placement.targets, [&](Document& document, json::Location location) {
      if (placement.new_name) {
        document.add(location, *placement.new_name, value);
      } else {
        removed.keep(document, location);
        document.replace(location, value);
      }
      return true;
    });
  }
  notify_write(call, key);
}

}  // namespace holdfast::node::json_commands
