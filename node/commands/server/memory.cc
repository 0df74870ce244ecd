// MEMORY: estimates what a key costs, and shows what uses how much memory.
#include "common/command/command_replies.h"
#include "common/handlers/connection_commands.h"
#include "node/commands/server/memory_analysis.h"
#include "node/commands/server/memory_report.h"
#include "node/commands/support/arguments.h"
#include "node/engine/node.h"
#include "node/engine/process_control.h"

namespace holdfast::node {
namespace {

void memory_usage(Call& call) {
  // SAMPLES is checked and ignored: values know their size.
  for (size_t i = 3; i < call.argc(); i += 2) {
    if (!iequals(call.args[i], "SAMPLES") || i + 1 >= call.argc()) return call.reply.error(kSyntaxError);
    const auto samples = read_integer(call, call.args[i + 1]);
    if (!samples) return;
    if (*samples < 0) return call.reply.error(kSyntaxError);
  }
  const Entry* entry = call.keys.peek(call.db(), call.args[2]);
  if (entry == nullptr) return call.reply.null();
  // A compressed string counts as plain, so that the answer does not depend on when it was written.
  // About eight bytes for the slot in the table, and its share of the free slots.
  constexpr size_t kSlotBytes = 16;
  call.reply.integer(static_cast<int64_t>(entry->memory_bytes() + entry->saved_bytes() + kSlotBytes));
}

void memory_stats(Call& call) {
  const MemoryReport report = memory_report(call.node, call.node.process().facts());
  auto& reply = call.reply;
  const auto number = [&](std::string_view name, int64_t value) { reply.bulk(name), reply.integer(value); };
  const auto bytes = [&](std::string_view name, uint64_t value) { number(name, static_cast<int64_t>(value)); };
  const auto decimal = [&](std::string_view name, double value) { reply.bulk(name), reply.real(value); };
  const auto difference = [&](std::string_view name, uint64_t a, uint64_t b) {
    number(name, static_cast<int64_t>(a) - static_cast<int64_t>(b));
  };
  reply.map(27 + report.databases.size());
  bytes("peak.allocated", report.peak);
  bytes("total.allocated", report.used);
  bytes("startup.allocated", report.startup);
  bytes("replication.backlog", report.backlog);
  bytes("clients.slaves", report.replica_clients);
  bytes("clients.normal", report.normal_clients);
  bytes("cluster.links", report.cluster_links);
  bytes("aof.buffer", report.log_buffer);
  bytes("lua.caches", report.scripts);
  bytes("functions.caches", report.libraries);
  for (const MemoryReport::Database& database : report.databases) {
    reply.bulk(fmt::format("db.{}", database.index));
    reply.map(3);
    bytes("overhead.hashtable.main", database.table_bytes);
    bytes("overhead.hashtable.expires", 0);  // expiries lie in the entries
    bytes("overhead.hashtable.slot-to-keys", 0);
  }
  bytes("overhead.total", report.overhead);
  bytes("keys.count", report.keys);
  bytes("keys.bytes-per-key", report.bytes_per_key());
  bytes("dataset.bytes", report.dataset);
  decimal("dataset.percentage", report.dataset_percent());
  decimal("peak.percentage", report.peak_percent());
  bytes("allocator.allocated", report.allocated);
  bytes("allocator.active", report.active);
  bytes("allocator.resident", report.resident);
  decimal("allocator-fragmentation.ratio", memory_ratio(report.active, report.allocated));
  difference("allocator-fragmentation.bytes", report.active, report.allocated);
  decimal("allocator-rss.ratio", memory_ratio(report.resident, report.active));
  difference("allocator-rss.bytes", report.resident, report.active);
  decimal("rss-overhead.ratio", memory_ratio(report.rss, report.resident));
  difference("rss-overhead.bytes", report.rss, report.resident);
  decimal("fragmentation", memory_ratio(report.rss, report.used));
  difference("fragmentation.bytes", report.rss, report.used);
}

void memory_doctor(Call& call) {
  const ProcessFacts facts = call.node.process().facts();
  const server::ClientTotals totals = call.server.client_totals();
  call.reply.verbatim(
      memory_diagnosis(memory_report(call.node, facts), totals.clients, totals.replicas, facts.allocator));
}

void memory_malloc_stats(Call& call) { call.reply.verbatim(call.node.process().allocator_statistics()); }

void memory_purge(Call& call) {
  call.node.process().release_free_memory();
  call.reply.ok();
}

using namespace command;  // flags

constexpr CommandRow kMemorySubcommands[] = {
    {{.name = "analyze",
      .arity = 3,
      .flags = kNoScript,
      .categories = kKeyspace | kReadCategory,
      .group = "server",
      .since = "7.4.0",
      .tips = "nondeterministic_output request_policy:special"},
     memory_analyze},
    {{.name = "doctor",
      .arity = 2,
      .group = "server",
      .since = "4.0.0",
      .tips = "nondeterministic_output request_policy:all_shards response_policy:special"},
     memory_doctor},
    {{.name = "help", .arity = 2, .flags = kLoading | kStale, .group = "server", .since = "4.0.0"},
     server::adapted<Call, server::help_command>},
    {{.name = "malloc-stats",
      .arity = 2,
      .group = "server",
      .since = "4.0.0",
      .tips = "nondeterministic_output request_policy:all_shards response_policy:special"},
     memory_malloc_stats},
    {{.name = "purge",
      .arity = 2,
      .group = "server",
      .since = "4.0.0",
      .tips = "request_policy:all_shards response_policy:all_succeeded"},
     memory_purge},
    {{.name = "stats",
      .arity = 2,
      .group = "server",
      .since = "4.0.0",
      .tips = "nondeterministic_output request_policy:all_shards response_policy:special"},
     memory_stats},
    {{.name = "usage", .arity = -3, .flags = kReadonly, .keys = {2, 2, 1, kKeyRO}, .group = "server", .since = "4.0.0"},
     memory_usage},
};

constexpr CommandRow kMemoryRows[] = {
    {{.name = "memory", .arity = -2, .group = "server", .since = "4.0.0"}, nullptr, kMemorySubcommands},
};

constexpr std::string_view kMemoryReference = R"(
memory
  Inspects memory use
memory|analyze cursor
  Adds up the memory of keys by prefix in the background; call it with 0, then with each returned cursor
  O(N) in the background, N the number of keys
memory|doctor
  Explains where memory is lost and what may help
memory|help
  Lists the subcommands
memory|malloc-stats
  Shows the allocator's own figures
memory|purge
  Gives free pages back to the system
memory|stats
  Shows what uses how much memory
memory|usage key [SAMPLES count]
  Estimates the bytes that a key and its value take
  O(N), N the elements sampled
)";

}  // namespace

void add_memory_commands(CommandTable& table) { table.add(kMemoryRows, kMemoryReference); }

}  // namespace holdfast::node
