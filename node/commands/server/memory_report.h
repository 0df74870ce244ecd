// What uses how much memory, for INFO memory, MEMORY STATS and MEMORY DOCTOR.
//
// Overhead is what was allocated at startup, the tables of the keyspace, and the buffers of clients, the log and
// replication. The data set is the rest. Executor thread only; walks the clients.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "node/engine/process_control.h"

namespace holdfast::node {

class Node;

struct MemoryReport {
  struct Database {
    int index = 0;
    uint64_t table_bytes = 0;
  };

  uint64_t used = 0, peak = 0, startup = 0;
  uint64_t rss = 0, allocated = 0, active = 0, resident = 0;
  uint64_t backlog = 0, replication_buffers = 0;  // the second includes what replicas need beyond the backlog
  uint64_t normal_clients = 0, replica_clients = 0;
  uint64_t cluster_links = 0;
  uint64_t log_buffer = 0;
  uint64_t scripts = 0, libraries = 0;  // texts and tables, without the interpreters
  uint64_t not_counted = 0;             // by maxmemory
  uint64_t proxy_bookkeeping = 0;
  std::vector<Database> databases;  // those that have keys
  uint64_t keys = 0;
  uint64_t overhead = 0, dataset = 0;

  uint64_t beyond_startup() const { return used > startup ? used - startup : 0; }
  uint64_t bytes_per_key() const { return keys == 0 ? 0 : beyond_startup() / keys; }
  double dataset_percent() const;
  double peak_percent() const;
};

MemoryReport memory_report(Node& node, const ProcessFacts& facts);

// Returns what MEMORY DOCTOR replies.
std::string memory_diagnosis(const MemoryReport& report, size_t clients, size_t replicas, const std::string& allocator);

// Returns a / b, or 0 if b is 0.
double memory_ratio(uint64_t a, uint64_t b);

}  // namespace holdfast::node
