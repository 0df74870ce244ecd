#include "sentinel/core/joining/probes.h"

#include "sentinel/core/links/pacing.h"
#include "sentinel/core/observation/node_observer.h"
#include "sentinel/core/peers/peers.h"

namespace holdfast::sentinel {

namespace {

constexpr Millis kProbeTimeout{2000};  // a connection without a reply for this long is replaced

}  // namespace

void Probes::run(Step& step, const MonitoredPrimary& p, const Wanted& wanted, Millis period) {
  for (auto probe = probes_.begin(); probe != probes_.end();) {
    if (wanted.contains(probe->first)) {
      ++probe;
      continue;
    }
    connections_.close(step, *probe->second.node);
    probe = probes_.erase(probe);
  }
  for (const auto& [address, kind] : wanted) {
    Probe& probe = probes_[address];
    if (!probe.node) probe = {.kind = kind, .node = new_node(address, step.now)};
    run(step, p, probe, period);
  }
}

void Probes::run(Step& step, const MonitoredPrimary& p, Probe& probe, Millis period) {
  Node& node = *probe.node;
  Link& link = node.command;
  if (!link.pending.empty() && step.due(link.pending.front().awaited_since + kProbeTimeout)) {
    connections_.close(step, link);
  }
  const bool has_answered = link.up() && link.pending.empty() && probe.asked_at != kLongAgo;
  if (probe.kind == Probe::Kind::balancer && has_answered && step.due(probe.asked_at + period)) {
    connections_.close(step, link);  // so that the next connection can reach another sentinel
  }
  if (!link.up()) {
    node.info_current = false;
    probe.found_at.reset();
    probe.asked_at = kLongAgo;
    // The period may have become shorter since the last attempt.
    link.retry_at = std::min(link.retry_at, link.connect_started + period);
    const ConnectLink target = probe.kind == Probe::Kind::node
                                   ? NodeObserver::target_of(step, p, node, LinkKind::command)
                                   : Peers::target_of(step, node.address);
    connections_.keep_connected(step, link, {.primary = p.id, .node = &node}, target,
                                connect_timeout(p.settings.down_after));
    return;
  }
  if (!link.pending.empty() || !step.due(probe.asked_at + period)) return;
  probe.asked_at = step.now;
  link.asked(step.now);
  step.due(step.now + kProbeTimeout);
  if (probe.kind != Probe::Kind::node) return roll_call_.ask(step, p, node.address, link);
  connections_.send(step, link, Request{.kind = Request::Kind::info, .renames = p.settings.renames}, p.id);
}

void Probes::want(const Step& step) {
  for (auto& [address, probe] : probes_) {
    probe.asked_at = kLongAgo;
    probe.node->command.retry_at = step.now;
  }
}

void Probes::stop(Step& step) {
  for (auto& [address, probe] : probes_) connections_.close(step, *probe.node);
  probes_.clear();
}

Probe* Probes::at(const Endpoint& address) {
  const auto found = probes_.find(address);
  return found == probes_.end() ? nullptr : &found->second;
}

Probe* Probes::of(const Node* node) {
  Probe* probe = node == nullptr ? nullptr : at(node->address);
  return probe != nullptr && probe->node.get() == node ? probe : nullptr;
}

std::unique_ptr<Node> Probes::take(const Probe& probe) {
  return std::move(probes_.extract(probe.node->address).mapped().node);
}

}  // namespace holdfast::sentinel
