#include "sentinel/core/machine.h"

#include <fmt/format.h>

#include "common/base/assert.h"
#include "common/base/text.h"
#include "common/hello/node_notice.h"
#include "common/hello/resignation.h"
#include "sentinel/core/detection/detect.h"
#include "sentinel/core/failover/primary_switch.h"
#include "sentinel/core/joining/presence.h"
#include "sentinel/core/leaving_primary.h"
#include "sentinel/core/monitored/strict_keepers.h"
#include "sentinel/core/observation/hearsay.h"
#include "sentinel/core/observation/pulse_watch.h"
#include "sentinel/core/one_process.h"
#include "sentinel/core/own_host.h"
#include "sentinel/core/peers/twins.h"
#include "sentinel/core/resolved_names.h"
#include "sentinel/core/sick_primary.h"

namespace holdfast::sentinel {

namespace {

// If a look keeps finding work, it is continued a moment later, so that the driver can serve its sockets.
constexpr int kMaxRounds = 16;
constexpr Millis kStepPause{1};
constexpr Millis kShortestTilt{1000};
constexpr Millis kAskInTilt{500};

}  // namespace

Machine::Machine(Sentinel::Options options, Instant now)
    : shared_{.setup = {.run_id = options.state.run_id,
                        .encrypted = options.encrypted,
                        .listen_port = options.listen_port,
                        .password = std::move(options.password),
                        .globals = std::move(options.state.globals),
                        .timings = options.timings},
              .random = SeededRandom(options.seed),
              .current_epoch = options.state.current_epoch},
      now_(now) {
  if (shared_.setup.run_id.is_zero()) {
    shared_.setup.run_id = RunId::random(shared_.random);
    saves_.save_now();
  }
  Step step(shared_, now);
  for (const PersistentPrimary& saved : options.state.primaries) orders_.watch(step, saved);
  for (const KnownData& known : options.data) orders_.recall(step, known);
  if (options.join) {
    joining_.emplace(std::move(*options.join), connections_, observer_, peers_, failovers_);
    HOLDFAST_ASSERT(joined_group() != nullptr);
    joining_->begin(step, *joined_group());
  }
  peers_.refresh_periods(step);
}

void Machine::start(Step& step) {
  for (auto& [name, p] : step.primaries) {
    step.notify(Event::monitor, *p, fmt::format(" quorum {}", p->settings.quorum));
    ConfigurationSurvey::begin_catching_up(step, *p);
  }
}

PersistentState Machine::state() const {
  const Globals& globals = shared_.setup.globals;
  const auto told = [&](const Endpoint& instance) { return shared_.names.with_zone(shared_.shown(instance)); };
  PersistentState state{
      .run_id = shared_.setup.run_id, .current_epoch = shared_.current_epoch, .globals = globals, .primaries = {}};
  state.primaries.reserve(shared_.primaries.size());
  for (const auto& [name, p] : shared_.primaries) {
    PersistentPrimary& saved = state.primaries.emplace_back();
    saved.name = name;
    saved.address = told(p->has_primary() ? p->node->address : p->joined->saved_primary);
    saved.settings = p->settings;
    if (saved.settings.quorum_is_majority) saved.settings.quorum = Settings().quorum;
    saved.config_epoch = *p->config_epoch;
    saved.leader_epoch = p->candidacy->vote.epoch;
    saved.record = stored_record(*p, shared_.setup.run_id);
    for (const auto& [address, replica] : p->replicas) {
      if (is_usable(address, globals) && !replica->affiliation.is_unproven()) saved.replicas.push_back(told(address));
    }
    for (const auto& [id, view] : p->peers) {
      if (is_usable(view.peer->address, globals)) saved.sentinels.push_back({told(view.peer->address), id});
    }
    if (!p->joined) continue;
    for (const KnownSentinel& known : p->joined->saved_sentinels) {
      const bool is_replaced =
          std::ranges::find(saved.sentinels, known.address, &KnownSentinel::address) != saved.sentinels.end();
      if (!is_replaced && is_usable(known.address, globals)) saved.sentinels.push_back(known);
    }
  }
  return state;
}

void Machine::begin(Step& step) {
  const Nanos late = stalls_.take_delay(step.now, next_deadline_, step.timings.stall_threshold);
  if (late > Nanos(0)) notice_stall(step, late);
  if (tilt_since_ && tilt_is_over(step)) {
    tilt_since_.reset();
    step.notify_bare(Event::tilt_end, "#tilt mode exited");
    for (auto& [name, p] : step.primaries) step.touch(*p);
  }
  step.in_tilt = tilt_since_.has_value();
}

// Where all machines stood still, they are back together. So it ends as soon as a majority has confirmed for each primary
// that what we know is still in force.
bool Machine::tilt_is_over(const Step& step) const {
  const Nanos passed = step.now - *tilt_since_;
  if (passed >= step.timings.tilt_period) return true;
  return passed >= kShortestTilt && std::ranges::all_of(step.primaries, [&](const auto& entry) {
           return !entry.second->has_primary() || ConfigurationSurvey::is_confirmed(*entry.second, *tilt_since_);
         });
}

// This process was stalled or overloaded, so what its peers sent meanwhile is still in the sockets.
void Machine::notice_stall(Step& step, Nanos late) {
  for (auto& [name, p] : step.primaries) {
    const auto excuse = [&](Node& node) {
      node.command.excuse(late, step.now, node.s_down);
      node.pubsub.excuse(late, step.now, node.s_down);
    };
    excuse(*p->node);
    for (auto& [address, replica] : p->replicas) excuse(*replica);
  }
  peers_.excuse(step, late);
  if (late > step.timings.tilt_trigger) {
    if (!tilt_since_) step.notify_bare(Event::tilt, "#tilt mode entered");
    tilt_since_ = step.now;
  }
}

Actions Machine::finish(Step& step) {
  peers_.watch(step);
  // The number of looks is limited, in case primaries keep touching each other. The rest is done in the next event.
  for (size_t most = 2 * step.primaries.size(); most > 0; --most) {
    MonitoredPrimary* due = step.primaries.due(step.now);
    if (due == nullptr) break;
    look_at(step, *due);
  }
  if (const auto group_id = joining_ ? joining_->take_other_id() : std::nullopt) rejoin(step, *group_id);
  if (step.must_save()) saves_.save_now();
  if (step.found_something()) saves_.save_finds_soon(step.now, step.primaries.size());
  if (saves_.take(step.now, step.actions, step.answer_holds_vote)) {
    step.actions.persist_first = std::make_shared<const PersistentState>(state());
  }
  next_deadline_ = std::min({saves_.next_due(), step.primaries.next_due(), peers_.next_due()});
  if (tilt_since_) {
    const Instant earliest = *tilt_since_ + kShortestTilt;
    const Instant latest = *tilt_since_ + step.timings.tilt_period;
    next_deadline_ = std::min(next_deadline_, step.now < earliest ? earliest : latest);
  }
  std::ranges::move(step.names.take_due(step.now), std::back_inserter(step.actions.resolves));
  next_deadline_ = std::min(next_deadline_, step.names.next_due());
  after_save_.clear();
  for (const Effect& effect : step.actions.after_persist) {
    if (const auto* send = std::get_if<SendRequest>(&effect)) after_save_.emplace_back(send->link, send->id);
  }
  return std::move(step.actions);
}

// Requests that depended on the save were not sent, so they will have no reply, and a vote that is not on disk must not
// be counted.
void Machine::save_failed(Step& step) {
  for (const auto& [link, request] : after_save_) {
    if (const auto owner = connections_.find(link)) owner->link->drop(request);
  }
  saves_.failed(step.now);
  Failovers::save_failed(step);
}

void Machine::look_at(Step& step, MonitoredPrimary& p) {
  for (int round = 0; round < kMaxRounds; ++round) {
    step.begin_look();
    judge_twin(step, p);
    if (p.joined) joining_->look(step, p);
    peers_.drop_unconfirmed(step, p);
    check_hearsay(step, p, connections_);
    if (p.has_primary()) observer_.watch(step, p, *p.node);
    for (auto& [address, replica] : p.replicas) observer_.watch(step, p, *replica);
    if (!step.in_tilt) {
      detect(step, p);
      watch_sickness(step, p, failovers_);
      if (!p.waits_for_members()) {
        failovers_.lead(step, p);
        poll_.ask(step, p);
      }
      failovers_.place_nodes(step, p);
    }
    if (step.in_tilt && step.due(p.configurations_asked + kAskInTilt)) ConfigurationSurvey::want(step, p);
    survey_.ask(step, p);
    if (p.has_primary()) hellos_.publish(step, p);
    observer_.ping(step, p);
    hurry_names(step, p);
    step.primaries.look_at(p, step.next_due());
    if (!step.looks_again()) return;
  }
  step.primaries.look_at(p, step.now + kStepPause);
}

MonitoredPrimary* Machine::joined_group() const {
  return joining_ ? shared_.primaries.find(joining_->name()) : nullptr;
}

void Machine::rejoin(Step& step, const RunId& group_id) {
  MonitoredPrimary& p = orders_.watch_anew(step, *joined_group());
  joining_->begin(step, p);
  p.group.id = group_id;
  step.keep_data(p);
}

void Machine::adopt(Step& step, const NewConfiguration& news) {
  if (!joining_ || joining_->accepts(step, news)) adopt_configuration(step, news);
}

Result<std::string> Machine::member_report(Step& step, std::string_view name, const Endpoint& caller) {
  MonitoredPrimary* p = step.primaries.find(name);
  if (p != nullptr && p->joined) return joining_->report(step, *p, caller);
  if (p == nullptr || !p->group.id) return fail("ERR This sentinel has not joined a group with that name");
  // The group is being converted, and this sentinel remains a voter for those that already have group-name.
  return format_member_report(own_report(*p, step.setup.run_id, step.current_epoch(), step.now));
}

Result<> Machine::forget(Step& step, std::string_view name, std::string_view host, std::string_view port) {
  MonitoredPrimary* p = step.primaries.find(name);
  const size_t had_peers = p != nullptr ? p->peers.size() : 0;
  Result<> result = orders_.forget(step, name, host, port);
  const auto number = parse_uint64(port);
  if (p == nullptr || !p->joined || !number || *number > UINT16_MAX) return result;
  const Endpoint address = step.names.known_already({std::string(host), static_cast<uint16_t>(*number)}, step.globals);
  return Joining::forget(step, *p, address, had_peers) ? Result<>() : result;
}

void Machine::prefer(Step& step, std::string_view name, const Endpoint& node) {
  if (joining_ && name == joining_->name()) joining_->prefer(step, *joined_group(), step.known(node));
}

void Machine::link_up(Step& step, LinkId id, std::string_view local_ip) {
  const auto owner = connections_.find(id);
  if (!owner) return;
  connections_.opened(step, *owner->link, local_ip);
  if (owner->peer != nullptr) return peers_.connected(step, *owner->peer);
  if (joining_ && joining_->is_probe(owner->node)) return step.touch(*joined_group());
  observer_.connected(step, *step.primaries.with_id(owner->primary), *owner->node, *owner->link);
}

void Machine::link_shakes_hands(LinkId id) {
  if (const auto owner = connections_.find(id)) owner->link->shakes_hands = true;
}

void Machine::link_refused(LinkId id, std::string_view words) {
  const auto owner = connections_.find(id);
  if (owner && owner->link->kind != LinkKind::pulse) owner->refusals().note(Refusals::Of::connection, words);
}

void Machine::link_down(Step& step, LinkId id, LinkEnd how, std::string_view words) {
  const auto owner = connections_.find(id);
  if (!owner) return;
  if (owner->link->kind == LinkKind::pulse) {
    return note_pulse_link_lost(step, *step.primaries.with_id(owner->primary), *owner->node, connections_);
  }
  if (how == LinkEnd::denied) {
    owner->refusals().note(Refusals::Of::subscribe, words);
  } else if (!words.empty()) {
    owner->refusals().note_broken_connection(words, step.now);
  } else if (!owner->link->up()) {
    owner->refusals().forget();
  }
  if (owner->peer != nullptr) {
    peers_.disconnected(step, *owner->peer, how);
    return ConfigurationSurvey::give_up_on(step, *owner->peer);
  }
  MonitoredPrimary& p = *step.primaries.with_id(owner->primary);
  if (p.joined && joining_->is_probe(owner->node)) return joining_->probe_lost(step, p, *owner->node, how);
  observer_.disconnected(step, p, *owner->node, *owner->link, how);
  if (owner->link->kind == LinkKind::command) Failovers::disconnected(p, *owner->node);
}

void Machine::replied(Step& step, LinkId id, RequestId request_id, std::span<const Reply> replies) {
  const auto owner = connections_.find(id);
  if (!owner || replies.empty()) return;
  const auto request = owner->link->take(request_id);
  if (!request) return;
  owner->refusals().note_answer(request->kind, replies[0]);
  if (owner->peer != nullptr) return replied_by_peer(step, *owner->peer, *request, replies);
  MonitoredPrimary& p = *step.primaries.with_id(owner->primary);
  const bool is_probe = p.joined && joining_->is_probe(owner->node);
  if (is_probe && !joining_->probe_replied(step, p, *owner->node, *request, replies[0])) return;
  replied_by_node(step, p, *owner->node, *request, replies);
}

void Machine::replied_by_peer(Step& step, Peer& peer, const PendingRequest& request, std::span<const Reply> replies) {
  if (request.kind == Request::Kind::identify) return peers_.on_identity(step, peer, replies[0]);
  if (request.kind == Request::Kind::ping) return peers_.on_ping(step, peer, request, replies[0]);
  if (request.kind == Request::Kind::ask_master_down) return poll_.answered(step, peer, request, replies[0]);
  if (request.kind == Request::Kind::ask_member) {
    return joining_->replied_by_peer(step, *joined_group(), peer, request, replies[0]);
  }
  if (request.kind != Request::Kind::ask_configuration) return;
  if (const auto news = survey_.answered(step, peer, request, replies)) adopt(step, *news);
}

void Machine::replied_by_node(Step& step, MonitoredPrimary& p, Node& node, const PendingRequest& request,
                              std::span<const Reply> replies) {
  const Reply& first = replies[0];
  switch (request.kind) {
    case Request::Kind::ping:
      return observer_.on_ping(step, p, node, request, first);
    case Request::Kind::publish_hello:
      return observer_.on_published(step, p, node, first);
    case Request::Kind::info: {
      const auto info = observer_.on_info(step, p, node, request, first);
      if (info == NodeObserver::Info::none) return;
      failovers_.on_info(step, p, node, info == NodeObserver::Info::of_new_process);
      leave_loopback(step, p);
      return forget_second_addresses(step, connections_, p);
    }
    case Request::Kind::change_role:
      return failovers_.on_role_changed(step, p, node, request.id, replies);
    case Request::Kind::role:
      return failovers_.on_role(step, p, node, request.id, first);
    case Request::Kind::hand_over:
    case Request::Kind::keep_role:
      return failovers_.on_handover_answer(step, p, request.id, first);
    case Request::Kind::fence:
    case Request::Kind::drain:
      return Failovers::on_fenced(step, p, node, request, first);
    case Request::Kind::name_group:
    case Request::Kind::catch_up:
      NodeObserver::want_info(step, node);
      return step.touch(p);
    case Request::Kind::pulse:
      return note_pulse(step, p, node, connections_, first);
    case Request::Kind::report_record:
    case Request::Kind::script_kill:
    case Request::Kind::close_clients:
    case Request::Kind::identify:
    case Request::Kind::ask_master_down:
    case Request::Kind::ask_configuration:
    case Request::Kind::ask_member:
      return;
  }
}

void Machine::hello(Step& step, std::string_view text, const Endpoint& through) {
  if (const auto news = hellos_.hear(step, text, through)) adopt(step, *news);
}

void Machine::hello_on_link(Step& step, LinkId id, std::string_view text) {
  const auto owner = connections_.find(id);
  if (!owner) return;
  owner->link->last_activity = step.now;
  MonitoredPrimary* p = step.primaries.with_id(owner->primary);
  if (text.starts_with(kRestoredNotice) || text.starts_with(kStoppedNotice)) {
    if (p != nullptr && owner->node == p->node.get()) NodeObserver::on_last_write(step, *p, text);
    return;
  }
  if (p != nullptr && !NodeObserver::speaks_for_group(*p, *owner->node)) return;
  if (const auto asked = parse_resignation(text)) {
    if (asked == step.setup.run_id && p != nullptr && owner->node == p->node.get()) {
      replace_leaving_primary(step, *p, failovers_, connections_);
    }
    return;
  }
  if (text == kSlowNotice && p != nullptr && owner->node->info.waits.are_slow()) return;  // it is being polled
  if (text.starts_with(kRecordNotice) || text == kReplicaNotice || text == kSlowNotice) {
    if (p != nullptr) NodeObserver::want_info(step, *owner->node), step.touch(*p);
    return;
  }
  hello(step, text, owner->node->address);
}

void Machine::resolved(Step& step, const std::string& name, const std::vector<std::string>& addresses) {
  if (joining_) joining_->resolved(step, *joined_group(), name, addresses);
  move_to_resolved(step, connections_, peers_, name, addresses);
}

}  // namespace holdfast::sentinel
