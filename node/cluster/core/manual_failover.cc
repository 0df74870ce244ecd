#include "node/cluster/core/manual_failover.h"

#include <fmt/format.h>

#include "node/cluster/core/elections.h"
#include "node/cluster/core/health.h"

namespace holdfast::cluster {

namespace {

using Level = Notice::Level;

constexpr Nanos kCatchUpLook = Millis(2);
constexpr Nanos kAskAgain = Millis(500);
constexpr Nanos kLeaveLimit = Seconds(4);
constexpr Nanos kAnswerLimit = Millis(500);  // a replica that does not know the request says nothing

// A link may lose the request, and a primary that runs a long script passes over it.
void ask_primary(Step& step) {
  Shared& s = step.s;
  s.manual.ask_again = step.now + kAskAgain;
  if (const auto peer = s.peers.find(*s.table.myself().primary); peer != s.peers.end()) {
    step.tell(peer->second, MessageType::start_manual_failover);
  }
}

// A successor that restarts without its data waits for this node only if it knows that this is its replica.
bool successor_has_heard(Step& step) {
  const Shared& s = step.s;
  const auto successor = s.peers.find(s.table.myself().primary.value_or(NodeId()));
  if (successor == s.peers.end() || !s.owes_answer(successor->second, s.handed_over_at)) return true;
  return step.due(s.handed_over_at + kAnswerLimit);
}

// A successor that does not know the open slots would reply nil for the keys that have moved. A restart is safer then.
void hand_over_before_exit(Step& step) {
  const Table& table = step.s.table;
  const bool has_open_slots = !table.migrating().empty() || !table.importing().empty();
  if (!has_open_slots || step.around.replicas_read_open_slots) return hand_over(step);
  if (step.s.living_replicas(table.myself().id) == 0) return;
  step.notify(Level::warning,
              "This primary does not hand over, because a replica may not know which slots are migrating. Start it "
              "again before cluster-node-timeout passes");
}

}  // namespace

void begin_manual_failover(Step& step, bool forced) {
  Shared& s = step.s;
  s.candidacy = {};
  s.manual = {};
  s.manual.ends = step.now + ManualFailover::kLimit;
  s.manual.ready = forced;
  step.look_again();
  if (!forced) ask_primary(step);
}

void hand_over(Step& step) {
  Shared& s = step.s;
  const Member& me = s.table.myself();
  if (!s.is_replaceable()) return;
  const Member* best = nullptr;
  for (const auto& [id, member] : s.table.members()) {
    if (!member.is_replica() || member.primary != me.id || s.is_down(member) || !member.connected) continue;
    // An unconfirmed primary serves no sync, so only a replica that is ahead can take its place.
    if (member.offset <= (s.unconfirmed ? me.offset : 0) || member.has(node_flag::kNoFailover)) continue;
    if (best == nullptr || member.offset > best->offset) best = &member;
  }
  if (best == nullptr || !step.tell(s.peers.at(best->id), MessageType::start_manual_failover)) return;
  step.notify(Level::notice, fmt::format("{} is asked to take over", shown(*best)));
  s.leaving_until = step.now + kAnswerLimit;
}

void begin_leaving(Step& step) {
  Shared& s = step.s;
  hand_over_before_exit(step);
  // The announcement of this node's promotion may still be waiting for nodes.conf to be saved.
  const Member* predecessor = s.predecessor ? s.table.find(s.predecessor->id) : nullptr;
  if (!s.leaving_until && predecessor != nullptr && predecessor->connected) s.leaving_until = step.now + kAnswerLimit;
}

void hear_start(Step& step, LinkId link, const Member& sender, const Header& header) {
  Shared& s = step.s;
  const Member& me = s.table.myself();
  if (me.is_replica()) {
    if (me.primary != sender.id || s.options.no_failover || !s.loaded) return;
    if ((header.node_flags & kUnready) == 0 || !defers_to_sibling(step)) begin_manual_failover(step, false);
    return;
  }
  if (!s.loaded) return;  // the offset that the replica must reach is not known yet
  // What it says here is newer than what came late on its other link.
  if (header.primary != me.id) return;
  step.notify(Level::notice, fmt::format("Pausing writes so that {} can take over", shown(sender)));
  if (s.leaving_until) s.leaving_until = step.now + kLeaveLimit;
  s.manual = {};
  s.manual.successor = sender.id;
  s.manual.epoch = s.table.current_epoch();
  s.manual.writes_held_until = step.now + ManualFailover::kHold;
  step.save_at_once();  // the replica goes on if this node restarts; not binding, or a bad disk could not be left
  step.send(link, MessageType::ping);
}

void hear_pause(Step& step, const Member& sender, const Header& header) {
  Shared& s = step.s;
  const Member& me = s.table.myself();
  if (!s.manual.ends || s.manual.goal || !me.is_replica() || me.primary != sender.id) return;
  if ((header.message_flags & message_flag::kPaused) != 0) s.manual.goal = header.offset;
}

void watch_manual_failover(Step& step) {
  Shared& s = step.s;
  ManualFailover& manual = s.manual;
  if (manual.writes_held_until && step.due(*manual.writes_held_until)) {
    step.notify(Level::warning, "No replica took over in time, so this primary accepts writes again");
    // There was an election, and its winner may be about to say so.
    if (s.table.current_epoch() != manual.epoch) doubt_own_place(step);
    manual = {};
  }
  if (s.leaving_until && manual.successor) {
    // It has ended as well, as when all are stopped at once: another is asked, if there is one.
    const auto successor = s.peers.find(*manual.successor);
    if (successor == s.peers.end() || successor->second.refused) {
      s.leaving_until.reset();
      manual.successor.reset();
      step.save_at_once();
      hand_over_before_exit(step);
    }
  }
  if (s.leaving_until && (s.table.myself().is_replica() ? successor_has_heard(step) : step.due(*s.leaving_until))) {
    s.leaving_until.reset();
  }
  if (!manual.ends) return;
  if (step.due(*manual.ends)) {
    step.notify(Level::warning, "The manual failover timed out and was aborted");
    manual = {};
    s.candidacy = {};
    return;
  }
  if (manual.ready) return;
  if (!manual.goal) {
    if (step.due(manual.ask_again)) ask_primary(step);
    step.due(manual.ask_again);
    return;
  }
  // An unconfirmed primary serves no sync, so the data from before it took over is all that this replica can offer.
  const auto primary = s.peers.find(s.table.myself().primary.value_or(NodeId()));
  const bool rescues = s.data == DataOf::former && primary != s.peers.end() && primary->second.unready &&
                       step.around.offset > *manual.goal;
  if (rescues || (s.data == DataOf::primary && step.around.offset >= *manual.goal)) {
    manual.ready = true;
    step.look_again();
  } else {
    step.due(step.now + kCatchUpLook);
  }
}

}  // namespace holdfast::cluster
