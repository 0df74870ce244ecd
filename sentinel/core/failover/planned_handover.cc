#include "sentinel/core/failover/planned_handover.h"

#include <algorithm>

#include "sentinel/core/failover/failover_writer.h"
#include "sentinel/core/observation/affiliation.h"

namespace holdfast::sentinel {

namespace {

constexpr Millis kLookInterval{2};
constexpr Millis kLostPatience{300};    // a link that came down is connected again within this, or its node is gone
constexpr Millis kTakeoverLimit{1000};  // from the replica being in step to its being the primary
constexpr Millis kEndingLimit{500};

// Returns how long the primary may hold back writes. Not much longer than down-after, because PUBLISH is held back too,
// and with it the other sentinels' requests behind it. At least two seconds, because Redis's replicas report their
// offset once a second.
Millis pause_limit(const Settings& settings) {
  return std::min(std::clamp(settings.down_after / 2, Millis(2000), Millis(5000)), settings.failover_timeout);
}

// A starved primary may have to wait for a CPU in each round trip of the handover. The other sentinels leave the leader
// only the election timeout.
Millis starvation_allowance(const Step& step, const MonitoredPrimary& p) {
  constexpr int kRoundTrips = 10;
  if (!p.node->sick || p.node->sick->cause != Sickness::Cause::cpu) return Millis(0);
  const Millis spare = p.election_timeout(step.timings) - pause_limit(p.settings) - kTakeoverLimit;
  return std::clamp(spare, Millis(0), kRoundTrips * p.node->sick->wait);
}

Millis handover_limit(const Step& step, const MonitoredPrimary& p) {
  return pause_limit(p.settings) + starvation_allowance(step, p);
}

// Returns whether the link has been down for long. `since` keeps when that was first seen.
bool is_lost(Step& step, const Node& node, std::optional<Instant>& since) {
  if (node.command.up()) {
    since.reset();
    return false;
  }
  if (!since) since = step.now;
  return step.due(*since + kLostPatience);
}

}  // namespace

bool PlannedHandover::is_supported(const MonitoredPrimary& p, const Node& target) {
  return !p.node->s_down && p.node->command.up() && p.node->info.can_hand_over && p.node->info.role == Role::primary &&
         target.info.can_hand_over && target.info.role == Role::replica;
}

bool PlannedHandover::is_possible(const MonitoredPrimary& p, const Node& target) {
  return is_supported(p, target) && target.info.link_up;
}

void PlannedHandover::begin(Step& step, MonitoredPrimary& p) {
  FailoverWriter::failover(p).handover = Handover{.phase = Handover::Phase::running,
                                                  .deadline = step.now + handover_limit(step, p) + kTakeoverLimit,
                                                  .looked_at = step.now};
  send_order(step, p);
}

// A new connection may lead to another group's primary, so FAILOVER waits for the first INFO on it. A stalled primary
// has until the handover's deadline to reply. That wait must not shorten the handover itself, whose timeout loses writes,
// but the other sentinels leave the leader only the election timeout.
void PlannedHandover::send_order(Step& step, MonitoredPrimary& p) {
  Handover& handover = FailoverWriter::failover(p).handover;
  if (handover.sent || !may_command(*p.node)) return;
  handover.sent = true;
  handover.deadline = std::max(handover.deadline, std::min(step.now + handover_limit(step, p) + kTakeoverLimit,
                                                           p.failover->started + p.election_timeout(step.timings)));
  handover.order = connections_.send_after_save(step, p.node->command,
                                                Request{.kind = Request::Kind::hand_over,
                                                        .target = p.node->as_called(p.failover->promoted->address),
                                                        .time_limit = handover_limit(step, p),
                                                        .renames = p.settings.renames},
                                                p.id);
}

bool PlannedHandover::goes_on(Step& step, MonitoredPrimary& p) {
  Handover& handover = FailoverWriter::failover(p).handover;
  if (handover.phase == Handover::Phase::ending) {
    return (handover.order != 0 || handover.last_look != 0) && !step.due(handover.deadline);
  }
  const Node& target = *p.failover->promoted;
  if (target.s_down || is_lost(step, target, handover.target_lost)) {
    handover.without_target = true;
    give_up(step, p, "the replica cannot be reached");
  } else if (is_lost(step, *p.node, handover.primary_lost)) {
    give_up(step, p, "the master cannot be reached");
  } else if (step.due(handover.deadline)) {
    give_up(step, p, "timeout");
  } else {
    send_order(step, p);
    ask_target(step, p);
  }
  return true;
}

void PlannedHandover::ask_target(Step& step, MonitoredPrimary& p) {
  Node& target = *p.failover->promoted;
  Handover& handover = FailoverWriter::failover(p).handover;
  if (!target.command.up() || target.has_requests(Request::Kind::role)) return;
  if (!step.due(handover.looked_at + kLookInterval)) return;
  handover.looked_at = step.now;
  connections_.send(step, target.command, Request{.kind = Request::Kind::role, .renames = p.settings.renames}, p.id);
}

void PlannedHandover::answered(Step& step, MonitoredPrimary& p, const Reply& reply) {
  Handover& handover = FailoverWriter::failover(p).handover;
  handover.order = 0;
  step.touch(p);
  if (handover.phase != Handover::Phase::running || !reply.is_error()) return;
  handover.refused = true;
  give_up(step, p, reply.text);
}

// First orders the primary to abort, because it may still be handing over or holding back writes. (Not if it refused
// and there will be no ordinary promotion: then any hand-over in progress is somebody else's.)
void PlannedHandover::give_up(Step& step, MonitoredPrimary& p, std::string why) {
  const Failover& failover = *p.failover;
  Handover& handover = FailoverWriter::failover(p).handover;
  handover.phase = Handover::Phase::ending;
  handover.failure = std::move(why);
  handover.deadline = step.now + kEndingLimit;
  handover.order = handover.last_look = 0;
  const auto send = [&](Node& node, Request::Kind kind) {
    return connections_.send(step, node.command, Request{.kind = kind, .renames = p.settings.renames}, p.id);
  };
  // The abort cannot wait for INFO on a new connection, because a stalled primary must find it when it resumes.
  const bool needless =
      !handover.sent || (handover.refused && failover.order_given.coordinated) || p.node->affiliation.is_stranger();
  if (p.node->command.up() && !needless) handover.order = send(*p.node, Request::Kind::keep_role);
  if (failover.promoted->command.up()) handover.last_look = send(*failover.promoted, Request::Kind::role);
  step.look_again();
}

}  // namespace holdfast::sentinel
