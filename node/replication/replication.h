// The interface of replication for commands: REPLICAOF, ROLE, WAIT, INFO, REPLCONF, PSYNC and SYNC are thin wrappers
// around it.
//
// node/commands depends on this interface only; node/io implements it (role_driver.h). Executor thread only. No
// call blocks or re-enters the command that called it: callbacks run later, from the event loop.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/endpoint.h"
#include "common/base/result.h"
#include "common/base/run_id.h"
#include "common/time/clock.h"
#include "node/keyspace/effect_sink.h"
#include "node/replication/config.h"
#include "node/replication/lineage.h"
#include "node/replication/write_status.h"

namespace holdfast::server {
class Session;  // passed through by reference only
}

namespace holdfast::node {

// The state of a replica's link to its primary, in ROLE's words.
enum class LinkState : uint8_t { none, connect, connecting, handshake, sync, connected };
std::string_view link_state_name(LinkState state);  // "none" "connect" "connecting" "handshake" "sync" "connected"

// One attached replica, as INFO lists it. ROLE lists only those that are online.
struct ReplicaRow {
  std::string ip;
  uint16_t port = 0;
  uint16_t plain_port = 0;  // 0: none besides `port`
  std::string_view state;   // "wait_bgsave" "send_bulk" "online"
  int64_t offset = 0;       // last acknowledged
  int64_t lag_s = 0;        // seconds since the last acknowledgement
};

// ROLE: a primary answers ["master", offset, [[ip, port, offset]...]], a replica ["slave", host, port, state, offset].
struct RoleReport {
  bool replica = false;
  int64_t offset = 0;                // -1 for a replica that has no history yet
  std::vector<ReplicaRow> replicas;  // including those that are still syncing
  Endpoint primary;
  LinkState link = LinkState::none;
};

struct ReplicationStats {
  uint64_t sync_full = 0;
  uint64_t sync_partial_ok = 0;
  uint64_t sync_partial_err = 0;
  uint64_t net_repl_input_bytes = 0;
  uint64_t net_repl_output_bytes = 0;
};

struct ReplicationMemory {
  uint64_t backlog_size = 0;   // repl-backlog-size
  uint64_t stream_bytes = 0;   // in the stream's chunks: the history, and what replicas still need of it
  bool attached = false;       // there are replicas; without any, nothing is held for them
  uint64_t payload_bytes = 0;  // held for a full resync that is streamed
  uint64_t beyond_backlog() const {
    return payload_bytes + (attached && stream_bytes > backlog_size ? stream_bytes - backlog_size : 0);
  }
  uint64_t backlog() const { return payload_bytes + stream_bytes - beyond_backlog(); }
};

// What a client in WAIT or WAITAOF waits for.
struct AckTarget {
  int64_t offset = 0;  // of the stream, to be acknowledged by `replicas` replicas
  size_t replicas = 0;
  bool synced = false;      // also on disk, in the replicas' own append-only files
  uint64_t log_offset = 0;  // of this node's append-only file, to be on disk; 0: not required
};

// What a command handler must still send. `none`: nothing, because the command has no reply (REPLCONF ACK) or because
// the connection is now a replica's and replication writes to it.
struct ProtocolReply {
  enum class Kind : uint8_t { none, status, error };
  Kind kind = Kind::none;
  std::string text;  // status without '+', error with its code and without '-'
};

class Replication {
 public:
  using WaitToken = uint64_t;  // 0: no wait

  virtual ~Replication() = default;

  virtual void configure(const ReplicationConfig& config) = 0;

  // The role, for dispatch: read-only check, stale-data policy, expiry rules.
  virtual bool is_replica() const = 0;
  virtual bool link_up() const = 0;  // this replica's link to its primary carries the live stream
  virtual Endpoint primary() const = 0;
  // Returns whether this primary, restarted after a crash, still takes back from its replicas what its files lack.
  // Until then it follows them: is_replica() is true, but role() and info() call it a primary, and clients get -LOADING.
  virtual bool recovering() const { return false; }

  // REPLICAOF host port. Returns the status to answer: "OK", or "OK Already connected to specified master". Either call
  // has changed the role when it returns; both fail while a received payload replaces the data set.
  virtual Result<std::string> replicaof(std::string_view host, uint16_t port) = 0;
  virtual Result<> replicaof_no_one() = 0;

  // FAILOVER. `arguments` follow the command's name. REPLICAOF is refused while a failover is under way.
  virtual Result<> failover(std::span<const std::string_view> arguments) = 0;
  virtual bool failing_over() const = 0;

  // Strict mode (docs/internals/strict-mode.md), in which sentinels send SLAVEOF with more arguments than Redis knows.
  // takes_order() returns whether it may have so many words now, its name included; obey() carries the order out.
  virtual bool takes_order(size_t words) const {
    (void)words;
    return false;
  }
  virtual ProtocolReply obey(std::span<const std::string_view> argv) {
    (void)argv;
    return {};
  }
  // Returns the obstacles to writes that follow from the role, the replicas and strict mode.
  virtual WriteStatus write_status(Instant now) = 0;

  virtual RoleReport role() const = 0;
  virtual std::string info() const = 0;  // the lines of INFO replication, each with CRLF, without the heading
  virtual ReplicationStats stats() const = 0;
  virtual void reset_stats() = 0;  // CONFIG RESETSTAT
  virtual ReplicationMemory memory() const = 0;

  // FLUSHALL is being executed: data of before it must not come back from anybody.
  virtual void flushed_all() {}

  // Returns the sink for effects. A replica's sink drops them: the primary's own bytes are forwarded instead.
  virtual EffectSink& sink() = 0;
  virtual int64_t offset() const = 0;  // master_repl_offset; WAIT needs its value after the client's last write
  virtual RunId replication_id() const = 0;
  // Notes that a command of the primary has failed on this replica, whose data differs from then on.
  virtual void command_not_applied(std::string_view name, std::string_view error) {
    (void)name;
    (void)error;
  }
  // DEBUG CHANGE-REPL-ID: continues the history under a new, unique id.
  virtual void change_id() = 0;
  // The position that a save writes into its aux fields (repl-stream-db, repl-id, repl-offset); empty if there is no
  // history worth keeping.
  struct SavedPosition {
    RunId id;
    int64_t offset = 0;
    int stream_db = 0;            // -1: not known
    HistoryPosition former = {};  // the history before, in a payload for replicas (see lineage.h)
  };
  virtual std::optional<SavedPosition> saved_position() const = 0;

  // WAIT and WAITAOF. acked() returns how many online replicas have acknowledged at least `offset`, acked_synced() how
  // many report that it is on their disks. wait() asks the replicas for their offsets at once. It calls `done` with the
  // count when the whole target is reached, when `timeout` passes (empty: never), or when the append-only file that it
  // waits for is switched off. A change of role ends all waits with `nullopt`; the answer is then
  // "UNBLOCKED force unblock from blocking operation, instance state changed (master -> replica?)".
  virtual size_t acked(int64_t offset) const = 0;
  virtual size_t acked_synced(int64_t offset) const = 0;
  // Returns whether WAIT asks the replicas in any case: in strict mode their answers prove that this is still the primary.
  virtual bool asks_anew() const { return false; }
  virtual WaitToken wait(const AckTarget& target, std::optional<Millis> timeout,
                         std::function<void(std::optional<size_t>)> done) = 0;
  virtual void cancel_wait(WaitToken token) = 0;  // the client disconnected; `done` is not called

  // Reports the offset up to which the append-only file is on disk; empty if the file is off.
  virtual void aof_synced(std::optional<uint64_t> offset) = 0;

  // The replicas' side of the protocol. `argv` includes the command's name. The caller must have checked the arity.
  virtual ProtocolReply replconf(server::Session& session, std::span<const std::string_view> argv) = 0;
  virtual ProtocolReply psync(server::Session& session, std::span<const std::string_view> argv) = 0;  // also SYNC
  virtual bool is_attached_replica(const server::Session& session) const = 0;
  virtual void session_closed(server::Session& session) = 0;  // call for every session; cheap for ordinary clients

  // Processes this client's PUBLISH __sentinel__:hello, from which a primary learns which sentinels watch it and
  // whether it has been replaced.
  virtual void heard_hello(const server::Session& session, std::string_view message) = 0;

  // For a shutdown. Returns the sentinels that watch this node, those on this machine last.
  virtual std::vector<RunId> watching_sentinels() const { return {}; }
  // Returns whether REPLICAOF has confirmed that this node follows its former replica, after FAILOVER.
  virtual bool handover_confirmed() const { return false; }
  // Says that the process is about to end, so that nobody has it take over.
  virtual void set_leaving(bool leaving) { (void)leaving; }

  // CLIENT KILL TYPE master: drops the link, which reconnects at once. Returns false if there is no link.
  virtual bool kill_primary_link() = 0;
};

}  // namespace holdfast::node
