// Persistence of the node: dumps (SAVE, BGSAVE, save points) and the append-only file. SnapshotRunner carries out what this
// has written in the background. Implements PersistenceControl for the commands.
//
// Executor thread only. load() runs before the event loop does; tick() a few times a second from then on.
#pragma once

#include <boost/asio/io_context.hpp>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "common/fs/file_system.h"
#include "common/time/clock.h"
#include "node/engine/node.h"
#include "node/engine/persistence_control.h"
#include "node/io/persistence/dataset_loader.h"
#include "node/io/persistence/file_claims.h"
#include "node/io/persistence/foreign_rdb.h"
#include "node/io/persistence/key_delay.h"
#include "node/io/persistence/snapshot_runner.h"
#include "node/io/persistence/sync_rdb_installer.h"
#include "node/options/node_options.h"
#include "node/persistence/append_only_file.h"
#include "node/persistence/kept_data.h"
#include "node/persistence/save_policy.h"

namespace holdfast::node {

class PersistenceDriver final : public PersistenceControl {
 public:
  PersistenceDriver(boost::asio::io_context& io, FileSystem& fs, const Clock& clock, const NodeOptions& options);

  void attach(Node& node, SnapshotRunner& snapshots);

  // Claims the files that this node will write. Call at start, before reading or writing any of them. Without save
  // points, the dump is claimed when it is written. Fails if another node holds a file, and names that node, or if the
  // dump's name is a folder's.
  Result<> claim_first_files();
  // Claims the dump file. Must succeed before the dump is replaced.
  Result<> claim_rdb();
  // Claims the dump file, and keeps one that this node did not write.
  Result<> may_replace_dump();

  // Loads the append-only file if it is on, else the dump. Call at start. Answers clients (-LOADING) meanwhile. If it
  // fails, the process must exit.
  Result<> load();
  // Returns the replication position of the loaded data set.
  const std::optional<ReplicationPosition>& loaded_position() const { return loaded_position_; }
  // Returns the history that it is a part of, if its position there is not known.
  const std::optional<RunId>& loaded_history() const { return loaded_history_; }

  void tick();               // save points, rewrites that are due
  void flush_aof();          // to be called at the end of each turn of the event loop
  Result<> apply_options();  // after CONFIG SET appendonly, appendfsync, save ...
  // Saves if asked, and closes the log, before the process exits. Returns false if that failed and `force` is off. If
  // the log has no base of the present data, LastBase::write writes one, which takes as long as a save.
  enum class LastBase : uint8_t { write, leave };
  bool finish(bool save, bool force, LastBase last_base);
  // Returns whether finish() has saved all that it was to save: `force` lets it go on without.
  bool finished_whole() const { return finished_whole_; }
  // Returns whether all of the data is on disk after finish().
  bool all_on_disk() const { return all_on_disk_; }
  bool has_save_points() const { return !options_.save.empty(); }
  // Returns whether the end of the process saves unless told otherwise. A backup that somebody has put beside the log stays
  // in its place if the log has all the data.
  bool saves_at_end() const;
  // Removes a payload that cannot be the dump, and saves the data set in the background once nothing else is written.
  void save_instead_of(const std::string& payload) {
    (void)fs_.remove(payload);
    save_scheduled_ = true;
  }
  SyncRdbInstaller& rdb_installer() {
    foreign_.forget();  // it will replace the dump
    return installer_;
  }
  // Writes the data set into the folder of kept data, in the background, unless the file is there already. Ends any other
  // snapshot first. Calls `done` later, also after a failure, which it logs. `interrupted`: something ended the snapshot.
  void keep_data_set(const KeptData::Piece& piece, std::function<void(bool interrupted)> done);

  // --- PersistenceControl ---
  Result<> save() override;
  Result<std::string> background_save(bool schedule) override;
  Result<std::string> rewrite_aof() override;
  WallTime last_save() const override { return last_save_wall_; }
  void flushed_all() override;
  const std::optional<std::string>& write_refusal() const override { return refusal_; }
  std::string info() const override;
  void reset_stats() override;
  Result<> reload(const ReloadOptions& options) override;
  Result<> reload_aof() override;

  metrics::LatencyHistogram fsync_durations() const { return aof_.fsync_durations(); }

  // --- For replication ---
  // Starts the snapshot of a full resync, into a file or, if `path` is empty, into a descriptor.
  Result<> snapshot_for_replicas(const std::string& path, int descriptor, const ReplicationPosition& position,
                                 bool for_valkey, std::function<void(Result<>)> done);
  DatasetLoader& loader() { return loader_; }
  // Call before and after replacing the whole data set: stops the log, and restarts it with a base of the new data.
  void prepare_load();
  void resume_log();
  void note_identity(const ReplicationPosition& position);
  // Returns the replication offset up to which the log is on disk, or nullopt while the log is off.
  std::optional<int64_t> synced_stream_offset() const;

  // Returns the same if the log has all of the data, also at a primary; else nothing. For strict mode.
  std::optional<int64_t> whole_log_offset() const;
  // Has replies to writes wait for the disk, whatever appendfsync says.
  void sync_each_write(bool on);

  // --- Facts ---
  bool aof_enabled() const override { return log_connected_; }
  AofOffset aof_offset() const override { return log_connected_ ? aof_.appended_offset() : AofOffset{}; }
  AofOffset synced_offset() const override { return synced_; }
  void sync_aof_soon() override;
  uint64_t buffered_bytes() const override { return aof_.buffered_bytes() + snapshots_->held_bytes(); }
  uint64_t failures() const { return failures_; }

 private:
  // Appends effects to the log, which is written at the end of the turn.
  class LogSink final : public EffectSink {
   public:
    explicit LogSink(PersistenceDriver& driver) : driver_(driver) {}
    void feed(int db, std::span<const std::string_view> argv) override;

   private:
    PersistenceDriver& driver_;
  };

  Result<> claim_files();  // those that the options name now
  Result<> claim_aof();
  AppendOnlyFile::Options log_options() const;
  Result<bool> replay_log();  // returns false if there is no log
  Result<> load_log();
  void look_for_stranger_dump();
  KeptData::Piece dump_of_others() const;
  static KeptData::Piece with_foreign_keys(const std::string& name);
  void keep_second_name(const std::string& file, const KeptData::Piece& piece);
  Result<> keep_dump_of_others();
  Result<> load_dump_at_start();
  void note_stream_position();
  void log_is_synced();   // up to where it is durable
  void update_gating();   // after replies may have begun or ceased to wait for the log
  void connect_log();     // after the log was switched on or off
  void log_progressed();  // something became durable, or the log failed
  RdbHeader log_base_header() const;
  UseRules use_rules() const;
  Result<> start_rewrite();
  std::string dump_path() const;
  const DataSource& source() const;  // the data set for SAVE, slowed down by rdb-key-save-delay if set
  SnapshotRequest dump_request(std::optional<ReplicationPosition> position);
  std::optional<ReplicationPosition> current_position() const;
  Result<> write_dump(std::optional<ReplicationPosition> position);  // now
  Result<> start_background_save();
  void background_save_finished(const SnapshotResult& result, int64_t dirty_before);
  void saved(int64_t dirty_left);
  void update_refusal();

  boost::asio::io_context& io_;
  FileSystem& fs_;
  const Clock& clock_;
  const NodeOptions& options_;
  FileClaims claims_;
  KeptData kept_data_;
  Instant kept_data_seen_;
  DatasetLoader loader_;
  Node* node_ = nullptr;
  std::unique_ptr<SlowDataSource> slow_source_;
  SyncRdbInstaller installer_{fs_};
  SnapshotRunner* snapshots_ = nullptr;
  bool syncs_each_write_ = false;  // see sync_each_write(); aof_ is made with it
  AppendOnlyFile aof_;
  LogSink log_sink_{*this};
  bool log_connected_ = false;
  bool sync_wanted_ = false;  // at the end of this turn
  AofOffset synced_{};        // of the log
  // On a replica, and in strict mode: log offsets that are not yet on disk, each with the replication offset it corresponds to.
  std::deque<std::pair<AofOffset, int64_t>> stream_positions_;
  std::optional<int64_t> synced_stream_;
  bool log_failure_known_ = false;
  bool finished_whole_ = true;
  bool all_on_disk_ = false;
  bool log_suspended_ = false;
  std::optional<ReplicationPosition> loaded_position_;
  std::optional<RunId> loaded_history_;

  Instant last_save_;
  WallTime last_save_wall_;
  std::optional<Instant> last_try_;
  bool last_background_save_ok_ = true;
  ForeignRdb foreign_;
  Seconds last_save_duration_{-1};
  uint64_t saves_ = 0, failures_ = 0;
  uint64_t last_cow_bytes_ = 0;
  bool save_scheduled_ = false;
  std::optional<std::string> refusal_;
};

}  // namespace holdfast::node
