// Runs the analyses that MEMORY ANALYZE has started, in slices between the requests. Executor thread only.
//
// An analysis belongs to no connection. It ends when its report has been fetched, or when its caller stops polling. Like
// SCAN, it sees every key that exists throughout, and it never counts a name twice.
//
//   background.want(task, MemoryAnalyses::kShare)   at each tick while any()
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <optional>
#include <vector>

#include "common/time/clock.h"
#include "node/analysis/key_analysis.h"
#include "node/keyspace/observer.h"

namespace holdfast::node {

class Node;

class MemoryAnalyses final : public KeyspaceObserver {
 public:
  static constexpr double kShare = 0.5;  // of the executor's time, for all analyses together
  static constexpr size_t kMaxRunning = 4;
  static constexpr Seconds kPatience{5};  // between two polls
  static constexpr int kMaxRestarts = 3;

  using MayScan = std::function<bool(int db)>;

  struct Run {
    uint64_t id = 0;
    MayScan may_scan;
    Instant abandoned_at{};
    std::optional<KeyAnalysis> analysis;  // It is replaced by the report.
    std::optional<KeyReport> report;
    std::vector<int> databases;  // those that it has begun to read
    int db = 0;
    uint64_t cursor = 0;
    bool read_all = false;
    int restarts = 0;
    bool disturbed = false;  // It has continued across a flush or a swap, so it mixes old and new data.
  };

  explicit MemoryAnalyses(Node& node) : node_(node) { watch_keys(false); }

  // Returns null if too many are running.
  const Run* start(MayScan may_scan);
  // Keeps the analysis alive. Returns null if there is none with this ID.
  const Run* poll(uint64_t id);
  void end(uint64_t id);

  bool any() const { return !runs_.empty(); }
  // Works until about `until`, and returns whether there is more to do now.
  bool slice(Instant until);

 private:
  void before_flush(int db) override;
  void before_swap(int a, int b) override;
  void restart(Run& run);
  void step(Run& run);
  bool enter_database(Run& run);
  void read_some(Run& run);

  Node& node_;
  std::list<Run> runs_;
  std::vector<const Entry*> batch_;
};

}  // namespace holdfast::node
