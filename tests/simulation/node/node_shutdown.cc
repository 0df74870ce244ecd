// The clean shutdown of a HoldfastNode, in the same steps as node/io/process/process_driver.cc.
#include <algorithm>

#include "common/hello/resignation.h"
#include "tests/simulation/node/node_world.h"

namespace holdfast::simulation {

namespace {

constexpr Millis kShutdownPoll{10};
constexpr Seconds kHandoverTimeout{5}, kShutdownTimeout{10};

}  // namespace

void HoldfastNode::shut_down() {
  after(world_.events(), Nanos(0), [this] {
    if (role().leaving()) return;
    world_.note("{} shuts down", name());
    forget_closed_clients();
    role().set_leaving(true);
    const bool has_replica = std::ranges::any_of(replicas(), [](const auto& row) { return row.state == "online"; });
    const bool is_possible = (has_replica && !role().watching_sentinels().empty()) || role().handover_may_succeed();
    if (role().is_replica() || !is_possible || acts_as_redis) return wait_for_replicas();
    running_->resignation.emplace([this] { return role().watching_sentinels(); }, world_.now(), kHandoverTimeout);
    continue_handover();
  });
}

void HoldfastNode::continue_handover() {
  using Act = node::Resignation::Act;
  forget_closed_clients();
  const node::Resignation::Step step = running_->resignation->poll(
      world_.now(), {.replica = role().is_replica(),
                     .failing_over = role().failing_over(),
                     .confirmed = role().handover_confirmed(),
                     .fenced = role().write_status(world_.now()).has(node::Obstacle::draining, node::Obstacle::fenced),
                     .may_succeed = role().handover_may_succeed(),
                     .has_replica = !replicas().empty()});
  if (step.act == Act::end) {
    world_.note("{}: Handover before shutdown: {}.", name(), step.reason);
    return wait_for_replicas();
  }
  if (step.act == Act::ask) tell_sentinels(format_resignation(step.sentinel));
  if (step.act == Act::abort) {
    running_->paused_for_shutdown = true;
    const std::string_view abort[] = {"abort"};
    (void)role().failover(abort);
  }
  end_turn();
  after(world_.events(), kShutdownPoll, [this] { continue_handover(); });
}

void HoldfastNode::wait_for_replicas() {
  running_->paused_for_shutdown = true;
  const int64_t offset = stream().offset();
  if (!replicas().empty()) ask_for_acks();
  end_turn();
  exit_once_replicas_have(offset, world_.now() + kShutdownTimeout);
}

void HoldfastNode::exit_once_replicas_have(int64_t offset, Instant deadline) {
  const bool lags = std::ranges::any_of(replicas(), [&](const auto& row) { return row.offset < offset; });
  if (lags && world_.now() < deadline) {
    return after(world_.events(), kShutdownPoll, [=, this] { exit_once_replicas_have(offset, deadline); });
  }
  record();
  save();
  role().shut_down(persistence_ != Persistence::none);
  world_.note("{} exits", name());
  crash(Crash::killed, false);
}

}  // namespace holdfast::simulation
