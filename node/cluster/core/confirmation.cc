#include "node/cluster/core/confirmation.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "node/cluster/core/manual_failover.h"

namespace holdfast::cluster {

namespace {

using Level = Notice::Level;

constexpr Nanos kFirstAnswers = Seconds(1);     // for a replica that is up to answer the first PING
constexpr Nanos kCatchUpFirst = Millis(300);    // a partial resync is quicker, and keeps the roles
constexpr Nanos kBetweenRequests = Seconds(1);  // to take over
constexpr Nanos kSlowElection = Seconds(5);     // beyond the node timeout
constexpr Nanos kEmptyCacheWaits = Seconds(60);

// What this primary's replicas have reported since it started.
struct Survey {
  const Member* best = nullptr;     // is reachable, and furthest ahead of this node
  const Member* absent = nullptr;   // may be ahead, and may be restarting too
  const Member* failed = nullptr;   // may be ahead, but has been gone for longer
  const Member* stalled = nullptr;  // is one of those two, although its process is there
  bool loading = false;             // a reachable replica does not know its offset yet
  bool about_to_answer = false;
};

// A replica that was down during a failover still names the former primary, which may have become a replica too.
bool is_in_own_shard(const Table& table, const Member& member) {
  const Member* above = &member;
  for (size_t hops = 0; above != nullptr && above->primary && hops < table.members().size(); ++hops) {
    above = table.find(*above->primary);
  }
  return above == &table.myself();
}

// A replica that crashed together with this node can be marked FAIL just after the restart, and still gets the node timeout.
bool is_given_up(Step& step, const Peer& peer) {
  return peer.failed_since && (*peer.failed_since <= peer.met || step.due(peer.met + step.s.timeout()));
}

Survey survey_replicas(Step& step) {
  const Shared& s = step.s;
  const Member& me = s.table.myself();
  Survey survey;
  for (const auto& [id, peer] : s.peers) {
    const Member& replica = *peer.member;
    if (!is_in_own_shard(s.table, replica)) continue;
    if (peer.confirmed && !peer.unready && replica.offset <= me.offset) continue;
    if (!peer.confirmed || peer.refused || s.is_down(replica)) {
      (is_given_up(step, peer) ? survey.failed : survey.absent) = &replica;
      if (peer.listens) survey.stalled = &replica;
      survey.about_to_answer |= !peer.confirmed && !peer.refused && !step.due(peer.met + kFirstAnswers);
    } else if (peer.unready) {
      survey.loading = true;
    } else if (survey.best == nullptr || replica.offset > survey.best->offset) {
      survey.best = &replica;
    }
  }
  return survey;
}

bool has_lost_all_data(const Step& step) { return step.s.had_keys && !step.around.has_keys && step.around.offset == 0; }

void confirm(Step& step) {
  Shared& s = step.s;
  s.unconfirmed.reset();
  // Voters may elect a successor until they hear of this, so only PINGs from now on renew the lease.
  s.health.ready_since = step.now;
  for (auto& [id, peer] : s.peers) peer.ping_now = true;
  step.look_again();
}

// Returns true once per interval.
bool may_request(Step& step) {
  Instant& next = step.s.unconfirmed->next_request;
  const bool is_due = step.due(next);
  if (is_due) next = step.now + kBetweenRequests;
  step.due(next);
  return is_due;
}

// Redis and Valkey ignore both the request to take over and the flag in the header. Their replicas run for election, and
// their primaries vote, only when the primary has failed.
void declare_own_failure(Step& step) { step.tell_all(MessageType::fail, FailNews{step.s.table.myself().id}); }

void yield_to(Step& step, const Member& best) {
  Shared& s = step.s;
  Unconfirmed& wait = *s.unconfirmed;
  if (!wait.behind_since) {
    wait.behind_since = step.now;
    step.notify(Level::warning, fmt::format("Replica {} has writes that this primary is missing. This node serves "
                                            "nothing until it has recovered them or a replica has taken over",
                                            shown(best)));
  }
  // A replica that never takes over can only be copied.
  const bool must_copy = best.has(node_flag::kNoFailover);
  if (must_copy && step.around.catching_up) return;
  if (!step.due(*wait.behind_since + (must_copy ? kSlowElection : kCatchUpFirst))) return;
  if (!s.health.reached_since || s.manual.successor || !may_request(step)) return;
  if (std::exchange(wait.has_asked, true) && !must_copy) declare_own_failure(step);
  hand_over(step);
}

// Returns whether the wait for a replica that has, or may have, more data is over.
bool has_waited_enough(Step& step, const Survey& survey) {
  Shared& s = step.s;
  Unconfirmed& wait = *s.unconfirmed;
  const bool empty = has_lost_all_data(step);
  const bool unlimited = empty && !s.options.is_cache;
  // A replica that is busy with a large key can be silent for the whole of its load.
  const Member* present = survey.best == nullptr && empty ? survey.stalled : survey.best;
  const Member* awaited = present != nullptr ? present : survey.absent;
  // With cluster-fast-failover, a replica counts as failed although it may have been gone for only a moment.
  if (awaited == nullptr && (unlimited || s.options.fast_failover)) awaited = survey.failed;
  if (awaited == nullptr) return true;
  const Nanos limit = s.timeout() + (present == nullptr ? Nanos(0) : empty ? kEmptyCacheWaits : kSlowElection);
  if (!step.due(wait.since + (unlimited ? s.timeout() : limit))) return false;
  if (unlimited) {
    if (std::exchange(wait.has_warned, true)) return false;
    step.notify(
        Level::warning,
        fmt::format("This primary has lost its data, and replica {} may have the only copy. Start that replica, "
                    "or run CLUSTER BUMPEPOCH here to continue without the data",
                    shown(*awaited)));
    return false;
  }
  if (s.manual.successor) return false;
  step.notify(Level::warning, fmt::format("The wait for replica {} has expired. This primary continues with its own "
                                          "data, which may be missing writes that the replica has",
                                          shown(*awaited)));
  return true;
}

// Once this node has been introduced to a cluster, each member has told it which of its claims are outdated.
void watch_claimed_slots(Step& step) {
  const Shared& s = step.s;
  if (!s.claims_in_doubt || s.peers.empty()) return;
  const bool all_heard = std::ranges::all_of(s.peers, [&](const auto& entry) {
    const Member& member = *entry.second.member;
    return !member.has(node_flag::kHandshake) && (entry.second.confirmed || s.is_down(member));
  });
  if (all_heard) accept_claimed_slots(step);
}

void claim_slots_with_keys(Step& step, const SlotSet& keys_in) {
  Shared& s = step.s;
  const bool is_new = s.peers.empty() && s.myself().slot_count == 0;
  size_t claimed = 0;
  keys_in.for_each([&](unsigned slot) {
    if (s.table.owner(slot) != nullptr || s.table.importing_from(slot) != nullptr) return;
    s.edit.give(slot, &s.myself());
    ++claimed;
  });
  if (claimed == 0) return;
  step.notify(Level::notice, fmt::format("This node has keys in {} unassigned slots, and claims those slots", claimed));
  step.save_now();
  // A member that has lost nodes.conf would acknowledge writes that its cluster never sees.
  s.claims_in_doubt = is_new && claimed < kSlots;
  if (!s.claims_in_doubt) return;
  step.notify(Level::warning,
              "This node has keys but knows no cluster, so it may have lost nodes.conf, and it does not serve them. To "
              "start a new cluster, assign the remaining slots or run CLUSTER BUMPEPOCH. To rejoin the old one, run "
              "FLUSHALL and CLUSTER RESET once a replica has taken over, and add this node again");
}

}  // namespace

void begin_confirmation(Step& step, const SlotSet& keys_in, const Restart& restart) {
  Shared& s = step.s;
  if (s.myself().is_replica()) return;
  claim_slots_with_keys(step, keys_in);
  if (!s.unconfirmed) return;
  if (!restart.may_be_behind && !has_lost_all_data(step)) return confirm(step);
  s.unconfirmed = Unconfirmed{.since = step.now};
}

void watch_confirmation(Step& step) {
  Shared& s = step.s;
  watch_claimed_slots(step);
  if (!s.unconfirmed) return;
  if (s.myself().is_replica() || (s.loaded && !s.is_replaceable())) return confirm(step);
  const Survey survey = survey_replicas(step);
  if (!s.loaded) {
    // A long load must not keep the shard down for longer than a dead primary would.
    const bool replaceable = survey.best != nullptr && s.health.reached_since;
    if (replaceable && step.due(s.unconfirmed->since + s.timeout()) && may_request(step)) declare_own_failure(step);
    return;
  }
  if (survey.about_to_answer) return;
  if (survey.best != nullptr) yield_to(step, *survey.best);
  const bool needs_majority = survey.best != nullptr && !s.health.reached_since;
  const bool copying = survey.best != nullptr && step.around.catching_up;
  if (survey.loading || step.around.loading || copying || needs_majority) {
    s.unconfirmed->since = step.now;
    return;
  }
  if (has_waited_enough(step, survey)) confirm(step);
}

void confirm_by_operator(Step& step) {
  accept_claimed_slots(step);
  if (!step.s.unconfirmed || step.loading()) return;
  step.notify(Level::warning, "An operator has confirmed this primary: it continues with its own data");
  confirm(step);
}

void accept_claimed_slots(Step& step) {
  if (!std::exchange(step.s.claims_in_doubt, false)) return;
  step.save_now();
  step.look_again();
}

}  // namespace holdfast::cluster
