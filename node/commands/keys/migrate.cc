// MIGRATE: moves keys to another server.
#include <algorithm>

#include "common/base/text.h"
#include "node/cluster/slots/slot.h"
#include "node/commands/support/arguments.h"
#include "node/engine/blocking.h"
#include "node/engine/cluster_control.h"
#include "node/engine/commit_gate.h"
#include "node/engine/migration_peers.h"
#include "node/engine/node.h"
#include "node/engine/unsynced_keys.h"
#include "node/formats/rdb/dump_payload.h"

namespace holdfast::node {
namespace {

constexpr size_t kFirstOption = 6;

struct MigrateOptions {
  bool copy = false;
  bool replace = false;
  std::vector<std::string_view> credentials;
  std::span<const std::string_view> keys;
};

// Returns false after replying an error.
bool parse_migrate(Call& call, MigrateOptions& options) {
  options.keys = call.args.subspan(3, 1);
  for (size_t i = kFirstOption; i < call.argc(); ++i) {
    const size_t more = call.argc() - i - 1;
    if (iequals(call.args[i], "COPY")) {
      options.copy = true;
    } else if (iequals(call.args[i], "REPLACE")) {
      options.replace = true;
    } else if (iequals(call.args[i], "AUTH") && more >= 1) {
      options.credentials = {call.args[i + 1]};
      i += 1;
    } else if (iequals(call.args[i], "AUTH2") && more >= 2) {
      options.credentials = {call.args[i + 1], call.args[i + 2]};
      i += 2;
    } else if (iequals(call.args[i], "KEYS")) {
      if (!call.args[3].empty()) {
        call.reply.error("ERR When using MIGRATE KEYS option, the key argument must be set to the empty string");
        return false;
      }
      options.keys = call.args.subspan(i + 1);
      break;
    } else {
      call.reply.error(kSyntaxError);
      return false;
    }
  }
  return true;
}

// Finds the keys that exist and writes their RESTORE commands. A key that is named twice is sent twice, as by Redis.
std::vector<std::string_view> encode_keys(Call& call, const MigrateOptions& options, Migration& migration) {
  std::vector<std::string_view> present;
  resp::Writer out(migration.restores);
  const auto claim = [&](size_t bytes) { return call.reply.claim(bytes); };
  const std::string_view restore = call.node.cluster() == nullptr ? "RESTORE" : "RESTORE-ASKING";
  for (const std::string_view key : options.keys) {
    const Entry* entry = call.keys.find(call.db(), key);
    if (entry == nullptr) continue;
    int64_t ttl = 0;
    if (const auto expires_at = entry->expires_at())
      ttl = std::max<int64_t>(to_unix_ms(*expires_at) - call.now_ms(), 1);
    const auto digits = fmt::format_int(ttl);
    const std::string payload =
        dump_payload(entry->value(), call.node.config().rdb_compression, call.node.config().rdb_dialect, claim);
    const size_t needed = migration.restores.size() + payload.size();
    if (!claim(needed > migration.restores.capacity() ? needed : payload.size()) || call.reply.refused()) return {};
    std::vector<std::string_view> words = {restore, key, {digits.data(), digits.size()}, payload};
    if (options.replace) words.emplace_back("REPLACE");
    out.command(words);
    present.push_back(key);
  }
  migration.count = present.size();
  return present;
}

// In strict mode the target must not get a value that a failover could still undo. Returns true if the command has to wait
// for the voters, or has failed because it cannot.
bool waits_for_commit(Call& call, std::span<const std::string_view> keys, Millis timeout) {
  constexpr std::string_view kUncommitted =
      "TRYAGAIN A key has changes that the voters have not confirmed yet, so nothing was migrated (strict-mode).";
  if (!call.node.commit_gate().waits_for(CommitGate::Requirement::voters)) return false;
  const auto uncommitted = [&](std::string_view key) {
    return call.node.unsynced().needed(call.keys.key_hash(call.db(), key)) > call.server.gate().released();
  };
  if (!call.server.gate().holding() || std::ranges::none_of(keys, uncommitted)) return false;
  if (call.in_exec) {
    call.reply.error(kUncommitted);
  } else {
    call.node.blocking().block(call, keys.first(1), timeout, BlockedReply::null,
                               {.type = ValueType::string, .again_in = Millis(1), .timeout_error = kUncommitted});
  }
  return true;
}

void reply_failure(Call& call, MigrationResult::Failure failure) {
  const std::string_view doing = failure == MigrationResult::Failure::connecting ? "connecting to the client"
                                 : failure == MigrationResult::Failure::writing  ? "writing to target instance"
                                                                                 : "reading to target instance";
  call.reply.error(fmt::format("IOERR error or timeout {}", doing));
}

// Returns how long one step may block. The cluster bus waits meanwhile, so a longer wait for a frozen target would make
// this node fail too, and the cluster might lose its majority.
Millis step_timeout(const Call& call, int64_t timeout_ms) {
  constexpr Millis kDefault{1000}, kLongest{INT32_MAX};
  const Millis timeout = timeout_ms <= 0 ? kDefault : std::min(Millis(timeout_ms), kLongest);
  const ClusterControl* control = call.node.cluster();
  if (control == nullptr) return timeout;
  return std::min(timeout,
                  std::max(kDefault, std::chrono::duration_cast<Millis>(control->cluster().node_timeout() / 2)));
}

void migrate(Call& call) {
  MigrateOptions options;
  if (!parse_migrate(call, options)) return;
  const auto timeout = read_integer(call, call.args[5]);
  if (!timeout) return;
  const auto db = read_integer(call, call.args[4]);
  if (!db) return;
  Migration migration{.host = call.args[1],
                      .port = call.args[2],
                      .db = *db,
                      .credentials = options.credentials,
                      .timeout = step_timeout(call, *timeout)};
  if (waits_for_commit(call, options.keys, migration.timeout)) return;
  const auto keys = encode_keys(call, options, migration);
  if (keys.empty()) return call.reply.simple("NOKEY");

  const MigrationResult result = call.node.peers().migrate(migration);
  std::vector<std::string> deleted = {"DEL"};
  std::string_view refusal = result.refusal;
  for (size_t i = 0; i < result.replies.size() && i < keys.size(); ++i) {
    if (result.replies[i]) {
      if (refusal.empty()) refusal = *result.replies[i];
      continue;
    }
    if (ClusterControl* control = call.node.cluster()) control->key_migrated(cluster::slot_of(keys[i]));
    if (!options.copy) {
      call.keys.erase(call.db(), keys[i]);
      call.notify(kNotifyGeneric, "del", keys[i]);
      deleted.emplace_back(keys[i]);
    }
  }
  if (deleted.size() > 1) call.rewrite(std::move(deleted));
  if (!refusal.empty()) return call.reply.error(fmt::format("ERR Target instance replied with error: {}", refusal));
  if (result.failure != MigrationResult::Failure::none) return reply_failure(call, result.failure);
  call.reply.ok();
}

using namespace command;  // flags

// Returns the third argument, or all behind KEYS if that is empty.
std::vector<int> migrate_keys(std::span<const std::string_view> args) {
  constexpr size_t kKey = 3, kFirstOption = 6;
  if (!args[kKey].empty()) return {static_cast<int>(kKey)};
  std::vector<int> found;
  for (size_t i = kFirstOption; i < args.size(); ++i) {
    if (iequals(args[i], "AUTH")) {
      ++i;
    } else if (iequals(args[i], "AUTH2")) {
      i += 2;
    } else if (iequals(args[i], "KEYS")) {
      while (++i < args.size()) found.push_back(static_cast<int>(i));
    }
  }
  return found;
}

constexpr SecretWord kMigrateSecrets[] = {{"auth", 1}, {"auth2", 2}, {"keys", SecretWord::kNoneFollow}};

constexpr CommandRow kMigrateRows[] = {
    {{.name = "migrate",
      .arity = -6,
      .flags = kWrite | kMovableKeys,
      .keys = {3, 3, 1, kKeyRW | kKeyAccess | kKeyDelete},
      .categories = kKeyspace | kDangerous,
      .group = "generic",
      .since = "2.6.0",
      .find_keys = migrate_keys,
      .keys2 = {-2, -1, 1, kKeyRW | kKeyAccess | kKeyDelete | kKeyIncomplete, "KEYS"},
      .tips = "nondeterministic_output",
      .secrets = {6, Secrets::Which::behind_words, kMigrateSecrets}},
     migrate},
};

constexpr std::string_view kMigrateReference = R"(
migrate host port key_or_empty_string=(key | empty_string="") destination-db timeout:integer [COPY@3.0.0] [REPLACE@3.0.0] [authentication=([AUTH password@4.0.7] | [AUTH2 (username password)@6.0.0])] [KEYS key...@3.0.6]
  Moves keys to another server, or copies them
  O(N), N the bytes of the values
)";

}  // namespace

void add_migrate_commands(CommandTable& table) { table.add(kMigrateRows, kMigrateReference); }

}  // namespace holdfast::node
