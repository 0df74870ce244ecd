// Commands on whole databases: KEYS, SCAN, RANDOMKEY, DBSIZE, SELECT, SWAPDB, FLUSHDB, FLUSHALL.
#include <functional>
#include <optional>
#include <vector>

#include "common/base/random.h"
#include "common/base/text.h"
#include "node/commands/support/arguments.h"
#include "node/commands/support/scan_options.h"
#include "node/commands/support/working_memory.h"
#include "node/engine/atomic_unit.h"
#include "node/engine/flush_waits.h"
#include "node/engine/node.h"
#include "node/engine/persistence_control.h"
#include "node/engine/read_escort.h"
#include "node/engine/running_script.h"
#include "node/engine/site_data.h"
#include "node/engine/visible_keys.h"

namespace holdfast::node {
namespace {

// Another site may restore a key that is evicted or expired here. KEYS and SCAN list it until that is decided, because an
// invalidation by pattern would otherwise miss it. Returns null outside a site.
SiteData* begin_listing(Call& call, std::string_view pattern) {
  const SiteParts& site = call.node.site();
  if (!site.has_state) return nullptr;
  site.data->note_listing(call.db(), pattern);
  return site.data;
}

bool is_listed(Call& call, SiteData* site, const Entry& entry) {
  return !call.keys.is_expired(entry) || (site != nullptr && site->lists_expired(call.db(), entry.key()));
}

void keys(Call& call) {
  const std::string_view pattern = call.args[1];
  const bool all = pattern == "*";
  const size_t mark = call.reply.begin_deferred();
  const VisibleKeys visible(call.node);
  const ReadEscort* const escort = call.node.read_escort();
  size_t count = 0, seen = 0;
  const auto list = [&](std::string_view key) {
    if (!all && !glob_match(pattern, key)) return;
    call.reply.bulk(key);
    ++count;
  };
  SiteData* const site = begin_listing(call, pattern);
  if (site != nullptr) site->for_each_that_may_return(call.db(), 0, 0, list);
  const bool finished = call.keys.table(call.db()).for_each_while([&](const Entry& entry) {
    if (is_listed(call, site, entry) && !visible.hides(entry.key())) list(entry.key());
    return ++seen % 64 != 0 || escort == nullptr || !escort->interrupts();
  });
  if (finished) return call.reply.end_deferred_array(mark, count);
  call.reply.buffer().resize(mark);
  call.reply.error(fmt::format("ERR {}", ReadEscort::kInterrupted));
}

void scan(Call& call) {
  ScanOptions options;
  if (!parse_scan_cursor(call, call.args[1], options) || !parse_scan_options(call, 2, ScanOf::keys, options)) return;
  const VisibleKeys visible(call.node);
  SiteData* const site = begin_listing(call, options.pattern.value_or("*"));
  std::vector<std::string> found;
  std::vector<std::string> expired;
  uint64_t cursor = options.cursor;
  int64_t seen = 0;
  const std::function<void(const Entry&)> visit = [&](const Entry& entry) {
    ++seen;
    if (!options.matches(entry.key()) || visible.hides(entry.key())) return;
    if (options.type && !iequals(*options.type, type_name(entry.type()))) return;
    auto& keys = is_listed(call, site, entry) ? found : expired;
    if (claim_element(call, entry.key(), keys)) keys.emplace_back(entry.key());
  };
  for (int64_t buckets = 0; buckets < options.most_buckets(); ++buckets) {
    cursor = call.keys.scan(call.db(), cursor, visit);
    if (cursor == 0 || seen >= options.count) break;
  }
  if (site != nullptr && !options.type) {
    site->for_each_that_may_return(call.db(), options.cursor, cursor, [&](std::string_view key) {
      if (options.matches(key) && claim_element(call, key, found)) found.emplace_back(key);
    });
  }
  for (const auto& key : expired) call.keys.peek(call.db(), key);
  call.reply.array(2);
  call.reply.bulk(fmt::format_int(cursor).str());
  call.reply.array(found.size());
  for (const auto& key : found) call.reply.bulk(key);
}

void randomkey(Call& call) {
  const Entry* entry = VisibleKeys(call.node).random_key(call.db());
  if (entry == nullptr) return call.reply.null();
  call.reply.bulk(entry->key());
}

void dbsize(Call& call) { call.reply.integer(static_cast<int64_t>(VisibleKeys(call.node).key_count(call.db()))); }

void select(Call& call) {
  if (call.node.cluster() != nullptr && parse_int64(call.args[1]).value_or(0) != 0) {
    return call.reply.error("ERR SELECT is not allowed in cluster mode");
  }
  const auto db = read_database(call, call.args[1], kNotInteger);
  if (!db) return;
  call.session.db = *db;
  call.reply.ok();
}

void swapdb(Call& call) {
  if (call.node.cluster() != nullptr) return call.reply.error("ERR SWAPDB is not allowed in cluster mode");
  const auto number = [&](std::string_view text, std::string_view error) {
    return read_integer_in(call, text, INT32_MIN, INT32_MAX, error);
  };
  const auto a = number(call.args[1], "ERR invalid first DB index");
  if (!a) return;
  const auto b = number(call.args[2], "ERR invalid second DB index");
  if (!b) return;
  const int count = call.keys.database_count();
  if (*a < 0 || *a >= count || *b < 0 || *b >= count) return call.reply.error("ERR DB index is out of range");
  if (*a == *b) {
    call.keys.add_dirty(1);
  } else {
    call.keys.swap(static_cast<int>(*a), static_cast<int>(*b));
  }
  call.reply.ok();
}

// Reads ASYNC or SYNC. Returns nothing after replying an error.
std::optional<Keyspace::Free> read_flush_mode(Call& call) {
  if (call.argc() == 1) return free_mode(call.node.config().lazyfree_user_flush);
  if (call.argc() == 2 && iequals(call.args[1], "ASYNC")) return Keyspace::Free::lazily;
  if (call.argc() == 2 && iequals(call.args[1], "SYNC")) return Keyspace::Free::now;
  call.reply.error(kSyntaxError);
  return std::nullopt;
}

// Returns whether freeing the keys would take more than a fraction of a millisecond. Test suites flush small databases
// all the time, and should not have to wait for another thread.
bool would_delay_others(Keyspace& keys, int db) {
  constexpr size_t kFeltEffort = 2048;
  size_t effort = 0;
  for (int each = 0; each < keys.database_count(); ++each) {
    if (db >= 0 && each != db) continue;
    if (effort + keys.key_count(each) > kFeltEffort) return true;
    keys.table(each).for_each([&](const Entry& entry) { effort += free_effort(entry); });
  }
  return effort > kFeltEffort;
}

// `db` is -1 for all databases.
void flush_databases(Call& call, int db) {
  const auto how = read_flush_mode(call);
  if (!how) return;
  call.keys.flush(db, would_delay_others(call.keys, db) ? Keyspace::Free::lazily : *how);
  call.force_propagation();
  call.reply.ok();
  if (call.origin == Origin::log) return;
  const RunningScript* script = call.node.running_script();
  const bool waits = *how == Keyspace::Free::now && call.origin == Origin::client;
  const auto report = [&node = call.node, &client = script != nullptr ? script->client() : call.session, db, waits] {
    node.role_control().flushed(db < 0);
    if (db < 0) node.persistence().flushed_all();
    if (waits) node.flush_waits().begin(client);
  };
  AtomicUnit* const unit = AtomicUnit::of(call);
  unit != nullptr ? unit->defer(report) : report();
}

void flushdb(Call& call) { flush_databases(call, call.db()); }
void flushall(Call& call) { flush_databases(call, -1); }

using namespace command;  // flags

constexpr CommandRow kDatabaseRows[] = {
    {{.name = "dbsize",
      .arity = 1,
      .flags = kReadonly | kFast,
      .categories = kKeyspace,
      .group = "server",
      .since = "1.0.0",
      .tips = "request_policy:all_shards response_policy:agg_sum"},
     dbsize},
    {{.name = "flushall",
      .arity = -1,
      .flags = kWrite,
      .categories = kKeyspace | kDangerous,
      .group = "server",
      .since = "1.0.0",
      .tips = "request_policy:all_shards response_policy:all_succeeded"},
     flushall},
    {{.name = "flushdb",
      .arity = -1,
      .flags = kWrite,
      .categories = kKeyspace | kDangerous,
      .group = "server",
      .since = "1.0.0",
      .tips = "request_policy:all_shards response_policy:all_succeeded"},
     flushdb},
    {{.name = "keys",
      .arity = 2,
      .flags = kReadonly,
      .categories = kKeyspace | kDangerous,
      .group = "generic",
      .since = "1.0.0",
      .tips = "request_policy:all_shards nondeterministic_output_order"},
     keys},
    {{.name = "randomkey",
      .arity = 1,
      .flags = kReadonly | kArbitraryKeys,
      .categories = kKeyspace,
      .group = "generic",
      .since = "1.0.0",
      .tips = "request_policy:all_shards nondeterministic_output"},
     randomkey},
    {{.name = "scan",
      .arity = -2,
      .flags = kReadonly | kArbitraryKeys,
      .categories = kKeyspace,
      .group = "generic",
      .since = "2.8.0",
      .tips = "nondeterministic_output request_policy:special"},
     scan},
    {{.name = "select",
      .arity = 2,
      .flags = kLoading | kStale | kFast,
      .categories = kConnection,
      .group = "connection",
      .since = "1.0.0"},
     select},
    {{.name = "swapdb",
      .arity = 3,
      .flags = kWrite | kFast,
      .categories = kKeyspace | kDangerous,
      .group = "server",
      .since = "4.0.0"},
     swapdb},
};

constexpr std::string_view kDatabaseReference = R"(
dbsize
  Counts the keys of the database
flushall [async=(ASYNC@4.0.0 | SYNC@6.2.0)]
  Deletes every key of every database
  O(N), N the keys; another thread frees them
flushdb [async=(ASYNC@4.0.0 | SYNC@6.2.0)]
  Deletes every key of the database
  O(N), N the keys; another thread frees them
keys pattern
  Lists every key that matches a pattern; SCAN does it in small steps
  O(N), N the keys of the database
randomkey
  Picks a key at random
scan cursor [MATCH pattern] [COUNT count] [TYPE type@6.0.0]
  Walks the keys in steps; each call returns the cursor for the next
  O(1) a call, O(N) for all N keys
select index
  Chooses the database of this connection
swapdb index1 index2
  Swaps two databases for all clients
  O(N), N the clients that watch or wait for their keys
)";

}  // namespace

void add_database_commands(CommandTable& table) { table.add(kDatabaseRows, kDatabaseReference); }

}  // namespace holdfast::node
