// The replication protocol and the stream, as commands see them. The role is in node/role/role_control.h, and WAIT is
// in acknowledgements.h. RoleDriver implements this. Executor thread only.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/endpoint.h"
#include "common/base/result.h"
#include "common/base/run_id.h"
#include "common/quorum/history.h"
#include "common/time/clock.h"
#include "node/keyspace/aof_offset.h"
#include "node/keyspace/command_dialect.h"
#include "node/replication/config.h"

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
  uint16_t plain_port = 0;        // 0: none besides `port`
  std::string_view state;         // "wait_bgsave" "send_bulk" "online"
  int64_t offset = 0;             // last acknowledged
  int64_t lag_s = 0;              // seconds since the last acknowledgement
  bool may_have_skipped = false;  // it may have acknowledged JSON or Bloom filter writes without applying them
  bool reads_settings = false;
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

// What a command handler must still send. `none`: nothing, because the command has no reply (REPLCONF ACK) or because
// the connection is now a replica's and replication writes to it.
struct ProtocolReply {
  enum class Kind : uint8_t { none, status, error };
  Kind kind = Kind::none;
  std::string text;  // status without '+', error with its code and without '-'

  static ProtocolReply status(std::string text) { return {Kind::status, std::move(text)}; }
  static ProtocolReply error(std::string text) { return {Kind::error, std::move(text)}; }
};

class Replication {
 public:
  virtual ~Replication() = default;

  // --- The protocol. `argv` includes the command's name, and the caller has checked the arity.
  virtual ProtocolReply replconf(server::Session& session, std::span<const std::string_view> argv) = 0;
  virtual ProtocolReply psync(server::Session& session, std::span<const std::string_view> argv) = 0;  // also SYNC
  virtual bool is_attached_replica(const server::Session& session) const = 0;
  // Reports a PUBLISH to __sentinel__:hello, from which a primary learns its sentinels and whether it was replaced.
  virtual void heard_hello(server::Session& session, std::string_view message) = 0;
  virtual void session_closed(server::Session& session) = 0;  // call for every session; cheap for ordinary clients
  // CLIENT KILL TYPE master: drops the link, which reconnects immediately. Returns false if there is no link.
  virtual bool kill_primary_link() = 0;
  // Reports that a command of the primary has failed on this replica, whose data differs from then on.
  virtual void command_not_applied(std::string_view name, std::string_view error) = 0;
  // Makes this replica discard its position and sync fully, once the primary's current command has returned.
  virtual void request_full_sync(std::string_view /*reason*/) {}

  // --- The stream.
  virtual int64_t offset() const = 0;  // master_repl_offset
  // The position that an RDB file stores as repl-stream-db, repl-id and repl-offset.
  struct SavedPosition {
    RunId id;
    int64_t offset = 0;
    int stream_db = 0;                                // -1: not known
    HistoryPosition former = {};                      // the previous history, in a full sync
    CommandDialect dialect = CommandDialect::common;  // of the stream from this offset on
  };
  virtual std::optional<SavedPosition> saved_position() const = 0;  // empty until the first replica
  virtual void change_id() = 0;                                     // DEBUG CHANGE-REPL-ID
  // Reports the offset up to which the AOF is on disk; empty if the AOF is off.
  virtual void aof_synced(std::optional<AofOffset> offset) = 0;

  virtual std::string info() const = 0;  // the lines of INFO replication, each with CRLF, without the heading
  virtual ReplicationStats stats() const = 0;
  virtual void reset_stats() = 0;  // CONFIG RESETSTAT
  virtual ReplicationMemory memory() const = 0;
};

}  // namespace holdfast::node
