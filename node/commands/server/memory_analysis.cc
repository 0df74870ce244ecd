#include "node/commands/server/memory_analysis.h"

#include <algorithm>
#include <array>
#include <utility>

#include "common/base/text.h"
#include "node/commands/server/key_name_permission.h"
#include "node/commands/server/memory_report.h"
#include "node/engine/link_control.h"
#include "node/engine/memory_analyses.h"
#include "node/engine/node.h"
#include "node/engine/site_data.h"
#include "node/engine/visible_keys.h"
#include "node/keyspace/reclaimer.h"

namespace holdfast::node {
namespace {

using NamedBytes = std::vector<std::pair<std::string_view, uint64_t>>;

uint64_t excess(uint64_t a, uint64_t b) { return a > b ? a - b : 0; }

// Returns the parts of used_memory that are not keys.
NamedBytes overhead_of(Node& node, const MemoryReport& memory) {
  const Keyspace& keys = node.keys();
  uint64_t tables = 0, data = 0;
  for (const MemoryReport::Database& database : memory.databases) {
    const uint64_t of_keys = keys.key_count(database.index) * KeyAnalysis::kTableBytesPerKey;
    tables += excess(database.table_bytes, of_keys);
    data += keys.memory_bytes(database.index) - excess(database.table_bytes, of_keys);
  }
  NamedBytes parts = {
      {"startup", memory.startup},
      {"clients", memory.normal_clients},
      {"replication_backlog", memory.backlog},
      {"replica_buffers", memory.replica_clients},
      {"aof_buffer", memory.log_buffer},
      {"scripts", memory.scripts + memory.libraries + node.script_memory()},
      {"proxy_receipts", node.links() == nullptr ? 0 : node.links()->memory().own},
      {"site_metadata", node.site().has_state ? node.site().data->uncounted_bytes() : 0},
      {"cluster_links", memory.cluster_links},
      {"lazy_free", keys.reclaimer() == nullptr ? 0 : keys.reclaimer()->pending_bytes()},
      {"tables", tables},
  };
  uint64_t known = data;
  for (const auto& [name, bytes] : parts) known += bytes;
  parts.emplace_back("other", excess(memory.used, known));
  return parts;
}

void write_named_bytes(resp::Writer& out, const NamedBytes& fields) {
  for (const auto& [name, bytes] : fields) {
    out.bulk(name);
    out.integer(static_cast<int64_t>(bytes));
  }
}

void reply_with_report(Call& call, const MemoryAnalyses::Run& run) {
  const MemoryReport memory = memory_report(call.node, call.node.process().facts());
  const NamedBytes totals = {
      {"used_memory", memory.used},
      {"maxmemory", call.node.config().max_memory_bytes},
      {"resident_memory", memory.rss},
      {"fragmentation", excess(memory.active, memory.allocated)},
      {"unreleased", excess(memory.resident, memory.active)},
      {"disturbed", run.disturbed ? 1 : 0},
  };
  const NamedBytes overhead = overhead_of(call.node, memory);
  call.reply.array(2);
  call.reply.bulk("0");
  run.report->write(call.reply, totals.size() + 2);
  write_named_bytes(call.reply, totals);
  call.reply.bulk("role");
  call.reply.bulk(call.node.is_replica() ? "replica" : "primary");
  call.reply.bulk("overhead");
  call.reply.map(overhead.size());
  write_named_bytes(call.reply, overhead);
}

void reply_with_progress(Call& call, const MemoryAnalyses::Run& run, const MemoryAnalyses::MayScan& may_scan) {
  const VisibleKeys visible(call.node);
  uint64_t expected = 0;
  for (int db = 0; db < call.keys.database_count(); ++db) {
    if (call.keys.key_count(db) > 0 && may_scan(db)) expected += visible.key_count(db);
  }
  call.reply.array(2);
  call.reply.bulk_integer(static_cast<int64_t>(run.id));
  call.reply.map(2);
  write_named_bytes(call.reply, {{"keys", run.analysis->keys()}, {"expected_keys", expected}});
}

}  // namespace

void memory_analyze(Call& call) {
  const auto cursor = parse_uint64(call.args[2]);
  if (!cursor) return call.reply.error("ERR invalid cursor");
  if (!check_may_see_names(call, "MEMORY ANALYZE")) return;
  const auto may_scan = databases_with_visible_names(call);
  MemoryAnalyses& analyses = call.node.memory_analyses();
  const MemoryAnalyses::Run* run = *cursor == 0 ? analyses.start(may_scan) : analyses.poll(*cursor);
  if (run == nullptr && *cursor == 0) {
    return call.reply.error(
        fmt::format("TRYAGAIN {} analyses are already running, which is the limit", MemoryAnalyses::kMaxRunning));
  }
  if (run == nullptr) {
    return call.reply.error(
        fmt::format("TRYAGAIN No analysis has this cursor. An analysis ends when the node loads another dataset, or "
                    "after {} seconds without a call. Start again with cursor 0",
                    MemoryAnalyses::kPatience.count()));
  }
  // The cursor may come from another user, and permissions may have changed.
  if (!std::ranges::all_of(run->databases, may_scan)) {
    return call.reply.error("NOPERM No permissions to access database");
  }
  if (!run->report) return reply_with_progress(call, *run, may_scan);
  reply_with_report(call, *run);
  analyses.end(run->id);
}

}  // namespace holdfast::node
