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
#include <vector>

#include "common/base/result.h"
#include "node/replication/full_sync_host.h"
#include "node/replication/lineage.h"
#include "node/replication/replication.h"

namespace holdfast::node {

class ReplicationHost : public FullSyncHost {
 public:
  // --- As a replica.
  // Begins a new stream from the primary, with this database selected and no transaction open.
  virtual void begin_primary_stream(int db) = 0;
  // Reports the socket that carries the primary's stream.
  virtual void primary_connected(int descriptor) { (void)descriptor; }
  // Executes one command of the primary's stream, SELECT, MULTI and EXEC included. `argv` is valid during the call.
  // Drops the reply. Feeds the append-only file as for any write; the replication sink ignores the command, because the
  // primary's own bytes are forwarded. Fails, without having executed it, if the stream cannot go on here: the command
  // leads to a database that this node does not have.
  virtual Result<> execute_from_primary(std::span<const std::string_view> argv) = 0;
  // Returns whether CLIENT PAUSE holds up the primary's stream. Received bytes then wait for
  // RoleDriver::pause_ended().
  virtual bool stream_paused() const { return false; }
  // Returns whether a command that has not ended lets the event loop go on: a long script, DEBUG RELOAD. Nothing from the
  // primary may be processed until pause_ended().
  virtual bool in_command() const { return false; }
  // Begins what has waited for the command's end.
  virtual void command_ended() {}
  // Returns the database that the primary's stream has selected.
  virtual int primary_stream_db() const = 0;
  // Returns the stream offset up to which the append-only file is on disk; empty if the file is off.
  virtual std::optional<int64_t> synced_offset() const { return std::nullopt; }
  // Syncs the append-only file now, because the primary waits for it. Does nothing if the fsync policy never syncs.
  virtual void sync_log_soon() {}

  struct LoadedPayload {
    int stream_db = 0;  // repl-stream-db of the file; 0 if it has none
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
    Lineage present;              // of the data set; one with writes that the payload lacks is kept in a file first
    HistoryPosition payload;      // the payload's own lineage begins here, and may say more in its header
    std::function<void(uint64_t bytes)> loaded_up_to = {};  // reports progress: bytes before this are not read again
  };
  virtual void load_payload(const std::string& path, LoadTerms terms,
                            std::function<void(std::expected<LoadedPayload, LoadError>)> done) = 0;
  // Gives up load_payload() if the old data set is still whole and in use, because the payload waits or is being
  // checked; `done` may still be called. Returns false if it is too late: clients get -LOADING then.
  virtual bool abandon_load() = 0;

  // Returns whether a loaded payload may replace the node's own dump; false if another node writes that file.
  virtual bool may_keep_payload() { return true; }
  // Makes the file of a loaded payload the node's dump, unless a newer one is written meanwhile. Removes its name at once.
  // Saves the data set instead if the file is of another format than the node's dumps, or has keys that it left out.
  virtual void keep_payload(const std::string& file, const std::string& dump) { (void)file, (void)dump; }
  virtual void payload_not_kept() {}  // the node's dump is as it was before the load

  // --- As a primary: also FullSyncHost.
  // Disconnects the clients that have executed but unanswered writes. Returns their number.
  virtual size_t disown_writes() { return 0; }

  // FAILOVER: pauses writes, independently of all other pauses.
  virtual void pause_writes(bool on) = 0;

  // Strict mode. Keeps the data set from changing by itself, and clients that write waiting as long as
  // the WriteStatus says so. With `on` again, those that wait are looked at anew.
  virtual void freeze_data(bool on) { (void)on; }
  // Returns up to where an append-only file that has all of the data has the stream on disk; nothing: there is no such file.
  virtual std::optional<int64_t> durable_replication_offset() const { return std::nullopt; }
  // Has replies to writes wait until the file has them on disk, whatever appendfsync says.
  virtual void sync_each_write(bool on) { (void)on; }
  // Has replies to clients wait until enough copies have what they depend on, which at first is all of the data. Without
  // `on`, those that wait leave.
  virtual void wait_for_copies(bool on) { (void)on; }
  // Enough copies have the stream up to here.
  virtual void copies_have(int64_t offset) { (void)offset; }
  // Returns whether the reply to any client waits.
  virtual bool clients_wait() { return false; }
  // Disconnects the clients whose replies wait, and returns their number: nobody can tell them the outcome.
  virtual size_t disconnect_waiting() { return 0; }
  // Publishes a message to the sentinels that watch this node.
  virtual void tell_sentinels(const std::string& message) { (void)message; }

  // --- Both.
  virtual void role_changed(bool replica) = 0;  // updates the log's role letter, blocked clients and the expiry mode
  // Notes the primary that this node follows, if any, for CONFIG GET and CONFIG REWRITE.
  virtual void primary_changed(const std::optional<Endpoint>& primary) { (void)primary; }
  // Writes the new replication identity to the append-only file's `#` lines, so that a restart finds it.
  virtual void identity_changed(const Replication::SavedPosition& position) = 0;
};

}  // namespace holdfast::node
