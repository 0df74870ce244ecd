// Measures the process's resident memory for MemoryBudget, and carries out its decisions. Executor thread only.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string_view>
#include <vector>

#include "common/net/timer.h"
#include "node/engine/memory_guard.h"
#include "node/eviction/room_wait.h"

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
  bool holds(server::Session& session, MemoryBudget::Growth growth) override;
  bool holds_for_room(server::Session& session) override;
  bool has_room(size_t bytes, Use use, bool short_before) override;
  bool has_room_for_request(std::string_view command, size_t arguments, size_t bytes) override;
  bool is_crowded() override;
  bool has_ample_room(uint64_t bytes) override;
  uint64_t resident_bytes() override { return resident_after_purge(0); }

 private:
  struct Held {
    uint64_t client_id;
    MemoryBudget::Growth growth;
  };

  struct WithoutRoom {
    uint64_t request;  // its number among the client's requests
    RoomWait wait;
    bool held = false;
  };

  // The resident memory at one moment, with the counters that bound its growth since.
  struct Reading {
    uint64_t resident, allocated, used;
  };

  uint64_t resident_bound(uint64_t planned);
  bool fits_small_request(uint64_t bytes);
  bool output_crowds() const;
  uint64_t resident_after_purge(uint64_t planned);
  bool fits_request(uint64_t bytes, bool costly) const;
  bool must_wait(const server::Session& session, MemoryBudget::Growth growth) const;
  void watch_kernel_memory();
  void check_soon();
  void release();
  void retry_for_room();
  void log_measures(Instant now);

  const Parts parts_;
  net::Timer timer_;
  bool timer_set_ = false;
  bool sockets_are_charged_ = false;  // to the memory limit
  std::vector<Held> held_;
  std::map<uint64_t, WithoutRoom> without_room_;  // by client ID
  uint64_t purged_to_ = 0;                        // resident memory after the last purge of this tick
  std::optional<Reading> reading_;                // of this tick
  Instant read_limit_at_{}, quiet_until_{};
  bool delayed_ = false;  // since the last tick
  size_t logged_measure_ = 0;
};

}  // namespace holdfast::node
