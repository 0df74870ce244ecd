#include "node/engine/memory_analyses.h"

#include <algorithm>
#include <utility>

#include "common/memory/prefetch.h"
#include "node/engine/node.h"
#include "node/engine/visible_keys.h"
#include "node/keyspace/scan_cursor.h"

namespace holdfast::node {

const MemoryAnalyses::Run* MemoryAnalyses::start(MayScan may_scan) {
  if (runs_.size() >= kMaxRunning) return nullptr;
  Run& run = runs_.emplace_back();
  run.id = 1 + node_.random().below(uint64_t{1} << 52);  // It is random, so that it means nothing on another node.
  run.may_scan = std::move(may_scan);
  run.analysis.emplace(node_.keys().seed());
  return poll(run.id);
}

const MemoryAnalyses::Run* MemoryAnalyses::poll(uint64_t id) {
  const auto run = std::ranges::find(runs_, id, &Run::id);
  if (run == runs_.end()) return nullptr;
  run->abandoned_at = node_.clock().now() + kPatience;
  return &*run;
}

void MemoryAnalyses::end(uint64_t id) {
  runs_.remove_if([&](const Run& run) { return run.id == id; });
}

bool MemoryAnalyses::slice(Instant until) {
  if (node_.in_transaction()) return false;  // A long script runs the event loop.
  const Instant now = node_.clock().now();
  runs_.remove_if([&](const Run& run) { return now >= run.abandoned_at || node_.loading_in_place(); });
  const auto run = std::ranges::find_if(runs_, [](const Run& one) { return !one.report; });
  if (run == runs_.end()) return false;
  runs_.splice(runs_.end(), runs_, run);  // The analyses take turns.
  do step(*run);
  while (!run->report && node_.clock().now() < until);
  return true;
}

void MemoryAnalyses::step(Run& run) {
  PrefixTree& prefixes = run.analysis->prefixes();
  if (prefixes.busy()) {
    prefixes.tidy();
  } else if (run.read_all) {
    run.report = run.analysis->report();
    run.analysis.reset();
  } else if (run.db == node_.keys().database_count()) {
    run.read_all = true;
    prefixes.finish();
  } else if (run.cursor != 0 || enter_database(run)) {
    read_some(run);
  }
}

bool MemoryAnalyses::enter_database(Run& run) {
  if (node_.keys().key_count(run.db) == 0 || !run.may_scan(run.db)) {
    ++run.db;
    return false;
  }
  run.databases.push_back(run.db);
  return true;
}

// The entries are scattered, so a batch of them is prefetched before the first one is read.
void MemoryAnalyses::read_some(Run& run) {
  constexpr int kBucketsAtOnce = 8;
  const Keyspace& keys = node_.keys();
  const std::function<void(const Entry&)> collect = [this](const Entry& entry) {
    prefetch_line(&entry);
    prefetch_line(reinterpret_cast<const char*>(&entry) + 64);
    batch_.push_back(&entry);
  };
  const uint64_t position = scan_position(run.cursor, keys.seed());
  batch_.clear();
  run.cursor = keys.scan(run.db, run.cursor, collect);
  const size_t in_first_bucket = batch_.size();
  for (int i = 1; i < kBucketsAtOnce && run.cursor != 0; ++i) run.cursor = keys.scan(run.db, run.cursor, collect);
  for (const Entry* entry : batch_) {
    if (const Object* object = Dict::object_of(*entry)) prefetch_line(object);
  }
  const VisibleKeys visible(node_);
  for (size_t i = 0; i < batch_.size(); ++i) {
    const std::string_view key = batch_[i]->key();
    // If the table has been resized since the last step, the first bucket may have keys that were already counted.
    if (i < in_first_bucket && seeded_hash(key, keys.seed()) < position) continue;
    if (!visible.hides(key)) run.analysis->add(run.db, *batch_[i]);
  }
  if (run.cursor == 0) ++run.db;
}

void MemoryAnalyses::before_flush(int db) {
  for (Run& run : runs_) {
    if (std::ranges::binary_search(run.databases, db)) restart(run);
  }
}

void MemoryAnalyses::before_swap(int a, int b) {
  for (Run& run : runs_) {
    if (std::min(a, b) < run.db + (run.cursor != 0 ? 1 : 0)) restart(run);
  }
}

// The restarts are limited, or an application that keeps flushing one database would prevent every report.
void MemoryAnalyses::restart(Run& run) {
  if (run.read_all) return;
  if (run.restarts == kMaxRestarts) {
    run.disturbed = true;
    return;
  }
  ++run.restarts;
  run.analysis.emplace(node_.keys().seed());
  run.databases.clear();
  run.db = 0;
  run.cursor = 0;
}

}  // namespace holdfast::node
