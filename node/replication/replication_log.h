// This node's replication history: its ids, its offsets (counted as Redis counts them) and the stream behind them.
//
// A primary encodes the effects of its commands into the stream (it is an EffectSink). A replica appends its primary's
// bytes after applying them, so offset() is both what it forwards and what it acknowledges.
//
// `id` names the history that the data set follows. `id2` names the previous history, valid up to `second_offset`
// (exclusive, as Redis prints it). Attached replicas are not told when `id` changes: the caller must disconnect them,
// so that they learn it by PSYNC.
//
// The stream starts when the first replica asks for it (active()). Until then feed() costs nothing and the offset
// stands still. Pure: no clock, no I/O. Executor thread only.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <initializer_list>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "common/base/run_id.h"
#include "common/quorum/history.h"
#include "common/resp/gathered_text.h"
#include "common/time/clock.h"
#include "node/keyspace/effect_sink.h"
#include "node/replication/dialect_timeline.h"
#include "node/replication/stream_backlog.h"
#include "node/replication/stream_content.h"

namespace holdfast::node {

inline constexpr std::string_view kGetackSynced = "FACK";  // the last word of a REPLCONF GETACK for WAITAOF

// Cluster mode: the capability of a replica that reads open slots, and the option of REPLCONF GETACK that carries them.
inline constexpr std::string_view kOpenSlotsWord = "open-slots";
// The capability of a replica that reproduces the reads in the receipts of proxy links. Only primaries of 0.6.0 check it.
inline constexpr std::string_view kProxyReadsWord = "proxy-reads";
// The capability of a replica that has JSON documents and Bloom filters, and reads the dialects in the reply to PSYNC.
inline constexpr std::string_view kModuleTypesWord = "json-bloom";
// The capability of a replica that reads the records of replicated users and options.
inline constexpr std::string_view kSettingsWord = "settings";

class ReplicationLog final : public EffectSink {
 public:
  ReplicationLog(const RunId& id, uint64_t backlog_bytes);

  const RunId& id() const { return id_; }
  const RunId& id2() const { return id2_; }
  int64_t offset() const { return active_ ? stream_.end() : offset_; }
  int64_t second_offset() const { return second_offset_; }  // -1: none
  // Returns the previous replication ID and the last offset that this one shares with it. The ID is zero if there is none.
  HistoryPosition former() const { return {id2_, id2_.is_zero() ? 0 : second_offset_ - 1}; }
  History history() const;
  // Returns what another dataset must descend from to have all of this node's data. history() is what the node is sure
  // to have, which is less if a replica has lost its position.
  History data_history() const;
  bool active() const { return active_; }
  bool is_replica() const { return replica_; }
  StreamBacklog& stream() { return stream_; }
  const StreamBacklog& stream() const { return stream_; }
  void set_backlog_size(uint64_t bytes) { stream_.set_history(bytes); }
  DialectTimeline& dialects() { return dialects_; }
  const DialectTimeline& dialects() const { return dialects_; }
  CommandDialect dialect() const { return dialects_.at(offset()); }  // of the next command
  bool has_module_write() const { return has_module_write_; }        // of a JSON document or a Bloom filter

  // --- The stream of a primary. A replica drops what it is fed.
  void feed(const Effect& effect) override;
  bool listening() const override { return active_ && !replica_ && !still_; }
  void feed_ping();
  // Sends a ping with an argument, which nothing waits for. Returns false if the offset must not move now.
  bool feed_ping(std::string_view argument);
  // Asks all replicas for their offsets. `synced` also asks them to get what they have onto their disks and to report
  // when it is there; the request's last word says so, and Redis ignores that word.
  void feed_getack(bool synced);
  // Strict mode: begins an epoch, or repeats its marker. `committed`: the offset up to which enough copies have the data.
  void feed_marker(uint64_t epoch, int64_t committed);
  // Strict mode: tells the replicas who the voters are. Redis and Valkey ignore the argument.
  void feed_voters(std::string_view argument) { feed_question({"REPLCONF", "GETACK", argument}); }
  // Cluster mode: passes on a change of the open slots. It follows the arguments of a REPLCONF GETACK, where Redis
  // and Valkey ignore it.
  void feed_open_slots(std::string_view text);
  void set_quiet(bool quiet) { quiet_ = quiet; }  // sends no pings, so that the offset stands still
  // Drops whatever is fed, so that the offset stays where it is. Nothing may be written meanwhile: this is for messages.
  void set_still(bool still) { still_ = still; }
  int64_t written() const { return written_; }  // the offset behind the last write
  void select_again() { selected_db_ = -1; }    // writes SELECT before the next command (a snapshot was cut here)
  int selected_db() const { return selected_db_; }
  // Sets the callback by which the driver wakes the replicas at the end of its turn. Appends call it once until
  // rearm().
  void set_wake(std::function<void()> wake) { wake_ = std::move(wake); }
  void rearm() { awake_ = false; }

  // --- The stream of a replica: the primary's bytes, after they were applied.
  void forward(std::string_view bytes, StreamContent content = StreamContent::write);
  // Notes that the next command or transaction writes a JSON document or a Bloom filter.
  void note_module_write() { has_module_write_ = true; }

  // Starts the stream for the first replica. A primary without a stream has no past to continue from, so its history
  // gets a new id.
  void activate(const RunId& fresh_id);
  // Ends the stream, and with it the history's id, after repl-backlog-ttl without a replica.
  void deactivate(const RunId& fresh_id);
  // Proxy links need the stream even without a replica.
  void set_needed(bool needed) { needed_ = needed; }
  bool needed() const { return needed_; }

  // Continues the history under a new id only: a replica that asks to continue the old one gets a full resync.
  void change_id(const RunId& fresh_id);

  // Begins a branch after the last one of `old`, at an offset past `past`, for data that has replaced the old data. No
  // replica can continue to it, so disconnect them.
  void supersede(const RunId& fresh_id, const History& old, int64_t past);
  // Has the present branch take the place of the last one of `old`, although the data may have less than that had.
  void overrule(const History& old);
  void inherit(const History& known) { history_.inherit(known); }  // learns the branches before those that it has
  void served(Millis time);                                        // adds to the serving time of the newest branch

  // --- Changes of role.
  // REPLICAOF NO ONE: the old id becomes id2. Disconnect the replicas.
  void become_primary(const RunId& fresh_id);
  // REPLICAOF host port: this node will offer to continue the history that it wrote as a primary.
  void become_replica();
  // Returns where to continue from; empty if there is no history to continue.
  std::optional<HistoryPosition> resume_position() const;
  // Applies +CONTINUE. Returns true if the id changed: disconnect the replicas.
  [[nodiscard]] bool continued_as(const std::optional<RunId>& id);
  // Call before the data set is replaced: nothing can be continued from then on. Disconnect the replicas first.
  void forget_history();
  // Takes over the position of a full resync that was loaded.
  void adopt(const HistoryPosition& position);

  // --- After a restart, with the position that the files give.
  void restore_as_replica(const HistoryPosition& position, CommandDialect dialect = CommandDialect::common);
  // For a replica whose files do not tell the offset: history() will name the replication ID, but it cannot be continued.
  void restore_part_of(const RunId& history);
  // Continues under a new id, because the tail of the old history may be lost.
  void restore_as_primary(const HistoryPosition& position, const RunId& fresh_id);
  const std::optional<HistoryPosition>& loaded_position() const { return loaded_position_; }
  // Notes that the loaded stream had only pings and messages after this offset.
  void rewind_last_write(int64_t offset) { changed_ = std::min(changed_, offset); }
  // The files name this history, but not where in it they end, as after a crash with an append-only file: it cannot be
  // continued. INFO tells it, so that a sentinel knows whose data this is.
  void note_loaded(const RunId& id) { loaded_id_ = id; }
  const std::optional<RunId>& loaded_id() const { return loaded_id_; }  // nothing: none, or its data was replaced

 private:
  void feed_question(std::initializer_list<std::string_view> argv);
  void append(std::string_view bytes);
  void wake();
  void start_stream(int64_t position);
  void begin_branch(const RunId& id, bool supersedes);

  RunId id_;
  RunId id2_;
  std::optional<RunId> loaded_id_;
  int64_t second_offset_ = -1;
  int64_t offset_ = 0;   // while not active
  int64_t written_ = 0;  // the offset after the last write or message
  int64_t changed_ = 0;  // the offset after the last write
  History history_;      // without its offsets
  std::optional<HistoryPosition> loaded_position_;
  DialectTimeline dialects_;
  bool has_module_write_ = false;
  bool active_ = false;
  bool replica_ = false;
  bool has_history_ = false;  // as a replica: the data set is a prefix of history id_ at offset()
  bool needed_ = false;
  bool quiet_ = false;
  bool still_ = false;
  int selected_db_ = -1;
  StreamClassifier classifier_;
  StreamBacklog stream_;
  resp::GatheredText scratch_;
  std::function<void()> wake_;
  bool awake_ = false;
};

}  // namespace holdfast::node
