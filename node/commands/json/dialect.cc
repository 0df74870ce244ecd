#include "node/commands/json/dialect.h"

#include <algorithm>
#include <string>

#include "node/commands/support/arguments.h"
#include "node/commands/support/at_site.h"
#include "node/engine/node.h"
#include "node/json/json_object.h"
#include "node/json/text.h"

namespace holdfast::node::json_commands {
namespace {

CommandDialect dialect_of(const Call& call) {
  if (call.origin != Origin::client) return call.node.replay_dialect();
  return answers_like_valkey(call) ? CommandDialect::valkey : CommandDialect::redis_8;
}

void propagate_expiry(Call& call, std::string_view key) {
  if (const auto expiry = call.keys.find_raw(call.db(), key)->expires_at()) {
    call.node.effects().push(call.effect({"PEXPIREAT", key, std::to_string(to_unix_ms(*expiry))}));
  }
}

}  // namespace

bool answers_like_valkey(const Call& call) {
  return call.node.config().json_dialect == JsonDialect::valkey && call.origin == Origin::client;
}

void replace_root(Call& call, std::string_view key, const Entry* old, json::View value) {
  const bool had_expiry = old != nullptr && old->has_expiry();
  const bool keep = had_expiry && dialect_of(call) != CommandDialect::valkey;
  if (call.cells != nullptr) call.cells->put_value(key, CellType::json);
  call.keys.set(call.db(), key, JsonObject::value_of(value), keep ? Keyspace::Expiry::keep : Keyspace::Expiry::clear);
  if (!had_expiry || !call.node.effects().wanted()) return;
  // The command itself must come first, and only once for all keys of JSON.MSET.
  if (call.propagation != Call::Propagation::none) call.node.effects().push(call.effect(call.args));
  call.no_propagation();
  keep ? propagate_expiry(call, key) : call.node.effects().push(call.effect({"PERSIST", key}));
}

void empty_root(Call& call, std::string_view key, json::Kind container) {
  if (dialect_of(call) == CommandDialect::redis_8) {
    const bool lazy = call.node.config().lazyfree_user_del;
    call.keys.erase(call.db(), key, free_mode(lazy));
    return call.rewrite({delete_command(lazy), key});
  }
  const json::Document empty = json::Document::empty(container);
  call.keys.set(call.db(), key, JsonObject::value_of(empty.root()), Keyspace::Expiry::keep);
  propagate_as_set(call, key, "$", empty.root());
}

void propagate_as_set(Call& call, std::string_view key, std::string_view path, json::View value) {
  std::string text;
  json::append_text(text, value);
  call.node.effects().push(call.effect({"JSON.SET", key, path, text}));
  if (path == "$") propagate_expiry(call, key);
  call.no_propagation();
}

// Paths can repeat long names, so the whole document takes the place of the remaining values once that is cheaper.
void propagate_as_sets(Call& call, std::string_view key, const Targets& targets) {
  if (targets.empty() || !call.node.effects().wanted()) return;
  const View root = **root_of(call.keys.find_raw(call.db(), key));
  const size_t budget = std::max(json::text_size(root), json::kMaxPackedBytes);
  size_t spent = 0;
  for (const Target& target : targets) {
    std::string path = "$";
    View value = root;
    for (const Position position : target.positions) {
      const json::Child child = *value.children(position);
      path += value.kind() == Kind::array ? fmt::format("[{}]", position) : fmt::format("[\"{}\"]", child.name);
      value = child.value;
    }
    spent += key.size() + path.size();
    if (spent > budget || !Path::parse(path)) return propagate_as_set(call, key, "$", root);
    propagate_as_set(call, key, path, value);
  }
}

}  // namespace holdfast::node::json_commands
