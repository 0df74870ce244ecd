#include "sentinel/core/failover/fencing.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "common/base/text.h"
#include "sentinel/core/failover/failover_writer.h"
#include "sentinel/core/failover/founding.h"
#include "sentinel/core/failover/primary_switch.h"
#include "sentinel/core/failover/record_keeping.h"
#include "sentinel/core/failover/recovery.h"
#include "sentinel/core/failover/strict_elections.h"
#include "sentinel/core/failover/transitions.h"
#include "sentinel/core/monitored/roster.h"
#include "sentinel/core/monitored/strict_copies.h"
#include "sentinel/core/monitored/strict_keepers.h"
#include "sentinel/core/observation/affiliation.h"
#include "sentinel/core/observation/node_observer.h"
#include "sentinel/core/peers/poll.h"

namespace holdfast::sentinel {

namespace {

constexpr Millis kFenceAgain{100};      // a node that is loading refuses
constexpr Millis kAnswerLimit{1000};    // an answer that has not come by then was lost
constexpr Millis kDrainLimit{1000};     // so long the primary may hold writes for its successor to catch up
constexpr Millis kSickDrainLimit{200};  // a sick primary may never finish, and is not needed
constexpr Millis kPositionLook{2};      // how often that one is asked where it stands
constexpr Millis kPromotionLimit{
    3000};  // to an answer of the promoted node, or to a connection that shows what came of it

// Returns whether this failover fences the node.
bool is_voter(Step& step, const MonitoredPrimary& p, const Node& node) {
  if (!reports_voter_id(node) || is_twin(p, node)) return false;
  const Succession& succession = *p.failover->succession;
  if (node.info.strict->generation > succession.generation) return false;  // it would refuse
  return succession.record ? succession.record->has_voter(node.info.strict->copy)
                           : is_fenced_for_founding(step, p, node);
}

// Returns whether this failover should do without the voter, if enough others can be fenced.
bool is_avoided(const MonitoredPrimary& p, const Node& node) {
  const Succession& succession = *p.failover->succession;
  if (succession.basis != Succession::Basis::record || node.address == succession.successor) return false;
  if (&node != p.node.get()) return node.has_bad_disk();
  return p.failover->cause == ElectionCause::sick || (p.failover->is_forced() && node.has_bad_disk());
}

// Returns the replica to hand over to, or null.
const Node* successor_of(const MonitoredPrimary& p, const GroupRecord& record, ElectionCause cause,
                         const FailoverOrder& order) {
  const Node* best = nullptr;
  // The handover gives the successor all writes, so its offset only shortens the pause.
  const auto rank = [&](const Node& node) {
    Candidate candidate = voter_as_candidate(p, node, {});
    candidate.offset = node.info.offset;
    return candidate;
  };
  for (const auto& [address, replica] : p.replicas) {
    const Node& node = *replica;
    if (order.target && address != *order.target) continue;
    if (!reports_voter_id(node) || node.s_down || node.busy || is_twin(p, node) ||
        !record.has_voter(node.info.strict->copy))
      continue;
    // The sickness may be a partition between the primary and this replica.
    const bool may_take_over = node.info.link_up || cause == ElectionCause::sick;
    if (!p.follows_primary(node) || !may_take_over || node.info.strict->state != StrictInfo::State::following) continue;
    if (best == nullptr || outranks(rank(node), rank(*best))) best = &node;
  }
  return best;
}

bool serves(const Node& node) { return reports_voter_id(node) && !node.s_down && node.info.strict->serves(); }

// Returns whether the primary's last INFO is from before its promotion. It would pass for a primary that cannot hand over.
bool has_just_been_promoted(const MonitoredPrimary& p) {
  const Node& node = *p.node;
  if (!reports_voter_id(node) || node.s_down || node.info_at >= p.strict->changed_at) return false;
  const std::optional<StrictInfo>& info = node.info.strict;
  return info && (!info->record || Epoch{info->record->epoch} < *p.config_epoch);
}

// "FENCED <copy> <position>"
std::optional<FencedCopy> parse_fenced(const Reply& reply) {
  const auto words = split(reply.text, ' ');
  if (reply.type != Reply::Type::status || words.size() != 3 || words[0] != "FENCED") return std::nullopt;
  const auto copy = RunId::parse(words[1]);
  const auto position = parse_data_position(words[2]);
  if (!copy || !position) return std::nullopt;
  return FencedCopy{.copy = *copy, .position = *position};
}

// Returns the epoch of "STALEEPOCH <epoch> ...": the node has promised to obey no lower one.
std::optional<Epoch> later_epoch(std::string_view error) {
  const auto words = split(error, ' ');
  if (words.size() < 2 || words[0] != "STALEEPOCH") return std::nullopt;
  const auto epoch = parse_uint64(words[1]);
  return epoch ? std::optional(Epoch{*epoch}) : std::nullopt;
}

// Another election follows: at once where that helps, because nobody else may know of this epoch.
void give_up(Step& step, MonitoredPrimary& p, Event why, const std::string& text) {
  abort_failover(step, p, why, step.timings.candidate_step, " #" + text);
}

void note_later_epoch(Step& step, MonitoredPrimary& p, Epoch epoch) {
  step.hear_epoch(epoch, p);
  give_up(step, p, Event::failover_abort_not_elected, "a later failover has begun");
}

// Returns whether the node has yet to answer this failover's request of that kind.
bool is_asked(Step& step, const MonitoredPrimary& p, const Node& node, Request::Kind kind) {
  return std::ranges::any_of(node.command.pending, [&](const PendingRequest& request) {
    return request.kind == kind && request.epoch == p.failover->epoch && !step.due(request.sent + kAnswerLimit);
  });
}

void watch_position(Step& step, Node& node) {
  if (!node.has_requests(Request::Kind::info) && step.due(node.info_sent + kPositionLook))
    NodeObserver::want_info(step, node);
}

size_t keepers_with(const MonitoredPrimary& p, const GroupRecord& record) {
  std::set<RunId> keepers;
  if (record.has_keeper(p.strict->keeper) && p.strict->record == record) keepers.insert(p.strict->keeper);
  for (const auto& [id, view] : p.peers) {
    if (Poll::has_saved(view, record)) keepers.insert(view.kept->keeper);
  }
  return keepers.size();
}

// A copy that was fenced at two addresses of its node is one.
size_t fenced_voters(const Succession& succession) {
  std::set<RunId> voters;
  for (const auto& [address, fenced] : succession.copies) {
    if (succession.record->has_voter(fenced.copy)) voters.insert(fenced.copy);
  }
  return voters.size();
}

// Returns whether enough voters are fenced without the avoided ones. Any such set includes a voter with every acknowledged
// write, so whatever an avoided voter has beyond them was never acknowledged.
bool healthy_voters_suffice(const MonitoredPrimary& p, const Succession& succession) {
  std::set<RunId> healthy;
  for (const auto& [address, fenced] : succession.copies) {
    const Node* node = p.node_at(address);
    if (node != nullptr && !is_avoided(p, *node) && succession.record->has_voter(fenced.copy))
      healthy.insert(fenced.copy);
  }
  return healthy.size() >= fences_needed(succession.record->voters.size());
}

// Has the keepers save the record. Returns whether enough have. This sentinel's own save waits until the questions to the others
// have left, so that all write at the same time. If they are faster, it saves at once, since its commands depend on the record.
bool is_recorded(Step& step, MonitoredPrimary& p) {
  Succession& succession = *FailoverWriter::failover(p).succession;
  const GroupRecord& record = *succession.record;
  if (!succession.recorded_at) {
    succession.recorded_at = step.now;
    Poll::want(step, p);
  }
  const auto has_majority = [&] { return keepers_with(p, record) >= Roster::keepers_needed(record); };
  if (p.strict->record != record && (has_majority() || step.due(*succession.recorded_at + Millis(1)))) {
    save_record(step, p, record);
  }
  return has_majority();
}

// Returns the fenced voter that ranks first, which is one with the newest data.
Node* newest_of(const MonitoredPrimary& p, const Succession& succession) {
  const bool can_avoid = healthy_voters_suffice(p, succession);
  Node* best = nullptr;
  Candidate best_rank;
  for (const auto& [address, copy] : succession.copies) {
    Node* node = p.node_at(address);
    if (node == nullptr || !succession.record->has_voter(copy.copy) || (can_avoid && is_avoided(p, *node))) continue;
    Candidate rank = voter_as_candidate(p, *node, copy.position);
    rank.designated = address == succession.successor;
    if (node == p.node.get())
      rank.role = succession.successor ? Candidate::Role::leaving_primary : Candidate::Role::staying_primary;
    if (best != nullptr && !outranks(rank, best_rank)) continue;
    best = node;
    best_rank = std::move(rank);
  }
  return best;
}

}  // namespace

Result<> Fencing::is_possible(const MonitoredPrimary& p, ElectionCause cause, const FailoverOrder& order) {
  const GroupRecord* known = newest_known_record(p);
  const bool has_keepers = known != nullptr && Roster(p).may_save(*known);
  const size_t there = known != nullptr ? reachable_voters(p, *known) : 0,
               needed = known != nullptr ? fences_needed(known->voters.size()) : 1;
  if (cause == ElectionCause::accepted_loss) {
    if (!order.target) return fail("ERR ACCEPT-LOSS needs TO and the address of the node to promote");
    const Node* target = p.node_at(*order.target);
    if (target == nullptr || !reports_voter_id(*target) || target->s_down || target->info.loading)
      return fail("NOGOODSLAVE No suitable replica to promote");
    if ((there < needed || !has_keepers) && !missing_to_rebuild(p).empty()) return {};
    // The only voter cannot add another while its disk hangs.
    const bool is_alone = known != nullptr && known->voters.size() == 1 && counts_as_voter(p, *p.node, *known);
    if (is_alone && p.node->has_bad_disk() && !target->has_bad_disk()) return {};
    return fail("ERR No data has to be lost: enough voters with the newest data can be reached. Leave ACCEPT-LOSS out");
  }
  if (!has_keepers) {
    return fail(
        "NOQUORUM Too few of the sentinels that keep the membership record can be reached. See SENTINEL CKQUORUM {}",
        p.name);
  }
  const GroupRecord& record = *known;
  if (has_just_been_promoted(p)) return fail("NOGOODSLAVE No suitable replica to promote");
  if (serves(*p.node)) {
    if (successor_of(p, record, cause, order) != nullptr) return {};
    return fail("NOGOODSLAVE No suitable replica to promote");
  }
  if (there >= needed) return {};
  return fail("NOGOODSLAVE {} of the {} voters can be reached, and {} are needed: the others may have the newest data",
              there, record.voters.size(), needed);
}

bool Fencing::can_relieve_full_disk(const MonitoredPrimary& p) {
  if (p.node->disk() != Node::Disk::full) return false;
  const Node* next = successor_of(p, *p.strict->record, ElectionCause::ordered, {});
  return next != nullptr && next->disk() != Node::Disk::full &&
         next->info.strict->position.epoch == p.strict->record->epoch;
}

void Fencing::begin(Step& step, MonitoredPrimary& p) {
  Failover& failover = FailoverWriter::failover(p);
  Succession& succession = *failover.succession;
  succession = *plan_succession(step, p, record_votes(step, p));
  // The operator has chosen this node's data, even if it is a copy.
  if (failover.cause == ElectionCause::accepted_loss)
    FailoverWriter::strict(p).claims.used(*failover.order_given.target, step.now);
  if (!succession.record) return;
  if (!failover.is_forced() || !reports_voter_id(*p.node)) return;
  const Node* next = successor_of(p, *succession.record, failover.cause, failover.order_given);
  if (next == nullptr) return;
  succession.successor = next->address;
  succession.drains = true;
}

void Fencing::drive(Step& step, MonitoredPrimary& p) {
  switch (p.failover->state) {
    case FailoverState::select_slave:
      return fence(step, p);
    case FailoverState::send_failover:
      return drain(step, p);
    case FailoverState::wait_promotion:
      return wait(step, p);
    case FailoverState::none:
    case FailoverState::wait_start:
    case FailoverState::send_slaveof_noone:
    case FailoverState::reconf_slaves:
    case FailoverState::update_config:
      return;
  }
}

void Fencing::send(Step& step, MonitoredPrimary& p, Node& node, Request::Kind kind) {
  const StrictTerms terms{.epoch = p.failover->epoch,
                          .sentinel = step.setup.run_id,
                          .recovery = p.failover->succession->former.has_value(),
                          .scope = {p.group.id, p.failover->succession->generation}};
  connections_.send(step, node.command,
                    Request{.kind = kind,
                            .epoch = p.failover->epoch,
                            .candidate = step.setup.run_id,
                            .renames = p.settings.renames,
                            .strict = std::make_shared<const StrictTerms>(terms)},
                    p.id);
}

// Sends FENCE to all voters that have not answered on their present connection. Returns how many are about to.
size_t Fencing::send_fences(Step& step, MonitoredPrimary& p) {
  Succession& succession = *FailoverWriter::failover(p).succession;
  std::erase_if(succession.copies, [&](const auto& entry) {
    const Node* node = p.node_at(entry.first);
    return node == nullptr || node->command.id != entry.second.link || is_twin(p, *node);
  });
  size_t awaited = 0;
  for_each_member(p, [&](Node& node) {
    if (succession.copies.contains(node.address)) return;
    if (!succession.record && is_info_awaited(step, p, node)) watch_position(step, node);
    if (!is_voter(step, p, node)) return;
    const auto refused = succession.refused_at.find(node.address);
    if (refused != succession.refused_at.end() && !step.due(refused->second + kFenceAgain)) return;
    if (node.responds() && !is_avoided(p, node)) ++awaited;
    if (!is_asked(step, p, node, Request::Kind::fence)) send(step, p, node, Request::Kind::fence);
  });
  return awaited;
}

void Fencing::fence(Step& step, MonitoredPrimary& p) {
  Failover& failover = FailoverWriter::failover(p);
  Succession& succession = *failover.succession;
  const Instant limit = failover.started + p.election_timeout(step.timings);
  const auto wait_longer = [&] {
    if (!step.due(limit)) return;
    FailoverWriter::candidacy(p).needs_replica_until = step.now + 2 * p.settings.failover_timeout;
    give_up(step, p, Event::failover_abort_no_good_slave, "too few of the group's voters or sentinels have replied");
  };
  if (succession.drains) {  // the record first: that does not hold up any write
    if (!is_recorded(step, p)) return wait_longer();
    failover.promoted = p.node_at(*succession.successor);
    step.notify(Event::selected_slave, p, *failover.promoted);
    enter(step, p, FailoverState::send_failover);
    return step.notify(Event::failover_state_send_failover, p, *failover.promoted);
  }
  // Without enough voters nobody is fenced: those that are there may serve still.
  const bool lacks_voters = succession.record ? recovery_of(p, *succession.record).has_value()
                                              : succession.former && !recovered_record(step, p, *succession.former);
  if (lacks_voters) {
    // The next election can make another plan, such as a recovery.
    if (!step.due(failover.state_since + kAnswerLimit)) return;
    return give_up(step, p, Event::failover_abort_no_good_slave, "too few of the group's voters can be reached");
  }
  const size_t awaited = send_fences(step, p);
  if (!succession.record) succession.record = founding_record(step, p);
  if (!succession.record) return wait_longer();
  const bool recorded = is_recorded(step, p);
  if (!recorded || fenced_voters(succession) < fences_needed(succession.record->voters.size())) return wait_longer();
  if (!succession.enough_at) succession.enough_at = step.now;
  const Millis grace = healthy_voters_suffice(p, succession) ? step.timings.fresh_info_wait : kAnswerLimit;
  if (awaited > 0 && !step.due(*succession.enough_at + grace)) return;
  Node* chosen = designated_primary(p);
  if (chosen == nullptr) chosen = newest_of(p, succession);
  if (chosen == nullptr || !succession.copies.contains(chosen->address)) return wait_longer();
  promote(step, p, *chosen);
}

// The primary holds new writes and tells where its stream ends, until the successor is there.
void Fencing::drain(Step& step, MonitoredPrimary& p) {
  Failover& failover = FailoverWriter::failover(p);
  Succession& succession = *failover.succession;
  Node& successor = *failover.promoted;
  const bool caught_up =
      succession.drained && successor.info.strict && successor.info.strict->position >= *succession.drained;
  const Millis limit = is_avoided(p, *p.node) ? kSickDrainLimit : kDrainLimit;
  const bool over =
      step.due(failover.state_since + limit) || !p.node->command.up() || !successor.command.up() || successor.s_down;
  if (over || (caught_up && succession.settled)) {
    succession.drains = false;
    failover.promoted = nullptr;
    return enter(step, p, FailoverState::select_slave);
  }
  if (!may_command(*p.node) || is_asked(step, p, *p.node, Request::Kind::drain)) return;
  if (!succession.drained || caught_up) return send(step, p, *p.node, Request::Kind::drain);
  watch_position(step, successor);
}

void Fencing::answered(Step& step, MonitoredPrimary& p, const Node& node, const PendingRequest& request,
                       const Reply& reply) {
  Failover& failover = FailoverWriter::failover(p);
  if (!failover.succession || !failover.before_promotion() || request.epoch != failover.epoch) return;
  Succession& succession = *failover.succession;
  step.touch(p);
  if (reply.is_error()) {
    if (const auto later = later_epoch(reply.text)) return note_later_epoch(step, p, *later);
  }
  if (request.kind == Request::Kind::drain) {
    if (failover.state != FailoverState::send_failover) return;  // it is late: a promotion may be under way
    const auto words = split(reply.text, ' ');
    const auto position = words.size() == 2 && words[0] == "DRAINING" ? parse_data_position(words[1]) : std::nullopt;
    if (!position) {
      succession.drains = false;
      failover.promoted = nullptr;
      return enter(step, p, FailoverState::select_slave);
    }
    succession.settled = succession.drained == position;
    succession.drained = position;
    return;
  }
  auto copy = parse_fenced(reply);
  if (!copy) {
    succession.refused_at[node.address] = step.now;
    return;
  }
  copy->link = node.command.id;
  copy->at = step.now;
  succession.copies[node.address] = *copy;
  succession.newest = std::max(succession.newest, copy->position);
  if (!succession.record) NodeObserver::want_info(step, *p.node_at(node.address));
}

// Replies arrive in order, so this INFO describes the node after the fence.
void Fencing::on_info(MonitoredPrimary& p, const Node& node) {
  std::optional<Succession>& succession = FailoverWriter::failover(p).succession;
  if (!succession) return;
  const auto fenced = succession->copies.find(node.address);
  if (fenced != succession->copies.end() && fenced->second.link == node.command.id) fenced->second.informed = true;
}

void Fencing::promote(Step& step, MonitoredPrimary& p, Node& node) {
  Failover& failover = FailoverWriter::failover(p);
  const Succession& succession = *failover.succession;
  failover.promoted = &node;
  if (succession.successor != node.address) step.notify(Event::selected_slave, p, node);
  // If the successor is behind after all, this failover confirms the primary, and an order gets one more attempt.
  if (failover.is_forced() && failover.cause != ElectionCause::accepted_loss && &node == p.node.get()) {
    if (failover.cause == ElectionCause::ordered) {
      FailoverWriter::candidacy(p).pending_order =
          PendingOrder{.order = failover.order_given, .until = failover.started + p.election_timeout(step.timings)};
    } else {
      step.notify(Event::failover_abort_coordinated, p, " the replica has not caught up");
    }
  }
  step.notify(Event::failover_state_send_slaveof_noone, p, node);
  repeat_order(step, p, node);
  enter(step, p, FailoverState::wait_promotion);
  step.notify(Event::failover_state_wait_promotion, p, node);
}

void Fencing::repeat_order(Step& step, MonitoredPrimary& p, Node& node) {
  Failover& failover = FailoverWriter::failover(p);
  const DataPosition position = failover.succession->copies.at(node.address).position;
  failover.order = orders_.promote_in_epoch(step, p, node, position);
  failover.order_at = step.now;
}

// If the answer was lost with its connection, the next INFO shows whether the node has become the primary. It does so once, so
// the order can be repeated.
void Fencing::wait(Step& step, MonitoredPrimary& p) {
  const Failover& failover = *p.failover;
  Node& node = *failover.promoted;
  const bool asked_since = node.command.up() && node.info_current && *node.info_at >= failover.order_at;
  const std::optional<StrictInfo>& info = node.info.strict;
  if (asked_since && info && info->serves() && Epoch{info->record->epoch} == failover.epoch)
    return put_in_force(step, p);
  if (!node.responds() || node.affiliation.is_stranger() || step.due(failover.order_at + kPromotionLimit)) {
    return give_up(step, p, Event::failover_abort_slave_timeout, "no reply to its promotion");
  }
  if (asked_since && failover.order == 0) repeat_order(step, p, node);
}

void Fencing::on_order_answer(Step& step, MonitoredPrimary& p, const RoleOrders::Answer& answer) {
  FailoverWriter::failover(p).order = 0;
  if (answer.accepted && answer.is_primary) return put_in_force(step, p);
  if (const auto later = later_epoch(answer.refusal)) step.hear_epoch(*later, p);
  give_up(step, p, Event::failover_abort_slave_timeout, answer.refusal);
}

}  // namespace holdfast::sentinel
