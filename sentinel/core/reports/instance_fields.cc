#include "sentinel/core/reports/instance_fields.h"

#include <fmt/format.h>

#include <algorithm>
#include "sentinel/core/peers/backing.h"
#include "sentinel/core/reports/trouble_view.h"

namespace holdfast::sentinel {

namespace {

std::string number(uint64_t value) { return fmt::format("{}", value); }
std::string ms(Nanos value) { return fmt::format("{}", count_ms(value)); }

class Flags {
 public:
  void add(bool set, std::string_view name) {
    if (!set) return;
    if (!text_.empty()) text_ += ',';
    text_ += name;
  }
  std::string take() { return std::move(text_); }

 private:
  std::string text_;
};

struct Common {
  std::string name;
  Endpoint address;
  std::string run_id;
  std::string flags;
  size_t references = 1;
  std::string failover_state;
  std::optional<Instant> s_down_since;
  std::optional<Instant> o_down_since;
};

// Returns how long there has been no acceptable reply to a PING.
Nanos unanswered_for(const Link& link, Instant now) {
  if (!link.up() || link.last_reply != link.last_ok) return now - link.last_ok;
  return link.ping_pending_since ? now - *link.ping_pending_since : Nanos(0);
}

InstanceFields common_fields(Common common, const Link& link, Millis down_after, Instant now) {
  InstanceFields fields;
  fields.reserve(32);
  fields.emplace_back("name", std::move(common.name));
  fields.emplace_back("ip", std::move(common.address.host));
  fields.emplace_back("port", number(common.address.port));
  fields.emplace_back("runid", std::move(common.run_id));
  fields.emplace_back("flags", std::move(common.flags));
  fields.emplace_back("link-pending-commands", number(link.pending.size()));
  fields.emplace_back("link-refcount", number(common.references));
  if (!common.failover_state.empty()) fields.emplace_back("failover-state", std::move(common.failover_state));
  fields.emplace_back("last-ping-sent", ms(unanswered_for(link, now)));
  fields.emplace_back("last-ok-ping-reply", ms(now - link.last_ok));
  fields.emplace_back("last-ping-reply", ms(now - link.last_reply));
  if (common.s_down_since) fields.emplace_back("s-down-time", ms(now - *common.s_down_since));
  if (common.o_down_since) fields.emplace_back("o-down-time", ms(now - *common.o_down_since));
  fields.emplace_back("down-after-milliseconds", number(static_cast<uint64_t>(down_after.count())));
  return fields;
}

void add_info_fields(InstanceFields& fields, const Node& node, bool primary, Instant now) {
  const Role role = node.role_reported.value_or(primary ? Role::primary : Role::replica);
  fields.emplace_back("info-refresh", node.info_at ? ms(now - *node.info_at) : "0");
  fields.emplace_back("role-reported", role == Role::primary ? "master" : "slave");
  fields.emplace_back("role-reported-time", ms(now - node.role_reported_since));
}

std::optional<Instant> since_if(bool set, Instant since) { return set ? std::optional(since) : std::nullopt; }

std::string bytes_text(const Lack& lack) { return lack.bytes ? number(*lack.bytes) : std::string("?"); }

void add_data_wait(InstanceFields& fields, const SharedState& shared, const MonitoredPrimary& p, Instant now) {
  const DataWait& wait = *p.data_wait;
  if (!wait.since) return;
  fields.emplace_back("data-wait-for", address_text(shared.shown(wait.holder)));
  fields.emplace_back("data-wait-time", ms(now - *wait.since));
  // Empty: without an order it never ends.
  fields.emplace_back("data-wait-left",
                      wait.only_by_order() ? "" : ms(std::max(Nanos(0), Nanos(*p.data_wait_ends() - now))));
  fields.emplace_back("data-wait-next", address_text(shared.shown(wait.next)));
  fields.emplace_back("data-wait-bytes", bytes_text(wait.lack));
  fields.emplace_back("data-wait-written-within", ms(wait.lack.time));
  fields.emplace_back("data-wait-keys", number(wait.lack.keys));
  fields.emplace_back("data-wait-newest-keys", number(wait.lack.newest_keys));
}

void add_strict(InstanceFields& fields, const MonitoredPrimary& p) {
  if (!p.speaks_strict()) return;
  const std::optional<StrictInfo>& info = p.node->info.strict;
  fields.emplace_back("strict-state", info ? name_of(info->state) : std::string_view());
  if (p.is_strict()) fields.emplace_back("strict-record", text_of(*p.strict->record));
  if (!p.strict->missing.empty()) fields.emplace_back("strict-missing", p.strict->missing);
}

// These are not flags, because some clients avoid a node that has any flag besides its role.
void add_troubles(InstanceFields& fields, const Node& node, Instant now) {
  const NodeTroubles troubles = troubles_of(node, now);
  if (troubles.busy) {
    fields.emplace_back("busy-time", ms(troubles.busy->time));
    fields.emplace_back("busy-command", troubles.busy->command);
    fields.emplace_back("busy-client", troubles.busy->client);
  }
  if (troubles.sick) {
    const Sickness& sickness = troubles.sick->sickness;
    fields.emplace_back("sick-time", ms(troubles.sick->time));
    fields.emplace_back("sick-cause", name_of(sickness.cause));
    fields.emplace_back("sick-wait", ms(sickness.wait));
    if (!sickness.no_handover.empty()) fields.emplace_back("sick-no-handover", sickness.no_handover);
  }
  if (!troubles.differences.empty()) fields.emplace_back("config-differs", setting_names(troubles.differences));
}

std::string run_id_text(const std::optional<RunId>& id) { return id ? id->str() : std::string(); }

// A connection that an order has closed is back at once. Clients look at the flags in that moment, because an event has
// just told them of the node, and do not use one that is disconnected. Any other loss shows at once: a client that finds
// its dead primary in good order does not look for another.
constexpr Millis kReplaced{500};

bool is_disconnected(const Link& link, Instant now) {
  return !link.up() && (!link.closed_by_order || now - *link.closed_by_order > kReplaced);
}

// Only Holdfast nodes wait for a sentinel's decision, so other groups keep the fields that Redis has.
void add_membership(InstanceFields& fields, const SharedState& shared, const MonitoredPrimary& p, Instant now) {
  if ((p.node->info.member || p.group.id) && now < end_of_search(p)) fields.emplace_back("searching", "1");
  if (!p.group.id) return;
  std::string replicas;
  for (const auto& [address, replica] : p.replicas) {
    if (!replica->affiliation.is_ours()) continue;
    if (!replicas.empty()) replicas += ',';
    replicas += address_text(shared.shown(address));
  }
  fields.emplace_back("group-id", p.group.id->str());
  fields.emplace_back("group-replicas", std::move(replicas));
}

}  // namespace

std::string flags_of(const MonitoredPrimary& p, const Node& node, Instant now) {
  const bool primary = &node == p.node.get();
  Flags flags;
  flags.add(node.s_down, "s_down");
  flags.add(primary && p.o_down, "o_down");
  flags.add(primary, "master");
  flags.add(!primary, "slave");
  flags.add(node.refused_since || node.denied || is_disconnected(node.command, now), "disconnected");
  // Only before the promotion: after it clients should use the new primary.
  flags.add(primary && p.failover->before_promotion(), "failover_in_progress");
  flags.add(p.failover->promoted == &node, "promoted");
  flags.add(node.role_change->reconf == Reconf::sent, "reconf_sent");
  flags.add(node.role_change->reconf == Reconf::inprog, "reconf_inprog");
  flags.add(node.role_change->reconf == Reconf::done, "reconf_done");
  flags.add(primary && p.failover->before_promotion() && p.failover->is_forced(), "force_failover");
  flags.add(node.script_kill_sent, "script_kill_sent");
  flags.add(node.rebooted_since.has_value(), "master_reboot");
  return flags.take();
}

std::string flags_of(const PeerView& view, Instant now) {
  Flags flags;
  flags.add(view.s_down, "s_down");
  flags.add(true, "sentinel");
  flags.add(is_disconnected(view.peer->link, now), "disconnected");
  flags.add(view.reports_down, "master_down");
  return flags.take();
}

InstanceFields fields_of_primary(const SharedState& shared, const MonitoredPrimary& p, Instant now) {
  const Node& node = *p.node;
  Common common{.name = p.name,
                .address = shared.shown(node.address),
                .run_id = run_id_text(node.run_id),
                .flags = flags_of(p, node, now),
                .s_down_since = since_if(node.s_down, node.s_down_since),
                .o_down_since = since_if(p.o_down, p.o_down_since)};
  if (p.failover->before_promotion()) common.failover_state = name_of(p.failover->state);
  InstanceFields fields = common_fields(std::move(common), node.command, p.settings.down_after, now);
  add_info_fields(fields, node, true, now);
  fields.emplace_back("config-epoch", number(p.config_epoch->value));
  fields.emplace_back("num-slaves", number(p.replicas.size()));
  fields.emplace_back("num-other-sentinels", number(p.peers.size()));
  fields.emplace_back("quorum", number(p.settings.quorum));
  fields.emplace_back("failover-timeout", number(static_cast<uint64_t>(p.settings.failover_timeout.count())));
  fields.emplace_back("parallel-syncs", number(p.settings.parallel_syncs));
  if (!p.settings.notification_script.empty()) {
    fields.emplace_back("notification-script", p.settings.notification_script);
  }
  if (!p.settings.client_reconfig_script.empty()) {
    fields.emplace_back("client-reconfig-script", p.settings.client_reconfig_script);
  }
  // Not the reference's.
  fields.emplace_back("newest-data", newest_data_text(p.data, now));
  add_membership(fields, shared, p, now);
  add_data_wait(fields, shared, p, now);
  if (p.settings.newest_data_timeout) fields.emplace_back("newest-data-timeout", ms(*p.settings.newest_data_timeout));
  if (p.settings.busy_timeout) fields.emplace_back("busy-timeout", ms(*p.settings.busy_timeout));
  if (p.settings.sick_timeout) fields.emplace_back("sick-timeout", ms(*p.settings.sick_timeout));
  if (p.sick_watch.min_wait() > Millis(0)) fields.emplace_back("sick-min-wait", ms(p.sick_watch.min_wait()));
  if (p.settings.fast_down) fields.emplace_back("fast-down", "yes");
  if (!p.settings.auto_accept_loss) fields.emplace_back("auto-accept-loss", "no");
  if (p.joined) fields.emplace_back("group-size", number(p.joined->size));
  if (p.joined && !p.joined->missing.empty()) fields.emplace_back("join-missing", p.joined->missing);
  add_strict(fields, p);
  add_troubles(fields, node, now);
  return fields;
}

InstanceFields fields_of_replica(const SharedState& shared, const MonitoredPrimary& p, const Node& node, Instant now) {
  InstanceFields fields = common_fields({.name = address_text(shared.shown(node.address)),
                                         .address = shared.shown(node.address),
                                         .run_id = run_id_text(node.run_id),
                                         .flags = flags_of(p, node, now),
                                         .s_down_since = since_if(node.s_down, node.s_down_since)},
                                        node.command, p.settings.down_after, now);
  add_info_fields(fields, node, false, now);
  fields.emplace_back("master-link-down-time",
                      node.info.link_up || !node.info.link_down_for ? "0" : ms(*node.info.link_down_for));
  fields.emplace_back("master-link-status", node.info.link_up ? "ok" : "err");
  fields.emplace_back("master-host", node.info.primary.host.empty() ? "?" : shared.shown(node.info.primary).host);
  fields.emplace_back("master-port", number(node.info.primary.port));
  fields.emplace_back("slave-priority", fmt::format("{}", node.info.priority));
  fields.emplace_back("slave-repl-offset", number(node.info.offset));
  fields.emplace_back("replica-announced", node.info.announced ? "1" : "0");
  if (p.is_strict() && node.info.strict) {
    fields.emplace_back("strict-voter", p.strict->record->has_voter(node.info.strict->copy) ? "1" : "0");
    fields.emplace_back("strict-position", text_of(node.info.strict->position));
  }
  if (const auto lack = p.lack_of(node, shared.setup.timings)) {  // not the reference's
    fields.emplace_back("lacking-bytes", bytes_text(*lack));
    fields.emplace_back("lacking-written-within", ms(lack->time));
  }
  add_troubles(fields, node, now);
  return fields;
}

std::string age_of_data(const SharedState& shared, const MonitoredPrimary& p, const Endpoint& address, Instant now) {
  const Endpoint known = shared.names.known_already(address, shared.setup.globals);
  const auto found = p.replicas.find(known);
  const Node& node = found == p.replicas.end() ? *p.node : *found->second;
  const auto in_step = p.in_step_until(node, now, shared.setup.timings);
  std::string text = address_text(shared.shown(node.address));
  if (in_step) {
    text += fmt::format(" was in sync {} s ago", count_ms(now - *in_step) / 1000);
  } else {
    text += " was not seen in sync";
  }
  const auto lack = p.lack_of(node, shared.setup.timings);
  if (lack && lack->bytes) text += fmt::format(", and is missing at least {} bytes", *lack->bytes);
  return text;
}

InstanceFields fields_of_peer(const SharedState& shared, const MonitoredPrimary& p, const PeerView& view, Instant now) {
  size_t references = 0;
  for (const auto& [name, primary] : shared.primaries) references += primary->peers.count(view.peer->id);
  InstanceFields fields = common_fields({.name = view.peer->id.str(),
                                         .address = shared.shown(view.peer->address),
                                         .run_id = view.peer->id.str(),
                                         .flags = flags_of(view, now),
                                         .references = references,
                                         .s_down_since = since_if(view.s_down, view.s_down_since)},
                                        view.peer->link, p.settings.down_after, now);
  fields.emplace_back("last-hello-message", view.last_hello == kLongAgo ? "0" : ms(now - view.last_hello));
  fields.emplace_back("voted-leader", view.vote.leader ? view.vote.leader->str() : "?");
  fields.emplace_back("voted-leader-epoch", number(view.vote.epoch.value));
  return fields;
}

}  // namespace holdfast::sentinel
