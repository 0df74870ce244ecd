#include "sentinel/core/observation/node_observer.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/base/text.h"
#include "common/hello/node_notice.h"
#include "sentinel/core/links/pacing.h"
#include "sentinel/core/monitored/strict_copies.h"
#include "sentinel/core/observation/affiliation.h"
#include "sentinel/core/observation/hearsay.h"
#include "sentinel/core/observation/pulse_watch.h"
#include "sentinel/core/observation/setting_comparison.h"
#include "sentinel/core/rules/adapter.h"
#include "sentinel/core/rules/failure_detector.h"

namespace holdfast::sentinel {

namespace {

constexpr Millis kInfoWhileMoving{100};  // a replica on its way to the new primary

// fast-down: when a primary's process dies, its kernel closes the links to its replicas and refuses new connections at
// about the same time. So the replicas are polled until they have noticed, for kCrashLooks at most.
constexpr Millis kInfoOfCrash{5};
constexpr Millis kCrashLooks{1000};

constexpr Millis kIntroduction{1000};  // within this a new replica has said who it is and whom it follows

constexpr Millis kMinReconnect{100};
constexpr Millis kReconnectToPrimary{100};  // it may come back empty, and must be seen before its replicas see it
constexpr Millis kReconnectFastDown{20};
constexpr Millis kReconnectToNode{250};    // one that returns may be an old primary that takes writes
constexpr Millis kAnswerToSubscribe{500};  // no denial within so long: it was taken

constexpr std::chrono::minutes kLeftBehind{10};

// Returns whether a replica has lately begun to miss what the primary writes: if all but that one are lost, it matters
// how far the primary had come.
bool is_leaving_replica_behind(const Step& step, const MonitoredPrimary& p) {
  return std::ranges::any_of(p.replicas, [&](const auto& entry) {
    const Node& replica = *entry.second;
    if (replica.s_down) return step.now - replica.s_down_since < kLeftBehind;
    return replica.info_at && replica.info.role == Role::replica && !replica.info.link_up &&
           replica.info.link_down_for.value_or(Seconds(0)) < kLeftBehind;
  });
}

// A slow primary is compared with its replicas, which needs fresh INFO from all of them.
Millis longest_info_period(const Step& step, const MonitoredPrimary& p, const Node& node) {
  const Millis usual = step.timings.info_period;
  if (p.node->info.waits.are_slow() && !p.node->s_down && !node.s_down) return std::min(usual, SickWatch::kPollPeriod);
  return node.info.waits.are_slow() ? std::min(usual, step.timings.info_period_in_trouble) : usual;
}

void want_info_of_replicas(Step& step, MonitoredPrimary& p) {
  for (auto& [address, replica] : p.replicas) NodeObserver::want_info(step, *replica);
}

// What a restarted primary writes on top of lost data is not worth waiting for, until a replica has it too.
bool shows_newest_data(const Step& step, const MonitoredPrimary& p) {
  const NodeInfo& info = p.node->info;
  if (!is_serving(info) || !p.tenure.has_group_data() || p.tenure.stopped_at) return false;
  if (p.tenure.standing == Standing::trusted || p.tenure.is_established(step.now)) return true;
  return p.data.reached(info) == p.data.count() || std::ranges::any_of(p.replicas, [&](const auto& entry) {
           return entry.second->info.replication_id == info.replication_id;
         });
}

// In strict mode, a primary does not list a replica that is fenced or refuses to follow it. Such a replica waits for a
// sentinel's order, and the next election may need it.
bool may_be_unlisted_member(const MonitoredPrimary& p, const Node& replica) {
  if (!p.is_strict() || replica.affiliation.is_stranger()) return false;
  const GroupRecord& record = *p.strict->record;
  return replica.announce_by || can_be_fenced(replica) || reachable_voters(p, record) < record.voters.size();
}

}  // namespace

void NodeObserver::introduce(const Step& step, const MonitoredPrimary& p, Node& replica) {
  replica.announce_by = step.now + std::min(kIntroduction, p.settings.down_after / 2);
}

void NodeObserver::watch(Step& step, MonitoredPrimary& p, Node& node) {
  if (node.announce_by && (node.info_current || step.due(*node.announce_by))) {
    node.announce_by.reset();
    step.notify(Event::slave, p, node);
  }
  const Millis timeout = connect_timeout(p.settings.down_after);
  const LinkOwner owner{.primary = p.id, .node = &node};
  const auto connected = [&](Link& link, LinkKind kind) {
    if (link.up()) return true;
    // Builds the target, which allocates, only if a connection may start.
    if (link.state == Link::State::down && !step.due(link.retry_at)) return false;
    if (link.state == Link::State::connecting && !step.due(link.connect_started + patience(link, timeout))) {
      return false;
    }
    return connections_.keep_connected(step, link, owner, target_of(step, p, node, kind), timeout);
  };
  if (connected(node.command, LinkKind::command)) ask_info(step, p, node);
  // Our own hellos arrive on each pubsub link, so the link is dead if nothing has for three periods.
  const Millis hellos = (&node == p.node.get() ? 1 : kQuietHellos) * step.timings.publish_period;
  if (!connected(node.pubsub, LinkKind::pubsub)) return;
  if (node.denied && step.due(node.pubsub.connect_started + kAnswerToSubscribe)) {
    node.denied = false;
    node.refusals.note(Refusals::Of::subscribe, "");
  }
  if (step.due(node.pubsub.last_activity + 3 * hellos)) {
    connections_.close(step, node.pubsub);
    step.look_again();
  }
}

ConnectLink NodeObserver::target_of(Step& step, const MonitoredPrimary& p, const Node& node, LinkKind kind) {
  return {.link = 0,
          .kind = kind,
          .address = node.address,
          .zone = step.names.zone_of(node.address),
          .auth_user = p.settings.auth_user,
          .auth_pass = p.settings.auth_pass,
          .client_name = step.setup.client_name(kind == LinkKind::command ? "cmd"
                                                : kind == LinkKind::pulse ? "pulse"
                                                                          : "pubsub"),
          .renames = p.settings.renames};
}

void NodeObserver::ask_info(Step& step, MonitoredPrimary& p, Node& node) {
  const Millis period = std::min(info_period(step, p, node), longest_info_period(step, p, node));
  if (period == kInfoOfCrash && node.has_requests(Request::Kind::info)) return;  // its answer brings us back here
  // A starved node would spend all the CPU time that it gets on the INFO requests that have piled up.
  if (node.info.waits.are_slow() && node.info_at && !node.info_wanted) {
    const bool is_asked = node.has_requests(Request::Kind::info);
    if (!step.due(is_asked ? node.info_sent + WriteWaits::kWindow : *node.info_at + period)) return;
  }
  const Instant next = next_beside_ping(node.command, node.info_sent, period, p.ping_period(step.timings), step.now);
  if (!node.info_wanted && !step.due(next)) return;
  if (Connections::takes_more(node.command)) {
    connections_.send(step, node.command, Request{.kind = Request::Kind::info, .renames = p.settings.renames}, p.id);
    connections_.stand_for_ping(step, node);
  }
  node.info_wanted = false;
  node.info_sent = step.now;
  step.due(next_send(step.now, period));
}

Millis NodeObserver::info_period(const Step& step, const MonitoredPrimary& p, const Node& node) {
  if (!p.speaks_strict()) return usual_info_period(step, p, node);
  // It may show a new record, or an epoch without a primary.
  const bool in_doubt = p.candidacy->candidate_at && !p.node->s_down;
  return in_doubt ? kInfoWhileMoving : std::min(usual_info_period(step, p, node), step.timings.info_period_in_trouble);
}

Millis NodeObserver::usual_info_period(const Step& step, const MonitoredPrimary& p, const Node& node) {
  if (p.failover->source && p.failover->promoted == &node) return kInfoWhileMoving;
  const bool others_at_work = p.candidacy->others_may_fail_over(step.now);
  if (&node == p.node.get()) {
    // Without a replica nobody could take over: the first one must be known before the primary dies.
    const bool trouble = node.role_reported == Role::replica || others_at_work || p.replicas.empty() ||
                         node.info.loading || node.info.obstructed || is_unconfirmed(node.info) ||
                         !p.tenure.has_group_data() || is_leaving_replica_behind(step, p);
    return trouble ? step.timings.info_period_in_trouble : step.timings.info_period;
  }
  if (p.failover->state == FailoverState::reconf_slaves &&
      (node.role_change->reconf == Reconf::sent || node.role_change->reconf == Reconf::inprog)) {
    return kInfoWhileMoving;
  }
  if (p.settings.fast_down && !p.node->s_down && p.node->refused_since &&
      step.now - *p.node->refused_since < kCrashLooks) {
    return kInfoOfCrash;
  }
  const bool trouble = p.node->s_down || p.failover->state != FailoverState::none ||
                       node.role_change->misplaced_since || p.candidacy->abdicated_at || others_at_work ||
                       (node.info.role == Role::replica && !node.info.link_up);
  return trouble ? step.timings.info_period_in_trouble : step.timings.info_period;
}

void NodeObserver::ping(Step& step, MonitoredPrimary& p) {
  const auto drive = [&](Node& node) {
    Millis period = p.ping_period(step.timings);
    // A primary with a shorter timeout of its own refuses writes if it does not hear its sentinels within that.
    if (const Millis guard = node.info.isolation_timeout; guard > Millis(0)) {
      period = std::min(period, ping_period_of(guard, step.timings));
    }
    watch_pulse(step, p, node, connections_, period);
    if (!node.command.up()) return;
    // More PINGs would only fill the queue. A few still show the node that this sentinel is there.
    if (node.busy && node.command.ping_pending_since) period = step.timings.ping_period;
    // Replacing the connection to a starved node would discard the replies that it is about to send.
    const Millis timeout = p.settings.down_after * (node.info.waits.cpu > WriteWaits::kSlow ? 2 : 1);
    connections_.ping(step, node.command, period, timeout, p.settings.renames);
  };
  drive(*p.node);
  for (auto& [address, replica] : p.replicas) drive(*replica);
}

void NodeObserver::want_info(Step& step, Node& node) {
  node.info_wanted = true;
  step.look_again();
}

void NodeObserver::connected(Step& step, MonitoredPrimary& p, Node& node, const Link& link) {
  if (link.kind == LinkKind::command) {
    node.was_up = true;
    node.refused_since.reset();
    node.info_wanted = true;
    node.info_current = node.identified = false;
    node.hello_sent = kLongAgo;
  }
  step.touch(p);
}

void NodeObserver::disconnected(Step& step, MonitoredPrimary& p, Node& node, Link& link, LinkEnd how) {
  Millis pause = std::clamp(p.ping_period(step.timings), kMinReconnect, kReconnectToNode);
  if (&node == p.node.get() && !node.s_down) pause = p.settings.fast_down ? kReconnectFastDown : kReconnectToPrimary;
  const bool was_up = link.up();
  if (link.kind == LinkKind::command) node.in_step_until = p.in_step_until(node, step.now, step.timings);
  connections_.lost(step, link, how, pause);
  if (link.kind == LinkKind::command) {
    node.identified = false;
    note_refusal(step, p, node, was_up, how);
  } else if (how == LinkEnd::denied) {
    node.denied = true;
  }
  step.touch(p);
}

bool NodeObserver::speaks_for_group(const MonitoredPrimary& p, const Node& node) {
  return node.identified && node.affiliation.is_ours() && (&node == p.node.get() || node.info_current);
}

// If a link that worked is refused now, the process is gone and not the network. The kernel closes a dying process's
// sockets one by one, so it may accept and then reset one more connection before it refuses them.
void NodeObserver::note_refusal(Step& step, MonitoredPrimary& p, Node& node, bool was_up, LinkEnd how) {
  if (how == LinkEnd::refused && node.was_up && !node.refused_since) {
    node.refused_since = step.now;
    if (p.settings.fast_down && &node == p.node.get()) {
      want_info_of_replicas(step, p);
    }
  } else if (how == LinkEnd::lost || how == LinkEnd::reset) {
    if (how == LinkEnd::lost) node.was_up = was_up;
    node.refused_since.reset();
  }
}

void NodeObserver::on_ping(Step& step, MonitoredPrimary& p, Node& node, const PendingRequest& request,
                           const Reply& reply) {
  const bool ok = connections_.answered_ping(step, node.command, request, reply);
  const bool serving = ok && (reply.type == Reply::Type::status || reports_hung_disk(reply));
  if (serving && &node == p.node.get() && !node.affiliation.is_stranger())
    p.served_at = std::max(p.served_at.value_or(request.sent), request.sent);
  if (ok) note_alive(step, p, node, serving);
  node.refuses_writes = !ok && reply.is_error() && reply.text.starts_with("MISCONF");
  if (reports_hung_disk(reply) && !node.info.waits.are_slow()) {
    want_info(step, node);
    step.touch(p);
  }
  // A failover from a running primary can lose writes, so a script or function is killed just before its node would count
  // as down. Every such reply causes a kill, because the next script may have begun without a PONG in between.
  const Instant silent_since = unexcused_since(p, node).value_or(step.now);
  const bool almost_down = step.now >= silent_since + p.settings.down_after - 2 * p.ping_period(step.timings);
  if (reply.is_error() && reply.text.starts_with("BUSY") && almost_down && may_command(node)) {
    const Request kill{.kind = Request::Kind::script_kill, .renames = p.settings.renames};
    connections_.send(step, node.command, kill, p.id);
    node.script_kill_sent = true;
  }
}

// The node is alive. `serving`: it is neither loading nor waiting for its primary.
void NodeObserver::note_alive(Step& step, MonitoredPrimary& p, Node& node, bool serving) {
  node.command.last_reply = step.now;
  node.command.answered(step.now);
  if (node.s_down || (serving && node.rebooted_since)) step.touch(p);
  if (!serving) return;
  node.rebooted_since.reset();
  node.script_kill_sent = false;
}

// A reply to a request that replaced a PING shows that the node is alive, unless it refused the last PING.
void NodeObserver::note_answer(Step& step, MonitoredPrimary& p, Node& node) {
  if (!node.command.ping_refused) note_alive(step, p, node, false);
}

// If the node refuses the hello, a PING is due at once.
void NodeObserver::on_published(Step& step, MonitoredPrimary& p, Node& node, const Reply& reply) {
  if (reply.type == Reply::Type::integer) return note_answer(step, p, node);
  node.command.last_ping_sent = kLongAgo;
  step.touch(p);
}

NodeObserver::Info NodeObserver::on_info(Step& step, MonitoredPrimary& p, Node& node, const PendingRequest& request,
                                         const Reply& reply) {
  step.touch(p);
  node.identified = true;
  if (reply.type != Reply::Type::bulk) {
    node.command.last_ping_sent = kLongAgo;  // as on_published
    return Info::none;
  }
  note_answer(step, p, node);
  const auto was_in_step_until = p.in_step_until(node, step.now, step.timings);
  const NodeInfo before = std::exchange(node.info, parse_info(reply.text, step.setup.encrypted));
  node.info.primary_as_called = node.info.primary;
  for (size_t i = node.info.replicas.size(); i-- > 0;) {
    if (is_usable(node.info.replicas[i], step.globals)) continue;
    node.info.replicas.erase(node.info.replicas.begin() + static_cast<ptrdiff_t>(i));
    node.info.replica_lags.erase(node.info.replica_lags.begin() + static_cast<ptrdiff_t>(i));
  }
  node.info.replicas_as_called = node.info.replicas;
  read_addresses(step, node);
  const std::optional<Instant> previous_info_at = std::exchange(node.info_at, step.now);
  node.info_asked_at = request.sent;
  node.info_current = true;
  const bool new_process = node.info.run_id && note_run_id(step, p, node, *node.info.run_id);
  // A host that has rebooted resets a connection only when something is sent on it, which a subscriber never does.
  if (new_process && node.pubsub.connect_started < previous_info_at) connections_.close(step, node.pubsub);
  if (node.info.role) note_role(step, p, node, *node.info.role);
  if (&node == p.node.get()) {
    if (p.tenure.stopped_at && request.sent > *p.tenure.stopped_at) {
      p.tenure.stopped_at.reset();
      step.keep_data(p);
    }
    if (note_tenure(step, p)) want_info_of_replicas(step, p);
    if (node.affiliation.is_stranger()) return new_process ? Info::of_new_process : Info::of_same_process;
    if (node.info.role == Role::primary) note_replicas(step, p);
    judge_guard(step, p);
  } else {
    note_affiliation(step, p, node);
    note_promotion_by_hand(p, node, before, new_process);
  }
  learn_group(step, p, node);
  learn_members(step, p, node);
  compare_settings(step, p);
  const bool shows_data = &node == p.node.get() && shows_newest_data(step, p);
  if (shows_data && p.data.learn(node.info, step.now)) step.keep_data(p);
  node.in_step_until = p.in_step_until(node, step.now, step.timings);
  const bool had_all = was_in_step_until && p.data.reached(*was_in_step_until) == p.data.count();
  const bool has_all = node.in_step_until && p.data.reached(*node.in_step_until) == p.data.count();
  if (p.data.count() > 0 && has_all && !had_all) step.keep_data(p);  // it has caught up
  learn_lineage(p, node);
  if (p.lineage.continued_by(node.info)) {
    node.had_our_data = true;
    node.our_keys = node.info.keys;
  }
  if (&node == p.node.get() && node.info.role == Role::primary) p.seen_as_primary = true;
  look_for_primary(step, p);
  return new_process ? Info::of_new_process : Info::of_same_process;
}

// The command link may already be closed, so the identity has to show that the notice is from the known process.
void NodeObserver::on_last_write(Step& step, MonitoredPrimary& p, std::string_view notice) {
  const auto words = split(notice, ' ');
  if (words.size() < 3) return;
  const auto keys = parse_uint64(words[1]);
  const auto identity = parse_identity(notice.substr(words[0].size() + words[1].size() + 2));
  NodeInfo& info = p.node->info;
  if (!keys || !identity || identity->history.empty() || !info.member || identity->run != info.member->identity.run)
    return;
  info.member->identity.history = identity->history;
  info.keys = *keys;
  info.loading = false;
  if (!shows_newest_data(step, p)) return;
  p.data.learn(info, step.now);
  if (notice.starts_with(kStoppedNotice)) p.tenure.stopped_at = step.now;
  step.keep_data(p);
  step.touch(p);
}

// Notes the replicas that the primary lists, and drops those that SENTINEL RESET has kept and it does not have. A dead
// one is listed until it has been silent for repl-timeout. So one that was forgotten is back only if the primary has
// heard of it since.
void NodeObserver::note_replicas(Step& step, MonitoredPrimary& p) {
  const NodeInfo& info = p.node->info;
  for (size_t i = 0; i < info.replicas.size(); ++i) {
    const Endpoint& address = info.replicas[i];
    const Instant heard = step.now - info.replica_lags[i] - Seconds(1);  // it counts whole seconds
    if (const auto known = p.replicas.find(address); known != p.replicas.end()) {
      if (known->second->kept_since && heard > *known->second->kept_since) known->second->kept_since.reset();
      continue;
    }
    if (address == p.node->address || p.is_second_address(address, step.now)) continue;
    if (const auto gone = p.forgotten.find(address); gone != p.forgotten.end()) {
      if (heard <= gone->second) continue;
      p.forgotten.erase(gone);
    }
    Node& found = *p.replicas.emplace(address, new_node(address, step.now)).first->second;
    introduce(step, p, found);
    step.look_again();
    step.save_soon();
  }
  for (auto replica = p.replicas.begin(); replica != p.replicas.end();) {
    const bool listed = std::ranges::find(info.replicas, replica->first) != info.replicas.end();
    if (listed || !replica->second->kept_since || is_unconfirmed(info) || may_be_unlisted_member(p, *replica->second) ||
        p.failover->promoted == replica->second.get()) {
      ++replica;
      continue;
    }
    step.notify(Event::slave_forgotten, p, *replica->second);
    connections_.close(step, *replica->second);
    replica = p.replicas.erase(replica);
    step.save_soon();
  }
}

// The conf file names a node that has long been a replica: it was restored, or a template wrote it. Starts to ask the
// primary that this one follows, which then is its successor, as after a hand-over that nobody leads. Not if one of the
// replicas that we know goes elsewhere: then the address has gone to another group.
void NodeObserver::look_for_primary(Step& step, MonitoredPrimary& p) {
  if (p.seen_as_primary || p.node->info.role != Role::replica || !p.node->info_current) return;
  const Node* end = p.successor();
  const NodeInfo& info = end == nullptr ? p.node->info : end->info;
  if ((end != nullptr && !end->info_current) || info.role != Role::replica || !info.link_up) return;
  const Endpoint& primary = info.primary;
  if (primary == p.node->address || p.replicas.contains(primary) || !is_usable(primary, step.globals)) return;
  const bool agreed = std::ranges::all_of(p.replicas, [&](const auto& entry) {
    const Node& replica = *entry.second;
    if (!replica.info_current) return replica.s_down;
    return replica.info.role == Role::replica && replica.info.replication_id == info.replication_id;
  });
  if (!agreed) return;
  p.replicas.emplace(primary, new_node(primary, step.now));
  step.look_again();
}

void NodeObserver::read_addresses(Step& step, Node& node) {
  NodeInfo& info = node.info;
  info.primary = step.known(info.primary_as_called, node.address);
  for (size_t i = 0; i < info.replicas.size(); ++i) {
    info.replicas[i] = step.known(info.replicas_as_called[i], node.address);
  }
}

// Returns whether another process has replaced the known one.
bool NodeObserver::note_run_id(Step& step, MonitoredPrimary& p, Node& node, const RunId& run_id) {
  const bool replaced = node.run_id && *node.run_id != run_id;
  if (replaced) {
    step.notify(Event::reboot, p, node);
    node.other_process_at = step.now;
    node.skipped_modules.reset();
    if (&node == p.node.get() && p.settings.reboot_down_after > Millis(0)) node.rebooted_since = step.now;
  }
  node.run_id = run_id;
  return replaced;
}

// A node that has not reported its role yet is assumed to have the configured one.
void NodeObserver::note_role(Step& step, MonitoredPrimary& p, Node& node, Role role) {
  const Role configured = &node == p.node.get() ? Role::primary : Role::replica;
  const bool changed = role != node.role_reported.value_or(configured);
  node.role_reported = role;
  if (!changed) return;
  node.role_reported_since = step.now;
  if (node.affiliation.is_unproven())
    return;  // It has not been announced, and may be dropped and asked again every second.
  step.notify(role == configured ? Event::role_change : Event::role_change_end, p, node,
              fmt::format(" new reported role is {}", role == Role::primary ? "master" : "slave"));
}

// A replica that restarts as a primary, because its conf file does not say what it was, is none: nobody has ordered that, and
// only clients' writes make it one.
void NodeObserver::note_promotion_by_hand(const MonitoredPrimary& p, Node& node, const NodeInfo& before,
                                          bool new_process) {
  const NodeInfo& info = node.info;
  const bool was_replica_before = info.previous_id && info.has_made_up_id();  // in this process
  if (!is_serving(info) || node.affiliation.is_stranger()) {
    node.promoted_by_hand = false;
  } else if (new_process || !before.role) {
    node.promoted_by_hand = p.node->s_down && was_replica_before;
  } else if (p.node->s_down) {
    const bool written = !node.was_primary && info.changes > before.changes && info.last_save == before.last_save;
    node.promoted_by_hand |= before.role == Role::replica || written;
  }
}

// Learns from the primary, even if it has become a replica and copied other data, because then no other data is left.
// And from a replica that is linked to the primary and reports a new history, if the primary's last INFO may be older. Not
// while the process at the primary's address is without the group's data.
void NodeObserver::learn_lineage(MonitoredPrimary& p, const Node& node) {
  if (!p.tenure.has_group_data()) return;
  if (&node == p.node.get()) {
    const bool has_copied = node.info.role == Role::replica && node.info.link_up;
    if ((node.info.role == Role::primary && !node.info.loading) || has_copied) p.lineage.learn(node.info);
    return;
  }
  const bool linked = node.info.role == Role::replica && node.info.link_up && node.info.primary == p.node->address;
  if (!linked || !p.node->info_current) return;
  // A replica takes its source's group ID, so another ID shows that a new process has the primary's address.
  if (node.info.member && group_id_of(p.node->info) && group_id_of(node.info) != group_id_of(p.node->info)) {
    return;
  }
  if (!p.lineage.continued_by(node.info)) p.lineage.learn(node.info);
}

// Warns if the primary would stop accepting writes only after this sentinel considers it down. Only the sentinel knows
// both periods.
void NodeObserver::judge_guard(Step& step, MonitoredPrimary& p) {
  Node& node = *p.node;
  const bool late = node.info.isolation_timeout > p.settings.down_after;
  if (late && !node.guard_late) {
    step.notify(Event::late_guard, p,
                fmt::format(" #isolated-primary-timeout {} is more than down-after-milliseconds {}",
                            node.info.isolation_timeout.count(), p.settings.down_after.count()));
  }
  node.guard_late = late;
}

}  // namespace holdfast::sentinel
