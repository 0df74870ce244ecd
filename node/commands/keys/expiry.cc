// Commands that set and show when keys expire: EXPIRE and its relatives, TTL and its relatives, PERSIST.
#include <limits>

#include "node/commands/support/arguments.h"
#include "node/commands/support/at_site.h"
#include "node/commands/support/expiry_options.h"
#include "node/engine/node.h"

namespace holdfast::node {
namespace {

// Returns false after replying an error.
bool parse_expire(Call& call, ExpiryConditions& conditions) {
  for (const std::string_view word : call.args.subspan(3)) {
    if (conditions.add(word)) continue;
    call.reply.error(fmt::format("ERR Unsupported option {}", word.substr(0, word.find('\0'))));
    return false;
  }
  const auto conflict = conditions.conflict();
  if (conflict) call.reply.error(*conflict);
  return !conflict;
}

// Reads an expiry and returns it as Unix milliseconds. Unlike SET's, it may lie in the past, even before 1970.
std::optional<int64_t> read_moment(Call& call, ExpiryUnit unit) {
  const auto number = read_integer(call, call.args[2]);
  if (!number) return std::nullopt;
  constexpr int64_t kMax = std::numeric_limits<int64_t>::max();
  constexpr int64_t kMin = std::numeric_limits<int64_t>::min();
  const bool seconds = unit == ExpiryUnit::ex || unit == ExpiryUnit::exat;
  const int64_t base = unit == ExpiryUnit::ex || unit == ExpiryUnit::px ? call.now_ms() : 0;
  int64_t when = *number;
  const bool fits = !seconds || (when <= kMax / 1000 && when >= kMin / 1000);
  if (fits && seconds) when *= 1000;
  if (!fits || when > kMax - base) {
    call.reply.error(fmt::format("ERR invalid expire time in '{}' command", call.command.name));
    return std::nullopt;
  }
  // The keyspace uses the least number for "no expiry".
  return std::max(when + base, kMin + 1);
}

bool wanted(const ExpiryConditions& conditions, const Entry& entry, int64_t when) {
  const auto current = entry.expires_at();
  return conditions.allow(current ? std::optional<int64_t>(to_unix_ms(*current)) : std::nullopt, when);
}

void expire_generic(Call& call, ExpiryUnit unit) {
  const std::string_view key = call.args[1];
  ExpiryConditions conditions;
  if (!parse_expire(call, conditions)) return;
  const auto when = read_moment(call, unit);
  if (!when) return;
  if ((conditions.gt || conditions.lt) && at_site(call)) {
    return call.reply.error(unsupported_at_site(
        "An expiry with GT or LT", "the last change at any site would win, whether it is greater or less"));
  }
  const Entry* entry = call.keys.find(call.db(), key);
  if (entry == nullptr || !wanted(conditions, *entry, *when)) return call.reply.integer(0);
  if (already_expired(call, *when)) {
    call.keys.erase(call.db(), key, free_mode(call.node.config().lazyfree_expire));
    call.notify(kNotifyGeneric, "del", key);
    call.rewrite({delete_command(call.node.config().lazyfree_expire), key});
    return call.reply.integer(1);
  }
  if (call.cells != nullptr) call.cells->set_expiry(key, from_unix_ms(*when));
  call.keys.set_expiry(call.db(), key, from_unix_ms(*when));
  call.notify(kNotifyGeneric, "expire", key);
  if (unit != ExpiryUnit::pxat) {
    std::vector<std::string> words(call.args.begin(), call.args.end());
    words[0] = "PEXPIREAT";
    words[2] = fmt::format_int(*when).str();
    call.rewrite(std::move(words));
  }
  call.reply.integer(1);
}

// Replies when the key expires; -2 if there is none, -1 if it has no expiry.
void reply_expiry(Call& call, bool absolute, bool seconds) {
  const Entry* entry = call.keys.glance(call.db(), call.args[1]);
  if (entry == nullptr) return call.reply.integer(-2);
  const auto expires_at = entry->expires_at();
  if (!expires_at) return call.reply.integer(-1);
  // The expiry can be any 64-bit number, so sums and differences must not overflow.
  const int64_t when = to_unix_ms(*expires_at);
  const int64_t value = absolute ? when : when <= call.now_ms() ? 0 : when - call.now_ms();
  const int64_t rounded_up = value % 1000 >= 500 ? 1 : 0;
  call.reply.integer(seconds ? value / 1000 + rounded_up : value);
}

void expire(Call& call) { expire_generic(call, ExpiryUnit::ex); }
void pexpire(Call& call) { expire_generic(call, ExpiryUnit::px); }
void expireat(Call& call) { expire_generic(call, ExpiryUnit::exat); }
void pexpireat(Call& call) { expire_generic(call, ExpiryUnit::pxat); }

void ttl(Call& call) { reply_expiry(call, false, true); }
void pttl(Call& call) { reply_expiry(call, false, false); }
void expiretime(Call& call) { reply_expiry(call, true, true); }
void pexpiretime(Call& call) { reply_expiry(call, true, false); }

void persist(Call& call) {
  const Entry* entry = call.keys.find(call.db(), call.args[1]);
  if (call.cells != nullptr && entry != nullptr) call.cells->set_expiry(call.args[1], std::nullopt);
  const bool changed = entry != nullptr && call.keys.set_expiry(call.db(), call.args[1], std::nullopt);
  if (changed) call.notify(kNotifyGeneric, "persist", call.args[1]);
  call.reply.integer(changed ? 1 : 0);
}

using namespace command;  // flags

constexpr CommandRow kExpiryRows[] = {
    {{.name = "expire",
      .arity = -3,
      .flags = kWrite | kFast,
      .keys = {1, 1, 1, kKeyRW | kKeyUpdate},
      .categories = kKeyspace,
      .group = "generic",
      .since = "1.0.0"},
     expire},
    {{.name = "expireat",
      .arity = -3,
      .flags = kWrite | kFast,
      .keys = {1, 1, 1, kKeyRW | kKeyUpdate},
      .categories = kKeyspace,
      .group = "generic",
      .since = "1.2.0"},
     expireat},
    {{.name = "expiretime",
      .arity = 2,
      .flags = kReadonly | kFast,
      .keys = {1, 1, 1, kKeyRO | kKeyAccess},
      .categories = kKeyspace,
      .group = "generic",
      .since = "7.0.0"},
     expiretime},
    {{.name = "persist",
      .arity = 2,
      .flags = kWrite | kFast,
      .keys = {1, 1, 1, kKeyRW | kKeyUpdate},
      .categories = kKeyspace,
      .group = "generic",
      .since = "2.2.0"},
     persist},
    {{.name = "pexpire",
      .arity = -3,
      .flags = kWrite | kFast,
      .keys = {1, 1, 1, kKeyRW | kKeyUpdate},
      .categories = kKeyspace,
      .group = "generic",
      .since = "2.6.0"},
     pexpire},
    {{.name = "pexpireat",
      .arity = -3,
      .flags = kWrite | kFast,
      .keys = {1, 1, 1, kKeyRW | kKeyUpdate},
      .categories = kKeyspace,
      .group = "generic",
      .since = "2.6.0"},
     pexpireat},
    {{.name = "pexpiretime",
      .arity = 2,
      .flags = kReadonly | kFast,
      .keys = {1, 1, 1, kKeyRO | kKeyAccess},
      .categories = kKeyspace,
      .group = "generic",
      .since = "7.0.0"},
     pexpiretime},
    {{.name = "pttl",
      .arity = 2,
      .flags = kReadonly | kFast,
      .keys = {1, 1, 1, kKeyRO | kKeyAccess},
      .categories = kKeyspace,
      .group = "generic",
      .since = "2.6.0",
      .tips = "nondeterministic_output"},
     pttl},
    {{.name = "ttl",
      .arity = 2,
      .flags = kReadonly | kFast,
      .keys = {1, 1, 1, kKeyRO | kKeyAccess},
      .categories = kKeyspace,
      .group = "generic",
      .since = "1.0.0",
      .tips = "nondeterministic_output"},
     ttl},
};

constexpr std::string_view kExpiryReference = R"(
expire key seconds [condition=(NX | XX | GT | LT)@7.0.0]
  Lets a key expire after some seconds
expireat key unix-time-seconds [condition=(NX | XX | GT | LT)@7.0.0]
  Lets a key expire at a Unix time in seconds
expiretime key
  Returns when a key expires, as a Unix time in seconds
persist key
  Removes a key's expiry
pexpire key milliseconds [condition=(NX | XX | GT | LT)@7.0.0]
  Lets a key expire after some milliseconds
pexpireat key unix-time-milliseconds [condition=(NX | XX | GT | LT)@7.0.0]
  Lets a key expire at a Unix time in milliseconds
pexpiretime key
  Returns when a key expires, as a Unix time in milliseconds
pttl key
  Returns how many milliseconds a key has left
ttl key
  Returns how many seconds a key has left
)";

}  // namespace

void add_expiry_commands(CommandTable& table) { table.add(kExpiryRows, kExpiryReference); }

}  // namespace holdfast::node
