#include "sentinel/core/reports/group_view.h"

#include "sentinel/core/failover/strict_advice.h"
#include "sentinel/core/links/pacing.h"
#include "sentinel/core/monitored/roster.h"
#include "sentinel/core/monitored/strict_copies.h"
#include "sentinel/core/monitored/strict_keepers.h"
#include "sentinel/core/reports/trouble_view.h"
#include "sentinel/core/rules/adapter.h"

namespace holdfast::sentinel {

namespace {

constexpr Millis kSilent{500};  // a PING without an answer for so long: clients wait as well

bool is_silent(const Node& node, Instant now) {
  if (node.refused_since) return true;
  // A connection that was closed is soon replaced: a failover closes all.
  return now - node.command.silent_since.value_or(now) >= kSilent;
}

// Returns why clients cannot write there; "" if they can.
std::string why_not_writable(const MonitoredPrimary& p, Instant now) {
  const Node& node = *p.node;
  const std::string_view refusal = node.refusals.of_service();
  if (!p.has_primary() && !p.joined->missing.empty()) return p.joined->missing;
  if (!p.has_primary()) return p.is_strict() ? "no node is the primary now" : "the group has no primary yet";
  if (p.tenure.standing == Standing::stranger) return "a node of another group responds at its address";
  if (node.refused_since) return "nothing listens at its port";
  if (node.busy) return troubles_of(node, now).state_phrase();
  if (node.refuses_writes) return "it refuses writes: it has disk errors";
  if (!refusal.empty() && (node.s_down || !p.served_at)) {
    return "no access: " + refusal_text(refusal);
  }
  const bool awaits_epoch =
      p.is_strict() && !p.strict->missing.empty() && node.info.strict && !node.info.strict->serves();
  if (node.command.up() && (is_unconfirmed(node.info) || awaits_epoch))
    return "it has restarted and is not confirmed yet";
  if (p.decision.primary_yields()) return "it has restarted with less data than a replica has";
  if (!p.served_at) return "it has not responded yet";
  if (node.role_reported == Role::replica) return "it reports that it is a replica";
  return node.s_down || is_silent(node, now) ? "it does not respond" : "";
}

WriteService service_of(const MonitoredPrimary& p, Instant now) {
  using enum WriteService::State;
  const bool led_by_another = p.node->s_down && p.candidacy->others_may_fail_over(now) && p.strict->missing.empty();
  std::string reason = why_not_writable(p, now);
  if (p.failover->before_promotion() && (p.strict->missing.empty() || reason.empty())) {
    return {failing_over, std::move(reason), p.node->s_down && p.served_at ? *p.served_at : p.failover->started, {}};
  }
  if (reason.empty()) {
    if (p.usable_sentinels() >= Roster(p).majority()) return {};
    return {unknown, "this sentinel cannot reach a majority of the sentinels, which may have another primary", {}, {}};
  }
  WriteService service{led_by_another ? failing_over : not_writable, std::move(reason), p.served_at, {}};
  const bool will_be_down = !p.node->s_down && p.node->down_from != Instant::max();
  if (Roster(p).may_elect() && p.usable_replicas() > 0 && will_be_down) {
    const Instant busy_until = p.node->busy ? p.node->busy->since + p.settings.busy_limit() : kLongAgo;
    service.failover_at = std::max(p.node->down_from, busy_until);
  }
  return service;
}

// Returns whether hellos that should have come by `link` within `window` would have: nothing if that is open.
std::optional<bool> missed(const Link& link, Nanos window, Instant now) {
  if (link.up() && now - link.connect_started > window) return false;
  return std::nullopt;
}

std::optional<AwaitedData> awaited_of(const MonitoredPrimary& p) {
  const DataWait& wait = *p.data_wait;
  if (!wait.since) return std::nullopt;
  return AwaitedData{.holder = wait.holder,
                     .next = wait.next,
                     .since = *wait.since,
                     .until = wait.only_by_order() ? std::nullopt : p.data_wait_ends(),
                     .bytes = wait.lack.bytes,
                     .time = wait.lack.time,
                     .keys = wait.lack.keys,
                     .newest_keys = wait.lack.newest_keys};
}

std::optional<StrictView> strict_view_of(const MonitoredPrimary& p, Instant now) {
  if (!p.speaks_strict()) return std::nullopt;
  const std::optional<StrictInfo>& info = p.node->info.strict;
  StrictView view{.state = info && !p.node->s_down ? std::string(name_of(info->state)) : std::string(),
                  .missing = missing_with_advice(p, now),
                  .loss = p.strict->loss};
  if (!p.is_strict()) return view;
  const GroupRecord& record = *p.strict->record;
  view.epoch = record.epoch;
  view.version = record.version;
  view.voters = record.voters.size();
  view.voters_up = reachable_voters(p, record);
  view.voters_needed = fences_needed(view.voters);
  view.copies_of_write = 1 + acks_needed(view.voters);
  view.keepers = record.keepers.size();
  view.keepers_up = live_keepers(p, record);
  view.is_keeper = record.has_keeper(p.strict->keeper);
  return view;
}

}  // namespace

GroupView view_of(const MonitoredPrimary& p, Instant now, const Timings& timings) {
  GroupView view{.service = service_of(p, now),
                 .awaited = awaited_of(p),
                 .strict = strict_view_of(p, now),
                 .votes_needed = Roster(p).votes_needed()};
  const auto note_silence = [&](const Node& node) {
    if (node.s_down || is_silent(node, now)) view.silent.push_back(node.address);
  };
  note_silence(*p.node);
  for (const auto& [address, replica] : p.replicas) note_silence(*replica);
  const Nanos often = 3 * timings.publish_period, rarely = kQuietHellos * often;
  for (const auto& [id, peer] : p.peers) {
    // Of a sentinel that answers us no more, only what has been heard since then counts: it may be dead.
    const Instant silent_since = peer.s_down ? peer.peer->link.last_ok : kLongAgo;
    const bool alive = !peer.s_down || peer.last_hello > silent_since;
    const auto reaches = [&](const Endpoint& instance, const Link& channel, Nanos window) -> std::optional<bool> {
      const auto heard = peer.heard.find(instance);
      if (heard != peer.heard.end() && heard->second > silent_since && now - heard->second <= window) return true;
      return alive ? missed(channel, window, now) : std::nullopt;
    };
    const auto reaches_node = [&](const Node& node, Nanos window) {
      // A busy node relays no hellos.
      return node.pubsub.up() && !node.busy ? reaches(node.address, node.pubsub, window) : std::nullopt;
    };
    view.sightings.push_back({id, {}, reaches({}, peer.peer->link, rarely)});
    // While the primary is down, the others are asked.
    const bool has_reported = p.node->s_down && now - peer.reported_at < often;
    if (p.has_primary()) {
      view.sightings.push_back(
          {id, p.node->address, has_reported ? std::optional(!peer.reports_down) : reaches_node(*p.node, often)});
    }
    for (const auto& [address, replica] : p.replicas) {
      view.sightings.push_back({id, address, reaches_node(*replica, rarely)});
    }
  }
  return view;
}

}  // namespace holdfast::sentinel
