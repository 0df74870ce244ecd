#include "node/sites/verdict.h"

#include <algorithm>

namespace holdfast::node::sites {

namespace {

constexpr std::string_view kSeparateHistories = "the sites have continued separately from an earlier state";

// If all sites return to backups, or each has two primaries, a dataset has two histories with the same round numbers.
// Linking them would leave different data without the metadata to repair it. Within one history, the peer began its
// rounds under views that this site has reported; a site that is one round behind has reported at least the third last.
bool shares_recent_round(const SiteState& own, const Status& theirs) {
  Round ended = theirs.round;
  for (const View view : theirs.views) {
    --ended;
    const auto reported = std::ranges::find(own.reported_views, view, &ReportedView::view);
    if (reported != own.reported_views.end() && reported->last_round >= ended) return true;
  }
  return theirs.views.size() < kComparedViews;
}

Verdict judge_stale_site(const Comparison& c) {
  if (c.cache) return {Stance::sync, "this cache is stale", true};
  if (c.own.unshared) return {Stance::diverged, "this site has accepted writes on stale data", true};
  // A peer that is ahead in the same history knows every term in which this site has begun a round.
  if (c.theirs.receiver.term < c.own.advanced_in) return {Stance::diverged, kSeparateHistories, true};
  return {Stance::sync, "this site is stale", true};
}

Verdict judge_same_dataset(const Comparison& c) {
  const Report known = c.own.report_of(c.peer);
  const uint64_t incarnation = c.own.standing_of(c.own.name).incarnation;
  // Even a cache restarts with the RDB file of its last full sync, which may be from before the peer joined.
  const bool missed_join =
      known.standing.incarnation < c.theirs.incarnation && c.theirs.receiver.is_member_as(incarnation);
  if (c.cache && missed_join && c.own.round < c.theirs.round - 1) return judge_stale_site(c);
  if (!known.standing.is_member_as(c.theirs.incarnation) || !c.theirs.receiver.is_member_as(incarnation)) {
    const bool is_news =
        known.standing.incarnation < c.theirs.incarnation || c.theirs.receiver.incarnation < incarnation;
    return {is_news && c.just_met ? Stance::wait : Stance::diverged, "one site is not a member at the other"};
  }
  if (known.standing.term > c.peer_term)
    return {Stance::wait, "the node that was reached is no longer its site's newest primary"};
  if (c.own.round < c.theirs.round - 1) return judge_stale_site(c);
  // A third site may have relayed a report that is newer than the status.
  const bool status_is_old = known.standing.term == c.peer_term && known.round > c.theirs.round;
  if (!status_is_old) {
    if (c.theirs.round < c.own.round - 1) return {Stance::wait, "the peer is stale, so it has to sync"};
    if (!shares_recent_round(c.own, c.theirs)) return {Stance::diverged, kSeparateHistories};
  }
  if (c.term_ends_conflict) {
    return {Stance::diverged, "a site has returned to data from before a failover, so its writes could count twice"};
  }
  return {Stance::link};
}

}  // namespace

Verdict judge_peer(const Comparison& c) {
  if (c.theirs.stance == Stance::unavailable) return {Stance::wait, "the peer is syncing, or has been superseded"};
  if (c.theirs.dataset == 0) {
    return {Stance::wait, c.own.exists() ? "the peer has no site state" : "the dataset has not been founded yet"};
  }
  if (!c.own.exists()) {
    if (c.empty || c.cache) return {Stance::sync, "this site has no site state"};
    return {Stance::diverged, "this site has data that is not part of the peer's dataset"};
  }
  if (c.own.dataset != c.theirs.dataset) return {Stance::diverged, "the sites have different datasets"};
  return judge_same_dataset(c);
}

}  // namespace holdfast::node::sites
