// The commands that remove values: JSON.DEL, JSON.FORGET and JSON.CLEAR.
#include <algorithm>
#include <iterator>

#include "node/commands/json/dialect.h"
#include "node/commands/json/limits.h"
#include "node/commands/json/rows.h"
#include "node/commands/json/targets.h"
#include "node/commands/support/arguments.h"
#include "node/commands/support/at_site.h"
#include "node/engine/node.h"

namespace holdfast::node::json_commands {
namespace {

bool empties_root(View root, const Targets& targets) {
  return deepest_level(targets) == 1 && targets.size() == root.size();
}

void delete_targets(Call& call, const Selection& selection, const Targets& targets) {
  const std::string_view key = call.args[1];
  if (targets[0].positions.empty()) {
    call.keys.erase(call.db(), key, free_mode(call.node.config().lazyfree_user_del));
  } else if (empties_root(*selection.root, targets)) {
    empty_root(call, key, selection.root->kind());
  } else {
    erase_targets(call, selection.place, targets);
  }
  call.notify(kNotifyModule, "json.del", key);
}

Result<> json_del(Call& call) {
  if (call.argc() > 3) return wrong_arity(call);
  if (call.keys.peek(call.db(), call.args[1]) == nullptr) {
    if (call.cells != nullptr) {
      if (const auto path = parse_path(call, path_argument(call)); path && path->is_root())
        call.cells->clear(call.args[1]);
    }
    call.reply.integer(0);
    return {};
  }
  const auto selection = select_to_delete(call, path_argument(call));
  if (!selection && answers_like_valkey(call) && !Path::parse(path_argument(call))) {
    return call.reply.integer(0), Result<>();
  }
  if (!selection) return std::unexpected(selection.error());
  Targets targets = targets_of(selection->matches);
  keep_outermost(targets);
  if (!targets.empty() && !targets[0].positions.empty()) {
    if (auto allowed = check_edit(call, *selection->root); !allowed) return allowed;
  }
  if (!targets.empty()) delete_targets(call, *selection, targets);
  call.reply.integer(std::ssize(targets));
  return {};
}

bool can_be_cleared(View value) {
  return value.is_container() ? value.size() > 0 : value.is_number() && value.real() != 0;
}

bool can_be_cleared_in_valkey(View value) {
  if (value.kind() == Kind::string) return !value.escaped().empty();
  return value.kind() == Kind::boolean ? value.boolean() : can_be_cleared(value);
}

Document cleared_value(View value, bool like_valkey) {
  if (value.is_container()) return Document::empty(value.kind());
  if (value.kind() == Kind::string) return Document::string("");
  if (value.kind() == Kind::boolean) return Document::boolean(false);
  return like_valkey && value.kind() == Kind::real ? Document::real(0) : Document::integer(0);
}

Result<> json_clear(Call& call) {
  if (call.argc() > 3) return wrong_arity(call);
  const auto selection = select_to_write(call, path_argument(call));
  if (!selection) return std::unexpected(selection.error());
  const bool valkey = answers_like_valkey(call);
  Targets targets = targets_of(selection->matches, valkey ? can_be_cleared_in_valkey : can_be_cleared);
  keep_outermost(targets);
  const bool differs_in_redis = valkey && std::ranges::any_of(targets, [](const Target& target) {
                                  return !target.value.is_container() && target.value.kind() != Kind::integer;
                                });
  RemovedValues removed(call);
  edit_targets(call, selection->place, targets, [&](Document& document, json::Location location) {
    const Document cleared = cleared_value(document.at(location), valkey);
    removed.keep(document, location);
    document.replace(location, cleared.root());
    return true;
  });
  if (differs_in_redis) propagate_as_sets(call, call.args[1], targets);
  if (!targets.empty()) notify_write(call, call.args[1]);
  call.reply.integer(std::ssize(targets));
  return {};
}

constexpr CommandRow kDeleteRows[] = {
    write_row<json_clear>("json.clear", -2, kShrinks, kDeletes, "2.0.0"),
    write_row<json_del>("json.del", -2, kShrinks, kDeletes),
    write_row<json_del>("json.forget", -2, kShrinks, kDeletes),
};

constexpr std::string_view kDeleteReference = R"(
json.clear key [path]
  Empties the arrays and objects at a path, and sets the numbers there to 0
  O(N), where N is the size of the values that the path visits or selects
json.del key [path]
  Deletes the values at a path, and the key if that leaves the root empty
  O(N), where N is the size of the values that the path visits or selects
json.forget key [path]
  Deletes the values at a path, like JSON.DEL
  O(N), where N is the size of the values that the path visits or selects
)";

}  // namespace

void add_delete_commands(CommandTable& table) { table.add(kDeleteRows, kDeleteReference); }

}  // namespace holdfast::node::json_commands
