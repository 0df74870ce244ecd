#include "node/commands/json/dialect.h"

#include <string>

#include "node/commands/support/arguments.h"
#include "node/commands/support/at_site.h"
#include "node/engine/node.h"
#include "node/json/json_object.h"
#include "node/json/text.h"

namespace holdfast::node::json_commands {
namespace {

CommandDialect dialect_of(const Call& call) {
  return call.origin == Origin::client ? CommandDialect::redis_8 : call.node.replay_dialect();
}

void propagate_expiry(Call& call, std::string_view key) {
  if (const auto expiry = call.keys.find_raw(call.db(), key)->expires_at()) {
    call.node.effects().push(call.effect({"PEXPIREAT", key, std::to_string(to_unix_ms(*expiry))}));
  }
}

}  // namespace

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

}  // namespace holdfast::node::json_commands
