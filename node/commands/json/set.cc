// JSON.SET and JSON.MSET.
#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "node/commands/json/limits.h"
#include "node/commands/json/placement.h"
#include "node/commands/json/rows.h"
#include "node/commands/support/arguments.h"
#include "node/json/builder.h"
#include "node/json/narrow_floats.h"

namespace holdfast::node::json_commands {
namespace {

struct SetOptions {
  Condition condition = Condition::always;
  std::optional<json::FloatFormat> precision;
};

std::optional<json::FloatFormat> float_format(std::string_view name) {
  if (iequals(name, "fp16")) return json::FloatFormat::fp16;
  if (iequals(name, "bf16")) return json::FloatFormat::bf16;
  if (iequals(name, "fp32")) return json::FloatFormat::fp32;
  if (iequals(name, "fp64")) return json::FloatFormat::fp64;
  return std::nullopt;
}

Result<SetOptions> read_set_options(const Call& call) {
  SetOptions options;
  for (size_t i = 4; i < call.argc(); ++i) {
    const std::string_view option = call.args[i];
    if (iequals(option, "nx") && options.condition == Condition::always) {
      options.condition = Condition::if_absent;
    } else if (iequals(option, "xx") && options.condition == Condition::always) {
      options.condition = Condition::if_present;
    } else if (iequals(option, "fpha")) {
      if (++i == call.argc()) return wrong_arity(call);
      options.precision = float_format(call.args[i]);
      if (!options.precision) return refuse("ERR invalid FPHA type");
    } else {
      return refuse(kSyntaxError);
    }
  }
  return options;
}

// Some of the numbers may be integers, because many clients write 0.0 as 0.
bool is_array_of_doubles(View value) {
  if (value.kind() != Kind::array) return false;
  bool has_double = false;
  for (const json::Child& element : value.children()) {
    if (!element.value.is_number()) return false;
    has_double |= element.value.kind() == Kind::real;
  }
  return has_double;
}

// Copies a value and rounds its arrays of doubles. Returns false if a number is too large for the format.
bool add_rounded(json::Builder& builder, View value, json::FloatFormat format) {
  if (!value.is_container()) {
    builder.value(value);
    return true;
  }
  const bool rounds = is_array_of_doubles(value);
  builder.begin(value.kind());
  for (const json::Child& child : value.children()) {
    if (value.kind() == Kind::object) builder.name(child.name);
    if (rounds) {
      const auto rounded = json::narrow_float(child.value.real(), format);
      if (!rounded) return false;
      builder.real(*rounded);
    } else if (!add_rounded(builder, child.value, format)) {
      return false;
    }
  }
  builder.end();
  return true;
}

Result<> json_set(Call& call) {
  const auto options = read_set_options(call);
  if (!options) return std::unexpected(options.error());
  const Dict::Place place = call.keys.find_place(call.db(), call.args[1]);
  const auto root = root_of(place.entry);
  if (!root) return std::unexpected(root.error());
  auto value = parse_assigned_value(call);
  if (!value) return std::unexpected(value.error());
  if (options->precision) {
    json::Builder builder;
    if (!add_rounded(builder, value->root(), *options->precision))
      return refuse("ERR value out of range for the FPHA type");
    *value = builder.finish();
  }
  auto placement = find_assignment(call, *root, call.args[2], options->condition);
  if (!placement) return std::unexpected(placement.error());
  size_t copied_bytes = 0;
  if (auto fits = prepare_to_store(call, *root, *placement, value->root(), copied_bytes); !fits) return fits;
  store(call, call.args[1], place, *placement, value->root());
  if (placement->only_in_valkey) propagate_as_sets(call, call.args[1], placement->targets);
  placement->targets.empty() && !placement->only_in_valkey ? call.reply.null() : call.reply.ok();
  return {};
}

// One key, path and value of JSON.MSET.
struct Assignment {
  std::string_view key, path;
  Document value;
  Placement placement = {};
};

Result<> prepare(const Call& call, std::optional<View> root, Assignment& assignment, size_t& copied_bytes) {
  auto placement = find_assignment(call, root, assignment.path);
  if (!placement) return std::unexpected(placement.error());
  assignment.placement = std::move(*placement);
  return prepare_to_store(call, root, assignment.placement, assignment.value.root(), copied_bytes);
}

// Prepares several assignments to one document, each of which sees the result of the earlier ones. It applies them and
// undoes them again, which unlike editing a copy costs no more in a large document.
Result<> rehearse(const Call& call, Document& document, std::span<Assignment* const> assignments,
                  size_t& copied_bytes) {
  struct Undo {
    json::OwnedLocation location;
    std::optional<Document> old_value;  // absent if a member was added
  };
  std::vector<Undo> undo;
  size_t kept_bytes = 0;
  Result<> result;
  for (Assignment* assignment : assignments) {
    result = prepare(call, document.root(), *assignment, copied_bytes);
    if (!result || assignment == assignments.back()) break;
    const Placement& placement = assignment->placement;
    // Assignments may overwrite each other, so the size of the document does not bound what is kept here.
    if (placement.targets.size() > 1) {
      kept_bytes +=
          placement.targets.size() * (sizeof(Undo) + sizeof(Target) + assignment->value.root().memory_bytes());
      result = check_work(call, kept_bytes);
      if (!result) break;
    }
    for (const Target& target : placement.targets) {
      if (const auto old = placement.replaced_value(document, target.location())) {
        const json::Location location(old->data(), old->size());
        undo.push_back({*old, Document(document.at(location))});
        document.replace(location, assignment->value.root());
      } else {
        undo.push_back({target.positions, std::nullopt});
        document.add(target.location(), *placement.new_name, assignment->value.root());
      }
    }
  }
  for (; !undo.empty(); undo.pop_back()) {
    const auto& [positions, old_value] = undo.back();
    const json::Location location(positions.data(), positions.size());
    old_value ? document.replace(location, old_value->root())
              : document.erase(location, document.at(location).size() - 1);
  }
  return result;
}

// If the key is missing before the command, all of its paths must be the root.
Result<> prepare_key(Call& call, std::span<Assignment* const> assignments, size_t& copied_bytes) {
  const Dict::Place place = call.keys.find_place(call.db(), assignments[0]->key);
  const auto root = root_of(place.entry);
  if (!root) return std::unexpected(root.error());
  Result<> result;
  if (*root && assignments.size() > 1) {
    edit_document(call, place, [&](Document& document) {
      result = rehearse(call, document, assignments, copied_bytes);
      return size_t{0};
    });
    return result;
  }
  for (size_t i = 0; i < assignments.size() && result; ++i)
    result = prepare(call, *root, *assignments[i], copied_bytes);
  return result;
}

void store_all(Call& call, std::span<const Assignment> assignments) {
  const bool by_results = std::ranges::any_of(assignments, &Placement::only_in_valkey, &Assignment::placement);
  if (by_results) call.no_propagation();
  for (const Assignment& assignment : assignments) {
    const Dict::Place place = call.keys.find_place(call.db(), assignment.key);
    store(call, assignment.key, place, assignment.placement, assignment.value.root());
    if (by_results) propagate_as_sets(call, assignment.key, assignment.placement.targets);
  }
}

Result<> json_mset(Call& call) {
  if (call.argc() % 3 != 1) return wrong_arity(call);
  std::vector<Assignment> assignments;
  assignments.reserve(call.argc() / 3);
  for (size_t i = 1; i < call.argc(); i += 3) {
    auto value = parse_assigned_value(call, i);
    if (!value) return std::unexpected(value.error());
    assignments.push_back({call.args[i], call.args[i + 1], std::move(*value)});
  }
  std::map<std::string_view, std::vector<Assignment*>> by_key;
  for (Assignment& assignment : assignments) by_key[assignment.key].push_back(&assignment);
  size_t copied_bytes = 0;
  for (const Assignment& assignment : assignments) {
    const std::vector<Assignment*>& of_key = by_key[assignment.key];
    if (of_key[0] != &assignment) continue;
    if (auto prepared = prepare_key(call, of_key, copied_bytes); !prepared) return prepared;
  }
  // The first store() may propagate the whole command, which a later DEL of an expired key would partly undo.
  for (const Assignment& assignment : assignments) call.keys.remove_kept(call.db(), assignment.key);
  store_all(call, assignments);
  call.reply.ok();
  return {};
}

constexpr CommandRow kSetRows[] = {
    write_row<json_mset>("json.mset", -4, kGrows, {1, -1, 3, kUpdates.flags}, "2.6.0"),
    write_row<json_set>("json.set", -4, kGrows, kUpdates),
};

constexpr std::string_view kSetReference = R"(
json.mset triplet=(key path value)...
  Sets values at paths in one or more documents, atomically
  O(N) for each match, where N is the size of the old and the new value
json.set key path value [condition=(NX | XX)] [FPHA precision=(FP16 | BF16 | FP32 | FP64)]
  Creates a document, replaces the values at a path, or adds a member to an object
  O(N) for each match, where N is the size of the old and the new value
)";

}  // namespace

void add_set_commands(CommandTable& table) { table.add(kSetRows, kSetReference); }

}  // namespace holdfast::node::json_commands
