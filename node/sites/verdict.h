// Compares this site with a peer's status, and decides whether they link, sync or have diverged.
//
// Each side judges only itself stale, and by its current round, so a delayed status cannot cause a sync.
#pragma once

#include <string_view>

#include "node/sites/messages.h"

namespace holdfast::node::sites {

struct Comparison {
  const SiteState& own;
  bool empty = false;  // This site has no keys.
  bool cache = false;
  std::string_view peer;
  Term peer_term;
  const Status& theirs;
  // News of a membership may still arrive, because the primaries have only just met or a third member is not linked.
  bool expects_news = false;
  bool term_ends_conflict = false;
  Traits own_traits;
  Traits their_traits;
};

struct Verdict {
  Stance stance = Stance::wait;  // wait, diverged, link, sync, or join for a cache that relinks
  std::string_view reason;       // a static text for INFO and the server log
  bool stale = false;            // This site is more than one round behind.
  bool compares_sides = false;   // The verdict depends on the members that the greetings have named.
};

Verdict judge_peer(const Comparison& comparison);

}  // namespace holdfast::node::sites
