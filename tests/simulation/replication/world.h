// One simulated history of replication. Depending on the seed, members are written to, partitioned, restarted, promoted,
// chained and told to hand over. Then the faults are healed. The invariants are:
//   - Only one node writes under a replication ID, and it writes each offset once.
//   - A dataset at (ID, offset) equals what that history had there. This is checked after every replicated command,
//     every partial resync and every full sync.
//   - A partial resync is granted only for a prefix of the primary's history, and always if the backlog allows it.
//   - A replica acknowledges only what it has applied.
//   - A full sync replaces a dataset only if the new one includes it, or after it has been kept.
//   - The link to the primary is neither started nor stopped while a full sync is loading.
//   - A primary accepts no write during its FAILOVER, and the handover loses no write unless it is forced.
//   - Within a bounded time after healing, one primary accepts writes, and all members have its data, ID and offset.
//   - After that, no member needs a full sync. A new replica needs exactly one, however long it takes to load.
//   - If the primary then crashes, crash recovery restores every write that its replicas have.
//   - In a group with a group ID, operational events leave the data that operations.cc expects.
#pragma once

#include <fmt/format.h>

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tests/simulation/kit/simulation.h"
#include "tests/simulation/kit/wires.h"
#include "tests/simulation/replication/history.h"
#include "tests/simulation/replication/member.h"

namespace holdfast::replication_simulation {

struct Outcome : simulation::BasicOutcome {
  uint64_t partial = 0, full = 0;
  uint64_t failovers = 0;       // that came to their end
  uint64_t recoveries = 0;      // starts at which a primary waited for its replicas
  uint64_t recovery_links = 0;  // links over which such a primary fetched missing writes
  uint64_t commands = 0;
  uint64_t operations = 0;
  uint64_t replaced = 0, kept = 0;  // data sets, by a full resync; of these, kept for what their successor lacked
  uint64_t kept_in_vain = 0;        // of these: the successor had it all, by way of histories that it could not name
  Nanos healing{0};
};

class World final : public simulation::Simulation {
 public:
  World(uint64_t seed, const Faults& faults, bool traced);
  Outcome run();

  // For the members.
  const Clock& clock() const { return clock_; }
  Wires& wires() { return wires_; }
  History& history() { return history_; }
  Outcome& outcome() { return outcome_; }
  const Faults& faults() const { return faults_; }
  Member* member(size_t index) { return members_[index].get(); }
  simulation::Process& process(size_t index) { return processes_[index]; }
  // The member at the other end of a wire.
  Member* peer(WireId wire, const Member& of);
  bool faulty_time() const { return faulty_time_; }
  // Loads may take longer than any timeout.
  static constexpr Nanos kSlowLoad = Seconds(6);
  // Adds a line about one member to the trace.
  template <class... Args>
  void note(size_t index, fmt::format_string<Args...> format, Args&&... args) {
    if (traced()) Simulation::note("{}  {}", index, fmt::format(format, std::forward<Args>(args)...));
  }

 private:
  static constexpr Seconds kCrashNoticed{5};  // longer than any member's repl-timeout

  struct EventClock final : Clock {
    explicit EventClock(const Simulation& of) : simulation(of) {}
    Instant now() const override { return simulation.now(); }
    WallTime wall_now() const override { return from_unix_ms(count_ms(now().time_since_epoch())); }
    const Simulation& simulation;
  };

  node::ReplicationConfig draw_config();
  void boot(size_t index);
  void kill(size_t index, bool cleanly);
  void stop(size_t index);
  void set_slow(bool slow);
  void one_fault();
  void one_failover();
  void one_write();
  void write_for(Nanos duration, Nanos pause);
  void heal();
  void join_anew();
  void crash_primary();
  Nanos converge(Nanos limit, std::string_view when);
  std::optional<std::string> difference() const;
  size_t any_member() { return random().below(members_.size()); }

  // operations.cc
  void operate();
  void lose_the_primarys_directory();
  void reuse_the_primarys_address();
  void resume_behind_the_replicas();
  void crash_and_catch_up();
  void restore_a_backup();
  void crash_a_cache_with_stale_replicas();
  void fail_over(size_t to);
  void isolate(size_t index, bool cut);
  void restart_primary(Disk disk);
  uint64_t write_and_settle();
  void expect_everywhere(uint64_t digest, std::string_view when);
  void expect_replicas_keep(uint64_t digest, std::string_view when);
  void expect_hold_and_failover(uint64_t digest, std::string_view when);
  size_t other_than_primary() { return (primary_ + 1 + random().below(count_ - 1)) % count_; }

  const Faults faults_;
  const size_t count_;
  const bool recovers_;  // primary-recovery-timeout has its default, and is not 0
  const RunId group_ = RunId::random(random());
  size_t primary_ = 0;  // these two are for operations.cc
  uint64_t epoch_ = 0;
  EventClock clock_{*this};
  Wires wires_;
  History history_;
  std::vector<node::ReplicationConfig> configs_;
  std::vector<Disk> disks_;
  std::vector<simulation::Process> processes_;
  std::vector<std::unique_ptr<Member>> members_;  // null while the process is down
  bool faulty_time_ = false;
  std::optional<size_t> slow_loader_;
  Outcome outcome_;
};

template <class Event>
void Member::run(Event event) {
  node::LinkActions actions;
  event(actions);
  perform(actions);
  arm_link_timer();
}

template <class Action>
void Member::after(Nanos delay, Action action) {
  world_.process(index_).after(world_.events(), delay, std::move(action));
}

}  // namespace holdfast::replication_simulation
