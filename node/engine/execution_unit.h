// The only way to run requests, whatever their source: a client, the primary, the AOF, a blocked client that is woken,
// EXEC or a script.
//
// The AOF and the replicas get all effects of a unit or none. A unit begins by setting the time that decides, until its
// end, whether a key is expired. It closes in its destructor: it flushes the effects (as one transaction if there are
// several), records the offsets of the client's writes, sends invalidations and serves blocked clients.
//
//   ExecutionUnit unit(node, request);
//   unit.run(request);
//
// EXEC and scripts open a nested unit, which only runs requests; the outermost unit opens and closes. Until it closes,
// no snapshot begins, no effects are flushed, no keys are evicted or expired, no blocked client is served, and the
// keyspace's time does not advance. That also holds for requests of other clients that are served during a long script
// (Server::serve_meanwhile). running_script.h is the example to follow.
//
// Executor thread only.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string_view>

#include "node/engine/blocking.h"
#include "node/engine/local_expiries.h"
#include "node/engine/monitors.h"
#include "node/engine/node.h"
#include "node/tracking/invalidations.h"

namespace holdfast::node {

class ExecutionUnit {
 public:
  // Opens the outermost unit for a request. `unhindered`: Admission::unhindered() has returned true, so the special cases
  // need no second check.
  ExecutionUnit(Node& node, const Request& request, bool unhindered = false)
      : node_(node), request_(request), container_(nullptr) {
    if (unhindered) {
      open_keyspace(node, ExpiryMode::remove, false);
      return;
    }
    const bool from_aof = request.origin == Origin::log;
    if (from_aof) node.effects().set_enabled(false);
    // An AOF that is loaded inside EXEC (DEBUG LOADAOF) has its own rules for expired keys.
    if (!node.effects().held() || from_aof) open_keyspace(node, request.origin);
  }
  // Opens a nested unit for the requests that EXEC or a script runs.
  explicit ExecutionUnit(Call& container) : node_(container.node), request_(container.request), container_(&container) {
    node_.effects().hold();
    // MONITOR shows a script before its commands, but EXEC after them.
    if (!container.command.spec->has(command::kRunsTransaction)) node_.monitors().feed(container);
  }
  [[gnu::always_inline]] ~ExecutionUnit() {
    if (container_ != nullptr) {
      node_.effects().release();
      return;
    }
    if (request_.origin == Origin::log) node_.effects().set_enabled(true);
    close();
  }
  ExecutionUnit(const ExecutionUnit&) = delete;
  ExecutionUnit& operator=(const ExecutionUnit&) = delete;

  // Runs a request and writes the reply to its session. `woken_by` is the key that has woken a blocked client. Returns
  // false if the client is blocked now, or still is, and has no reply.
  bool run(const Request& request, const std::string_view* woken_by = nullptr);

  // Returns whether run() has returned false because the request must be handed over again when there is room for it.
  bool awaits_room() const { return awaits_room_; }

  // Returns what the replies so far depend on, as an offset of the reply gate; UINT64_MAX: all that was changed.
  uint64_t reply_dependence() const { return reply_dependence_; }
  // Returns the same for the reply of a command that changes nothing.
  static uint64_t dependence_of(const Node& node, const Request& request);

  // In strict mode, makes a client's reply wait until the voters have confirmed that this node is still the primary. A
  // command that may write needs this when it changes nothing. Returns whether the reply waits.
  static bool confirm_primary(Node& node);

  // Sets the keyspace's time to the server's, and how commands of this origin treat expired keys. (A unit does this by
  // itself.)
  static void open_keyspace(Node& node, Origin origin);

 private:
  static void open_keyspace(Node& node, ExpiryMode mode, bool client_of_replica) {
    node.local_expiries().set_client_writes(client_of_replica);
    node.keys().begin(node.clock().wall_at(node.server().now()), mode);
  }
  // Records what a client that tracks keys has read.
  void note_tracked(const Call& call);
  void finish_unchanged(const Call& call);
  bool finish_large_reply(Call& call, size_t reply_begin);
  void note_dependence(const Call& call);
  uint64_t dependence(const Call& call) const;

  // Does nothing for a request that is served while another unit is running.
  void close() {
    node_.effects().flush(wrap_);
    if (changed_ && request_.origin == Origin::client) node_.note_write(request_.session);
    if (node_.invalidations().any() && !node_.effects().held()) [[unlikely]]
      node_.invalidations().tell();
    node_.blocking().serve();
  }

  Node& node_;
  const Request& request_;  // that the unit was opened for
  Call* const container_;   // null: not inside of another unit
  bool changed_ = false;    // the data, by the last command
  bool awaits_room_ = false;
  Effects::Wrap wrap_ = Effects::Wrap::transaction;
  uint64_t reply_dependence_ = 0;
};

}  // namespace holdfast::node
