#include "sentinel/core/observation/pulse_watch.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/hello/pulse.h"
#include "sentinel/core/links/pacing.h"
#include "sentinel/core/observation/node_observer.h"

namespace holdfast::sentinel {

namespace {

constexpr Millis kQuietPulsePeriod{9000};  // keeps the link open through firewalls, and finds a broken one
constexpr Millis kPulseReconnect{1000};
constexpr Millis kPulseOvertaken{1000};  // a request that a partition has swallowed must not block the link for long
constexpr Millis kPulseDenied{30000};
constexpr Millis kAnnounceBusy{1000};  // or half of down-after, if that is shorter

bool wants_pulse(const MonitoredPrimary& p, const Node& node) {
  return p.settings.busy_limit() > Millis(0) && node.info.has_pulse && node.affiliation.is_ours();
}

// A node that is down must serve again to be up, because a failover may have begun. A failing disk is no excuse either.
bool may_be_excused(const Node& node) { return node.command.silent_since && !node.s_down && !node.refuses_writes; }

// An isolated primary acknowledges writes on the strength of this, so it must never be later than the time from which
// this sentinel counts down-after. The node took its stamp before the reply arrived here.
Millis excused_stamp(const Step& step, const MonitoredPrimary& p, const Node& node) {
  const bool vote_is_open = p.candidacy->others_may_fail_over(step.now) && p.candidacy->vote.epoch > *p.config_epoch;
  const bool stays_primary = &node == p.node.get() && !step.in_tilt && !p.failover->before_promotion() && !vote_is_open;
  const auto since = unexcused_since(p, node);
  if (!stays_primary || !since || !may_be_excused(node) || !node.busy_stamp) return Millis(0);
  if (node.command.busy_at < node.command.silent_since) return Millis(0);
  const Millis overdrawn = std::chrono::ceil<Millis>(node.command.busy_at - *since);
  return std::max(*node.busy_stamp - overdrawn, Millis(0));
}

void end_busy_period(Step& step, const MonitoredPrimary& p, Node& node) {
  const Link& link = node.command;
  const bool goes_on = may_be_excused(node) && link.silent_since <= link.busy_at && node.pulse.up() &&
                       !step.due(link.busy_at + p.settings.down_after);
  if (goes_on) return;
  node.busy.reset();
  step.notify(Event::busy_end, p, node);
}

// Returns whether the link can take a request.
bool keep_pulse_link(Step& step, const MonitoredPrimary& p, Node& node, Connections& connections) {
  Link& link = node.pulse;
  // Only the executor can accept a new link, so the old one is not given up while the executor is silent as well.
  const Millis patience = std::min(p.settings.down_after, kPulseOvertaken);
  const bool hung = !link.pending.empty() && node.command.last_ok > link.pending.front().sent + patience;
  // After a disconnection, another kind of server may have the address.
  const bool may_open = node.command.up() && node.info_current && !node.info.loading;
  if (hung || !wants_pulse(p, node)) connections.close(step, link);
  if (link.up()) return link.pending.empty() && (link.has_answered || may_open);
  node.busy_stamp.reset();
  if (wants_pulse(p, node) && may_open && step.due(link.retry_at)) {
    connections.keep_connected(step, link, {.primary = p.id, .node = &node},
                               NodeObserver::target_of(step, p, node, LinkKind::pulse),
                               connect_timeout(p.settings.down_after));
  }
  return false;
}

}  // namespace

std::optional<Instant> unexcused_since(const MonitoredPrimary& p, const Node& node) {
  const Link& link = node.command;
  if (!link.silent_since) return std::nullopt;
  const Instant request_began = std::max(*link.silent_since, link.progress_at);
  const Instant last_excuse = request_began + (p.settings.busy_limit() - p.settings.down_after);
  return std::max(*link.silent_since, std::min(link.busy_at, last_excuse));
}

// While the node replies in time, this sets no timer: it runs whenever a PING is due.
void watch_pulse(Step& step, MonitoredPrimary& p, Node& node, Connections& connections, Millis period) {
  if (node.busy) end_busy_period(step, p, node);
  if (!keep_pulse_link(step, p, node, connections)) return;
  Link& link = node.pulse;
  const bool overdue = may_be_excused(node) && node.command.silent_since <= step.now - period / 2;
  // If the node's host has rebooted, only a request shows that this link is gone too.
  const bool unchecked = step.now - link.last_ping_sent >= kQuietPulsePeriod ||
                         (node.command.up() && link.last_ping_sent < node.command.connect_started);
  if (!unchecked && !(overdue && step.due(link.last_ping_sent + period / 2))) return;
  link.last_ping_sent = step.now;
  connections.send(step, link,
                   Request{.kind = Request::Kind::pulse,
                           .candidate = step.setup.run_id,
                           .text = std::to_string(excused_stamp(step, p, node).count()),
                           .renames = p.settings.renames},
                   p.id);
}

void note_pulse(Step& step, MonitoredPrimary& p, Node& node, Connections& connections, const Reply& reply) {
  const auto pulse = reply.type == Reply::Type::status ? parse_pulse(reply.text) : std::nullopt;
  if (!pulse) {
    connections.close(step, node.pulse);
    const bool passes = reply.text.starts_with("BUSY") || reply.text.starts_with("LOADING");
    node.pulse.retry_at = step.now + (passes ? kPulseReconnect : kPulseDenied);
    return;
  }
  node.pulse.has_answered = true;
  if (!may_be_excused(node)) return;
  step.touch(p);
  if (!pulse->busy()) return;
  node.command.busy_at = node.pubsub.last_activity = step.now;
  node.busy_stamp = pulse->stamp;
  if (std::exchange(node.command.progress, pulse->progress) != pulse->progress) node.command.progress_at = step.now;
  const Instant since = node.command.silent_since.value_or(step.now);
  const bool begins = !node.busy;
  if (begins && step.now - since < std::min(kAnnounceBusy, p.settings.down_after / 2)) return;
  node.busy = Busy{std::max(since, node.command.progress_at), pulse->command, pulse->client};
  if (!begins) return;
  const std::string_view from = pulse->client.empty() ? "" : " from ";
  step.notify(Event::busy, p, node, fmt::format(" #{}{}{}", pulse->command, from, pulse->client));
}

void note_pulse_link_lost(Step& step, MonitoredPrimary& p, Node& node, Connections& connections) {
  connections.lost(step, node.pulse, LinkEnd::lost, kPulseReconnect);
  step.touch(p);
}

}  // namespace holdfast::sentinel
