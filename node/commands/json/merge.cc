// JSON.MERGE, which applies a JSON Merge Patch (RFC 7396).
#include <algorithm>

#include "node/commands/json/limits.h"
#include "node/commands/json/placement.h"
#include "node/commands/json/rows.h"
#include "node/commands/support/arguments.h"
#include "node/commands/support/memory_check.h"
#include "node/json/builder.h"

namespace holdfast::node::json_commands {
namespace {

void add_without_nulls(json::Builder& builder, View patch) {
  if (patch.kind() != Kind::object) return builder.value(patch);
  builder.begin(Kind::object);
  for (const json::Child& member : patch.children()) {
    if (member.value.kind() == Kind::null) continue;
    builder.name(member.name);
    add_without_nulls(builder, member.value);
  }
  builder.end();
}

// Returns the result of a patch that has no object to be merged into.
Document without_nulls(View patch) {
  if (patch.kind() != Kind::object) return Document(patch);
  json::Builder builder;
  add_without_nulls(builder, patch);
  return builder.finish();
}

bool are_objects(View a, View b) { return a.kind() == Kind::object && b.kind() == Kind::object; }

// Returns by how much merge_at() would lengthen the text of `value`.
int64_t merge_growth(View value, View patch) {
  if (!are_objects(value, patch)) return text_bytes(without_nulls(patch).root()) - text_bytes(value);
  int64_t growth = 0, members = value.size();
  for (const json::Child& change : patch.children()) {
    const auto member = value.find(change.name);
    if (change.value.kind() == Kind::null) {
      if (!member) continue;
      growth -= name_bytes(change.name) + text_bytes(member->value);
      --members;
    } else if (member) {
      growth += merge_growth(member->value, change.value);
    } else {
      growth += name_bytes(change.name) + text_bytes(without_nulls(change.value).root());
      ++members;
    }
  }
  const auto commas = [](int64_t count) { return std::max<int64_t>(count - 1, 0); };
  return growth + commas(members) - commas(value.size());
}

// Edits only the members that the patch names, and returns whether there were any.
bool merge_at(Document& document, json::Location location, View patch, RemovedValues& removed) {
  if (!are_objects(document.at(location), patch)) {
    removed.keep(document, location);
    document.replace(location, without_nulls(patch).root());
    return true;
  }
  json::OwnedLocation positions(location.begin(), location.end());
  positions.push_back(0);
  const json::Location of_member(positions.data(), positions.size());
  bool changed = false;
  for (const json::Child& change : patch.children()) {
    const auto member = document.at(location).find(change.name);
    if (member) positions.back() = member->position;
    if (change.value.kind() == Kind::null) {
      if (!member) continue;
      removed.keep(document, of_member);
      document.erase(location, member->position);
      changed = true;
    } else if (member) {
      changed |= merge_at(document, of_member, change.value, removed);
    } else {
      document.add(location, change.name, without_nulls(change.value).root());
      changed = true;
    }
  }
  return changed;
}

Result<> check_merge(const Call& call, View root, const Targets& targets, View patch) {
  if (auto fits = check_depth(call, deepest_level(targets) + patch.depth()); !fits) return fits;
  const size_t copies = patch.memory_bytes() * (targets.size() - 1);
  if (auto fits = check_work(call, copies); !fits) return fits;
  const auto text_growth = [&] {
    // The merges of nested targets affect each other, so only an upper bound is known for them.
    const bool nested =
        std::adjacent_find(targets.begin(), targets.end(), std::mem_fn(&Target::contains)) != targets.end();
    if (nested) return text_bytes(patch) * std::ssize(targets);
    int64_t growth = 0;
    for (const Target& target : targets) growth += merge_growth(target.value, patch);
    return growth;
  };
  // A patch that only replaces values needs no memory, but measuring that is worthwhile only if it could be refused.
  if (copies > kUncheckedBytes) {
    if (auto fits = check_copies(call, std::clamp<int64_t>(text_growth(), 0, copies)); !fits) return fits;
  }
  return check_growth(call, root, patch.memory_bytes() + copies, text_growth);
}

// As in RedisJSON, a new key or member gets the patch with its nulls, and the patch `null` is stored like any scalar.
Result<> json_merge(Call& call) {
  if (call.argc() > 4) return refuse(kSyntaxError);
  const Dict::Place place = call.keys.find_place(call.db(), call.args[1]);
  const auto root = root_of(place.entry);
  if (!root) return std::unexpected(root.error());
  const auto value = parse_assigned_value(call);
  if (!value) return std::unexpected(value.error());
  const View patch = value->root();
  auto placement = find_placement(call, *root, call.args[2]);
  if (!placement) return std::unexpected(placement.error());
  if (!*root || placement->targets.empty() || placement->new_name || patch.kind() != Kind::object) {
    size_t copied_bytes = 0;
    if (auto fits = prepare_to_store(call, *root, *placement, patch, copied_bytes); !fits) return fits;
    store(call, call.args[1], place, *placement, patch);
  } else {
    if (auto allowed = check_edit(call, **root); !allowed) return allowed;
    if (auto fits = check_merge(call, **root, placement->targets, patch); !fits) return fits;
    RemovedValues removed(call);
    edit_targets(call, place, placement->targets, [&](Document& document, json::Location location) {
      return merge_at(document, location, patch, removed);
    });
    notify_write(call, call.args[1]);
  }
  placement->targets.empty() ? call.reply.null() : call.reply.ok();
  return {};
}

constexpr CommandRow kMergeRows[] = {write_row<json_merge>("json.merge", -4, kGrows, kUpdates, "2.6.0")};

constexpr std::string_view kMergeReference = R"(
json.merge key path value
  Merges a patch into the values at a path, deleting the members that it sets to null
  O(N) for each match, where N is the size of the patch and of the values that it replaces
)";

}  // namespace

void add_merge_commands(CommandTable& table) { table.add(kMergeRows, kMergeReference); }

}  // namespace holdfast::node::json_commands
