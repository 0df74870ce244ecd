// One simulated history of replication: members that are written to, cut off, restarted, promoted, re-targeted and
// handed over and chained as a seed says; then the healing. What must hold:
//   - a history id is written by one node, once;
//   - data that stands at (id, offset) is what that history holds there: after every command of a primary's stream, every
//     partial resync, every payload;
//   - a partial resync is granted only to a prefix of the primary's history, and always when id, offset and backlog allow;
//   - what a replica acknowledges is applied;
//   - a switch by FAILOVER, unless forced, loses no write;
//   - after the healing, within bounded time, all have the primary's data, id and offset;
//   - then nobody needs a full resync, and one that comes without data needs one, however long it loads meanwhile.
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
  uint64_t failovers = 0;  // that came to their end
  uint64_t commands = 0;
  uint64_t replaced = 0, kept = 0;  // data sets, by a full resync; of these, kept for what their successor lacked
  uint64_t kept_in_vain = 0;        // of these: the successor had it all, by way of histories that it could not name
  Nanos healing{0};
};

class World final : public simulation::Simulation {
 public:
  World(uint64_t seed, const Faults& faults, bool traced);
  Outcome run();

  // For the members.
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
  std::optional<std::string> difference() const;
  size_t any_member() { return random().below(members_.size()); }

  const Faults faults_;
  const size_t count_;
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
