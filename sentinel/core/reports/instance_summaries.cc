#include "sentinel/core/reports/instance_summaries.h"

#include "sentinel/core/reports/instance_fields.h"
#include "sentinel/core/reports/trouble_view.h"
#include "sentinel/core/rules/adapter.h"
#include "sentinel/core/rules/quorum.h"

namespace holdfast::sentinel {

namespace {

std::string_view membership_of(const Node& node) {
  if (!node.command.up() || !node.info_current) return "";
  if (node.affiliation.is_stranger()) return "other_group";
  if (is_unconfirmed(node.info)) return "unconfirmed";
  return node.info.member && node.info.member->state == MemberInfo::State::holding ? "holding" : "";
}

// The error replies of a busy or sick node would send the operator looking for a wrong password or permission.
std::string access_problem_of(const Node& node) {
  const std::string_view error = node.refusals.gravest();
  const bool is_explained = (node.busy && error.starts_with("BUSY")) || (node.sick && error.starts_with("MISCONF"));
  return is_explained && !node.s_down ? "" : refusal_text(error);
}

}  // namespace

PrimarySummary summary_of(const SharedState& shared, const MonitoredPrimary& p) {
  return {.name = p.name,
          .address = shared.shown(p.node->address),
          .s_down = p.node->s_down,
          .o_down = p.o_down,
          .replicas = p.replicas.size(),
          .sentinels = p.voters(),
          .usable_replicas = p.usable_replicas(),
          .usable_sentinels = p.usable_sentinels(),
          .quorum = p.settings.quorum,
          .quorum_reachable =
              !p.abstains() && check_quorum(p.voters(), p.usable_sentinels(), p.settings.quorum).has_value(),
          .peer_reaches_more = p.joined && p.joined->peer_reaches_more,
          .config_epoch = *p.config_epoch,
          .failover_state = std::string(name_of(p.failover->state)),
          .down_after = p.settings.down_after,
          .failover_timeout = p.settings.failover_timeout,
          .parallel_syncs = p.settings.parallel_syncs,
          .last_ok_ping = p.node->command.last_ok};
}

std::vector<InstanceSummary> instance_summaries_of(const SharedState& shared, const MonitoredPrimary& p, Instant now) {
  std::vector<InstanceSummary> all;
  all.reserve(1 + p.replicas.size() + p.peers.size());
  const auto add_node = [&](const Node& node) {
    all.push_back(
        {.kind = &node == p.node.get() ? "master" : "slave",
         .address = shared.shown(node.address),
         .connected_to = node.address,
         .as_called = p.node->as_called(node.address),
         .run_id = node.run_id.value_or(RunId()),
         .up = !node.s_down,
         .connected = node.command.up() && !node.denied,
         .refusal = access_problem_of(node),
         .flags = flags_of(p, node, now),
         .replication_offset = node.role_reported == Role::replica ? node.info.offset : node.info.primary_offset,
         .last_probe_rtt = node.command.round_trip,
         .membership = membership_of(node),
         .troubles = troubles_of(node, now)});
  };
  add_node(*p.node);
  for (const auto& [address, replica] : p.replicas) add_node(*replica);
  for (const auto& [id, view] : p.peers) {
    all.push_back({.kind = "sentinel",
                   .address = shared.shown(view.peer->address),
                   .connected_to = view.peer->address,
                   .run_id = id,
                   .up = !view.s_down,
                   .connected = view.peer->link.up(),
                   .refusal = refusal_text(view.peer->refusals.gravest()),
                   .flags = flags_of(view, now),
                   .replication_offset = 0,
                   .last_probe_rtt = view.peer->link.round_trip});
  }
  return all;
}

}  // namespace holdfast::sentinel
