// Two or three sites, of which one or two are whole groups behind a proxy. They found their dataset, and then one group
// goes through an event under load, while connections of all kinds are interrupted.
//
// The invariants of tests/simulation/sites/world.h hold, and also these:
//   - No increment through a proxy counts twice, whatever happens.
//   - After a complete takeover, no other site has a write of this site that the new primary is missing.
//   - A planned failover, or one failure in strict mode, neither disconnects a client nor loses an acknowledged write.
//   - Only a disaster causes a sync or divergence, and a JOIN neither replaces a group's primary nor changes its ID.
//   - Each group becomes whole again, and each client gets its replies.
#pragma once

#include "tests/simulation/site_groups/proxy.h"

namespace holdfast::simulation::sites {

class GroupedWorld final : public World {
 public:
  GroupedWorld(uint64_t seed, bool traced);
  Outcome run();

 private:
  struct Event {
    std::string_view name;
    void (GroupedWorld::*run)(Group& group);
    Faults faults;
    Seconds down_after{
        10};  // Most of a history's cost is the sentinels' pings, so this is short only if it must expire.
    bool planned = false;
  };
  static const Event& event_of(uint64_t seed);
  static Settings settings_of(uint64_t seed);

  // grouped_world.cc
  Primary* primary_of(int site) override;
  Primary* callee_at(int site) override;
  void note_state() override;
  void step(bool loaded);
  void run_primary(Primary& primary, bool loaded);
  void interrupt_something();
  void run_load(Millis duration);
  void await_successor(Group& group);
  void recover();

  // events.cc
  void fail_over(Group& group);
  void shut_down_primary(Group& group);
  void crash_primary(Group& group);
  void restart_primary(Group& group);
  void isolate_primary(Group& group);
  void stall_primary(Group& group);
  void lose_lagging_primary(Group& group);
  void detach_replica(Group& group);
  void join(Group& group);
  void cut_power(Group& group);
  void revive_replaced_primary(Group& group);
  void run_storm(Group& group);

  const Event& event_;
  const bool through_proxies_ = chance(0.5);
  const Workload workload_ = static_cast<Workload>(random().below(kWorkloads));
  double interruptions_ = pick({0.0, 0.01, 0.05});
  std::deque<Group> groups_;
  std::deque<Proxy> proxies_;
};

}  // namespace holdfast::simulation::sites
