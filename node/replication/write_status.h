// Whether this node accepts writes now, and if not, why.
//
// Admission::write_status() puts it together. Admission itself, the health checks, the metrics and the status page all
// read that one value, so they cannot disagree.
#pragma once

#include <cstdint>

namespace holdfast::node {

// Several obstacles can apply at the same time.
enum class Obstacle : uint32_t {
  // These make the node refuse writes.
  loading = 1 << 0,         // the dataset is being loaded
  recovering = 1 << 1,      // after a crash, the primary is recovering missing writes from its replicas
  read_only = 1 << 2,       // this is a replica with replica-read-only
  busy = 1 << 3,            // a script has run for longer than busy-reply-threshold
  cluster_down = 1 << 4,    // the cluster's state is `fail`
  memory = 1 << 5,          // maxmemory is exceeded, and no key may be evicted
  disk = 1 << 6,            // the last save or AOF write failed
  min_replicas = 1 << 7,    // fewer replicas are in sync than min-replicas-to-write
  too_few_voters = 1 << 8,  // strict mode: the voters cannot confirm a write (on a replica: a value that is read)
  isolated = 1 << 9,        // isolated-primary-timeout has expired
  site_limit = 1 << 10,     // site-metadata-limit is reached, and a silent site stalls the rounds
  site_name = 1 << 11,      // the data belongs to a site that site-name does not name
  // These make writes wait, unless one of the above applies too.
  fenced = 1 << 12,       // strict mode: the node waits for the outcome of a failover, or for its first sentinel
  draining = 1 << 13,     // strict mode: a planned failover is about to begin
  partitioned = 1 << 14,  // strict mode: too few voters have been reachable for a second
  paused = 1 << 15,       // CLIENT PAUSE, a handover or a shutdown
  hung_disk = 1 << 16,    // see WriteWaits::disk_hangs
  site_wait = 1 << 17,    // the primary is comparing itself with other sites, or waits for site metadata to settle
};

class WriteStatus {
 public:
  constexpr WriteStatus& add(Obstacle obstacle, bool applies = true) {
    if (applies) obstacles_ |= static_cast<uint32_t>(obstacle);
    return *this;
  }
  template <class... Obstacles>
  constexpr bool has(Obstacles... any_of) const {
    return (obstacles_ & (static_cast<uint32_t>(any_of) | ...)) != 0;
  }

  bool accepted() const { return obstacles_ == 0; }
  template <class... Obstacles>
  bool accepted_but_for(Obstacles... ignored) const {
    return (obstacles_ & ~(static_cast<uint32_t>(ignored) | ...)) == 0;
  }
  bool refused() const { return (obstacles_ & (static_cast<uint32_t>(Obstacle::fenced) - 1)) != 0; }
  bool held() const { return !accepted() && !refused(); }
  // Returns whether another node may be the primary by now, so that clients should not be sent here.
  bool may_be_replaced() const { return has(Obstacle::isolated, Obstacle::fenced, Obstacle::partitioned); }

 private:
  uint32_t obstacles_ = 0;
};

// Returns whether the replication stream must stay at its offset, because a successor may be catching up with it.
inline bool pauses_stream(const WriteStatus& status) {
  return status.has(Obstacle::fenced, Obstacle::draining, Obstacle::paused, Obstacle::hung_disk);
}

}  // namespace holdfast::node
