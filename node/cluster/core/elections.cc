#include "node/cluster/core/elections.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <tuple>
#include <utility>

#include "common/quorum/majority.h"
#include "node/cluster/core/claims.h"
#include "node/cluster/core/epochs.h"
#include "node/cluster/core/health.h"
#include "node/cluster/core/holds.h"
#include "node/cluster/core/successors.h"

namespace holdfast::cluster {

namespace {

using Level = Notice::Level;

constexpr Nanos kBetweenEquals = Millis(50);
// A replica with more data may be busy, or may run Redis, which waits for up to a second and one more for each rank.
constexpr Nanos kBetweenRanks = Seconds(1);
constexpr Nanos kLongestOffsetWait = Seconds(1);
constexpr Nanos kBetweenShards = Millis(20);
constexpr Millis kShortestPause{20};
constexpr Millis kLongestPause{100};
// How long a sibling that has asked for votes is let alone, and a voter stays with its candidate.
constexpr Nanos kHeadStart = Millis(250);
constexpr Nanos kShortestTry = Millis(100);
constexpr Nanos kLongestFirstTry = Seconds(1);
constexpr unsigned kMaxDoublings = 5;
constexpr Nanos kCompetesFor = Seconds(5);  // after a request for votes

// How old this replica's data is; nothing: it cannot be told.
std::optional<Nanos> data_age(const Step& step) {
  if (step.around.link_up) return Nanos(0);
  if (step.around.link_down_since) return step.now - *step.around.link_down_since;
  if (!step.s.primary_heard) return std::nullopt;
  return step.now - *step.s.primary_heard;
}

// Whether this replica's data may replace its primary's.
bool is_fresh(Step& step) {
  const Options& options = step.s.options;
  if (step.s.data == DataOf::other) return false;
  const bool lost_its_own = step.s.had_keys && !step.around.has_keys && !step.around.link_up &&
                            (!step.around.link_down_since || step.around.offset == 0);
  if (lost_its_own) return false;
  if (options.replica_validity_factor == 0) return true;
  // The primary may have acknowledged writes while this replica was down, and may return with them.
  if (!step.has_been_linked() && !rescues_data(step)) return false;
  const std::optional<Nanos> age = data_age(step);
  return age && *age <= step.s.oldest_data();
}

bool is_rival(const Shared& s, const Member& other) {
  return other.is_replica() && other.primary == s.table.myself().primary && !s.is_down(other) &&
         !other.has(node_flag::kNoFailover);
}

// Returns when this replica may ask for votes, so that the sibling with the most data does so first.
Instant own_turn(Step& step, const Peer& primary) {
  Shared& s = step.s;
  const Member& me = s.table.myself();
  const Instant wanted = *s.candidacy.wanted_since;
  // A sibling's offset is final only if it was reported after the primary's last write.
  const Instant final_since = std::min(wanted, primary.heard + s.timeout() / 2);
  const Nanos offset_wait = std::min(kLongestOffsetWait, s.timeout() / 2);
  Instant known = wanted;
  int64_t ahead = 0, equal = 0, rivals = 0;
  for (auto& [id, peer] : s.peers) {
    const Member& other = *peer.member;
    if (!is_rival(s, other) || peer.refused) continue;
    ++rivals;
    ahead += other.offset > me.offset ? 1 : 0;
    equal += other.offset == me.offset && id < me.id ? 1 : 0;
    if (peer.confirmed >= final_since) continue;
    if (peer.up && peer.pinged < final_since) step.ping(peer);
    known = std::max(known, std::min(peer.owes_since.value_or(wanted), wanted) + offset_wait);
  }
  // The offset overstates the data of a replica that has skipped commands, so its turn comes after all of its siblings'.
  if (step.around.skipped_commands && rivals > 0) ahead += rivals + 1;
  if (ahead == 0) return std::max(known, wanted + equal * kBetweenEquals);
  // The sibling's head start counts only while an election can succeed.
  if (!s.health.reached_since) return kNever;
  return std::max(wanted, *s.health.reached_since) + (ahead + 1) * kBetweenRanks + equal * kBetweenEquals;
}

// Returns when a lease of the primary has ended that depends on this replica's answer (health.h). Redis voters ignore
// leases, so the candidate has to wait. A primary that stays in touch with this replica alone delays it only once.
// There is no wait in a forced failover, or if the primary cannot be serving under such a lease: its port refuses
// connections, it says that it is not ready, or it has never been heard.
Instant end_of_lease(const Shared& s, const Peer& primary) {
  const Instant wanted = *s.candidacy.wanted_since;
  if (s.candidacy.forced || primary.refused || primary.unready || primary.heard <= primary.met) return wanted;
  return std::min(primary.heard, wanted) + s.timeout();
}

// Returns whether the primary answers, but has been loading or unconfirmed for as long as it takes a dead one to fail.
bool is_overdue(Step& step, const Peer& primary) {
  const Shared& s = step.s;
  if (!primary.unready || !step.has_been_linked() || !s.health.reached_since) return false;
  if (s.table.myself().offset <= primary.member->offset) return false;
  return step.due(std::max(primary.ready_at, *s.health.reached_since) + s.timeout());
}

// A primary without slots is replaced only if its shard imports one, whose keys may be nowhere else, or on an operator's
// order.
bool needs_successor(const Shared& s, const Member& primary) {
  return !primary.is_replica() && (primary.slot_count > 0 || !s.table.importing().empty() || s.manual.ready);
}

// How many other shards wait for a new primary, and go first.
int64_t shards_ahead(const Shared& s, const Member& primary) {
  return std::ranges::count_if(s.table.members(), [&](const auto& entry) {
    const Member& other = entry.second;
    return other.id < primary.id && s.is_voter(other) && other.has(node_flag::kFailed) &&
           s.living_replicas(other.id) > 0;
  });
}

// Returns how long this replica waits for votes.
Nanos patience(const Shared& s) {
  const Nanos first = std::clamp<Nanos>(s.timeout() / 4, kShortestTry, kLongestFirstTry);
  const int factor = 1 << std::min(s.candidacy.doublings, kMaxDoublings);
  return std::min<Nanos>(first * factor, s.longest_election());
}

// The other replicas that have recently asked for votes, and have not won yet.
struct Competitors {
  bool any = false;
  int64_t ahead = 0;  // have a lower ID than this one
};

Competitors find_competitors(const Step& step) {
  Competitors found;
  for (const auto& [id, peer] : step.s.peers) {
    if (!peer.member->is_replica() || peer.asked_for_votes <= step.now - kCompetesFor) continue;
    found.any = true;
    found.ahead += id < step.s.myself().id ? 1 : 0;
  }
  return found;
}

// If a save or a message takes longer than the pause between two candidates, both would choose the same epoch again. So
// competitors divide the next block of epochs among the members, in the same order in which they retry.
uint64_t election_epoch(const Step& step) {
  const uint64_t lowest = successors_epoch(step.s);
  if (!find_competitors(step).any) return lowest;
  const auto& members = step.s.table.members();
  const auto place = static_cast<uint64_t>(std::distance(members.begin(), members.find(step.s.myself().id)));
  return (lowest + members.size() - 1) / members.size() * members.size() + place;
}

Instant retry_time(const Step& step) {
  const Candidacy& candidacy = step.s.candidacy;
  if (!candidacy.lost_at) return candidacy.next_try;
  const Competitors others = find_competitors(step);
  const Nanos pause = others.any ? kShortestPause + others.ahead * kBetweenShards : candidacy.pause;
  return std::max(candidacy.next_try, *candidacy.lost_at + pause);
}

// Returns whether the voters that may still reply can complete a majority.
bool can_win(const Shared& s) {
  const Candidacy& candidacy = s.candidacy;
  size_t possible = candidacy.votes.size();
  for (const auto& [id, peer] : s.peers) {
    const Member& member = *peer.member;
    if (!s.is_voter(member) || candidacy.votes.contains(id)) continue;
    if (candidacy.asked.contains(id)) {
      if (!s.is_down(member) && peer.current_epoch <= candidacy.epoch) ++possible;
    } else if (member.config_epoch >= candidacy.epoch) {
      return false;  // it has won this epoch or a later one, so a majority has no vote left to give
    }
  }
  return possible >= majority_of(s.voters());
}

void stand(Step& step, const Member& primary) {
  Shared& s = step.s;
  Candidacy& candidacy = s.candidacy;
  s.edit.raise_epoch(election_epoch(step));
  candidacy.epoch = s.table.current_epoch();
  candidacy.asked.clear();
  for (const auto& [id, peer] : s.peers) {
    if (s.is_voter(*peer.member)) candidacy.asked.insert(id);
  }
  candidacy.votes.clear();
  candidacy.lost_at.reset();
  candidacy.try_until = step.now + patience(s);
  step.save_now();
  step.notify(Level::notice,
              fmt::format("Asking for votes in epoch {}, to replace {}", candidacy.epoch, shown(primary)));
  // On the same links and ahead of the request, so that no voter thinks that the primary is up.
  if (primary.has(node_flag::kFailed) || !candidacy.forced) {
    step.tell_all(MessageType::fail, FailNews{primary.id});
    step.tell_back(s.peers.at(primary.id), MessageType::fail, FailNews{primary.id});
  }
  step.tell_all(MessageType::vote_request, {}, candidacy.forced ? message_flag::kForcedVote : uint8_t{0});
}

// Schedules the next request. Votes that are on their way still count until then.
void prepare_retry(Step& step, std::string_view why) {
  Candidacy& candidacy = step.s.candidacy;
  if (!candidacy.expects_votes()) return;
  step.notify(Level::notice,
              fmt::format("This replica has no majority in epoch {}, and will ask again: {}", candidacy.epoch, why));
  candidacy.lost_at = step.now;
  const auto range = static_cast<uint64_t>((kLongestPause - kShortestPause).count() + 1);
  candidacy.pause = kShortestPause + Millis(static_cast<int64_t>(step.s.random.below(range)));
}

// Counts the votes, and takes over if they are a majority. Returns whether another election is needed.
bool needs_retry(Step& step) {
  Shared& s = step.s;
  Candidacy& candidacy = s.candidacy;
  // A voter that has been replaced since it voted must not count in addition to its successor.
  std::erase_if(candidacy.votes, [&](const NodeId& id) {
    const Member* voter = s.table.find(id);
    return voter == nullptr || !s.is_voter(*voter);
  });
  if (candidacy.votes.size() >= majority_of(s.voters())) {
    step.notify(Level::warning, fmt::format("Elected in epoch {}: this node is the primary now", candidacy.epoch));
    take_over(step, candidacy.epoch);
    return false;
  }
  if (!can_win(s)) prepare_retry(step, "too few voters can still vote in it");
  if (step.due(candidacy.try_until)) {
    if (candidacy.expects_votes()) ++candidacy.doublings;  // the voters may be slow
    prepare_retry(step, "the votes did not arrive in time");
    candidacy.epoch = 0;
  }
  return !candidacy.expects_votes();
}

// Returns whether a second replica of this shard, which may be this one, is asking for votes beside `sibling`.
bool is_contested(const Step& step, const NodeId& sibling) {
  return step.s.candidacy.epoch != 0 || std::ranges::any_of(step.s.peers, [&](const auto& entry) {
           const auto& [id, peer] = entry;
           return id != sibling && is_rival(step.s, *peer.member) && peer.asked_for_votes > step.now - kHeadStart;
         });
}

// Siblings that ask together split the votes in any epoch, because each voter stays with its candidate for kHeadStart.
// The best one retries after that, and all others leave it the time for a whole election.
void hear_sibling_ask(Step& step, const Header& request) {
  Shared& s = step.s;
  Candidacy& candidacy = s.candidacy;
  if (candidacy.epoch == 0 && s.manual.ready) return;
  Nanos wait = kHeadStart;
  const bool forced = (request.message_flags & message_flag::kForcedVote) != 0;
  const Member& me = s.table.myself();
  if (is_contested(step, request.sender) &&
      std::tie(forced, request.offset, me.id) > std::tie(candidacy.forced, me.offset, request.sender)) {
    wait += patience(s);
    ++candidacy.doublings;
  }
  candidacy.next_try = std::max(candidacy.next_try, step.now + wait);
  prepare_retry(step, "another replica of its primary is asking too");
}

Vote& vote_about(Shared& s, const Member& primary) {
  return &primary == &s.table.myself() ? s.own_vote : s.peers.at(primary.id).vote;
}

std::string_view reason_to_refuse(const Step& step, const Member& candidate, const Header& header) {
  Shared& s = step.s;
  if (header.current_epoch < s.table.current_epoch()) return "its epoch is over";
  if (s.table.last_vote_epoch() >= header.current_epoch) return "this node has already voted in this epoch";
  const Member* primary = header.primary ? s.table.find(*header.primary) : nullptr;
  if (primary == nullptr) return "it has no primary to replace";
  // A primary that is loading or unconfirmed has no lease, and gives way to a replica with more data.
  const bool unready = primary == &s.table.myself() ? s.unconfirmed.has_value() : s.peers.at(primary->id).unready;
  const bool gives_way = unready && header.offset > primary->offset;
  if ((header.message_flags & message_flag::kForcedVote) == 0 && !gives_way) {
    if (!primary->has(node_flag::kFailed) || primary == &s.table.myself()) return "its primary is up";
    // As long as it has heard from us it may serve.
    const Peer& peer = s.peers.at(primary->id);
    if (!peer.refused && peer.heard + s.timeout() > step.now) return "its primary is back";
  }
  const Vote& last = vote_about(s, *primary);
  if (last.candidate && *last.candidate != candidate.id && last.at + kHeadStart > step.now) {
    return "another replica may just have been elected";
  }
  // The check of the slots below cannot refuse the candidate of a shard that has none.
  const Member* successor = successor_of(s, *primary);
  if (successor != nullptr && successor != &candidate && !successor->has(node_flag::kFailed)) {
    return "its primary has already been replaced";
  }
  for (unsigned slot = header.slots.next(0); slot < kSlots; slot = header.slots.next(slot + 1)) {
    const Member* owner = s.table.owner(slot);
    if (owner != nullptr && owner->config_epoch > header.config_epoch) return "its slots have a newer owner";
  }
  return {};
}

// Returns whether this replica has only the data that it loaded at startup. A link to a primary that has not been ready
// since then does not count: such a primary accepts the link in order to recover its own data.
bool has_only_loaded_data(const Step& step) {
  if (!step.has_been_linked()) return true;
  const Shared& s = step.s;
  const std::optional<NodeId>& id = s.table.myself().primary;
  const auto primary = id ? s.peers.find(*id) : s.peers.end();
  return primary != s.peers.end() && primary->second.unready && primary->second.ready_at <= primary->second.met;
}

// Returns whether a sibling that may have loaded more data than this replica has yet to report.
bool awaits_sibling(const Step& step) {
  return has_only_loaded_data(step) && std::ranges::any_of(step.s.peers, [&](const auto& entry) {
           const Peer& peer = entry.second;
           return is_rival(step.s, *peer.member) && (peer.unready || !peer.confirmed);
         });
}

}  // namespace

bool defers_to_sibling(const Step& step) {
  const auto is_ahead = [&](const auto& entry) {
    const Member& other = *entry.second.member;
    return is_rival(step.s, other) && other.offset > step.s.myself().offset;
  };
  return awaits_sibling(step) || (has_only_loaded_data(step) && std::ranges::any_of(step.s.peers, is_ahead));
}

void watch_candidacy(Step& step) {
  Shared& s = step.s;
  Candidacy& candidacy = s.candidacy;
  const Member& me = s.table.myself();
  const auto peer = me.primary ? s.peers.find(*me.primary) : s.peers.end();
  if (peer == s.peers.end() || !needs_successor(s, *peer->second.member)) {
    candidacy = {};
    return;
  }
  const Member* primary = peer->second.member;
  const bool failed = primary->has(node_flag::kFailed);
  const bool ordered = s.manual.ready || s.holding.restores();  // whatever data its siblings have
  const bool lost = failed || rescues_data(step) || is_overdue(step, peer->second);
  if (!ordered && (!lost || s.options.no_failover)) {
    candidacy = {};
    return;
  }
  if (step.loading()) return;  // it could not serve before the end of that
  if (!ordered && !is_fresh(step)) {
    if (!std::exchange(candidacy.said_too_old, true)) {
      step.notify(Level::warning,
                  s.data == DataOf::other ? "This replica has not synced with its primary yet, and cannot replace it"
                  : !step.has_been_linked()
                      ? "This replica has not reached its primary since it started, so it may be missing writes and "
                        "does not take over. Start the primary, or run CLUSTER FAILOVER FORCE here"
                      : "This replica's data is too old to replace its primary's (cluster-replica-validity-factor). "
                        "To promote it anyway, run CLUSTER FAILOVER FORCE here");
    }
    return;
  }
  if (!ordered && !candidacy.expects_votes() && awaits_sibling(step)) return candidacy.wanted_since.reset();
  if (!candidacy.wanted_since) candidacy.wanted_since = step.now;
  candidacy.forced = ordered || (!failed && rescues_data(step));
  if (candidacy.epoch != 0 && !needs_retry(step)) return;
  Instant when = retry_time(step);
  if (!ordered) {
    const Instant turn = own_turn(step, peer->second);
    if (turn == kNever) return;
    when = std::max(when, std::max(turn, end_of_lease(s, peer->second)) + shards_ahead(s, *primary) * kBetweenShards);
  }
  if (!step.due(when)) return;
  stand(step, *primary);
  step.due(candidacy.try_until);
}

void hear_vote_request(Step& step, const Member& candidate, const Header& header) {
  Shared& s = step.s;
  const Member& me = s.table.myself();
  Peer& peer = s.peers.at(candidate.id);
  peer.asked_for_votes = step.now;
  if (me.is_replica() && header.primary == me.primary) return hear_sibling_ask(step, header);
  // The votes may be split so that neither wins, which no message would reveal.
  if (header.current_epoch == s.candidacy.epoch) prepare_retry(step, "another shard is using the same epoch");
  if (!s.is_voter(me)) return;
  if (const std::string_view reason = reason_to_refuse(step, candidate, header); !reason.empty()) {
    step.notify(Level::notice,
                fmt::format("No vote for {} in epoch {}: {}", shown(candidate), header.current_epoch, reason));
    peer.ping_now |= header.current_epoch < s.table.current_epoch();  // shows the candidate the later epoch
    return;
  }
  s.edit.set_last_vote(header.current_epoch);
  vote_about(s, *s.table.find(*header.primary)) = {.candidate = candidate.id, .at = step.now};
  peer.got_vote = step.now;
  // By force, without holding this node's writes: they must not go on beside those of the next primary.
  if (header.primary == me.id && s.manual.successor != candidate.id) doubt_own_place(step);
  step.save_now();
  step.tell(peer, MessageType::vote);
  step.notify(Level::notice, fmt::format("Voted for {} in epoch {}", shown(candidate), header.current_epoch));
}

void hear_vote(Step& step, const Member& voter, const Header& header) {
  Candidacy& candidacy = step.s.candidacy;
  if (candidacy.epoch == 0 || header.current_epoch != candidacy.epoch || !step.s.is_voter(voter)) return;
  candidacy.votes.insert(voter.id);
}

}  // namespace holdfast::cluster
