// Decides which node the archiver follows, and when it leaves that node. Pure.
//
// It prefers a node that can continue the stream to one that needs a full sync, and then a replica to the primary.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <vector>

#include "common/base/endpoint.h"
#include "common/time/clock.h"
#include "node/archive/source_report.h"

namespace holdfast::node {

class SourceChooser {
 public:
  // `named`: the config file lists the nodes. Otherwise set_primary() tells what the sentinels say.
  explicit SourceChooser(bool named) : named_(named) {}

  void set_primary(const Endpoint& primary) { primary_ = primary; }
  void report(const Endpoint& node, const SourceReport& report, Instant now);
  void forget(const Endpoint& node) { nodes_.erase(node); }

  struct Choice {
    Endpoint node;
    std::optional<HistoryPosition> resume;  // what to ask for with PSYNC
    bool continues = false;                 // The node is expected to grant that.
    std::optional<RunId> group;
  };
  // Call it repeatedly while there is no source. `own` is where the recorded stream ends.
  std::optional<Choice> choose(const std::optional<HistoryPosition>& own, Instant now);
  // Call it repeatedly while the stream flows.
  bool should_leave(const Endpoint& source, const HistoryPosition& own, Instant now);

  // Returns whether the archiver may tell this node its offset. An older primary would count that for WAIT, and FAILOVER
  // would choose the archiver. Without the offset, its shutdown waits for the archiver, which a single server is spared.
  bool may_acknowledge(const Endpoint& node) const;

  bool has_candidate(Instant now) const;
  void refused(const Endpoint& node, Instant now);  // The handshake has failed.

  // A full sync costs its node a snapshot, so the pause after one that has failed doubles each time.
  bool may_full_sync(Instant now) const { return now >= next_full_sync_; }
  void full_sync_ended(bool succeeded, Instant now);

 private:
  struct Known {
    SourceReport report;
    Instant heard, avoided_until;
  };
  struct PrimarySample {
    Instant time;
    HistoryPosition position;
  };
  enum class Standing : uint8_t {
    astray,   // It is silent, or does not receive the group's writes.
    lagging,  // It receives them, but seconds late.
    current,
  };

  const Known* known_primary(Instant now) const;
  Standing standing_of(const Endpoint& node, Instant now) const;
  std::vector<Endpoint> candidates(Instant now) const;  // the replicas first

  const bool named_;
  bool seen_replica_ = false;
  std::optional<Endpoint> primary_;
  std::map<Endpoint, Known> nodes_;
  std::deque<PrimarySample> samples_;  // The first is the newest one that a replica must have reached.
  std::optional<Instant> waiting_since_, astray_since_;
  Instant next_full_sync_{};
  Seconds full_sync_pause_{1};
};

}  // namespace holdfast::node
