// Decides whether data commands wait for the peers. A site that is behind them would serve deleted keys, overwrite newer
// values and prevent an automatic sync.
//
// While a site may be behind, they wait until all peers have answered. The wait ends early once the site has spent
// site-start-timeout trying to reach them, and no catch-up has advanced for as long. See docs/internals/sites.md.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "node/sites/readiness.h"
#include "node/sites/site_state.h"

namespace holdfast::node::sites {

enum class Takeover : uint8_t {
  complete,    // The node has every write that its site has sent.
  incomplete,  // Other sites may have writes of this site that the node is missing.
  detached,    // An operator has restored data that is to found a new dataset.
};

class StartWait {
 public:
  // For so long after its start, a site whose clients only read still waits for a peer that answers late.
  static constexpr Seconds kLateAnswer{60};

  enum class Goal : uint8_t {
    none,
    compared,   // The site was serving until its failover, so it only has to rule out a sync.
    caught_up,  // It has started, or has not finished an earlier catch-up.
  };
  struct Beginning {
    Takeover takeover = Takeover::incomplete;
    const SiteState& state;
    bool has_keys = false;
    bool cache = false;
    bool has_followed = false;  // Since it loaded its data, the node has had a primary that was in contact with a peer.
    std::optional<Readiness> predecessor;
  };
  // What the primary currently knows from its peers.
  struct Finding {
    bool syncing = false;
    bool unanswered = false;
    bool catching_up = false;  // A first catch-up has begun and not ended, although its site link may have closed.
    bool advanced = false;     // since the previous poll
    bool has_accepted_writes = false;
  };

  // Call this before the new primary takes its term.
  void take_over(const Beginning& beginning, Instant now);
  void poll(const Finding& finding, Millis timeout, Instant now);
  bool active() const { return active_; }
  Goal goal() const { return goal_; }
  // Returns whether the wait ignores this peer while it is unreachable, because the predecessor had lost it already.
  bool excuses(std::string_view peer) const;

 private:
  Goal goal_ = Goal::none;
  bool active_ = false;
  std::vector<std::string> excused_;
  Nanos tried_for_{0};
  std::optional<Nanos> advanced_at_;  // on the scale of tried_for_
  Instant polled_at_;
};

}  // namespace holdfast::node::sites
