// Whether a site has caught up. Its primary announces this in the replication stream, so that the replicas serve no
// sooner than it does, and so that a successor knows what to wait for. No file stores it.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/time/clock.h"
#include "node/sites/traits.h"

namespace holdfast::node::sites {

struct Readiness {
  bool waiting = false;  // Data commands wait for a catch-up or a site sync.
  bool behind = false;   // They do, or a reachable peer has many writes that this site is missing.
  std::vector<std::string> silent_peers;
  Eviction usual_eviction;  // The site's settings when it last linked, or else when it started.
  bool operator==(const Readiness&) const = default;
};

std::string encode_readiness(const Readiness& readiness);
std::optional<Readiness> parse_readiness(std::string_view bytes);

// The last readiness that this process has announced or received.
class KnownReadiness {
 public:
  static constexpr Seconds kRepeatedAfter{5};  // by a primary that is waiting

  void note(Readiness readiness, Instant now);
  const std::optional<Readiness>& last() const { return last_; }
  std::optional<Eviction> usual_eviction() const;
  // Returns what a new primary may rely on.
  std::optional<Readiness> inherited(Instant now) const;

  // Call this regularly on a replica that is not loading.
  void poll_replica(bool link_up, Millis start_timeout, Instant now);
  // Returns whether a replica's data commands wait. After its start, its files may be of any age.
  bool replica_waits(bool has_state) const { return last_ ? last_->waiting : has_state && !out_of_patience_; }

 private:
  std::optional<Readiness> last_;
  std::optional<Instant> noted_at_;
  std::optional<Instant> link_changed_at_;
  bool link_up_ = false;
  bool out_of_patience_ = false;
};

}  // namespace holdfast::node::sites
