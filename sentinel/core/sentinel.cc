#include "sentinel/core/sentinel.h"

#include <algorithm>

#include "sentinel/core/failover/elections.h"
#include "sentinel/core/failover/strict_advice.h"
#include "sentinel/core/machine.h"
#include "sentinel/core/monitored/strict_copies.h"
#include "sentinel/core/peers/twins.h"
#include "sentinel/core/reports/group_report.h"
#include "sentinel/core/reports/group_view.h"
#include "sentinel/core/reports/instance_fields.h"
#include "sentinel/core/reports/instance_summaries.h"
#include "sentinel/core/rules/quorum.h"

namespace holdfast::sentinel {

namespace {

std::unexpected<Error> no_such_master() { return fail("ERR No such master with that name"); }

// Runs an operator's command as an event, and returns its result.
template <class T = void, class Order>
Outcome<T> ordered(Machine& machine, Instant now, const Order& order) {
  Outcome<T> outcome;
  outcome.actions = machine.event(now, [&](Step& step) { outcome.result = order(machine.orders(), step); });
  return outcome;
}

}  // namespace

Sentinel::Sentinel(Options options, Instant now) : machine_(std::make_unique<Machine>(std::move(options), now)) {}
Sentinel::~Sentinel() = default;
Sentinel::Sentinel(Sentinel&&) noexcept = default;
Sentinel& Sentinel::operator=(Sentinel&&) noexcept = default;

Actions Sentinel::start(Instant now) {
  return machine_->event(now, [&](Step& step) { machine_->start(step); });
}

Actions Sentinel::advance(Instant now) {
  return machine_->event(now, [](Step&) {});
}

Instant Sentinel::next_deadline() const { return machine_->next_deadline(); }

bool Sentinel::begin_marker(Instant now) { return machine_->stalls().begin_marker(now, timings().stall_threshold); }

void Sentinel::marker_arrived() { machine_->stalls().marker_arrived(); }

Actions Sentinel::link_up(LinkId link, std::string_view local_ip, Instant now) {
  return machine_->event(now, [&](Step& step) { machine_->link_up(step, link, local_ip); });
}

void Sentinel::link_shakes_hands(LinkId link) { machine_->link_shakes_hands(link); }

void Sentinel::link_refused(LinkId link, std::string_view words) { machine_->link_refused(link, words); }

Actions Sentinel::link_down(LinkId link, Instant now, LinkEnd how, std::string_view words) {
  return machine_->event(now, [&](Step& step) { machine_->link_down(step, link, how, words); });
}

Actions Sentinel::replied(LinkId link, RequestId id, std::span<const Reply> replies, Instant now) {
  return machine_->event(now, [&](Step& step) { machine_->replied(step, link, id, replies); });
}

Actions Sentinel::hello_on_link(LinkId link, std::string_view text, Instant now) {
  return machine_->event(now, [&](Step& step) { machine_->hello_on_link(step, link, text); });
}

Actions Sentinel::hello_published(std::string_view text, Instant now) {
  return machine_->event(now, [&](Step& step) { machine_->hello(step, text); });
}

std::pair<BallotAnswer, Actions> Sentinel::ask(const Ballot& ballot, Instant now) {
  BallotAnswer answer;
  Actions actions = machine_->event(now, [&](Step& step) { answer = answer_ballot(step, ballot); });
  return {answer, std::move(actions)};
}

Outcome<std::string> Sentinel::member_report(std::string_view name, const Endpoint& caller, Instant now) {
  Outcome<std::string> outcome;
  outcome.actions =
      machine_->event(now, [&](Step& step) { outcome.result = machine_->member_report(step, name, caller); });
  return outcome;
}

Actions Sentinel::resolved(const std::string& name, const std::vector<std::string>& addresses, Instant now) {
  return machine_->event(now, [&](Step& step) { machine_->resolved(step, name, addresses); });
}

Actions Sentinel::persist_failed(Instant now) {
  return machine_->event(now, [&](Step& step) { machine_->save_failed(step); });
}

Outcome<> Sentinel::monitor(std::string_view name, std::string_view host, std::string_view port,
                            std::string_view quorum, Instant now) {
  return ordered(*machine_, now,
                 [&](OperatorOrders& orders, Step& step) { return orders.monitor(step, name, host, port, quorum); });
}

Outcome<> Sentinel::forget(std::string_view name, std::string_view host, std::string_view port, Instant now) {
  return ordered(*machine_, now, [&](OperatorOrders&, Step& step) { return machine_->forget(step, name, host, port); });
}

Outcome<> Sentinel::remove(std::string_view name, Instant now) {
  return ordered(*machine_, now, [&](OperatorOrders& orders, Step& step) { return orders.remove(step, name); });
}

Outcome<> Sentinel::set(std::string_view name, std::span<const std::string> args, Instant now) {
  return ordered(*machine_, now, [&](OperatorOrders& orders, Step& step) { return orders.set(step, name, args); });
}

Outcome<size_t> Sentinel::reset(std::string_view pattern, Instant now) {
  return ordered<size_t>(*machine_, now,
                         [&](OperatorOrders& orders, Step& step) { return orders.reset(step, pattern); });
}

Outcome<> Sentinel::failover(std::string_view name, const FailoverOrder& order, Instant now) {
  return ordered(*machine_, now, [&](OperatorOrders& orders, Step& step) {
    if (order.target) machine_->prefer(step, name, *order.target);
    return orders.failover(step, name, order);
  });
}

Outcome<> Sentinel::set_globals(Globals globals, Instant now) {
  Outcome<> outcome;
  outcome.actions = machine_->event(now, [&](Step& step) { machine_->orders().set_globals(step, std::move(globals)); });
  return outcome;
}

Outcome<> Sentinel::flush_config(Instant now) {
  Outcome<> outcome;
  outcome.actions = machine_->event(now, [](Step& step) { step.save(); });
  return outcome;
}

Outcome<> Sentinel::set_timings(Timings timings, Instant now) {
  Outcome<> outcome;
  outcome.actions = machine_->event(now, [&](Step& step) { machine_->orders().set_timings(step, timings); });
  return outcome;
}

Actions Sentinel::save_discoveries(Instant now) {
  return machine_->event(now, [&](Step&) { machine_->save_discoveries(); });
}

bool Sentinel::catching_up(Instant now) const {
  return std::ranges::any_of(machine_->shared().primaries,
                             [&](const auto& entry) { return entry.second->catching_up(now); });
}

RunId Sentinel::run_id() const { return machine_->shared().setup.run_id; }
Epoch Sentinel::current_epoch() const { return machine_->shared().current_epoch; }
const Globals& Sentinel::globals() const { return machine_->shared().setup.globals; }
const Timings& Sentinel::timings() const { return machine_->shared().setup.timings; }

std::optional<Nanos> Sentinel::tilt_since(Instant now) const {
  if (!machine_->tilt_since()) return std::nullopt;
  return now - *machine_->tilt_since();
}

std::vector<std::string> Sentinel::primary_names() const {
  std::vector<std::string> names;
  for (const auto& [name, p] : machine_->shared().primaries) names.push_back(name);
  return names;
}

bool Sentinel::knows(std::string_view name) const { return machine_->shared().primaries.find(name) != nullptr; }

bool Sentinel::awaits_address_of_a_primary() const {
  return std::ranges::any_of(machine_->shared().primaries,
                             [](const auto& entry) { return !is_ip_address(entry.second->node->address.host); });
}

std::optional<Endpoint> Sentinel::primary_address(std::string_view name) const {
  const MonitoredPrimary* p = machine_->shared().primaries.find(name);
  if (p == nullptr || !p->has_primary()) return std::nullopt;
  return machine_->shared().shown(p->node->address);
}

std::optional<Settings> Sentinel::settings(std::string_view name) const {
  const MonitoredPrimary* p = machine_->shared().primaries.find(name);
  return p == nullptr ? std::nullopt : std::optional(p->settings);
}

Result<InstanceFields> Sentinel::primary_fields(std::string_view name, Instant now) const {
  const MonitoredPrimary* p = machine_->shared().primaries.find(name);
  if (p == nullptr) return no_such_master();
  return fields_of_primary(machine_->shared(), *p, now);
}

Result<std::vector<InstanceFields>> Sentinel::replica_fields(std::string_view name, Instant now) const {
  const MonitoredPrimary* p = machine_->shared().primaries.find(name);
  if (p == nullptr) return no_such_master();
  std::vector<InstanceFields> all;
  for (const auto& [address, replica] : p->replicas) {
    if (replica->info.announced && !replica->affiliation.is_unproven())
      all.push_back(fields_of_replica(machine_->shared(), *p, *replica, now));
  }
  return all;
}

Result<std::vector<InstanceFields>> Sentinel::sentinel_fields(std::string_view name, Instant now) const {
  const MonitoredPrimary* p = machine_->shared().primaries.find(name);
  if (p == nullptr) return no_such_master();
  std::vector<InstanceFields> all;
  for (const auto& [id, view] : p->peers) all.push_back(fields_of_peer(machine_->shared(), *p, view, now));
  return all;
}

Result<std::string> Sentinel::check_quorum(std::string_view name) const {
  const MonitoredPrimary* p = machine_->shared().primaries.find(name);
  if (p == nullptr) return no_such_master();
  if (auto takes_part = check_participation(*p); !takes_part) return std::unexpected(takes_part.error());
  auto verdict = sentinel::check_quorum(p->voters(), p->usable_sentinels(), p->settings.quorum);
  if (p->strict->missing.empty()) return verdict;
  return fail("{} Strict mode waits: {}", verdict ? "NOQUORUM" : verdict.error().text + ".",
              missing_with_advice(*p, machine_->now()));
}

Result<std::vector<CandidateVerdict>> Sentinel::candidates(std::string_view name, Instant now) const {
  const MonitoredPrimary* p = machine_->shared().primaries.find(name);
  if (p == nullptr) return no_such_master();
  const Node* next = p->is_strict() ? next_in_strict_mode(*p) : p->best_replica(now, timings());
  return machine_->shared().shown(judge_replicas(*p, next, now, timings()));
}

Result<std::string> Sentinel::data_age(std::string_view name, const Endpoint& node, Instant now) const {
  const MonitoredPrimary* p = machine_->shared().primaries.find(name);
  if (p == nullptr) return no_such_master();
  return age_of_data(machine_->shared(), *p, node, now);
}

std::optional<FailoverRecord> Sentinel::open_failover(std::string_view name, Instant now) const {
  const MonitoredPrimary* p = machine_->shared().primaries.find(name);
  const FailoverRecord* record = p == nullptr ? nullptr : machine_->shared().recorder.open(*p);
  if (record == nullptr) return std::nullopt;
  FailoverRecord copy = machine_->shared().shown(*record);
  copy.duration = now - copy.started;
  return copy;
}

std::vector<PrimarySummary> Sentinel::summaries() const {
  std::vector<PrimarySummary> all;
  for (const auto& [name, p] : machine_->shared().primaries) all.push_back(summary_of(machine_->shared(), *p));
  return all;
}

Result<PrimarySummary> Sentinel::summary(std::string_view name) const {
  const MonitoredPrimary* p = machine_->shared().primaries.find(name);
  if (p == nullptr) return no_such_master();
  return summary_of(machine_->shared(), *p);
}

Result<std::vector<InstanceSummary>> Sentinel::instance_summaries(std::string_view name) const {
  const MonitoredPrimary* p = machine_->shared().primaries.find(name);
  if (p == nullptr) return no_such_master();
  return instance_summaries_of(machine_->shared(), *p, machine_->now());
}

Result<GroupView> Sentinel::view(std::string_view name, Instant now) const {
  const MonitoredPrimary* p = machine_->shared().primaries.find(name);
  if (p == nullptr) return no_such_master();
  GroupView view = view_of(*p, now, timings());
  for (Sighting& sighting : view.sightings) sighting.instance = machine_->shared().shown(sighting.instance);
  if (view.awaited) {
    view.awaited->holder = machine_->shared().shown(view.awaited->holder);
    view.awaited->next = machine_->shared().shown(view.awaited->next);
  }
  return view;
}

Result<GroupReport> Sentinel::report(std::string_view name, Instant now) const {
  const MonitoredPrimary* p = machine_->shared().primaries.find(name);
  if (p == nullptr) return no_such_master();
  return report_on(machine_->shared(), *p, machine_->joining(), now);
}

PersistentState Sentinel::persistent_state() const { return machine_->state(); }

bool Sentinel::has_open_failover() const {
  return std::ranges::any_of(machine_->shared().primaries,
                             [](const auto& entry) { return entry.second->failover->state != FailoverState::none; });
}

std::vector<Sentinel::Leadership> Sentinel::leaderships() const {
  std::vector<Leadership> all;
  for (const auto& [name, p] : machine_->shared().primaries) {
    if (p->failover->leading())
      all.push_back({name, p->failover->epoch, !p->failover->needs_outage(), p->lineage.known()});
  }
  return all;
}

}  // namespace holdfast::sentinel
