// Writes the dataset in the RDB format: the node's RDB file (SAVE, BGSAVE, save points), the payload of a full sync, and
// kept data. SnapshotRunner does the background work. Executor thread only.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "node/io/persistence/foreign_rdb.h"
#include "node/io/persistence/persistence_context.h"
#include "node/io/persistence/sync_rdb_installer.h"
#include "node/persistence/append_only_file.h"

namespace holdfast::node {

class RdbSaver {
 public:
  RdbSaver(PersistenceContext& context, const AppendOnlyFile& aof);

  // Returns the RDB file's absolute path, because `dir` may change while a snapshot is being written.
  std::string path() const;
  bool has_save_points() const { return !options_.save.empty(); }
  // Locks the RDB file's name against other nodes.
  Result<> claim();
  // Claims the RDB file, and moves a foreign one to the kept data. Must succeed before the file is replaced.
  Result<> prepare_replacement();

  // Call it after the AOF was loaded. Warns of a foreign RDB file beside the AOF, and links it into the kept data.
  void check_beside_aof();
  // Call it once the dataset is loaded at startup. Save points count from then.
  void dataset_loaded();

  // These implement the PersistenceControl functions of the same names.
  Result<> save();
  Result<std::string> background_save(bool schedule);
  Result<std::string> cancel_save();
  void flushed_all();
  // These start a background save if one is due. No snapshot may be running.
  bool start_scheduled_save();  // returns whether one was scheduled
  void start_automatic_save(Instant now);
  // Returns whether a shutdown saves by default. It leaves a restored backup in place if the AOF has all the data.
  bool saves_at_shutdown() const;
  // Returns whether stop-writes-on-bgsave-error is in force.
  bool refuses_writes() const {
    return !stats_.last_background_ok && options_.stop_writes_on_bgsave_error && has_save_points();
  }

  // Starts the snapshot for a full sync, into a file or, if `path` is empty, into a descriptor.
  Result<> snapshot_for_replicas(const std::string& path, int descriptor, const ReplicationPosition& position,
                                 bool for_valkey, std::function<void(Result<>)> done);
  // Starts a snapshot for another site, which gets only the keys and the site state.
  Result<> snapshot_for_site(int descriptor, std::function<void(Result<>)> done);
  // Makes the payload of a full sync the RDB file.
  void install_payload(const std::string& payload);
  void schedule_save() { save_scheduled_ = true; }
  // Writes the dataset to the kept data in the background, unless it is already there. Cancels any other snapshot first.
  // A node without persistence writes nothing unless it is configured to, or was started with that data. Calls `done` later, even after a failure,
  // which it logs.
  struct Kept {
    Result<std::string> path = {};  // empty if no file was to be written
    bool interrupted = false;       // the snapshot was cancelled
  };
  void keep_dataset(const KeptData::Piece& piece, std::function<void(const Kept&)> done);
  void dataset_replaced() { planted_ = false; }
  // Returns whether the dataset is still the planted one that the node has loaded, and has not been kept since.
  bool holds_planted_data() const;

  struct Stats {
    WallTime last_save;
    bool last_background_ok = true;
    Seconds last_duration{-1};
    uint64_t last_copied_bytes = 0;
    uint64_t saves = 0;
  };
  const Stats& stats() const { return stats_; }
  void reset_stats() { stats_.saves = 0; }

 private:
  KeptData::Piece foreign_piece() const;
  SnapshotRequest request_for(SnapshotPurpose purpose, std::string path, std::optional<ReplicationPosition> position);
  Result<> write_snapshot_now(std::optional<ReplicationPosition> position);
  Result<> save_now(std::optional<ReplicationPosition> position);
  Result<> start_background_save();
  void note_cost(const SnapshotResult& result);
  void saved(int64_t dirty_left);
  void background_save_failed();
  void restart_save_points(int64_t dirty);

  PersistenceContext& context_;
  const NodeOptions& options_;
  const AppendOnlyFile& aof_;
  SyncRdbInstaller installer_;
  ForeignRdb foreign_;
  Stats stats_;
  Instant last_save_;
  std::optional<Instant> last_try_;
  bool save_scheduled_ = false;
  bool planted_ = false;  // see holds_planted_data()
};

}  // namespace holdfast::node
