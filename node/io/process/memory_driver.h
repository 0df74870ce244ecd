// Measures the process's resident memory for MemoryBudget, and carries out its decisions. Executor thread only.
#pragma once

#include <cstdint>
#include <vector>

#include "common/net/timer.h"
#include "node/engine/memory_guard.h"

namespace holdfast::node {

class Compactor;
class Node;
class PrimaryLink;
class SnapshotRunner;

class MemoryDriver final : public MemoryGuard {
 public:
  struct Parts {
    Node& node;
    Compactor& compactor;
    SnapshotRunner& snapshots;
    PrimaryLink& primary_link;
  };
  MemoryDriver(boost::asio::io_context& io, const Parts& parts);
  ~MemoryDriver() override;

  void configure();  // Call it after the node's options have changed.
  void tick();

  void measure() override;
  bool holds(server::Session& session, bool writes) override;

 private:
  struct Held {
    uint64_t client_id;
    bool writes;
  };

  uint64_t resident_after_purge(uint64_t planned);
  bool must_wait(const server::Session& session, bool writes) const;
  void check_soon();
  void release();
  void log_measures(Instant now);

  const Parts parts_;
  net::Timer timer_;
  bool timer_set_ = false;
  std::vector<Held> held_;
  uint64_t purged_to_ = 0;  // resident memory after the last purge of this tick
  Instant read_limit_at_{}, quiet_until_{};
  bool delayed_ = false;  // since the last tick
  size_t logged_measure_ = 0;
};

}  // namespace holdfast::node
