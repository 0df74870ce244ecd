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
  // The two primaries have only just met, so news of a membership may still be on its way through a third site.
  bool just_met = false;
  bool term_ends_conflict = false;
};

struct Verdict {
  Stance stance = Stance::wait;  // wait, diverged, link or sync
  std::string_view reason;       // a static text for INFO and the server log
  bool stale = false;            // This site is more than one round behind.
};

Verdict judge_peer(const Comparison& comparison);

}  // namespace holdfast::node::sites
