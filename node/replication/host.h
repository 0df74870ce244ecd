// What replication needs from its node: to run the primary's commands, load a payload and take a snapshot.
//
// Implemented by the node's wiring (node/io) and by a fake in tests. Executor thread only. Each `done` is called from
// the event loop, never from inside the call that received it.
#pragma once

#include <expected>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "common/base/result.h"
#include "common/quorum/history.h"
#include "node/replication/full_sync_host.h"
#include "node/replication/role_environment.h"
#include "node/types/required_features.h"

namespace holdfast::node {

class ReplicationHost : public FullSyncHost, public RoleHost {
 public:
  // Reports the socket that carries the primary's stream.
  virtual void primary_connected(int descriptor) { (void)descriptor; }
  // Executes one command of the primary's stream, SELECT, MULTI and EXEC included. `argv` is valid during the call.
  // Drops the reply. Feeds the append-only file as for any write; the replication sink ignores the command, because the
  // primary's own bytes are forwarded. Fails, without having executed it, if the stream cannot go on here: the command
  // leads to a database that this node does not have.
  virtual Result<> execute_from_primary(std::span<const std::string_view> argv) = 0;
  virtual void set_replay_dialect(CommandDialect dialect) = 0;  // for the commands that follow
  virtual RequiredFeatures required_features() const = 0;       // of the dataset
  // Prefetches what the first commands in this part of the stream will touch, and returns their number. It is only a hint.
  virtual size_t prefetch_stream(std::string_view) { return 0; }
  // Passes on what the primary's stream says about its open slots (ReplicationLog::feed_open_slots).
  virtual void read_open_slots(std::string_view text) { (void)text; }
  // Returns whether CLIENT PAUSE holds up the primary's stream. Received bytes then wait for
  // RoleDriver::pause_ended().
  virtual bool stream_paused() const { return false; }
  // Begins what has waited for the end of in_command(), during which nothing from the primary may be processed.
  virtual void command_ended() {}
  // Reports the ping that a primary with replicas sends every repl-ping-replica-period.
  virtual void replicas_pinged() {}
  // Returns the stream offset up to which the append-only file is on disk; empty if the file is off.
  virtual std::optional<int64_t> synced_offset() const { return std::nullopt; }

  struct LoadedPayload {
    int stream_db = 0;                                // repl-stream-db of the file; 0 if it has none
    CommandDialect dialect = CommandDialect::common;  // of its writer
  };
  // Replaces the data set with this RDB file, after checking its magic, version and CRC64 (if present). After an error
  // with `data_lost` false, the old data set is still there. Meanwhile clients get -LOADING, or are served from the old
  // data set if that is enabled and is an earlier state of the `same_history`.
  struct LoadError {
    std::string text;
    bool data_lost = false;
    bool refused = false;  // the payload has no keys, but this node has
  };
  struct LoadTerms {
    bool same_history = false;    // the payload continues the history of the present data set
    bool only_with_keys = false;  // refuse a payload without keys if the data set has some
    History present;              // If the payload is missing any of these writes, the dataset is kept in a file first.
    HistoryPosition payload;      // Its header may add the previous replication ID.
    History source = {};          // This has all earlier IDs, if the primary has told them.
    std::function<void(uint64_t bytes)> loaded_up_to = {};  // reports progress: bytes before this are not read again
  };
  virtual void load_payload(const std::string& path, LoadTerms terms,
                            std::function<void(std::expected<LoadedPayload, LoadError>)> done) = 0;
  // Gives up load_payload() if the old data set is still whole and in use, because the payload waits or is being
  // checked; `done` may still be called. Returns false if it is too late: clients get -LOADING then.
  virtual bool abandon_load() = 0;

  // Makes the file of a loaded payload the AOF's base, or else the node's RDB file if `as_rdb_file` allows it. `file` is empty
  // if the payload was received in memory. Call it once the stream has the payload's position, and remove the file afterwards.
  virtual void keep_payload(const std::string& file, bool as_rdb_file) { (void)file, (void)as_rdb_file; }
};

}  // namespace holdfast::node
