#include "sentinel/core/failover/primary_switch.h"

#include <fmt/format.h>

#include "sentinel/core/failover/failover_writer.h"
#include "sentinel/core/failover/record_keeping.h"
#include "sentinel/core/failover/transitions.h"
#include "sentinel/core/observation/node_observer.h"
#include "sentinel/core/peers/hello_exchange.h"

namespace holdfast::sentinel {

namespace {

void announce(Step& step, const MonitoredPrimary& p, const Endpoint& address, SwitchedBy by) {
  const Endpoint from = step.shown(p.node->address), to = step.shown(address);
  step.notify_bare(Event::switch_master, fmt::format("{} {} {} {} {}", p.name, from.host, from.port, to.host, to.port),
                   &p);
  if (!p.settings.client_reconfig_script.empty()) {
    step.actions.notices.back().reconfig_script = {p.settings.client_reconfig_script,
                                                   p.name,
                                                   by == SwitchedBy::us ? "leader" : "observer",
                                                   "start",
                                                   from.host,
                                                   std::to_string(from.port),
                                                   to.host,
                                                   std::to_string(to.port)};
  }
  if (by != SwitchedBy::nobody) step.record_switch(p, address, by == SwitchedBy::us);
}

// Forgets what concerned the old configuration. Whoever made the new one has given the node orders, or is about to.
void renew(const Step& step, Node& node) {
  node.command.closed_by_order = step.now;
  RoleChange& change = FailoverWriter::role_change(node);
  change = RoleChange{.extras = change.extras};
}

// The same address is the primary's in a new epoch. Whatever data it lacks is no longer the group's.
void renew_tenure(Step& step, MonitoredPrimary& p) {
  p.begin_tenure();
  p.data.switched();
  p.node->info_current &= p.speaks_strict();  // it describes the node before the election
  NodeObserver::want_info(step, *p.node);
}

// The primary is that of a new epoch. Its replicas were fenced, and are to follow it again.
void confirm_primary(Step& step, MonitoredPrimary& p) {
  Failover& failover = FailoverWriter::failover(p);
  failover.promoted = nullptr;
  failover.order = 0;
  Candidacy& candidacy = FailoverWriter::candidacy(p);
  candidacy.candidate_at.reset();
  candidacy.held_for.reset();
  candidacy.next_attempt_at = candidacy.needs_replica_until = step.now;
  NodeObserver::want_info(step, *p.node);
  HelloExchange::want(step, p);
  step.touch(p);
}

}  // namespace

void switch_primary(Step& step, MonitoredPrimary& p, const Endpoint& address, SwitchedBy by) {
  if (p.node->address == address) return;
  announce(step, p, address, by);
  p.exchange_primary(address, step.now);
  Failover& failover = FailoverWriter::failover(p);
  failover.promoted = nullptr;
  failover.order = 0;
  Candidacy& candidacy = FailoverWriter::candidacy(p);
  candidacy.candidate_at.reset();
  candidacy.held_for.reset();
  candidacy.next_attempt_at = candidacy.needs_replica_until = step.now;
  FailoverWriter::data_wait(p) = {};
  renew(step, *p.node);
  for (auto& [replica_address, replica] : p.replicas) {
    renew(step, *replica);
    if (!replica->affiliation.is_unproven()) step.notify(Event::slave, p, *replica);
  }
  step.save();
  step.keep_data(p);
  HelloExchange::want(step, p);
  step.touch(p);
}

void put_in_force(Step& step, MonitoredPrimary& p) {
  const Endpoint promoted = p.failover->promoted->address;
  step.notify(Event::promoted_slave, p, *p.failover->promoted);
  FailoverWriter::config_epoch(p) = p.failover->epoch;
  FailoverWriter::strict(p).changed_at = step.now + Nanos(1);  // an INFO of this same moment may show the node fenced
  step.save();
  enter(step, p, FailoverState::reconf_slaves);
  step.notify(Event::failover_state_reconf_slaves, p);
  Node& former = *p.node;
  if (promoted == former.address) {
    renew_tenure(step, p);
    return confirm_primary(step, p);
  }
  if (!p.has_primary()) return switch_primary(step, p, promoted, SwitchedBy::us);
  const bool was_primary = p.seen_as_primary;
  switch_primary(step, p, promoted, SwitchedBy::us);
  FailoverWriter::role_change(former).former_primary = was_primary;
}

void adopt_config_epoch(Step& step, MonitoredPrimary& p, Epoch epoch) {
  step.hear_epoch(epoch, p);
  FailoverWriter::config_epoch(p) = epoch;
  FailoverWriter::strict(p).changed_at = step.now;
  step.save();
}

void adopt_primary(Step& step, MonitoredPrimary& p, const Endpoint& address, Epoch epoch) {
  const bool is_failover = p.has_primary() && epoch > *p.config_epoch;
  adopt_config_epoch(step, p, epoch);
  step.look_again();
  if (address == p.node->address) {
    renew_tenure(step, p);
    return confirm_primary(step, p);
  }
  if (p.failover->state == FailoverState::reconf_slaves) {
    abort_failover(step, p, Event::failover_end, Nanos(0), " #another configuration has replaced it");
  }
  FailoverWriter::candidacy(p).pending_order.reset();
  switch_primary(step, p, address, is_failover ? SwitchedBy::peer : SwitchedBy::nobody);
}

void adopt_configuration(Step& step, const NewConfiguration& news) {
  if (!admits_configuration(step, news)) return;
  MonitoredPrimary& p = *news.of;
  adopt_config_epoch(step, p, news.epoch);
  step.touch(p);
  // After switches that we have missed, the process and the history at that address may be new to us.
  if (news.primary == p.node->address) {
    renew_tenure(step, p);
    Candidacy& candidacy = FailoverWriter::candidacy(p);
    if (!p.speaks_strict() && candidacy.held_for && candidacy.vote.epoch <= news.epoch) {
      candidacy.held_for.reset();
      candidacy.next_attempt_at = step.now;
    }
  }
  // Our failover ends even if the primary is the same again after two switches: its epoch is older.
  const bool superseded = p.failover->before_promotion() && p.failover->epoch <= news.epoch;
  if (news.primary == p.node->address && !superseded) return;
  step.notify(Event::config_update_from, p, *news.from);
  FailoverWriter::failover(p) = Failover{};
  FailoverWriter::candidacy(p).pending_order.reset();
  FailoverWriter::candidacy(p).candidate_at.reset();
  switch_primary(step, p, news.primary, SwitchedBy::peer);
}

}  // namespace holdfast::sentinel
