// Hosts that were off for long, and power cuts after which all come back in any order: no write may be lost that a node has
// kept, but for the last moments of the primary.
#include <fmt/format.h>

#include <algorithm>

#include "tests/simulation/kit/excuses.h"
#include "tests/simulation/sentinel/world.h"

namespace holdfast::simulation {

namespace {

constexpr Millis kLastMoments{12000};  // a look at the primary, and its delay
constexpr Millis kSettled{60000};

}  // namespace

// A dump is what a node restarts with, where it has no log.
void World::restore_dump(DataNode& node, const Dump& dump) {
  note("{} has only an older dump", node.address.host);
  node.history = dump.history;
  node.previous_history = dump.previous_history;
  node.fork = dump.fork;
  node.offset = dump.offset;
  node.log = dump.log;
  node.has_log = false;
}

Outcome World::run_reboots() {
  shape_.full_sync = between(0, 3000);
  warm_up();
  write_period_ = Millis(100);
  counts_writes_ = true;
  for (int round = 0; round < 3 && !failed(); ++round) {
    std::vector<Dump> dumps;
    for (const DataNode& node : nodes_) {
      dumps.push_back({node.history, node.previous_history, node.fork, node.offset, node.log});
    }
    DataNode& old = random_node();
    crash_node(old, chance(0.3), kSettled * 100);
    run_for(between(15000, 60000));  // a failover among it, if that was the primary
    const size_t safe = acknowledged_.size();
    run_for(kLastMoments);

    note("--- the power fails ---");
    for (DataNode& node : nodes_) crash_node(node, chance(0.3), kSettled * 100);
    for (auto& process : sentinels_) {
      if (!chance(0.3)) continue;
      note("s{} crashes", process->index());
      process->crash();
      restart_later(*process, between(1, 3000));
    }
    run_for(between(500, 10000));
    for (size_t i = 0; i < nodes_.size(); ++i) {
      DataNode& node = nodes_[i];
      // A primary with an older dump takes back from its replicas what it lacks, which is not simulated.
      if (!(node.is_primary && excuse("primary_keeps_its_last_dump")) && chance(0.3)) restore_dump(node, dumps[i]);
      // Half the time that a replica which lacks data waits.
      const Nanos delay = &node == &old ? between(0, 1000) : between(0, shape_.failover_timeout.count());
      events().after(delay, [this, &node] { restart_node(node); });
    }
    run_for(shape_.failover_timeout);
    if (!wait_for_agreement(kSettled)) break;
    const auto& kept = static_cast<DataNode&>(*process_at(*sentinels_[0]->core().primary_address("g0"))).log;
    for (size_t i = 0; i < acknowledged_.size() && !failed(); ++i) {
      if (std::ranges::binary_search(kept, acknowledged_[i])) continue;
      if (i >= safe && excuse("write_of_the_last_moments")) continue;
      fail("write {} of {} is lost, though a node had kept it", acknowledged_[i], acknowledged_.size());
    }
    acknowledged_ = kept;  // what was lost of the last moments is not looked for again
  }
  return finish(outcome_);
}

}  // namespace holdfast::simulation
