#include "node/commands/server/memory_report.h"

#include <fmt/format.h>

#include <algorithm>

#include "node/engine/cluster_control.h"
#include "node/engine/evictor.h"
#include "node/engine/libraries.h"
#include "node/engine/link_control.h"
#include "node/engine/node.h"
#include "node/engine/persistence_control.h"
#include "node/engine/site_data.h"
#include "node/engine/statistics.h"
#include "node/scripting/script_cache.h"

namespace holdfast::node {

double memory_ratio(uint64_t a, uint64_t b) { return b == 0 ? 0 : static_cast<double>(a) / static_cast<double>(b); }

double MemoryReport::dataset_percent() const { return memory_ratio(dataset, beyond_startup()) * 100; }

double MemoryReport::peak_percent() const { return memory_ratio(used, peak) * 100; }

MemoryReport memory_report(Node& node, const ProcessFacts& facts) {
  MemoryReport report;
  report.used = node.process().used_memory();
  node.statistics().counters.note_used_memory(report.used);
  report.peak = node.statistics().counters.peak_allocated_bytes;
  report.startup = facts.startup_bytes;
  report.rss = facts.rss_bytes;
  report.allocated = facts.allocated_bytes;
  report.active = facts.active_bytes;
  report.resident = facts.resident_bytes;
  const server::ClientTotals totals = node.server().client_totals();
  report.normal_clients = totals.client_bytes;
  report.replica_clients = totals.replica_bytes;
  if (const server::Session* primary = node.primary_link()) report.normal_clients += primary->memory_bytes();
  report.normal_clients -= std::min<uint64_t>(report.normal_clients, node.server().output_memory.all_counted_again());
  const ReplicationMemory replication = node.replication().memory();
  report.backlog = replication.backlog();
  report.replication_buffers = replication.backlog() + replication.beyond_backlog();
  report.replica_clients += replication.beyond_backlog();
  if (node.cluster() != nullptr) report.cluster_links = node.cluster()->link_bytes();
  report.log_buffer = node.persistence().buffered_bytes();
  report.not_counted = node.evictor().memory_load().not_counted;
  if (const scripting::ScriptCache* scripts = node.scripts_if_any()) report.scripts = scripts->script_bytes();
  report.libraries = node.libraries().set().bytes();
  const Keyspace& keys = node.keys();
  report.overhead = report.startup + report.backlog + report.normal_clients + report.replica_clients +
                    report.cluster_links + report.log_buffer + report.scripts + report.libraries;
  if (node.links() != nullptr) {
    const LinkControl::Memory links = node.links()->memory();
    report.proxy_bookkeeping = links.own + links.backlog;
    report.overhead += links.own;
  }
  if (node.site().has_state) report.overhead += node.site().data->uncounted_bytes();
  for (int db = 0; db < keys.database_count(); ++db) {
    if (keys.key_count(db) == 0) continue;
    report.keys += keys.key_count(db);
    report.databases.push_back({db, keys.index_bytes(db)});
    report.overhead += keys.index_bytes(db);
  }
  report.dataset = report.used > report.overhead ? report.used - report.overhead : 0;
  return report;
}

std::string memory_diagnosis(const MemoryReport& report, size_t clients, size_t replicas,
                             const std::string& allocator) {
  constexpr uint64_t kSmall = 5 << 20, kNoteworthy = 10 << 20;
  if (report.used < kSmall) {
    return "The node holds less than 5 MB, which is too little for a meaningful report. Try again when "
           "it holds more data.\n";
  }
  std::string issues;
  const auto wasteful = [&](uint64_t held, uint64_t needed, double ratio) {
    return memory_ratio(held, needed) > ratio && held - needed > kNoteworthy;
  };
  if (memory_ratio(report.peak, report.used) > 1.5) {
    issues +=
        " * Peak memory: The node once used more than 1.5 times the memory that it uses now. The "
        "allocator reuses the freed memory as the dataset grows, and MEMORY PURGE returns what it can"
        " to the system.\n\n";
  }
  if (wasteful(report.rss, report.used, 1.4)) {
    issues += fmt::format(
        " * High total RSS: The process holds more than 1.4 times the memory that its data and "
        "buffers need, after a peak or because of fragmentation. The points below show the cause; the"
        " allocator is {}.\n\n",
        allocator);
  }
  if (wasteful(report.active, report.allocated, 1.1)) {
    issues +=
        " * High allocator fragmentation: The allocator's pages hold more than 1.1 times what is "
        "allocated in them. This happens when values change in size. With 'activedefrag' enabled, "
        "memory is compacted gradually.\n\n";
  }
  if (wasteful(report.resident, report.active, 1.1)) {
    issues +=
        " * High allocator RSS overhead: The allocator keeps more than 1.1 times the pages that it "
        "uses, usually after a peak. The MEMORY PURGE command returns them to the system.\n\n";
  }
  if (wasteful(report.rss, report.resident, 1.1)) {
    issues +=
        " * High process RSS overhead: The process holds more than 1.1 times the memory of its allocator: memory of "
        "the "
        "program itself and of its threads.\n\n";
  }
  if (clients > 0 && report.normal_clients / clients > 200 * 1024) {
    issues +=
        " * Big client buffers: The buffers of the clients use on average more than 200 kb each. Clients that send "
        "large "
        "pipelines or read their replies too slowly (CLIENT LIST shows omem and qbuf) may be the cause.\n\n";
  }
  if (replicas > 0 && report.replica_clients / replicas > kNoteworthy) {
    issues +=
        " * Big replica buffers: The output waiting for replicas is on average more than 10 MB each. A replica may be "
        "too "
        "slow, or its link.\n\n";
  }
  if (issues.empty()) {
    return "No memory problems were found on this node.\n";
  }
  return "Possible memory problems on this node:\n\n" + issues;
}

}  // namespace holdfast::node
