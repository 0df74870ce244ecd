// The node's role, as commands see and change it. RoleMachine implements this. Executor thread only.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "node/replication/replication.h"
#include "node/replication/write_status.h"

namespace holdfast::node {

class RoleControl {
 public:
  virtual ~RoleControl() = default;

  // Outside strict mode, an unconfirmed node is "recovering". It may follow a replica meanwhile, so is_replica() is
  // true, but report() and INFO call it a primary, and clients get -LOADING.
  virtual bool is_replica() const = 0;
  virtual bool recovering() const { return false; }
  virtual bool needs_pong() const { return false; }  // whether PING must succeed even so, for a replica's sake
  virtual bool link_up() const = 0;                  // this replica's link carries the primary's live stream
  virtual Endpoint primary() const = 0;
  virtual RoleReport report() const = 0;
  // Returns the obstacles to writes that follow from the role, the replicas and strict mode.
  virtual WriteStatus write_status(Instant now) = 0;

  // REPLICAOF. The role has changed when these return. Both fail while a full sync is replacing the dataset.
  virtual Result<std::string> replicaof(std::string_view host, uint16_t port) = 0;  // returns the status to reply
  virtual Result<> replicaof_no_one() = 0;
  // FAILOVER. `arguments` follow the command's name.
  virtual Result<> failover(std::span<const std::string_view> arguments) = 0;
  virtual bool failing_over() const = 0;
  // Sentinels send SLAVEOF with more arguments than Redis knows (group_order.h, node/strict/sentinel_order.h).
  virtual bool takes_order(std::span<const std::string_view> argv) const = 0;
  virtual ProtocolReply obey(std::span<const std::string_view> argv) = 0;
  // Reports FLUSHALL or FLUSHDB, so that recovery after a crash does not bring the keys back from a replica.
  virtual void flushed(bool /*all_databases*/) {}
  // Reports that a primary has replaced its dataset with a backup. This begins a branch, and all replicas resync.
  virtual void data_replaced() {}
  // Returns false if other sites may have writes from this replication ID that this primary is missing.
  virtual bool has_sent_writes_of(const RunId& /*id*/) const { return true; }

  // --- For a shutdown.
  // Returns the sentinels that watch this node, with those on this machine last.
  virtual std::vector<RunId> watching_sentinels() const { return {}; }
  // Returns whether a sentinel has confirmed that this node follows its former replica, after FAILOVER.
  virtual bool handover_confirmed() const { return false; }
  // Reports that the process is about to exit, so that it is not promoted.
  virtual void set_leaving(bool /*leaving*/) {}
  // Reports that the AOF on disk has the whole dataset. No write may follow before set_leaving(false).
  virtual void durable_before_exit() {}
};

}  // namespace holdfast::node
