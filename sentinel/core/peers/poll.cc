#include "sentinel/core/peers/poll.h"

#include <algorithm>
#include <climits>

#include "common/hello/sentinel_id.h"
#include "sentinel/core/peers/peers.h"
#include "sentinel/core/rules/keeper_id.h"

namespace holdfast::sentinel {

namespace {

constexpr Millis kAskBack{20};  // a peer's question makes us ask back, at most this often

// Returns the record that the leader of a failover in strict mode has its keepers save, or null.
const GroupRecord* record_to_save(const MonitoredPrimary& p) {
  const auto& succession = p.failover->succession;
  const bool fencing = p.failover->state == FailoverState::select_slave;
  return fencing && succession && succession->record ? &*succession->record : nullptr;
}

void note_record(const Step& step, PeerView& view, const Reply& reply) {
  view.peer->keeps_records = true;
  const std::optional<RunId> keeper = RunId::parse(reply.elements[4].text);
  view.kept = PeerView::Kept{parse_group_record(reply.elements[3].text), keeper.value_or(RunId())};
  view.answers_without_keeper = keeper ? 0 : std::min(view.answers_without_keeper, INT_MAX - 1) + 1;
  if (!keeper) return;
  view.keeper = keeper;
  view.keeper_reported_at = step.now;
}

}  // namespace

bool Poll::has_saved(const PeerView& view, const GroupRecord& record) {
  return view.kept && view.kept->record == record && record.has_keeper(view.kept->keeper);
}

void Poll::want(Step& step, MonitoredPrimary& p) {
  for (auto& [id, view] : p.peers) view.ask_wanted = true;
  step.look_again();
}

void Poll::ask(Step& step, MonitoredPrimary& p) {
  const bool campaign = p.failover->state == FailoverState::wait_start;
  const GroupRecord* record = record_to_save(p);
  const bool strict = p.speaks_strict() || p.failover->succession;
  const bool routine = !p.node->s_down && !campaign && record == nullptr;
  if (routine && !strict) return;
  for (auto& [id, view] : p.peers) {
    if (!view.peer->reachable()) continue;
    const bool keeps = strict && view.peer->keeps_records != false;
    const bool to_save = record != nullptr && keeps && keeper_id_in(*record, id) && !has_saved(view, *record);
    if ((record != nullptr && !to_save) || (routine && !keeps)) continue;
    if (!view.ask_wanted && !step.due(view.asked_at + (view.ask_back ? kAskBack : step.timings.ask_period))) continue;
    view.ask_wanted = view.ask_back = false;
    view.asked_at = step.now;
    step.due(step.now + step.timings.ask_period);
    Request request{.kind = Request::Kind::ask_master_down,
                    .target = Peers::primary_as_called_by(step, view, p),
                    .epoch = campaign || to_save ? p.failover->epoch : step.current_epoch()};
    if (routine) request.epoch = {};  // the reply must not pass for a refused vote
    if (campaign ? !p.failover->succession || keeps : to_save) request.candidate = step.setup.run_id;
    if (keeps) {
      StrictTerms terms;
      if (to_save) terms.record = text_of(*record);
      request.strict = std::make_shared<const StrictTerms>(std::move(terms));
    }
    // A request for votes relies on our own vote, which must be on disk first.
    if (campaign) {
      connections_.send_after_save(step, view.peer->link, std::move(request), p.id);
    } else {
      connections_.send(step, view.peer->link, std::move(request), p.id);
    }
  }
}

void Poll::ask_back(Step& step, MonitoredPrimary& p) {
  for (auto& [id, view] : p.peers) view.ask_back |= !view.reports_down;
  step.touch(p);
}

void Poll::answered(Step& step, const Peer& peer, const PendingRequest& request, const Reply& reply) {
  MonitoredPrimary* p = step.primaries.with_id(request.primary);
  if (p == nullptr) return;
  const auto found = p->peers.find(peer.id);
  if (found == p->peers.end()) return;
  PeerView& view = found->second;
  const bool strict = p->speaks_strict() || p->failover->succession;
  // A redis-sentinel does not know RECORD, and the first releases of Holdfast reply without a keeper ID.
  if (strict && (reply.is_error() || reply.elements.size() == 4) && view.peer->keeps_records != false) {
    view.peer->keeps_records = false;
    view.ask_wanted = true;
    step.touch(*p);
  }
  if (reply.type != Reply::Type::array || reply.elements.size() < 3) return;
  const Reply& down = reply.elements[0];
  const Reply& leader = reply.elements[1];
  const Reply& epoch_reply = reply.elements[2];
  if (down.type != Reply::Type::integer || epoch_reply.type != Reply::Type::integer || epoch_reply.integer < 0) return;
  view.reports_down = down.integer == 1;
  view.reported_at = step.now;
  const Epoch epoch{static_cast<uint64_t>(epoch_reply.integer)};
  if (epoch <= kMaxEpoch) {
    // "*" with an epoch: the peer voted before it restarted, and does not know for whom.
    const auto run_id = parse_sentinel_id(leader.text);
    if (run_id && epoch >= view.vote.epoch) view.vote = {run_id, epoch};
    if (!run_id && epoch > view.vote.epoch) view.vote = {std::nullopt, epoch};
    step.hear_epoch(epoch, *p);
    view.answered_epoch = std::max(view.answered_epoch, request.epoch);
  }
  if (reply.elements.size() > 4) {
    note_record(step, view, reply);
  } else {
    view.kept.reset();
  }
  step.touch(*p);
}

}  // namespace holdfast::sentinel
