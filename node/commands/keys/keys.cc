// Commands on keys of any type: DEL, UNLINK, EXISTS, TYPE, RENAME, COPY, MOVE, TOUCH, OBJECT.
#include "common/command/command_replies.h"
#include "common/handlers/connection_commands.h"
#include "node/commands/support/arguments.h"
#include "node/commands/support/at_site.h"
#include "node/commands/support/memory_check.h"
#include "node/engine/node.h"

namespace holdfast::node {
namespace {

void delete_keys(Call& call, bool lazily) {
  const auto how = free_mode(lazily);
  int64_t deleted = 0;
  for (const std::string_view key : call.args.subspan(1)) {
    call.keys.peek(call.db(), key);  // removes an expired key as expired, so that it does not count
    if (call.cells != nullptr) call.cells->clear(key);
    if (!call.keys.erase(call.db(), key, how)) continue;
    ++deleted;
    call.notify(kNotifyGeneric, "del", key);
  }
  call.reply.integer(deleted);
}

void rename_key(Call& call, bool only_if_new) {
  const std::string_view from = call.args[1];
  const std::string_view to = call.args[2];
  if (call.keys.find(call.db(), from) == nullptr) return call.reply.error(kNoSuchKey);
  const auto done = [&](bool renamed) { only_if_new ? call.reply.integer(renamed ? 1 : 0) : call.reply.ok(); };
  if (from == to) return done(false);
  const bool replaced = call.keys.find(call.db(), to) != nullptr;
  if (replaced && only_if_new) return done(false);
  call.keys.rename(call.db(), from, to);
  if (replaced) call.notify(kNotifyNew, "new", to);  // as in Redis, where the old key is deleted first
  call.notify(kNotifyGeneric, "rename_from", from);
  call.notify(kNotifyGeneric, "rename_to", to);
  done(true);
}

void del(Call& call) { delete_keys(call, call.node.config().lazyfree_user_del); }

void unlink(Call& call) { delete_keys(call, true); }

void exists(Call& call) {
  int64_t count = 0;
  for (const std::string_view key : call.args.subspan(1)) {
    if (call.keys.glance(call.db(), key) != nullptr) ++count;
  }
  call.reply.integer(count);
}

// TOUCH counts as an access in spite of CLIENT NO-TOUCH.
void touch_keys(Call& call) {
  const KeyContext touching{.hashes = call.request.context.hashes, .no_touch = false};
  const KeyScope scope(touching);
  int64_t count = 0;
  for (const std::string_view key : call.args.subspan(1)) {
    if (call.keys.read(call.db(), key) != nullptr) ++count;
  }
  call.reply.integer(count);
}

void type(Call& call) {
  const Entry* entry = call.keys.glance(call.db(), call.args[1]);
  call.reply.simple(entry == nullptr ? "none" : type_name(entry->value().type()));
}

void rename(Call& call) { rename_key(call, false); }

void renamenx(Call& call) { rename_key(call, true); }

void copy(Call& call) {
  const std::string_view from = call.args[1];
  const std::string_view to = call.args[2];
  int to_db = call.db();
  bool replace = false;
  for (size_t i = 3; i < call.argc(); ++i) {
    if (iequals(call.args[i], "REPLACE")) {
      replace = true;
    } else if (iequals(call.args[i], "DB") && i + 1 < call.argc()) {
      if (call.node.cluster() != nullptr && parse_int64(call.args[i + 1]).value_or(0) != 0) {
        return call.reply.error("ERR Copying to another database is not allowed in cluster mode");
      }
      const auto db = read_database(call, call.args[++i], kNotInteger);
      if (!db) return;
      to_db = *db;
    } else {
      return call.reply.error(kSyntaxError);
    }
  }
  if (to_db == call.db() && from == to) return call.reply.error(kSameObject);
  const Entry* source = call.keys.read(call.db(), from);
  if (source == nullptr) return call.reply.integer(0);
  const bool replaced = call.keys.find(to_db, to) != nullptr;
  if (replaced && !replace) return call.reply.integer(0);
  if (source->type() == ValueType::bloom) {
    const Result<> fits = check_memory(call, "the Bloom filter", source->memory_bytes());
    if (!fits) return call.reply.error(fits.error().text);
  }
  const ValueType type = source->type();
  const bool shares = type == ValueType::list || type == ValueType::stream || type == ValueType::json;
  if (!shares && !call.reply.claim(source->memory_bytes())) return;
  if (const auto expires_at = source->expires_at()) {
    call.keys.set(to_db, to, source->value().clone(), *expires_at);
  } else {
    call.keys.set(to_db, to, source->value().clone());
  }
  if (replaced) call.node.notify(kNotifyNew, "new", to_db, to);
  call.node.notify(kNotifyGeneric, "copy_to", to_db, to);
  call.reply.integer(1);
}

void move(Call& call) {
  if (call.node.cluster() != nullptr) return call.reply.error("ERR MOVE is not allowed in cluster mode");
  const auto to_db = read_database(call, call.args[2], kNotInteger);
  if (!to_db) return;
  if (*to_db == call.db()) return call.reply.error(kSameObject);
  const std::string_view key = call.args[1];
  if (call.keys.find(call.db(), key) == nullptr) return call.reply.integer(0);
  if (call.keys.find(*to_db, key) != nullptr) return call.reply.integer(0);
  call.keys.erase(*to_db, key);  // an expired key, which a writable replica does not remove by itself
  call.keys.move(call.db(), key, *to_db);
  call.notify(kNotifyGeneric, "move_from", key);
  call.node.notify(kNotifyGeneric, "move_to", *to_db, key);
  call.reply.integer(1);
}

// --- OBJECT ---

constexpr std::string_view kPolicyNote =
    " Please note that when switching between policies at runtime LRU and LFU data will take some time to adjust.";

bool frequency_tracked(Call& call) { return by_frequency(call.node.config().eviction_policy); }

void object_encoding(Call& call) {
  const Entry* entry = call.keys.inspect(call.db(), call.args[2]);
  if (entry == nullptr) return call.reply.null();
  call.reply.bulk(shown_encoding(entry->value(), call.node.config()));
}

void object_refcount(Call& call) {
  const Entry* entry = call.keys.inspect(call.db(), call.args[2]);
  if (entry == nullptr) return call.reply.null();
  call.reply.integer(reference_count(entry->value(), call.node.config()));
}

void object_idletime(Call& call) {
  const Entry* entry = call.keys.inspect(call.db(), call.args[2]);
  if (entry == nullptr) return call.reply.null();
  if (frequency_tracked(call)) {
    return call.reply.error("ERR An LFU maxmemory policy is selected, idle time not tracked." +
                            std::string(kPolicyNote));
  }
  call.reply.integer(entry->idle_ms(call.now_ms()) / 1000);
}

void object_freq(Call& call) {
  const Entry* entry = call.keys.inspect(call.db(), call.args[2]);
  if (entry == nullptr) return call.reply.null();
  if (!frequency_tracked(call)) {
    return call.reply.error("ERR An LFU maxmemory policy is not selected, access frequency not tracked." +
                            std::string(kPolicyNote));
  }
  call.reply.integer(entry->access().frequency(call.now_ms(), call.node.config().access.decay_minutes));
}

using namespace command;  // flags

constexpr CommandRow kObjectSubcommands[] = {
    {{.name = "encoding",
      .arity = 3,
      .flags = kReadonly,
      .keys = {2, 2, 1, kKeyRO},
      .categories = kKeyspace,
      .group = "generic",
      .since = "2.2.3",
      .tips = "nondeterministic_output"},
     object_encoding},
    {{.name = "freq",
      .arity = 3,
      .flags = kReadonly,
      .keys = {2, 2, 1, kKeyRO},
      .categories = kKeyspace,
      .group = "generic",
      .since = "4.0.0",
      .tips = "nondeterministic_output"},
     object_freq},
    {{.name = "help",
      .arity = 2,
      .flags = kLoading | kStale,
      .categories = kKeyspace,
      .group = "generic",
      .since = "6.2.0"},
     server::adapted<Call, server::help_command>},
    {{.name = "idletime",
      .arity = 3,
      .flags = kReadonly,
      .keys = {2, 2, 1, kKeyRO},
      .categories = kKeyspace,
      .group = "generic",
      .since = "2.2.3",
      .tips = "nondeterministic_output"},
     object_idletime},
    {{.name = "refcount",
      .arity = 3,
      .flags = kReadonly,
      .keys = {2, 2, 1, kKeyRO},
      .categories = kKeyspace,
      .group = "generic",
      .since = "2.2.3",
      .tips = "nondeterministic_output"},
     object_refcount},
};

constexpr CommandRow kKeyRows[] = {
    {{.name = "copy",
      .arity = -3,
      .flags = kWrite | kDenyOom,
      .keys = {1, 1, 1, kKeyRO | kKeyAccess},
      .categories = kKeyspace,
      .group = "generic",
      .since = "6.2.0",
      .keys2 = {2, 2, 1, kKeyOW | kKeyUpdate}},
     copy},
    {{.name = "del",
      .arity = -2,
      .flags = kWrite,
      .keys = {1, -1, 1, kKeyRM | kKeyDelete},
      .categories = kKeyspace,
      .group = "generic",
      .since = "1.0.0",
      .tips = "request_policy:multi_shard response_policy:agg_sum"},
     del},
    {{.name = "exists",
      .arity = -2,
      .flags = kReadonly | kFast,
      .keys = {1, -1, 1, kKeyRO},
      .categories = kKeyspace,
      .group = "generic",
      .since = "1.0.0",
      .tips = "request_policy:multi_shard response_policy:agg_sum"},
     exists},
    {{.name = "move",
      .arity = 3,
      .flags = kWrite | kFast,
      .keys = {1, 1, 1, kKeyRW | kKeyAccess | kKeyUpdate},
      .categories = kKeyspace,
      .group = "generic",
      .since = "1.0.0"},
     move},
    {{.name = "object", .arity = -2, .group = "generic", .since = "2.2.3"}, nullptr, kObjectSubcommands},
    {{.name = "rename",
      .arity = 3,
      .flags = kWrite,
      .keys = {1, 1, 1, kKeyRW | kKeyAccess | kKeyDelete},
      .categories = kKeyspace,
      .group = "generic",
      .since = "1.0.0",
      .keys2 = {2, 2, 1, kKeyOW | kKeyUpdate}},
     rename},
    {{.name = "renamenx",
      .arity = 3,
      .flags = kWrite | kFast,
      .keys = {1, 1, 1, kKeyRW | kKeyAccess | kKeyDelete},
      .categories = kKeyspace,
      .group = "generic",
      .since = "1.0.0",
      .keys2 = {2, 2, 1, kKeyOW | kKeyInsert}},
     renamenx},
    {{.name = "touch",
      .arity = -2,
      .flags = kReadonly | kFast,
      .keys = {1, -1, 1, kKeyRO},
      .categories = kKeyspace,
      .group = "generic",
      .since = "3.2.1",
      .tips = "request_policy:multi_shard response_policy:agg_sum"},
     touch_keys},
    {{.name = "type",
      .arity = 2,
      .flags = kReadonly | kFast,
      .keys = {1, 1, 1, kKeyRO},
      .categories = kKeyspace,
      .group = "generic",
      .since = "1.0.0"},
     type},
    {{.name = "unlink",
      .arity = -2,
      .flags = kWrite | kFast,
      .keys = {1, -1, 1, kKeyRM | kKeyDelete},
      .categories = kKeyspace,
      .group = "generic",
      .since = "4.0.0",
      .tips = "request_policy:multi_shard response_policy:agg_sum"},
     unlink},
};

constexpr std::string_view kKeyReference = R"(
copy source destination [DB destination-db] [REPLACE]
  Copies a value to another key
  O(N), N the elements of the value
del key...
  Deletes keys
  O(N), N the keys; large values are freed on another thread
exists key...
  Counts how many of the keys exist
  O(N), N the keys
move key db
  Moves a key to another database
object
  Inspects how a value is stored and used
object|encoding key
  Names the form in which a value is stored
object|freq key
  Returns how often a key is used, under an LFU policy
object|help
  Lists the subcommands
object|idletime key
  Returns for how many seconds a key has not been used
object|refcount key
  Returns how many references a value has
rename key newkey
  Gives a key another name, replacing what has that name
renamenx key newkey
  Gives a key another name unless that name is taken
touch key...
  Marks keys as used just now, and counts those that exist
  O(N), N the keys
type key
  Names the type of a value
unlink key...
  Deletes keys; values are freed on another thread
  O(N), N the keys
)";

}  // namespace

void add_key_commands(CommandTable& table) { table.add(kKeyRows, kKeyReference); }

}  // namespace holdfast::node
