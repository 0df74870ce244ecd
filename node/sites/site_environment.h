// The options of a site, and everything apart from the store that SiteMachine can see and do. No function of the
// environment calls the machine before it returns.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/random.h"
#include "common/log/notice.h"
#include "common/time/clock.h"
#include "node/sites/continuity.h"
#include "node/sites/publication.h"
#include "node/sites/traits.h"

namespace holdfast::node::sites {

inline constexpr Millis kHeartbeatInterval{1000};
inline constexpr Millis kMissedHeartbeats{2500};
inline constexpr Millis kSilenceTimeout{10'000};

enum class LimitAction : uint8_t { refuse, forget };

struct SiteOptions {
  std::string name;
  std::vector<std::string> peers;  // their names; only the driver knows their addresses
  bool cache = false;              // The group has no persistence.
  size_t metadata_limit = size_t{1} << 30;
  LimitAction limit_action = LimitAction::refuse;
  Millis start_timeout{5000};
  Millis max_clock_skew{5000};
  bool never_evicts = false;
  uint64_t protocol_version = 3;  // the newest that it speaks; only tests lower it
  size_t packet_bytes = size_t{1} << 20;
  size_t min_spent_cells = 64;  // for a key to enter the ClearIndex
  Eviction eviction;

  // Returns whether applications must expect to lose any key. As far as relinking goes, such a site is a cache.
  bool may_lose_keys() const { return cache || eviction.may_evict_any_key(); }
  // Returns whether the site never stops for a peer, and gives up its data to link again.
  bool relinks() const { return may_lose_keys() && limit_action == LimitAction::forget; }
};

// The driver numbers its connections from 1, and never reuses a number.
using ConnectionId = uint64_t;

enum class Durability : uint8_t {
  pending,
  replica_absent,  // Only disconnected replicas are missing. This does not occur in strict mode.
  reached,         // Any AOF is synced, and the promotable replicas have it; in strict mode, it is committed.
};

class SiteEnvironment {
 public:
  virtual ~SiteEnvironment() = default;

  virtual Instant now() const = 0;
  virtual WallTime wall_now() const = 0;
  virtual RandomSource& random() = 0;
  virtual void log(Notice::Level level, std::string_view line) = 0;

  // --- The group.
  virtual uint64_t epoch() const = 0;  // the Sentinel epoch, or 0 without a group ID
  // Returns whether every promotable replica announces this site's name.
  virtual bool replicas_have_site_name() const = 0;
  // Returns whether proxies may repeat writes here that an earlier primary has executed but not committed.
  virtual bool repeats_writes() const = 0;
  // Adds a state record to the AOF and the replication stream, within the current transaction if there is one.
  virtual void propagate(std::string_view record) = 0;
  // Sends the replicas an update of the UndeliveredKeys, within the current transaction if there is one. No file gets it.
  virtual void share_undelivered_keys(std::string_view update) = 0;
  // Asks for an fsync and for acknowledgements of everything propagated so far. Returns the offset to wait for.
  virtual int64_t request_durability() = 0;
  virtual Durability durability(int64_t offset) const = 0;
  // Opens the transaction for a packet, or returns false if writes have an obstacle other than memory.
  virtual bool begin_merge() = 0;
  virtual void end_merge() = 0;
  // Tells the site's nodes, including this one, the current time. No file gets it, and no reply waits for it.
  virtual void announce_time(WallTime time) = 0;
  // Returns the current time according to the announcements that this process has received since it loaded its data.
  virtual std::optional<WallTime> announced_time() const = 0;
  // Sends another site's publication to the subscribers of this site's nodes.
  virtual void deliver(const Publication& publication) = 0;
  // Tells the site's replicas whether it has caught up. No file gets it, and no reply waits for it.
  virtual void announce_readiness(const Readiness& readiness) = 0;
  virtual Continuity& continuity() = 0;

  // --- Connections.
  // Connects to one of the peer's addresses, logs in, and sends SITE HELLO with this greeting.
  virtual ConnectionId dial(std::string_view peer, std::string greeting) = 0;
  // Sends a message to a caller. It waits at the reply gate for everything that has been propagated.
  virtual void send(ConnectionId connection, std::string message) = 0;
  // Returns whether the connection's unsent output is small enough to add a packet.
  virtual bool has_room(ConnectionId connection) const = 0;
  // Closes a connection, after one attempt to write output that has passed the gate, and abandons a snapshot that is
  // incomplete on it. The connection may be closed already.
  virtual void close(ConnectionId connection) = 0;

  // --- Site syncs.
  // Takes a snapshot with the site state, now or later, and sends it as SnapshotPiece messages.
  virtual void send_snapshot(ConnectionId connection) = 0;
  // After the last piece, the machine is stopped. The driver then installs the snapshot with adopt_state(), or keeps the
  // old dataset if that fails, and starts a new machine.
  virtual void receive_snapshot(ConnectionId connection, std::string_view piece, bool last) = 0;
};

}  // namespace holdfast::node::sites
