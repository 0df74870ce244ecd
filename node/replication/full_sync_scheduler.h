// Decides when a snapshot for full resyncs starts, of which kind, and for which replicas. Pure.
//
// One snapshot serves all replicas that are waiting when it starts. Replicas cannot join a streamed ("diskless")
// snapshot later, so it waits `repl-diskless-sync-delay` for more of them. A snapshot into a file starts at once and
// can be joined while it runs, because the shared chunks hold the replication stream from its start anyway. Replicas of
// Valkey get a snapshot of their own. Observers come one at a time, so there is no delay if only they are waiting.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "common/time/clock.h"
#include "node/replication/config.h"

namespace holdfast::node {

class FullSyncScheduler {
 public:
  struct Start {
    bool diskless = false;
    bool for_valkey = false;
    std::vector<uint64_t> members;
  };

  void add(uint64_t id, bool eof_capable, Instant now, bool valkey = false, bool observer = false) {
    waiting_[id] = {eof_capable, valkey, observer, now};
  }
  // Starts without the delay for this replica, which must become the primary before any other can come.
  void hurry(uint64_t id) {
    if (const auto found = waiting_.find(id); found != waiting_.end()) found->second.hurries = true;
  }
  void remove(uint64_t id) { waiting_.erase(id); }
  bool empty() const { return waiting_.empty(); }
  // Pass true after a snapshot could not be written to disk, false after one has succeeded. While true, snapshots are
  // streamed if all waiting replicas support that.
  void avoid_disk(bool on) { avoids_disk_ = on; }

  // Returns the snapshot to start now, if any, and stops waiting for its members. Add them again if it fails to start.
  std::optional<Start> poll(Instant now, const ReplicationConfig& config, bool save_running);
  // Returns when to poll again if nothing else happens.
  Instant deadline(const ReplicationConfig& config) const;

 private:
  struct Waiting {
    bool eof_capable = false;
    bool valkey = false;
    bool observer = false;
    Instant since{};
    bool hurries = false;
  };
  bool diskless(const ReplicationConfig& config) const;
  Instant due(const ReplicationConfig& config) const;

  std::map<uint64_t, Waiting> waiting_;
  bool avoids_disk_ = false;
};

}  // namespace holdfast::node
