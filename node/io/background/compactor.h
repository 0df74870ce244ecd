// Compacts the keyspace's memory: measures the allocator's fragmentation once a second and runs the walks that
// CompactionPolicy requests, in slices. Executor thread only.
#pragma once

#include <functional>

#include "common/time/clock.h"
#include "node/background/compaction_policy.h"
#include "node/engine/node.h"
#include "node/eviction/memory_budget.h"
#include "node/io/background/allocator_control.h"
#include "node/io/background/background_driver.h"

namespace holdfast::node {

class Compactor {
 public:
  // `may_run` must return false while a snapshot refers to a value in the dataset.
  Compactor(BackgroundDriver& background, const Clock& clock, Node& node, std::function<bool(bool urgent)> may_run);

  void configure(const CompactionConfig& config);
  const CompactionConfig& config() const { return configured_; }
  // To be called a few times a second.
  void tick();
  // Under memory pressure, compaction starts earlier and works harder than its options say.
  void set_pressure(MemoryPressure pressure, uint64_t headroom);
  bool running() const { return policy_.running(); }

 private:
  bool slice(Instant until);
  void update_config();
  bool urgent() const { return pressure_ != MemoryPressure::none; }
  void go_on();
  void end_run();

  static constexpr Seconds kPeriod{1};

  BackgroundDriver& background_;
  const Clock& clock_;
  Node& node_;
  const std::function<bool(bool urgent)> may_run_;
  CompactionConfig configured_;
  CompactionConfig config_;  // the configuration in effect: off if the allocator does not support it
  MemoryPressure pressure_ = MemoryPressure::none;
  uint64_t headroom_ = 0;
  bool walked_ = false;  // A walk has ended since the pressure changed.
  CompactionPolicy policy_;
  JemallocMover mover_;
  SlicePlanner::TaskId task_;
  Instant measure_due_{};
  Instant run_began_{};
};

}  // namespace holdfast::node
