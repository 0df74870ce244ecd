// Decides whether data commands wait for the peers. A write on data that is behind them would prevent an automatic sync.
//
// While a site may be behind, they wait until all peers have answered, or until it has spent site-start-timeout trying
// to reach them. See docs/internals/sites.md.
#pragma once

#include <cstdint>

#include "node/sites/site_state.h"

namespace holdfast::node::sites {

enum class Takeover : uint8_t {
  complete,    // The node has every write that its site has sent.
  incomplete,  // Other sites may have writes of this site that the node is missing.
  detached,    // An operator has restored data that is to found a new dataset.
};

class StartWait {
 public:
  // What the primary currently knows from its peers.
  enum class Finding : uint8_t { none, all_answered, behind };

  // Call this before the new primary takes its term.
  void take_over(Takeover takeover, const SiteState& state, bool has_keys, Instant now);
  void poll(Finding finding, Millis timeout, Instant now);
  bool active() const { return active_; }

 private:
  bool active_ = false;
  Nanos tried_for_{0};
  Instant polled_at_;
};

}  // namespace holdfast::node::sites
