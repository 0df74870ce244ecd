#include "node/sites/rounds.h"

#include <algorithm>

namespace holdfast::node::sites {

namespace {

// One step of splitmix64. Views are compared between sites, so this function is part of the protocol.
uint64_t mixed(uint64_t hash, uint64_t word) {
  hash = (hash ^ word) + 0x9e3779b97f4a7c15;
  hash = (hash ^ hash >> 30) * 0xbf58476d1ce4e5b9;
  hash = (hash ^ hash >> 27) * 0x94d049bb133111eb;
  return hash ^ hash >> 31;
}

uint64_t mixed(uint64_t hash, std::string_view site, const Standing& standing) {
  const auto& [incarnation, forgotten, term] = standing;
  for (const char c : site) hash = mixed(hash, c);
  for (const uint64_t word : {incarnation, uint64_t{forgotten}, term.time, term.writer}) hash = mixed(hash, word);
  return hash;
}

}  // namespace

Rounds::Rounds(SiteEnvironment& env, const SiteStore& store, SiteState& state, StateRecordWriter& record,
               ConfirmedClock& clock)
    : env_(env),
      store_(store),
      state_(state),
      record_(record),
      clock_(clock),
      started_(env.now()),
      next_round_at_(started_) {}

HybridTime Rounds::time_after(HybridTime known) const { return std::max(state_.clock.now(clock_.now()), known + 1); }

void Rounds::take_term() {
  const Standing known = state_.standing_of(state_.name);
  term_ = {time_after(known.term.time), env_.random().next()};
  if (!state_.exists()) return;
  end_term(term_, env_.repeats_writes());
  begin_reporting(known.incarnation);
}

TermEnd Rounds::term_end(const Term& next, bool repeats_writes) const {
  const Standing own = state_.standing_of(state_.name);
  const uint64_t id = next.writer == 0 ? 0 : mixed(0, state_.name, {own.incarnation, false, next});
  return {next.time, id, mixed(0, state_.name, own), state_.round, store_.metadata_bytes() > 0, repeats_writes};
}

// This precedes each change of this site's own standing.
void Rounds::end_term(const Term& next, bool repeats_writes) {
  const TermEnd end = term_end(next, repeats_writes);
  if (end.has_writes || end.repeats_writes) state_.term_ends.add(end);
}

void Rounds::found(const std::string& name) {
  state_ = {.dataset = env_.random().next() | 1, .name = name, .round = 1, .highest_round = 1};
  record_.state_replaced();
  begin_reporting(time_after(0));
}

void Rounds::begin_reporting(uint64_t incarnation) {
  state_.reports[state_.name] = published_ = Report{{incarnation, false, term_}};
  unpublished_.reset();
  reports_changed();
}

void Rounds::reports_changed() {
  view_ = compute_view();
  ++reports_version_;
  record_.state_changed();
}

View Rounds::compute_view() const {
  View view = 0;
  for (const auto& [site, report] : state_.reports) {
    if (!report.standing.forgotten && report.number == 0 && site != state_.name) continue;
    view = mixed(view, site, report.standing);
  }
  return view;
}

void Rounds::learn(std::string_view site, const Report& report) {
  if (report <= state_.report_of(site)) return;
  if (site == state_.name) end_term({time_after(0), env_.random().next()}, false);
  state_.reports[std::string(site)] = report;
  heard_from(site);
  reports_changed();
}

Result<> Rounds::admit(std::string_view site, Term term, bool new_incarnation) {
  const Standing known = state_.standing_of(site);
  const bool is_member = known.is_member();
  const auto members =
      std::ranges::count(state_.reports, false, [](auto& each) { return each.second.standing.forgotten; });
  if (!is_member && static_cast<size_t>(members) >= kMaxMembers) {
    return fail("the dataset already has {} sites; remove one with SITE FORGET", members);
  }
  // The other half is for sites that other members admit at the same time.
  if (known.incarnation == 0 && state_.reports.size() >= kMaxKnownSites / 2) {
    return fail("the dataset has had too many sites; reuse the name of a forgotten one");
  }
  // The incarnation comes from the newcomer's clock. With the donors' clocks, an interrupted sync from one donor could
  // leave a higher incarnation than the later sync from another.
  if (known.is_newcomer()) {
    learn(site, {{std::max(term.time, known.incarnation)}});
  } else if (!is_member || new_incarnation) {
    learn(site, {{std::max(term.time, known.incarnation + 1)}});
  } else {
    // A late report of the site's previous primary could otherwise end rounds, and make the snapshot stale.
    learn(site, {{known.incarnation, false, term >= known.term ? term : Term{known.term.time + 1}}});
  }
  return {};
}

Result<> Rounds::forget(std::string_view site) {
  Standing standing = state_.standing_of(site);
  if (standing.incarnation == 0) return fail("no such site is a member of this dataset");
  if (site == state_.name) return fail("a site cannot forget itself");
  standing.forgotten = true;
  learn(site, {standing});
  clock_.reset();  // There may be no peer left to confirm a correction.
  waiting_since_.reset();
  return {};
}

void Rounds::heard_from(std::string_view site) { heard_at_[std::string(site)] = env_.now(); }

Nanos Rounds::silence_of(std::string_view site) const {
  const auto found = heard_at_.find(site);
  return env_.now() - (found == heard_at_.end() ? started_ : found->second);
}

void Rounds::learn_round(Round round) {
  if (round <= state_.highest_round) return;
  state_.highest_round = round;
  state_.term_ends.drop_settled(state_.horizon());
  state_.drop_old_flushes();
  std::erase_if(state_.received, [&](const Received& each) { return each.round <= state_.horizon(); });
  record_.state_changed();
}

bool Rounds::conflicts_with(const TermEnds& ends) const {
  if (ends.empty()) return false;
  TermEnds own = state_.term_ends;
  own.add(term_end({time_after(0)}, false));
  return own.conflict_with(ends);
}

void Rounds::learn_term_ends(const TermEnds& ends) {
  if (ends.empty()) return;
  state_.term_ends.add_unsettled(ends, state_.horizon());
  record_.state_changed();
}

void Rounds::poll(uint64_t abilities, bool holds) {
  is_held_ = false;
  if (!state_.exists()) return;
  if (!needs_next_round()) {
    waiting_since_.reset();
  } else if (!waiting_since_) {
    waiting_since_ = env_.now();
  }
  if (superseded()) return;
  publish_if_durable();
  if (waiting_since_) advance_if_possible(holds);
  update_report(kSupportedTypes | abilities);
  publish_if_durable();
}

bool Rounds::needs_next_round() const {
  if (state_.round < std::max(state_.highest_round, wanted_) || state_.advanced_in != term_) return true;
  if (!state_.flushes.empty()) return true;
  return store_.metadata_bytes() > 0 || store_.has_expired_keys(to_wall(state_.clock.now(env_.wall_now())));
}

bool Rounds::allows_next_round(const Report& report) const {
  return report.standing.forgotten || (report.round >= state_.round && report.view == view_);
}

void Rounds::advance_if_possible(bool holds) {
  if (env_.now() < next_round_at_) return;
  for (const auto& [site, report] : state_.reports) {
    if (!allows_next_round(site == state_.name ? published_ : report)) return;
  }
  is_held_ = holds;
  if (is_held_) return;
  learn_round(++state_.round);
  state_.advanced_in = term_;
  state_.unshared = false;
  state_.starts.push_back({state_.clock.issue(clock_.now()), view_});
  while (!state_.starts.empty() && std::ssize(state_.starts) > state_.round - state_.horizon()) {
    state_.settled_time = state_.starts.front().time;
    state_.starts.erase(state_.starts.begin());
  }
  next_round_at_ = env_.now() + kShortestRound;
  waiting_since_.reset();
}

void Rounds::update_report(uint64_t types) {
  Report& own = state_.reports[state_.name];
  if (own.round != state_.round || own.view != view_ || own.types != types) {
    own = {own.standing, own.number + 1, state_.round, view_, types};
    auto& views = state_.reported_views;
    std::erase_if(views,
                  [&](const ReportedView& old) { return old.view == view_ || old.last_round <= state_.horizon(); });
    // After many restarts during a partition, peers can have used only the oldest or the newest views.
    if (views.size() == kMaxReportedViews) views.erase(views.begin() + kMaxReportedViews / 2);
    views.push_back({view_, state_.round});
    record_.state_changed();
  }
  if (unpublished_ || own == published_) return;
  propagate();
  unpublished_ = Unpublished{own, env_.request_durability()};
}

// Other sites drop metadata because of a report, so this site's next primary must have everything that preceded it.
void Rounds::publish_if_durable() {
  if (!unpublished_ || !is_durable(unpublished_->offset)) return;
  published_ = unpublished_->report;
  unpublished_.reset();
  ++reports_version_;
}

Reports Rounds::published_reports() const {
  Reports reports = state_.reports;
  reports[state_.name] = published_;
  return reports;
}

void Rounds::batch_progressed() {
  if (waiting_since_ && silence_of(laggard()) < kSilenceTimeout) waiting_since_ = env_.now();
}

Nanos Rounds::time_waited_for(const Report& report) const {
  return waiting_since_ && !allows_next_round(report) ? env_.now() - *waiting_since_ : Nanos(0);
}

std::string_view Rounds::laggard() const {
  std::optional<std::string_view> found;
  for (const auto& [site, report] : state_.reports) {
    if (site == state_.name || allows_next_round(report)) continue;
    if (!found || silence_of(site) > silence_of(*found)) found = site;
  }
  return found.value_or(state_.name);
}

void Rounds::propagate() {
  if (!record_.empty()) env_.propagate(record_.finish(state_));
}

bool Rounds::is_durable(int64_t offset) {
  const Durability durability = env_.durability(offset);
  if (durability == Durability::reached) replica_absent_since_.reset();
  if (durability != Durability::replica_absent) return durability == Durability::reached;
  if (!replica_absent_since_) replica_absent_since_ = env_.now();
  return env_.now() - *replica_absent_since_ >= kAbsentReplicaTimeout;
}

Result<> Rounds::check_invariants() const {
  if (!state_.exists()) return {};
  const Report own = state_.report_of(state_.name);
  if (!own.standing.is_member_as(published_.standing.incarnation)) return fail("a site is not its own member");
  if (published_.standing.term != term_) return fail("the published report is from another term");
  if (published_ > own || own.round > state_.round) return fail("a report is ahead of the site state");
  if (state_.round > state_.highest_round) return fail("the current round is above the highest one");
  if (state_.settled_time > state_.clock.latest()) return fail("a time in the future is settled");
  if (view_ != compute_view()) return fail("the view does not match the reports");
  return {};
}

}  // namespace holdfast::node::sites
