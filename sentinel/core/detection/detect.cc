#include "sentinel/core/detection/detect.h"

#include <fmt/format.h>

#include "sentinel/core/detection/primary_check.h"
#include "sentinel/core/observation/node_observer.h"
#include "sentinel/core/observation/pulse_watch.h"
#include "sentinel/core/peers/poll.h"
#include "sentinel/core/rules/failure_detector.h"
#include "sentinel/core/rules/quorum.h"

namespace holdfast::sentinel {

namespace {

// How many ask periods a peer's report that it sees the primary down is valid.
constexpr int kAnswerLifetimeInAskPeriods = 5;

void detect_node(Step& step, MonitoredPrimary& p, Node& node) {
  DownEvidence evidence{.silent_since = unexcused_since(p, node), .down_after = p.settings.down_after};
  const bool is_taken = &node == p.node.get() && is_taken_by_stranger(step, p);
  if (&node == p.node.get() && p.is_strict()) {  // all else is for its record
    if (p.settings.fast_down && p.replicas_lost_it()) evidence.crashed_since = node.refused_since;
  } else if (&node == p.node.get()) {
    // A voter's role is for the record to decide, also while this sentinel has none. The voter may have to be promoted.
    const bool is_voter = node.info.strict && node.info.strict->promised > 0;
    if (node.role_reported == Role::replica && !is_voter) evidence.reports_replica_since = node.role_reported_since;
    evidence.rebooted_since = node.rebooted_since;
    evidence.reboot_down_after = p.settings.reboot_down_after;
    if (p.settings.fast_down && p.replicas_lost_it()) evidence.crashed_since = node.refused_since;
    if (is_taken) evidence.taken_since = p.tenure.since;
  }
  node.down_from = down_from(evidence);
  if (&node == p.node.get()) {
    check_primary(step, p, step.due(node.down_from));
    if (p.decision.primary_yields()) node.down_from = p.tenure.since;
  }
  const bool down = step.due(node.down_from);
  if (down == node.s_down) return;
  node.s_down = down;
  step.notify(down ? Event::sdown : Event::sdown_end, p, node);
  step.look_again();
  if (!down) {
    node.script_kill_sent = false;
    return;
  }
  node.s_down_since = step.now;
  if (&node == p.node.get()) {
    // Asks the peers at once, and fetches the replicas' final offsets while the votes are on their way.
    Poll::want(step, p);
    for (auto& [address, replica] : p.replicas) NodeObserver::want_info(step, *replica);
  }
}

void detect_peer(Step& step, MonitoredPrimary& p, PeerView& view) {
  const auto& silent_since = view.peer->link.silent_since;
  const bool down = silent_since && step.due(*silent_since + p.settings.down_after);
  if (down == view.s_down) return;
  view.s_down = down;
  view.s_down_since = step.now;
  step.notify(down ? Event::sdown : Event::sdown_end, p, *view.peer);
  step.look_again();
}

void detect_objectively(Step& step, MonitoredPrimary& p) {
  const Nanos lifetime = kAnswerLifetimeInAskPeriods * step.timings.ask_period;
  size_t seeing = 0;
  if (p.node->s_down) {
    seeing = p.sentinels_seeing_down(step.now, lifetime);
    for (const auto& [id, view] : p.peers) {
      if (view.reports_down) step.due(view.reported_at + lifetime);
    }
  }
  const bool down = p.node->s_down && objectively_down(seeing, p.settings.quorum);
  if (down == p.o_down) return;
  p.o_down = down;
  step.look_again();
  if (down) {
    p.o_down_since = step.now;
    step.notify(Event::odown, p, fmt::format(" #quorum {}/{}", seeing, p.settings.quorum));
  } else {
    step.notify(Event::odown_end, p);
  }
}

}  // namespace

void detect(Step& step, MonitoredPrimary& p) {
  for (auto& [address, replica] : p.replicas) detect_node(step, p, *replica);
  // The decision about the primary must include a replica that has just come back, or it would be told to sync.
  if (p.has_primary()) detect_node(step, p, *p.node);
  for (auto& [id, view] : p.peers) detect_peer(step, p, view);
  detect_objectively(step, p);
}

}  // namespace holdfast::sentinel
