// DUMP and RESTORE: convert a value to a payload that other servers can read, and back.
#include <algorithm>

#include "common/resp/memory_room.h"
#include "node/collections/hash_object.h"
#include "node/commands/support/arguments.h"
#include "node/commands/support/at_site.h"
#include "node/engine/debug_switches.h"
#include "node/engine/node.h"
#include "node/engine/process_control.h"
#include "node/formats/rdb/dump_payload.h"

namespace holdfast::node {
namespace {

struct RestoreOptions {
  bool replace = false;
  bool absolute = false;
  std::optional<int64_t> idle_seconds;
  std::optional<int64_t> frequency;
};

// Returns false after replying an error.
bool parse_restore(Call& call, RestoreOptions& options) {
  constexpr size_t kFirst = 4;
  for (size_t i = kFirst; i < call.argc(); ++i) {
    const bool has_value = i + 1 < call.argc();
    if (iequals(call.args[i], "REPLACE")) {
      options.replace = true;
    } else if (iequals(call.args[i], "ABSTTL")) {
      options.absolute = true;
    } else if (iequals(call.args[i], "IDLETIME") && has_value && !options.frequency) {
      options.idle_seconds = read_integer(call, call.args[++i]);
      if (!options.idle_seconds) return false;
      if (*options.idle_seconds < 0) {
        call.reply.error("ERR Invalid IDLETIME value, must be >= 0");
        return false;
      }
    } else if (iequals(call.args[i], "FREQ") && has_value && !options.idle_seconds) {
      options.frequency = read_integer(call, call.args[++i]);
      if (!options.frequency) return false;
      if (*options.frequency < 0 || *options.frequency > 255) {
        call.reply.error("ERR Invalid FREQ value, must be >= 0 and <= 255");
        return false;
      }
    } else {
      call.reply.error(kSyntaxError);
      return false;
    }
  }
  return true;
}

// Returns null if no field of the value has an expiry.
const HashObject* expiring_hash(const Value& value) {
  const bool expiring = value.is_object() && value.object().next_expiry_ms() != Object::kNoElementExpiry;
  return expiring ? &static_cast<const HashObject&>(value.object()) : nullptr;
}

bool can_be_merged(const Value& value) {
  using enum ValueType;
  constexpr ValueType kMerged[] = {string, list, set, zset, hash, json};
  return std::ranges::count(kMerged, value.type()) > 0 && expiring_hash(value) == nullptr;
}

std::string payload_without_expiries(Call& call, const HashObject& hash) {
  const auto& config = call.node.config();
  auto plain = std::make_unique<HashObject>();
  hash.for_each(
      [&](std::string_view field, std::string_view text, int64_t) { plain->set(field, text, config.encodings); });
  return dump_payload(Value::object(std::move(plain)), config.rdb_compression);
}

// What replicas and the log are told of the value.
struct Restored {
  std::optional<std::string> payload;    // in place of the client's, which some replicas cannot read
  const HashObject* expiring = nullptr;  // the expiries of its fields are not in `payload`
};

// Propagates the command with the absolute time at which the key expires, if given, and with a payload that all replicas
// read. Expiries of fields follow in commands, as the payloads of Redis and Valkey differ in them.
void rewrite_restore(Call& call, std::optional<int64_t> expires_ms, const Restored& restored) {
  if (!expires_ms && !restored.payload) return;
  std::vector<std::string_view> words(call.args.begin(), call.args.end());
  if (restored.payload) words[3] = *restored.payload;
  const fmt::format_int time(expires_ms.value_or(0));
  if (expires_ms) {
    words[2] = {time.data(), time.size()};
    words.emplace_back("ABSTTL");
  }
  if (restored.expiring == nullptr) return call.rewrite(std::span(words));
  call.no_propagation();
  Effects& effects = call.node.effects();
  effects.push(call.effect(words));
  restored.expiring->for_each([&](std::string_view field, std::string_view, int64_t field_expires_ms) {
    if (field_expires_ms == HashObject::kNoExpiry) return;
    const std::string at = fmt::format_int(field_expires_ms).str();
    effects.push(call.effect({"HPEXPIREAT", call.args[1], at, "FIELDS", "1", field}));
  });
}

void dump(Call& call) {
  const Entry* entry = call.keys.read(call.db(), call.args[1]);
  if (entry == nullptr) return call.reply.null();
  const auto& config = call.node.config();
  const auto claim = [&](size_t bytes) { return call.reply.claim(bytes); };
  call.reply.own_bulk(dump_payload(entry->value(), config.rdb_compression, config.rdb_dialect, claim));
}

// Claims the memory of a value while it is decoded. The payload's size says little about that, so this measures the growth.
MayAllocate claim_growth(Call& call) {
  return [&call, claimed_until = uint64_t{0}](size_t bytes) mutable {
    const uint64_t used = call.node.process().used_memory();
    if (claimed_until == 0) claimed_until = used;
    const uint64_t unclaimed = used + bytes - std::min(claimed_until, used + bytes);
    claimed_until += unclaimed;
    // A long string asks for all that it needs, because what was claimed for its copy is not resident yet.
    return call.reply.claim(std::max(unclaimed, bytes >= resp::MemoryRoom::kUnasked ? uint64_t{bytes} : uint64_t{0}));
  };
}

void restore(Call& call) {
  const std::string_view key = call.args[1];
  RestoreOptions options;
  if (!parse_restore(call, options)) return;
  const bool exists = call.keys.find(call.db(), key) != nullptr;
  if (exists && !options.replace) return call.reply.error("BUSYKEY Target key name already exists.");
  const auto ttl = read_integer(call, call.args[2]);
  if (!ttl) return;
  if (*ttl < 0) return call.reply.error("ERR Invalid TTL value, must be >= 0");
  if (!options.absolute && *ttl > INT64_MAX - call.now_ms())
    return call.reply.error("ERR invalid expire time in 'restore' command");
  const auto check = call.node.debug().payload_checksums ? PayloadCheck::full : PayloadCheck::version_only;
  const auto& config = call.node.config();
  bool rare = false;
  Result<Value> value = restore_payload(call.args[3], config.encodings, check, &rare, claim_growth(call));
  if (call.reply.refused()) return;
  if (!value) return call.reply.error(value.error().text);
  if (at_site(call) && !can_be_merged(*value)) {
    return call.reply.error(unsupported_at_site(
        "Restoring this value", "sites cannot merge streams, Bloom filters or the expiries of hash fields"));
  }
  Restored restored{.payload = std::nullopt, .expiring = expiring_hash(*value)};
  const size_t rewritten_bytes = 3 * call.args[3].size();  // The AOF and the replication stream copy a new payload.
  if (restored.expiring != nullptr) {
    if (!call.reply.claim(restored.expiring->memory_bytes() + rewritten_bytes)) return;
    restored.payload = payload_without_expiries(call, *restored.expiring);
  } else if (rare) {
    if (!call.reply.claim(rewritten_bytes)) return;
    restored.payload = dump_payload(*value, config.rdb_compression);
  }

  if (*ttl == 0) {
    call.keys.set(call.db(), key, std::move(*value));
    rewrite_restore(call, std::nullopt, restored);
  } else {
    const int64_t expires_ms = options.absolute ? *ttl : *ttl + call.now_ms();
    if (already_expired(call, expires_ms)) {
      if (call.cells != nullptr && options.replace) call.cells->clear(key);
      if (exists) {
        call.keys.erase(call.db(), key);
        call.rewrite({delete_command(call.node.config().lazyfree_expire), key});
        call.notify(kNotifyGeneric, "del", key);
      }
      return call.reply.ok();
    }
    call.keys.set(call.db(), key, std::move(*value), from_unix_ms(expires_ms));
    rewrite_restore(call, options.absolute ? std::nullopt : std::optional(expires_ms), restored);
  }
  if (exists) call.notify(kNotifyNew, "new", key);  // as in Redis, where the old key is deleted first
  if (options.idle_seconds) call.keys.set_idle(call.db(), key, *options.idle_seconds);
  if (options.frequency) call.keys.set_frequency(call.db(), key, static_cast<uint8_t>(*options.frequency));
  call.notify(kNotifyGeneric, "restore", key);
  call.reply.ok();
}

using namespace command;  // flags

constexpr CommandRow kDumpRows[] = {
    {{.name = "dump",
      .arity = 2,
      .flags = kReadonly,
      .keys = {1, 1, 1, kKeyRO | kKeyAccess},
      .categories = kKeyspace,
      .group = "generic",
      .since = "2.6.0",
      .tips = "nondeterministic_output"},
     dump},
    {{.name = "restore",
      .arity = -4,
      .flags = kWrite | kDenyOom,
      .keys = {1, 1, 1, kKeyOW | kKeyUpdate},
      .categories = kKeyspace | kDangerous,
      .group = "generic",
      .since = "2.6.0"},
     restore},
    {{.name = "restore-asking",
      .arity = -4,
      .flags = kWrite | kDenyOom | kAsking,
      .keys = {1, 1, 1, kKeyOW | kKeyUpdate},
      .categories = kKeyspace | kDangerous,
      .group = "server",
      .since = "3.0.0"},
     restore},
};

constexpr std::string_view kDumpReference = R"(
dump key
  Serialises a value for RESTORE
  O(N), N the bytes of the value
restore key ttl serialized-value [REPLACE@3.0.0] [ABSTTL@5.0.0] [IDLETIME seconds@5.0.0] [FREQ frequency@5.0.0]
  Makes a key from what DUMP gave
  O(N), N the bytes of the value
restore-asking key ttl serialized-value [REPLACE@3.0.0] [ABSTTL@5.0.0] [IDLETIME seconds@5.0.0] [FREQ frequency@5.0.0]
  Works like RESTORE; used to migrate keys between cluster nodes
  O(N), N the bytes of the value
)";

}  // namespace

void add_dump_commands(CommandTable& table) { table.add(kDumpRows, kDumpReference); }

}  // namespace holdfast::node
