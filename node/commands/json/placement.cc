#include "node/commands/json/placement.h"

#include <algorithm>

#include "node/commands/json/dialect.h"
#include "node/commands/json/limits.h"
#include "node/commands/json/valkey_errors.h"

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

// Returns how the text changes when a value is stored at a target, apart from that value's own text.
int64_t growth_around_value(View target, const std::optional<std::string>& name) {
  if (!name) return -text_bytes(target);
  if (const auto member = target.find(*name)) return -text_bytes(member->value);
  return name_bytes(*name) + (target.size() > 0 ? 1 : 0);
}

// A singular path must end in a value, or in an object that can take it.
Result<> check_parent_for_valkey(const Path& path, const Matches& parents) {
  if (parents.empty()) return refuse(kValkeyNoPath);
  if (parents.value(0).kind() == (path.last_name() ? Kind::object : Kind::array)) return {};
  return refuse(path.last_name() ? "ERROR Cannot insert a member into a non-object value" : kValkeyNoArray);
}

// Objects that a recursive descent finds get no new member, because they may contain each other.
Result<Placement> place_for_valkey(const Call& call, View root, const Path& path, const Matches& parents,
                                   Condition condition, bool descends) {
  const auto matches = find_matches(path, root);
  if (!matches) return std::unexpected(matches.error());
  if (condition == Condition::if_absent && !matches->empty()) return Placement{};
  if (const auto fits = check_targets(call, *matches); !fits) return std::unexpected(fits.error());
  Targets present = targets_of(*matches);
  if (const auto name = path.last_name(); name && !descends) {
    if (const auto fits = check_targets(call, parents); !fits) return std::unexpected(fits.error());
    Targets objects = targets_of(parents, has_kind<Kind::object>);
    if (objects.size() > present.size()) return Placement{std::move(objects), std::string(*name), true};
  }
  return Placement{.targets = std::move(present), .only_in_valkey = matches->empty()};
}

}  // namespace

std::optional<json::OwnedLocation> Placement::replaced_value(const Document& document, json::Location target) const {
  json::OwnedLocation location(target.begin(), target.end());
  if (!new_name) return location;
  const auto member = only_in_valkey ? document.at(target).find(*new_name) : std::nullopt;
  if (!member) return std::nullopt;
  location.push_back(member->position);
  return location;
}

Result<Placement> find_placement(const Call& call, std::optional<View> root, std::string_view text,
                                 Condition condition) {
  if (!root && condition == Condition::if_present) return Placement{};
  const auto path = parse_path(call, text);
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

Result<Placement> find_assignment(const Call& call, std::optional<View> root, std::string_view text,
                                  Condition condition) {
  if (!answers_like_valkey(call) || !root || condition == Condition::if_present) {
    return find_placement(call, root, text, condition);
  }
  const auto path = parse_path(call, text);
  if (!path) return std::unexpected(path.error());
  if (path->is_root()) return find_placement(call, root, text, condition);
  if (const auto allowed = check_edit(call, *root); !allowed) return std::unexpected(allowed.error());
  const auto parents = path->select_parents(*root);
  if (!parents) return fail("ERR {}", parents.error().text);
  if (!path->is_singular()) return place_for_valkey(call, *root, *path, *parents, condition, text.contains(".."));
  if (const auto fits = check_parent_for_valkey(*path, *parents); !fits) return std::unexpected(fits.error());
  return find_placement(call, root, text, condition);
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
    for (const Target& target : targets) {
      copied_bytes += name ? memory : memory - std::min(memory, target.value.memory_bytes());
    }
    if (auto fits = check_copies(call, copied_bytes); !fits) return fits;
  }
  return check_growth(call, root.value_or(View()), memory * targets.size(), [&] {
    int64_t growth = text_bytes(value) * std::ssize(targets);
    for (const Target& target : targets) growth += growth_around_value(target.value, name);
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
      if (const auto old = placement.replaced_value(document, location)) {
        removed.keep(document, {old->data(), old->size()});
        document.replace({old->data(), old->size()}, value);
      } else {
        document.add(location, *placement.new_name, value);
      }
      return true;
    });
  }
  notify_write(call, key);
}

}  // namespace holdfast::node::json_commands
