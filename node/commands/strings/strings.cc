// Commands on whole strings: GET, SET and their relatives.
#include <optional>
#include <vector>

#include "common/base/text.h"
#include "node/commands/strings/value_condition.h"
#include "node/commands/support/arguments.h"
#include "node/commands/support/at_site.h"
#include "node/commands/support/expiry_options.h"
#include "node/engine/node.h"

namespace holdfast::node {
namespace {

// The memory limits do not count a shared value as output, so they would never stop a client that does not read its
// replies. A client with much unsent output therefore gets copies, except of mapped values. Because copies can evict
// keys, a pipeline may share as much as the dataset can hold, unless maxmemory-clients is there to stop it.
bool may_share_values(const Call& call) {
  constexpr size_t kAlwaysShared = 1024 * 1024;
  const size_t unsent = call.session.output_bytes() - call.session.reply_buffer_used();
  return unsent < kAlwaysShared ||
         (unsent < call.node.config().max_memory_bytes && !call.node.server().client_memory.limited());
}

// Replies the value of an entry, which must be a string.
void reply_value(Call& call, const Entry& entry) {
  const MutableText* text = entry.external_text();
  if (text != nullptr && may_share_values(call)) return call.reply.shared_bulk(*text);
  Value::Scratch scratch;
  call.reply.bulk(entry.bytes(scratch));
}

// Is not inlined, to keep the usual case of reply_string() short.
[[gnu::noinline]] bool reply_other(Call& call, const Entry* entry) {
  if (!string_or_none(call, entry)) return false;
  if (entry == nullptr) {
    call.reply.null();
    return true;
  }
  reply_value(call, *entry);
  return true;
}

// Replies the string at `key`, or null. Returns false after replying WRONGTYPE.
bool reply_string(Call& call, std::string_view key) {
  const Entry* entry = call.keys.read(call.db(), key);
  if (entry == nullptr || !entry->is_short_text()) return reply_other(call, entry);
  call.reply.bulk(entry->text());
  return true;
}

[[gnu::noinline]] void record_string(Call& call, std::string_view key, Keyspace::Expiry expiry) {
  if (expiry == Keyspace::Expiry::keep) return call.cells->put_value(key, CellType::string);
  call.cells->put_value(key, CellType::string, std::nullopt);
}

[[gnu::always_inline]] inline void store_string(Call& call, std::string_view key, std::string_view value,
                                                Keyspace::Expiry expiry = Keyspace::Expiry::clear) {
  if (call.cells != nullptr) [[unlikely]]
    record_string(call, key, expiry);
  call.keys.set(call.db(), key, Value::borrowed_string(value), expiry);
}

void store_string(Call& call, std::string_view key, std::string_view value, WallTime expiry) {
  if (call.cells != nullptr) call.cells->put_value(key, CellType::string, expiry);
  call.keys.set(call.db(), key, Value::borrowed_string(value), expiry);
}

struct SetOptions {
  bool nx = false, xx = false, get = false, keep_ttl = false, persist = false;
  std::optional<ExpiryUnit> unit;
  std::string_view expiry;
  ValueCondition condition{};
};

// Parses the options of SET, MSETEX and GETEX, which begin at argument `first`. Returns false if the syntax is wrong.
bool parse_options(const Call& call, size_t first, bool for_set, SetOptions& options) {
  const auto args = call.args;
  for (size_t i = first; i < args.size(); ++i) {
    const std::string_view word = args[i];
    if (const auto unit = expiry_unit(word)) {
      if (options.keep_ttl || options.persist || !may_replace_expiry(call, options.unit, *unit)) return false;
      if (i + 1 == args.size()) return false;
      options.unit = unit;
      options.expiry = args[++i];
    } else if (for_set && iequals(word, "NX") && !options.xx) {
      options.nx = true;
    } else if (for_set && iequals(word, "XX") && !options.nx) {
      options.xx = true;
    } else if (for_set && iequals(word, "GET")) {
      options.get = true;
    } else if (for_set && iequals(word, "KEEPTTL") && !options.unit) {
      options.keep_ttl = true;
    } else if (!for_set && iequals(word, "PERSIST") && !options.unit) {
      options.persist = true;
    } else if (const auto kind = condition_named(word); for_set && kind != ValueCondition::Kind::none) {
      const bool other = options.condition && options.condition.kind != kind;
      if (other || i + 1 == args.size()) return false;
      options.condition = {kind, args[++i]};
    } else {
      return false;
    }
  }
  // Redis 8.8 accepts NX and XX after a condition, and propagates them.
  return !options.condition || !(options.nx || options.xx) || call.origin != Origin::client;
}

// Returns whether the string at `key`, or its absence, meets the condition. Returns nothing after replying an error.
std::optional<bool> meets(Call& call, std::string_view key, const SetOptions& options) {
  const ValueCondition& condition = options.condition;
  if (!condition) return true;
  const Entry* entry = call.keys.find(call.db(), key);
  if (!string_or_none(call, entry)) return std::nullopt;
  if (entry == nullptr) return condition.holds_without_value();
  Value::Scratch scratch;
  return holds_for(call, condition, entry->bytes(scratch));
}

// Deletes a key that has been given an expiry in the past.
[[gnu::noinline]] void delete_as_expired(Call& call, std::string_view key) {
  const bool lazily = call.node.config().lazyfree_expire;
  if (call.cells != nullptr) call.cells->clear(key);
  if (call.keys.find(call.db(), key) == nullptr) return;
  call.keys.erase(call.db(), key, free_mode(lazily));
  call.notify(kNotifyGeneric, "del", key);
  call.rewrite({delete_command(lazily), key});
}

// Earlier versions store a value whose expiry has passed, and expire it later.
constexpr int kSkipsExpiredValues = 0x080800;

void set_generic(Call& call, std::string_view value, const SetOptions& options) {
  const std::string_view key = call.args[1];
  int64_t expires_ms = 0;
  if (options.unit) {
    const auto expiry = read_expiry(call, options.expiry, *options.unit);
    if (!expiry) return;
    expires_ms = *expiry;
  }
  const auto met = meets(call, key, options);
  if (!met) return;
  if (options.get && !reply_string(call, key)) return;
  if (options.nx || options.xx || !*met) {
    const bool found = call.keys.find(call.db(), key) != nullptr;
    if (!*met || (found ? options.nx : options.xx)) {
      if (!options.get) call.reply.null();
      return;
    }
  }
  if (options.unit) {
    if (call.node.config().answers_as >= kSkipsExpiredValues && already_expired(call, expires_ms)) {
      delete_as_expired(call, key);
    } else {
      store_string(call, key, value, from_unix_ms(expires_ms));
      call.rewrite({"SET", key, value, "PXAT", fmt::format_int(expires_ms).c_str()});
      call.notify(kNotifyString, "set", key);
      call.notify(kNotifyGeneric, "expire", key);
    }
    if (!options.get) call.reply.ok();
    return;
  }
  store_string(call, key, value, options.keep_ttl ? Keyspace::Expiry::keep : Keyspace::Expiry::clear);
  call.notify(kNotifyString, "set", key);
  if (options.condition) {
    // Propagates what every version knows.
    options.keep_ttl ? call.rewrite({"SET", key, value, "KEEPTTL"}) : call.rewrite({"SET", key, value});
  } else if (options.get) {
    // Propagates the command without GET: nobody reads a replica's reply.
    std::vector<std::string_view> words;
    for (size_t i = 0; i < call.argc(); ++i) {
      if (i < 3 || !iequals(call.args[i], "GET")) words.push_back(call.args[i]);
    }
    call.rewrite(std::span(words));
  }
  if (!options.get) call.reply.ok();
}

void get(Call& call) { reply_string(call, call.args[1]); }

void set(Call& call) {
  if (call.argc() == 3 && call.cells == nullptr) {  // the fast path: no options and no sites
    call.keys.set(call.db(), call.args[1], Value::borrowed_string(call.args[2]));
    call.notify(kNotifyString, "set", call.args[1]);
    return call.reply.ok();
  }
  SetOptions options;
  if (!parse_options(call, 3, true, options)) return call.reply.error(kSyntaxError);
  set_generic(call, call.args[2], options);
}

void setnx(Call& call) {
  if (call.keys.find(call.db(), call.args[1]) != nullptr) return call.reply.integer(0);
  store_string(call, call.args[1], call.args[2]);
  call.notify(kNotifyString, "set", call.args[1]);
  call.reply.integer(1);
}

void setex(Call& call) { set_generic(call, call.args[3], {.unit = ExpiryUnit::ex, .expiry = call.args[2]}); }

void psetex(Call& call) { set_generic(call, call.args[3], {.unit = ExpiryUnit::px, .expiry = call.args[2]}); }

void getset(Call& call) {
  if (!reply_string(call, call.args[1])) return;
  store_string(call, call.args[1], call.args[2]);
  call.notify(kNotifyString, "set", call.args[1]);
  call.rewrite({"SET", call.args[1], call.args[2]});
}

void getdel(Call& call) {
  const std::string_view key = call.args[1];
  if (!reply_string(call, key)) return;
  if (call.keys.peek(call.db(), key) == nullptr) return;
  if (call.cells != nullptr) call.cells->clear(key);
  call.keys.erase(call.db(), key, free_mode(call.node.config().lazyfree_user_del));
  call.notify(kNotifyGeneric, "del", key);
  call.rewrite({delete_command(call.node.config().lazyfree_user_del), key});
}

void getex(Call& call) {
  const std::string_view key = call.args[1];
  SetOptions options;
  if (!parse_options(call, 2, false, options)) return call.reply.error(kSyntaxError);
  const Entry* entry = call.keys.read(call.db(), key);
  if (entry == nullptr) return call.reply.null();
  if (!string_or_none(call, entry)) return;
  int64_t expires_ms = 0;
  if (options.unit) {
    const auto expiry = read_expiry(call, options.expiry, *options.unit);
    if (!expiry) return;
    expires_ms = *expiry;
  }
  reply_value(call, *entry);
  const bool absolute = options.unit == ExpiryUnit::exat || options.unit == ExpiryUnit::pxat;
  if (absolute && already_expired(call, expires_ms)) {
    delete_as_expired(call, key);
  } else if (options.unit) {
    if (call.cells != nullptr) call.cells->set_expiry(key, from_unix_ms(expires_ms));
    call.keys.set_expiry(call.db(), key, from_unix_ms(expires_ms));
    call.notify(kNotifyGeneric, "expire", key);
    call.rewrite({"PEXPIREAT", key, fmt::format_int(expires_ms).c_str()});
  } else if (options.persist) {
    if (call.cells != nullptr) call.cells->set_expiry(key, std::nullopt);
    if (!call.keys.set_expiry(call.db(), key, std::nullopt)) return;
    call.notify(kNotifyGeneric, "persist", key);
    call.rewrite({"PERSIST", key});
  }
}

void mget(Call& call) {
  call.reply.array(call.argc() - 1);
  const auto keys = call.args.subspan(1);
  for (size_t i = 0; i < keys.size(); ++i) {
    if (i % Keyspace::kPrefetch == 0) call.keys.prefetch(call.db(), keys.subspan(i));
    const Entry* entry = call.keys.read(call.db(), keys[i]);
    if (entry == nullptr || entry->type() != ValueType::string) {
      call.reply.null();
    } else if (entry->is_short_text()) {
      call.reply.bulk(entry->text());
    } else {
      reply_value(call, *entry);
    }
  }
}

// Returns false, after replying an error, if a key lacks its value.
bool pairs_given(Call& call) {
  if (call.argc() % 2 == 1) return true;
  call.reply.error(fmt::format("ERR wrong number of arguments for '{}' command", call.command.name));
  return false;
}

void set_pairs(Call& call) {
  for (size_t i = 1; i < call.argc(); i += 2) {
    if (i % (2 * Keyspace::kPrefetch) == 1) call.keys.prefetch(call.db(), call.args.subspan(i), 2);
    store_string(call, call.args[i], call.args[i + 1]);
    call.notify(kNotifyString, "set", call.args[i]);
  }
}

void mset(Call& call) {
  if (!pairs_given(call)) return;
  set_pairs(call);
  call.reply.ok();
}

void msetnx(Call& call) {
  if (!pairs_given(call)) return;
  for (size_t i = 1; i < call.argc(); i += 2) {
    if (call.keys.find(call.db(), call.args[i]) != nullptr) return call.reply.integer(0);
  }
  set_pairs(call);
  call.reply.integer(1);
}

// Writes what every version knows to the log and the replicas.
void propagate_pairs(Call& call, std::span<const std::string_view> pairs, const SetOptions& options,
                     int64_t expires_ms) {
  call.no_propagation();
  Effects& effects = call.node.effects();
  if (!options.unit && !options.keep_ttl) {
    std::vector<std::string_view> words{"MSET"};
    words.insert(words.end(), pairs.begin(), pairs.end());
    return effects.push(call.effect(words));
  }
  const fmt::format_int expiry(expires_ms);
  for (size_t i = 0; i < pairs.size(); i += 2) {
    options.unit ? effects.push(call.effect({"SET", pairs[i], pairs[i + 1], "PXAT", expiry.c_str()}))
                 : effects.push(call.effect({"SET", pairs[i], pairs[i + 1], "KEEPTTL"}));
  }
}

void msetex(Call& call) {
  const auto count = read_integer_in(call, call.args[1], 1, INT32_MAX, "ERR invalid numkeys value");
  if (!count) return;
  const size_t words = static_cast<size_t>(*count) * 2;
  if (words > call.argc() - 2) return call.reply.error("ERR wrong number of key-value pairs");
  SetOptions options;
  const bool understood = parse_options(call, 2 + words, true, options);
  if (!understood || options.get || options.condition) return call.reply.error(kSyntaxError);
  int64_t expires_ms = 0;
  if (options.unit) {
    const auto expiry = read_expiry(call, options.expiry, *options.unit);
    if (!expiry) return;
    expires_ms = *expiry;
  }
  const auto pairs = call.args.subspan(2, words);
  for (size_t i = 0; i < words && (options.nx || options.xx); i += 2) {
    const bool found = call.keys.find(call.db(), pairs[i]) != nullptr;
    if (found ? options.nx : options.xx) return call.reply.integer(0);
  }
  for (size_t i = 0; i < words; i += 2) {
    if (i % (2 * Keyspace::kPrefetch) == 0) call.keys.prefetch(call.db(), pairs.subspan(i), 2);
    if (options.unit) {
      store_string(call, pairs[i], pairs[i + 1], from_unix_ms(expires_ms));
    } else {
      store_string(call, pairs[i], pairs[i + 1], options.keep_ttl ? Keyspace::Expiry::keep : Keyspace::Expiry::clear);
    }
    call.notify(kNotifyString, "set", pairs[i]);
    if (options.unit) call.notify(kNotifyGeneric, "expire", pairs[i]);
  }
  propagate_pairs(call, pairs, options, expires_ms);
  call.reply.integer(1);
}

using namespace command;  // flags

// SET reads the old value only with GET or a condition on it.
uint16_t set_key_flags(std::span<const std::string_view> args) {
  uint16_t flags = kKeyOW | kKeyUpdate;
  for (const std::string_view word : args.subspan(std::min<size_t>(3, args.size()))) {
    if (iequals(word, "GET")) return kKeyRW | kKeyAccess | kKeyUpdate;
    if (condition_named(word) != ValueCondition::Kind::none) flags = kKeyRW | kKeyUpdate;
  }
  return flags;
}

constexpr CommandRow kStringRows[] = {
    {{.name = "get",
      .arity = 2,
      .flags = kReadonly | kFast,
      .keys = {1, 1, 1, kKeyRO | kKeyAccess},
      .categories = kString,
      .group = "string",
      .since = "1.0.0"},
     get},
    {{.name = "getdel",
      .arity = 2,
      .flags = kWrite | kFast,
      .keys = {1, 1, 1, kKeyRW | kKeyAccess | kKeyDelete},
      .categories = kString,
      .group = "string",
      .since = "6.2.0"},
     getdel},
    {{.name = "getex",
      .arity = -2,
      .flags = kWrite | kFast,
      .keys = {1, 1, 1, kKeyRW | kKeyAccess | kKeyUpdate},
      .categories = kString,
      .group = "string",
      .since = "6.2.0",
      .key_notes = "Changes the expiry, if asked to"},
     getex},
    {{.name = "getset",
      .arity = 3,
      .flags = kWrite | kDenyOom | kFast,
      .keys = {1, 1, 1, kKeyRW | kKeyAccess | kKeyUpdate},
      .categories = kString,
      .group = "string",
      .since = "1.0.0"},
     getset},
    {{.name = "mget",
      .arity = -2,
      .flags = kReadonly | kFast,
      .keys = {1, -1, 1, kKeyRO | kKeyAccess},
      .categories = kString,
      .group = "string",
      .since = "1.0.0",
      .tips = "request_policy:multi_shard"},
     mget},
    {{.name = "mset",
      .arity = -3,
      .flags = kWrite | kDenyOom,
      .keys = {1, -1, 2, kKeyOW | kKeyUpdate},
      .categories = kString,
      .group = "string",
      .since = "1.0.1",
      .tips = "request_policy:multi_shard response_policy:all_succeeded"},
     mset},
    {{.name = "msetex",
      .arity = -4,
      .flags = kWrite | kDenyOom | kMovableKeys | kRecent,
      .keys = {.first = 1, .step = 2, .flags = kKeyOW | kKeyUpdate, .find = KeyRange::Find::counted},
      .categories = kString,
      .group = "string",
      .since = "8.4.0",
      .tips = "request_policy:multi_shard response_policy:all_succeeded"},
     msetex},
    {{.name = "msetnx",
      .arity = -3,
      .flags = kWrite | kDenyOom,
      .keys = {1, -1, 2, kKeyOW | kKeyInsert},
      .categories = kString,
      .group = "string",
      .since = "1.0.1",
      .tips = "request_policy:multi_shard response_policy:agg_min"},
     msetnx},
    {{.name = "psetex",
      .arity = 4,
      .flags = kWrite | kDenyOom,
      .keys = {1, 1, 1, kKeyOW | kKeyUpdate},
      .categories = kString,
      .group = "string",
      .since = "2.6.0"},
     psetex},
    {{.name = "set",
      .arity = -3,
      .flags = kWrite | kDenyOom,
      .keys = {1, 1, 1, kKeyRW | kKeyAccess | kKeyUpdate | kKeyVariableFlags},
      .categories = kString,
      .group = "string",
      .since = "1.0.0",
      .flags_of = set_key_flags,
      .key_notes = "GET reads the value that is replaced"},
     set},
    {{.name = "setex",
      .arity = 4,
      .flags = kWrite | kDenyOom,
      .keys = {1, 1, 1, kKeyOW | kKeyUpdate},
      .categories = kString,
      .group = "string",
      .since = "2.0.0"},
     setex},
    {{.name = "setnx",
      .arity = 3,
      .flags = kWrite | kDenyOom | kFast,
      .keys = {1, 1, 1, kKeyOW | kKeyInsert},
      .categories = kString,
      .group = "string",
      .since = "1.0.0"},
     setnx},
};

constexpr std::string_view kStringReference = R"(
get key
  Reads a string
getdel key
  Reads a string and deletes its key
getex key [expiration=(EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | PERSIST)]
  Reads a string and may set or remove its expiry
getset key value
  Writes a string and returns the one it replaces
  since 6.2.0 rather SET with GET
mget key...
  Reads several strings; a key that is missing or no string gives null
  O(N), N the keys
mset (key value)...
  Writes several strings at once
  O(N), N the keys
msetex numkeys (key value)... [condition=(NX | XX)] [expiration=(EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | KEEPTTL)]
  Sets several strings with one expiry, optionally only if all or none of the keys exist
  O(N), N the keys
msetnx (key value)...
  Writes several strings, or none if one of the keys exists
  O(N), N the keys
psetex key milliseconds value
  Writes a string that expires after some milliseconds
set key value [condition=(NX | XX | IFEQ ifeq-value@8.4.0 | IFNE ifne-value@8.4.0 | IFDEQ ifdeq-digest@8.4.0 | IFDNE ifdne-digest@8.4.0)@2.6.12] [GET@6.2.0] [expiration=(EX seconds@2.6.12 | PX milliseconds@2.6.12 | EXAT unix-time-seconds@6.2.0 | PXAT unix-time-milliseconds@6.2.0 | KEEPTTL@6.0.0)]
  Writes a string, whatever the key held, with conditions and an expiry if wanted
setex key seconds value
  Writes a string that expires after some seconds
setnx key value
  Writes a string unless the key exists
)";

}  // namespace

void add_string_commands(CommandTable& table) { table.add(kStringRows, kStringReference); }

}  // namespace holdfast::node
