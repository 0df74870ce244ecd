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

constexpr std::string_view kNotMember = "one site is not a member at the other";

// Returns whether a site with this knowledge has ended the membership of that incarnation.
bool has_dropped(const Standing& known, uint64_t incarnation) {
  return known.incarnation > incarnation || (known.incarnation == incarnation && known.forgotten);
}

// A site forgets another because it has many writes for it, so the one that was only forgotten has less to lose. If both
// were, the sides decide, so that all members of one side move in the same direction.
Verdict judge_forgotten_site(const Comparison& c, bool dropped_here, bool dropped_there) {
  const bool peer_relinks = c.their_traits.relinks;
  bool loses = dropped_there;
  if (c.own_traits.relinks != peer_relinks) {
    loses = c.own_traits.relinks;
  } else if (dropped_here && dropped_there) {
    const Side &own = c.own_traits.side, &theirs = c.their_traits.side;
    loses = theirs.outweighs(own) || (theirs == own && c.peer < c.own.name);
  }
  if (!(loses ? c.own_traits.relinks : peer_relinks)) return {Stance::diverged, kNotMember};
  return {.stance = loses ? Stance::join : Stance::wait,
          .reason = loses
                        ? "one site has forgotten the other, so this cache takes the peer's data"
                        : "one site has forgotten the other, so the peer, which is a cache, will take this site's data",
          .compares_sides = true};
}

Verdict judge_stranger(const Comparison& c) {
  const Standing known = c.own.standing_of(c.peer);
  const bool dropped_here = has_dropped(known, c.theirs.incarnation);
  const bool dropped_there = has_dropped(c.theirs.receiver, c.own.standing_of(c.own.name).incarnation);
  if (dropped_here || dropped_there) return judge_forgotten_site(c, dropped_here, dropped_there);
  // Only the site that is missing the news can tell whether it may still arrive.
  if (known.incarnation == c.theirs.incarnation) {
    return {Stance::wait, "the peer has yet to learn from a third site that this one is a member"};
  }
  if (c.expects_news) {
    return {Stance::wait, "this site has yet to learn from a third site that the peer is a member"};
  }
  return {Stance::diverged, kNotMember};
}

Verdict judge_same_dataset(const Comparison& c) {
  const Report known = c.own.report_of(c.peer);
  const uint64_t incarnation = c.own.standing_of(c.own.name).incarnation;
  // Even a cache restarts with the RDB file of its last full sync, which may be from before the peer joined.
  const bool missed_join =
      known.standing.incarnation < c.theirs.incarnation && c.theirs.receiver.is_member_as(incarnation);
  if (c.cache && missed_join && c.own.round < c.theirs.round - 1) return judge_stale_site(c);
  if (!known.standing.is_member_as(c.theirs.incarnation) || !c.theirs.receiver.is_member_as(incarnation)) {
    return judge_stranger(c);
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
