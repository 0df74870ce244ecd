// A primary that serves nobody, which its sentinels may fail to see, or to act on.
#include <fmt/format.h>

#include <algorithm>

#include "tests/simulation/sentinel/world.h"

namespace holdfast::simulation {

namespace {

constexpr Millis kForGood{10000000};
constexpr Millis kLimit{90000};  // a long TILT among it

}  // namespace

bool World::has_successor(const DataNode& old) const {
  const std::string name = fmt::format("g{}", old.group);
  std::optional<Endpoint> named;
  for (const auto& process : sentinels_) {
    const auto address = process->core().primary_address(name);
    if (!address || *address == old.address || named.value_or(*address) != *address) return false;
    named = address;
  }
  return std::ranges::any_of(nodes_,
                             [&](const DataNode& node) { return node.address == named && node.takes_writes(); });
}

Outcome World::run_unserved() {
  warm_up();
  DataNode& old = nodes_[0];
  const uint64_t kind = random().below(3);
  const Millis absence = between(0, 60000);
  if (kind == 0) {
    note("{}: the disk fails", old.address.host);
    old.disk_fails = true;
    if (chance(0.3)) nodes_[1].disk_fails = true;  // of a replica as well, but not of all
  } else if (kind == 1) {
    note("the sentinels crash");
    for (auto& process : sentinels_) process->crash();
    crash_node(old, chance(0.3), kForGood);
    for (DataNode& node : nodes_) {
      if (node.group == old.group && &node != &old && chance(0.5)) crash_node(node, false, between(10, 3000));
    }
    run_for(absence);
    for (auto& process : sentinels_) restart_later(*process, between(0, 1000));
    run_for(Millis(1000));
  } else {
    note("the sentinels stand still");
    for (auto& process : sentinels_) process->stalled_until = now() + absence;
    crash_node(old, chance(0.3), kForGood);
    run_for(absence);
  }
  const Instant end = now() + kLimit;
  while (!failed() && !has_successor(old)) {
    if (now() > end) fail("nobody has taken over from {}", old.address.host);
    run_for(Millis(50));
  }
  return finish(outcome_);
}

}  // namespace holdfast::simulation
