// A primary's term, the members' reports, and the rounds that decide when metadata can be dropped.
//
// A report travels after all writes that its site had. Once every member has reported a round, and all agree on who the
// primaries are, no write from long before that round can still arrive.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "node/sites/confirmed_clock.h"
#include "node/sites/site_environment.h"
#include "node/sites/state_record.h"

namespace holdfast::node::sites {

class Rounds {
 public:
  static constexpr Millis kShortestRound{100};
  static constexpr Millis kAbsentReplicaTimeout{10'000};
  static constexpr Millis kStalledAfter = kAbsentReplicaTimeout + Seconds(2);

  Rounds(SiteEnvironment& env, const SiteStore& store, SiteState& state, StateRecordWriter& record,
         ConfirmedClock& clock);

  // --- This primary.
  void take_term();
  const Term& term() const { return term_; }
  // Returns whether a higher term is known for this site.
  bool superseded() const { return state_.exists() && state_.standing_of(state_.name).term != term_; }
  // Replaces the site state with that of a new dataset, whose only member is this site.
  void found(const std::string& name);

  // --- Members.
  // Keeps a report if it is newer than the known one.
  void learn(std::string_view site, const Report& report);
  // Makes a site that is about to sync a member, and stalls the rounds until it reports.
  Result<> admit(std::string_view site, Term term, bool new_incarnation);
  Result<> forget(std::string_view site);
  void heard_from(std::string_view site);
  // Returns the time since the site's last packet or new report, or else since this primary started.
  Nanos silence_of(std::string_view site) const;

  // --- Rounds.
  // Publishes this site's report once it is durable, and begins the next round if that is necessary and allowed, unless
  // the caller `holds` it back. The report has these `abilities` besides the cell types.
  void poll(uint64_t abilities, bool holds);
  void learn_round(Round round);
  // Keeps the rounds going until this one, even if there is no metadata.
  void advance_to(Round round) { wanted_ = std::max(wanted_, round); }
  // Returns the reports to send, and a number that changes with them.
  Reports published_reports() const;
  uint64_t reports_version() const { return reports_version_; }
  View view() const { return view_; }
  // Returns how long the next round has been due.
  Nanos waited() const { return env_.now() - waiting_since_.value_or(env_.now()); }
  bool stalled() const { return !is_held_ && waited() >= kStalledAfter; }
  // Reports wait for the end of a batch. While a long one is moving, the rounds are slow but not stalled.
  void batch_progressed();
  // Returns how long the next round has been waiting for a successor to this report.
  Nanos time_waited_for(const Report& report) const;
  // Returns the most silent of the members that the next round waits for, or else this site.
  std::string_view laggard() const;

  // --- Term ends.
  // Returns whether the data of a peer with these may repeat a write that this node has, even one of its current term.
  bool conflicts_with(const TermEnds& ends) const;
  void learn_term_ends(const TermEnds& ends);

  // --- Durability.
  // Propagates the changes to the site state, if there are any.
  void propagate();
  bool is_durable(int64_t offset);

  Result<> check_invariants() const;

 private:
  struct Unpublished {
    Report report;
    int64_t offset = 0;
  };

  HybridTime time_after(HybridTime known) const;
  TermEnd term_end(const Term& next, bool repeats_writes) const;
  void end_term(const Term& next, bool repeats_writes);
  void begin_reporting(uint64_t incarnation);
  void reports_changed();
  View compute_view() const;
  bool allows_next_round(const Report& report) const;
  bool needs_next_round() const;
  void advance_if_possible(bool holds);
  void update_report(uint64_t types);
  void publish_if_durable();

  SiteEnvironment& env_;
  const SiteStore& store_;
  SiteState& state_;
  StateRecordWriter& record_;
  ConfirmedClock& clock_;
  const Instant started_;
  Term term_;
  View view_ = 0;
  Report published_;
  std::optional<Unpublished> unpublished_;
  uint64_t reports_version_ = 1;
  Round wanted_ = 0;
  Instant next_round_at_;
  bool is_held_ = false;  // Nothing but that keeps the next round from beginning.
  std::optional<Instant> waiting_since_;
  std::optional<Instant> replica_absent_since_;
  std::map<std::string, Instant, std::less<>> heard_at_;
};

}  // namespace holdfast::node::sites
