#include "sentinel/core/monitored/monitored_primary.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <utility>

#include "sentinel/core/monitored/group_state.h"
#include "sentinel/core/rules/adapter.h"

namespace holdfast::sentinel {

namespace {

constexpr Millis kLinkLossGrain{2000};  // replicas tell in whole seconds since when their link is down
constexpr int kLongestChain = 8;        // of replicas that follow each other
constexpr Millis kSameFor{600000};      // then it is looked again whether an address leads to the same process

// Returns whether the primary has lost the group's ID or has never replied. The histories and marks that this sentinel
// has seen may then come from a rebuilt host, so only the group ID shows who has the group's data.
bool has_no_reference(const MonitoredPrimary& p) {
  const NodeInfo& primary = p.node->info;
  return p.group.id && !p.joined && !group_id_of(primary) && (primary.member || !primary.role);
}

// Returns a member that has the group's data, or may have it, if this node has started over without that data.
const Node* survivor_beside(const MonitoredPrimary& p, const Node& node) {
  const NodeInfo& info = node.info;
  if (!has_no_reference(p) || p.group.is_cache || !info.member || group_id_of(info)) return nullptr;
  if (&node == p.node.get() && info.role == Role::primary) return nullptr;  // its standing decides
  for (const auto& [address, other] : p.replicas) {
    const bool has_data = group_id_of(other->info) == p.group.id && other->info.keys > 0 &&
                          !history_of(other->info).related_to(history_of(info));
    if (has_data || !other->info_at) return other.get();
  }
  return p.node->info_at ? nullptr : p.node.get();
}

// Returns whether the primary has replaced the replica's whole dataset, as by a restore. That is not replication lag.
bool is_superseded(const NodeInfo& replica, const NodeInfo& primary) {
  const std::vector<Branch> branches = history_of(primary).branches;
  const auto own = std::ranges::find(branches, branch_of(replica), &Branch::id);
  return own != branches.end() && std::any_of(std::next(own), branches.end(), std::mem_fn(&Branch::supersedes));
}

}  // namespace

std::string_view name_of(FailoverState state) {
  switch (state) {
    case FailoverState::none:
      return "none";
    case FailoverState::wait_start:
      return "wait_start";
    case FailoverState::select_slave:
      return "select_slave";
    case FailoverState::send_failover:
      return "send_failover";
    case FailoverState::send_slaveof_noone:
      return "send_slaveof_noone";
    case FailoverState::wait_promotion:
      return "wait_promotion";
    case FailoverState::reconf_slaves:
      return "reconf_slaves";
    case FailoverState::update_config:
      return "update_config";
  }
  return "unknown";
}

bool MonitoredPrimary::catching_up(Instant now) const {
  return now < catch_up_until &&
         std::any_of(peers.begin(), peers.end(), [](const auto& peer) { return peer.second.catching_up; });
}

size_t MonitoredPrimary::usable_sentinels() const {
  return 1 + static_cast<size_t>(
                 std::count_if(peers.begin(), peers.end(), [](const auto& peer) { return !peer.second.s_down; }));
}

size_t MonitoredPrimary::usable_replicas() const {
  return static_cast<size_t>(
      std::count_if(replicas.begin(), replicas.end(), [](const auto& replica) { return !replica.second->s_down; }));
}

bool MonitoredPrimary::can_be_followed_by(const Node& replica) const {
  return replica.can_follow() && !is_primary_itself(replica) &&
         (!is_loopback(node->address.host) || replica.is_on_this_host());
}

// If the primary has never answered, the other members show the group's mode.
bool MonitoredPrimary::speaks_strict() const {
  if (is_strict()) return true;
  if (node->info.role && !node->affiliation.is_stranger()) return node->info.strict.has_value();
  return std::ranges::any_of(replicas, [](const auto& entry) {
    return entry.second->info.strict && !entry.second->affiliation.is_stranger();
  });
}

bool MonitoredPrimary::is_primary_itself(const Node& replica) const {
  return replica.run_id && replica.run_id == node->run_id;
}

bool MonitoredPrimary::is_second_address(const Endpoint& address, Instant now) const {
  const auto found = second_addresses.find(address);
  if (found == second_addresses.end() || now - found->second.seen_at > kSameFor) return false;
  const auto is_it = [&](const Node& known) { return known.run_id == found->second.process; };
  return is_it(*node) || std::ranges::any_of(replicas, [&](const auto& entry) { return is_it(*entry.second); });
}

bool MonitoredPrimary::follows_primary(const Node& replica) const {
  return replica.info.role == Role::replica && replica.info.primary == node->address;
}

bool MonitoredPrimary::follows_group(const NodeInfo& info) const {
  if (info.role != Role::replica) return false;
  const Node* source = node_at(info.primary);
  return (source != nullptr && !source->affiliation.is_unlisted()) || joined->listed_nodes.contains(info.primary) ||
         std::ranges::find(joined->former_primaries, info.primary) != joined->former_primaries.end();
}

void MonitoredPrimary::exchange_primary(const Endpoint& address, Instant now) {
  const std::vector<Endpoint>& followers = node->info.replicas;
  const bool among_strangers = node->info.role == Role::replica ||
                               (!followers.empty() && std::ranges::none_of(followers, [&](const Endpoint& at) {
                                 return replicas.contains(at);
                               }));
  std::unique_ptr<Node> next;
  predecessor = {.address = node->address, .replaced_at = now, .served_at = served_at};
  served_at.reset();
  if (auto found = replicas.extract(address)) {
    next = std::move(found.mapped());
    if (next->command.up()) served_at = next->command.last_ok;
    if (next->s_down) {  // who made it the primary has just heard from it
      next->command.silent_since = next->command.retry_at = next->pubsub.retry_at = now;
    }
  } else {
    next = new_node(address, now);
  }
  const Endpoint old = node->address;
  node->was_primary = seen_as_primary = true;
  node->affiliation.judge(node->affiliation.is_stranger(), among_strangers);
  node->in_step_until = predecessor->served_at;
  replicas[old] = std::exchange(node, std::move(next));
  replicas.erase(no_primary());
  node->pubsub.last_activity = now;  // a replica's is less often heard of
  begin_tenure();
  tenure.branch = branch_of(node->info);
  second_addresses.clear();
  data.switched();
  sick_watch.switched(now, settings.sick_limit());
  o_down = false;
  for (auto& [id, view] : peers) view.reports_down = false;
  const auto renew = [&](Node& moved) {
    moved.s_down = false;  // found again at once if it holds: the event then names its new place
    moved.role_reported.reset();
    moved.promoted_by_hand = false;
    moved.role_reported_since = now;
    moved.rebooted_since.reset();
    moved.info_wanted = true;
    moved.announce_by.reset();
    moved.kept_since.reset();
  };
  node->affiliation.set_proven(true);
  renew(*node);
  for (auto& [replica_address, replica] : replicas) renew(*replica);
}

size_t MonitoredPrimary::sentinels_seeing_down(Instant now, Nanos answer_lifetime) const {
  size_t count = node->s_down ? 1 : 0;
  for (const auto& [id, view] : peers) {
    if (view.reports_down && now - view.reported_at < answer_lifetime) ++count;
  }
  return count;
}

std::vector<PeerBallot> MonitoredPrimary::ballots() const {
  std::vector<PeerBallot> ballots;
  ballots.reserve(peers.size());
  for (const auto& [id, view] : peers) {
    ballots.push_back({id, view.vote, view.answered_epoch, view.peer->link.up() && !view.s_down});
    if (!failover->succession || view.kept) continue;
    ballots.back().vote.leader.reset();  // in strict mode only the votes of those count that keep records
    if (view.peer->keeps_records == false) ballots.back().answered_epoch = failover->epoch;
  }
  ballots.resize(voters() - 1, PeerBallot{.reachable = false});  // members of a joined group that were not found yet
  return ballots;
}

// The age of the replicas' links is compared with when the primary last answered. Comparing it with how long this
// sentinel has seen it down would rule out all replicas for ever if the sentinel starts, or resumes, long after the
// primary died.
SelectionLimits MonitoredPrimary::selection_limits(Instant now, const Timings& timings, bool ordered) const {
  const bool waited = node->s_down && now - node->s_down_since >= settings.failover_timeout;
  const bool by_order = ordered || failover->is_forced();
  const auto data_wait_end = data_wait_ends();
  const bool waited_for_data = data_wait_end && now >= *data_wait_end;
  // Replicas that do not hold would copy a stranger's data during a wait, and a cache is better off empty than down.
  const bool must_not_wait =
      node->s_down && ((tenure.standing == Standing::stranger && node->command.up() && !joined) ||
                       (group.is_cache && !settings.newest_data_timeout));
  return {.max_ping_age = std::clamp<Nanos>(5 * ping_period(timings), Millis(500), 5 * timings.ping_period),
          .max_info_age = node->s_down ? Nanos(5 * timings.ping_period) : Nanos(3 * timings.info_period),
          .max_link_down = served_at ? 10 * Nanos(settings.down_after) + (now - *served_at) : Nanos::max(),
          .takes_old_links = waited || waited_for_data || must_not_wait || (node->s_down && by_order),
          .must_write = node->s_down && node->refuses_writes && node->command.up(),
          .takes_lacking = (node->s_down && by_order) || waited_for_data || must_not_wait,
          .takes_empty = (node->s_down && by_order) || must_not_wait};
}

ReplicaCandidate MonitoredPrimary::candidate(const Node& replica, const Timings& timings) const {
  const auto lack = lack_of(replica, timings);
  // The last INFO of a dead primary may be older than its first such key, so its other replicas count too.
  const auto requires_more = [&](const auto& each) {
    const Node& other = *each.second;
    return missing_modules(replica.info.settings, other.info.settings) && other.info_current && follows_primary(other);
  };
  const int32_t priority =
      replica.info.role == Role::primary ? replica.info.priority_as_primary : replica.info.priority;
  ReplicaCandidate candidate{
      .address = replica.address,
      .run_id = replica.run_id,
      .down = replica.s_down,
      .connected = replica.command.up(),
      .last_ok = replica.command.last_ok,
      .info_at = replica.info_current ? replica.info_at : std::nullopt,
      .priority = replica.affiliation.is_unlisted() ? 0 : priority,
      .offset = replica.info.role == Role::primary ? replica.info.primary_offset : replica.info.offset,
      .place = place_of(replica),
      .loading = replica.info.loading,
      .refused = replica.role_change->refused_promotion,
      .disk_fails = replica.info.disk_fails || replica.info.waits.disk_is_sick(),
      .promoted_by_hand = replica.promoted_by_hand,
      .lacks_data = lack.has_value(),
      .marks = lack ? reached_by(replica) : 0,
      .has_no_data = lack && lack->has_none,
      .missing_modules = replica.skipped_modules || missing_modules(replica.info.settings, node->info.settings) ||
                         std::ranges::any_of(replicas, requires_more),
      .outside_site = is_outside_site(replica.info.settings, node->info.settings)};
  if (replica.info.role == Role::replica && !replica.info.link_up) candidate.link_down_for = replica.info.link_down_for;
  return candidate;
}

Place MonitoredPrimary::place_of(const Node& replica) const {
  const NodeInfo& info = replica.info;
  if (has_other_group_id(info)) return Place::foreign;
  const Place place = lineage.place(info);
  if (place < Place::empty && survivor_beside(*this, replica) != nullptr) return Place::empty;
  if (place == Place::foreign && has_no_reference(*this) && group_id_of(info) && !replica.affiliation.is_stranger()) {
    return Place::older;
  }
  const bool has_copied =
      (follows_primary(replica) && info.link_up) || info.replication_id == node->info.replication_id;
  if (place == Place::foreign && tenure.standing == Standing::emptied && has_copied) return Place::empty;
  if (place != Place::foreign || !replica.had_our_data || replica.affiliation.is_stranger()) return place;
  const bool new_id = info.has_made_up_id() && !info.link_up && info.replicas.empty();
  const bool of_us = info.role == Role::primary || info.primary == node->address;
  return new_id && of_us ? Place::lost : place;
}

bool MonitoredPrimary::may_promote(const Node& replica) const {
  return !replica.affiliation.is_unlisted() && place_of(replica) != Place::foreign &&
         survivor_beside(*this, replica) == nullptr;
}

bool MonitoredPrimary::may_promote_now(const Node& replica, Instant now, const Timings& timings) const {
  if (&replica == node.get()) return !node->is_new_since(failover->started) && !has_other_group_id(node->info);
  const GroupState state = state_of_group(*this, now, timings);
  const std::vector<ReplicaCandidate> candidates = ranked_candidates(state);
  const auto found = std::ranges::find(candidates, replica.address, &ReplicaCandidate::address);
  if (found == candidates.end() || found->place == Place::foreign) return false;
  const Unsuitable why = why_unsuitable(*found, state.limits, now);
  const bool is_chosen = decision.kind == Decision::Kind::promote && decision.chosen == replica.address;
  return is_chosen || (why != Unsuitable::no_data && why != Unsuitable::lacks_data);
}

std::optional<Lack> MonitoredPrimary::lack_of(const Node& replica, const Timings& timings) const {
  if (settings.newest_data_timeout == Millis(0) || replica.promoted_by_hand || !replica.info_at) return std::nullopt;
  if (joined && joined->primary_has_left) return std::nullopt;
  if (const Node* survivor = survivor_beside(*this, replica)) {
    return Lack{.bytes = {}, .keys = replica.info.keys, .newest_keys = survivor->info.keys, .has_none = true};
  }
  if (auto lack = lack_by_marks(replica, timings)) return lack;
  // This sentinel has seen the primary neither serve nor stop, and the replica has not reached it since its own start.
  const NodeInfo& info = replica.info;
  const bool is_member = group.id && (joined || group_id_of(info) == group.id);
  const bool unobserved = !served_at && !node->info_at && !tenure.stopped_at && !group.is_cache && is_member;
  // If another sentinel has just named this primary to the replica, the link that it has lost was to some other node.
  const std::optional<RunId> named = info.member ? info.member->identity.named : std::nullopt;
  const bool has_reached = info.link_up || (info.link_down_for && (!named || history_of(info).has(*named)));
  if (!unobserved || has_reached) return std::nullopt;
  return Lack{
      .bytes = {}, .keys = info.keys, .newest_keys = info.keys, .has_none = !group_id_of(info), .unobserved = true};
}

std::optional<Lack> MonitoredPrimary::lack_by_marks(const Node& replica, const Timings& timings) const {
  if (data.count() == 0) return std::nullopt;
  if (!node->s_down && follows_primary(replica) && replica.info.link_up) return std::nullopt;  // it gets the rest
  const size_t has = reached_by(replica), newest = reached_by(holder_for(replica));
  if (has >= newest || (replica.info.keys == 0 && data.marks()[newest - 1].keys == 0)) return std::nullopt;
  // Its history may have begun after the last look at the primary; and some delay is usual. But a primary that still
  // serves has had no end, and a replica that has just lost its link would discard what it lacks, such as a restore.
  const bool serves =
      !node->s_down && node->command.up() && is_serving(node->info) && tenure.standing == Standing::trusted;
  if (!serves && was_linked_to_the_end(replica, timings) && !is_superseded(replica.info, node->info) &&
      (has == 0 || data.behind_for(has, newest) < timings.info_period)) {
    return std::nullopt;
  }
  return data.lack(replica.info, has, newest);
}

const Node& MonitoredPrimary::holder_for(const Node& replica) const {
  if (const Node* survivor = survivor_beside(*this, replica)) return *survivor;
  const Node* holder = node.get();
  for (const auto& [address, other] : replicas) {
    if (other.get() != &replica && reached_by(*other) > reached_by(*holder)) holder = other.get();
  }
  return *holder;
}

// The primary has all that it was seen to have, unless it has lost or replaced its data since.
size_t MonitoredPrimary::reached_by(const Node& any) const {
  const NodeInfo& info = any.info;
  if (survivor_beside(*this, any) != nullptr) return 0;
  if (any.info_at && !info.replication_id) return data.count();  // what is not known keeps nobody out
  const bool has_copied = info.role == Role::replica && info.link_up;
  // A planted backup supersedes the writes of its branch, but does not have them.
  if (&any != node.get() && (has_other_group_id(info) || has_restore_claim(info))) return 0;
  if (&any == node.get() && !has_copied && !is_unconfirmed(info)) return tenure.has_group_data() ? data.count() : 0;
  const size_t reached = data.reached(info);
  const bool lost_its_id = info.keys > 0 && info.has_made_up_id();
  return reached == 0 && lost_its_id && any.in_step_until ? data.reached(*any.in_step_until) : reached;
}

bool MonitoredPrimary::would_lose_data_to(const Node& heir, const Timings& timings) const {
  const bool has_copied = node->info.role == Role::replica && node->info.link_up;
  return !has_copied && lack_of(heir, timings).has_value();
}

std::optional<Instant> MonitoredPrimary::in_step_until(const Node& replica, Instant now, const Timings& timings) const {
  const bool linked = replica.command.up() && replica.info_current && replica.info.link_up && follows_primary(replica);
  return linked ? std::min(now, replica.command.last_ok + 2 * ping_period(timings)) : replica.in_step_until;
}

bool MonitoredPrimary::was_linked_to_the_end(const Node& replica, const Timings& timings) const {
  const NodeInfo& info = replica.info;
  if (!replica.info_at || info.role != Role::replica) return false;
  // A process that began later may be linked to the primary that is back, and have none of its data yet.
  if (served_at && replica.is_new_since(*served_at)) return false;
  const bool follows_us = info.primary == node->address;
  if (follows_us && info.link_up) return true;
  const auto lasted_until = [&](const std::optional<Instant>& end) {
    return end && info.link_down_for && *replica.info_at - *info.link_down_for + kLinkLossGrain >= *end;
  };
  if (follows_us && lasted_until(served_at)) return true;
  if (!predecessor || served_at.value_or(predecessor->replaced_at) - predecessor->replaced_at > timings.info_period) {
    return false;
  }
  if (info.primary == predecessor->address && (info.link_up || lasted_until(predecessor->served_at))) return true;
  // It was sent to the new primary, and does not tell any more when it lost the old one.
  return follows_us && !info.link_down_for && !replica.is_new_since(predecessor->replaced_at) &&
         replica.in_step_until && *replica.in_step_until + timings.info_period >= predecessor->served_at;
}

std::optional<Instant> MonitoredPrimary::data_wait_ends() const {
  if (!data_wait->since) return std::nullopt;
  return *data_wait->since + settings.waits_for_data();
}

Node* MonitoredPrimary::node_at(const Endpoint& address) const {
  if (address == node->address) return node.get();
  const auto found = replicas.find(address);
  return found == replicas.end() ? nullptr : found->second.get();
}

Node* MonitoredPrimary::best_replica(Instant now, const Timings& timings, bool ordered) const {
  if (!ordered && decision.kind == Decision::Kind::promote) return node_at(decision.chosen);
  return node_at(choose_successor(state_of_group(*this, now, timings, ordered)).chosen);
}

Node* MonitoredPrimary::best_replica_now(Instant now, const Timings& timings) const {
  GroupState state = state_of_group(*this, now, timings);
  state.limits.takes_old_links = state.limits.takes_lacking = state.limits.takes_empty = true;
  return node_at(choose_successor(state).chosen);
}

bool MonitoredPrimary::replicas_lost_it() const {
  if (!node->refused_since) return false;
  size_t witnesses = 0;
  for (const auto& [address, replica] : replicas) {
    if (!replica->command.up() || replica->s_down || replica->busy) continue;
    if (!replica->info_at || *replica->info_at < *node->refused_since) return false;  // not asked yet
    if (replica->info.role != Role::replica || replica->info.primary != node->address) continue;
    if (replica->info.link_up) return false;
    ++witnesses;
  }
  return witnesses > 0;
}

Node* MonitoredPrimary::suitable_replica(const Endpoint& address, Instant now, const Timings& timings) const {
  const auto found = replicas.find(address);
  if (found == replicas.end()) return nullptr;
  const Unsuitable why = why_unsuitable(candidate(*found->second, timings), selection_limits(now, timings, true), now);
  return why == Unsuitable::none ? found->second.get() : nullptr;
}

Node* MonitoredPrimary::successor() const {
  if (!node->command.up() || node->info.role != Role::replica) return nullptr;
  Node* last = nullptr;
  auto next = replicas.find(node->info.primary);
  for (int hops = 0; next != replicas.end() && hops < kLongestChain; ++hops) {
    last = next->second.get();
    if (!last->info_current || last->info.role != Role::replica) break;
    next = replicas.find(last->info.primary);
  }
  return last;
}

bool MonitoredPrimary::lists_other_members(const NodeInfo& info) const {
  if (!joined || !info.member || !group_id_of(info)) return false;
  const Identity& identity = info.member->identity;
  const MemberEntries& ours = identity.inherits ? joined->sentinel_entries : joined->entries;
  if (!identity.lists_none_of(ours) || joined->heirs.contains(identity.run)) return false;
  // A follower may have any entries. But our primary may have taken the address of another group's, whose replicas hold
  // only after a handshake. So the address that a process follows counts only once it has accepted a source.
  const bool has_accepted_source = info.link_up || info.syncing || info.link_down_for;
  if (!follows_group(info) || identity.holding || !has_accepted_source) return true;
  const Node* source = node_at(info.primary);  // it may be that group's too, at an address that is still listed
  return source != nullptr ? source->affiliation.is_stranger() : joined->listed_nodes.contains(info.primary);
}

// A node with a joined group's name and another ID is not a member until it has been told to adopt the group's ID.
bool MonitoredPrimary::has_other_group_id(const NodeInfo& info) const {
  if (lists_other_members(info)) return true;
  if (joined && info.role && (!info.member || info.member->identity.name != name)) {
    const bool has_other_name = info.member && !info.member->identity.name.empty();
    if (has_other_name || !follows_group(info)) return true;
  }
  const std::optional<RunId> own = group_id_of(info);
  return group.id && own && own != group.id;
}

bool MonitoredPrimary::names_the_nodes() const {
  const std::optional<MemberInfo>& member = node->info.member;
  return group.joined || !member || member->identity.name.empty() || member->identity.name == name;
}

void MonitoredPrimary::take_group_id(const RunId& group_id) {
  group.id = group_id;
  if (!node->info.member || group_id_of(node->info) == group_id || !tenure.has_group_data()) return;
  tenure = Tenure{.branch = tenure.branch};
  decision = {};
  node->info_current = false;
  node->info_wanted = true;
}

void MonitoredPrimary::begin_tenure() {
  tenure = Tenure{.elected = node->run_id, .branch = tenure.branch};
  decision = {};
  node->affiliation.judge_anew(has_other_group_id(node->info));
}

bool MonitoredPrimary::knows(const Endpoint& address) const {
  const auto follows_there = [&](const auto& entry) {  // with the group's data: it may have gone to another group
    const NodeInfo& info = entry.second->info;
    return info.primary == address && info.link_up && (!lineage.known() || lineage.continued_by(info));
  };
  return address == node->address || replicas.contains(address) || second_addresses.contains(address) ||
         std::ranges::any_of(replicas, follows_there);
}

bool MonitoredPrimary::quiet() const {
  return node->command.up() && node->pubsub.up() && !node->s_down && node->role_reported != Role::replica &&
         failover->state == FailoverState::none;
}

bool MonitoredPrimary::looks_sane(Instant now, const Timings& timings) const {
  const bool is_up = is_strict() ? node->responds() : !node->s_down && !o_down;
  return is_up && !node->affiliation.is_stranger() && node->role_reported == Role::primary && node->info_at &&
         now - *node->info_at < 2 * timings.info_period;
}

}  // namespace holdfast::sentinel
