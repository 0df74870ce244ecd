// Coordinates AofDriver and RdbSaver: loads the dataset, decides whose snapshot starts next, shuts both down, and reports
// INFO persistence. Commands reach all of this through PersistenceControl.
//
// Executor thread only. load() runs before the event loop starts, and tick() a few times a second afterwards.
#pragma once

#include <optional>
#include <string>

#include "node/engine/persistence_control.h"
#include "node/io/persistence/aof_driver.h"
#include "node/io/persistence/dataset_loader.h"
#include "node/io/persistence/dataset_restorer.h"
#include "node/io/persistence/persistence_context.h"
#include "node/io/persistence/rdb_saver.h"

namespace holdfast::node {

class PersistenceDriver final : public PersistenceControl {
 public:
  PersistenceDriver(boost::asio::io_context& io, FileSystem& files, const Clock& clock, const NodeOptions& options,
                    FileClaims& claims);
  ~PersistenceDriver() override;

  void attach(Node& node, SnapshotRunner& snapshots);
  AofDriver& aof() { return aof_; }
  RdbSaver& rdb() { return rdb_; }
  DatasetLoader& loader() { return loader_; }
  SealKeeper& seal() { return context_.seal; }
  DatasetRestorer& restorer() { return restorer_; }

  // Call it at startup, after FileClaims::start(). Fails if dbfilename is a directory.
  Result<> check_first_files();
  // Loads the AOF if it is enabled, and otherwise the RDB file. Call it at startup. Clients get -LOADING meanwhile. After
  // a failure, the process must exit or call start_without_files().
  Result<> load();
  bool found_damage() const { return found_damage_; }  // that is why load() has failed
  // Moves the data files to kept data, drops what was loaded from them, and starts with an empty dataset.
  Result<> start_without_files();
  // Returns the replication position of the loaded dataset.
  const std::optional<ReplicationPosition>& loaded_position() const { return loaded_position_; }
  // Returns the replication ID of the loaded dataset if its offset is unknown.
  const std::optional<RunId>& loaded_history() const { return loaded_history_; }
  // Call these before and after replacing the whole dataset at run time.
  void prepare_load();
  void finish_load() { aof_.resume(); }

  void tick();                        // starts the saves and rewrites that are due
  void flush_aof() { aof_.flush(); }  // call it at the end of each turn of the event loop
  Result<> apply_options();           // after CONFIG SET of a persistence option

  // Saves if asked, and closes the AOF, before the process exits. Returns false if that failed and `force` is off. If the
  // AOF has no base of the current dataset, LastBase::write writes one, which takes as long as a save.
  enum class LastBase : uint8_t { write, leave };
  bool finish(bool save, bool force, LastBase last_base);
  // Returns whether finish() saved everything that it was asked to. With `force`, it continues after a failure.
  bool finished_whole() const { return finished_whole_; }
  // Returns whether the whole dataset is on disk after finish().
  bool all_on_disk() const { return all_on_disk_; }

  metrics::LatencyHistogram fsync_durations() const { return aof_.file().fsync_durations(); }
  uint64_t failures() const { return context_.failures; }

  // --- PersistenceControl ---
  Result<> save() override { return rdb_.save(); }
  Result<std::string> background_save(bool schedule) override { return rdb_.background_save(schedule); }
  Result<std::string> cancel_save() override { return rdb_.cancel_save(); }
  Result<std::string> rewrite_aof() override { return aof_.background_rewrite(); }
  WallTime last_save() const override { return rdb_.stats().last_save; }
  void flushed_all() override { rdb_.flushed_all(); }
  Result<> restore(std::string_view file, bool detach, DatasetRestorer::Done done) override {
    return restorer_.begin(file, detach, std::move(done));
  }
  const std::optional<std::string>& write_refusal() const override;
  bool aof_enabled() const override { return aof_.enabled(); }
  AofOffset aof_offset() const override { return aof_.appended_offset(); }
  AofOffset synced_offset() const override { return aof_.synced_offset(); }
  void sync_aof_soon() override { aof_.sync_soon(); }
  uint64_t buffered_bytes() const override {
    return aof_.file().buffered_bytes() + context_.snapshots->held_bytes() + context_.snapshots->compression_bytes();
  }
  std::string info() const override;
  void reset_stats() override;
  Result<> reload(const ReloadOptions& options) override;
  Result<> reload_aof() override;

 private:
  Result<> claim_files();  // those that the options name now
  Result<> stop_site_for_reload();
  void measure_disk();
  Result<> load_rdb();
  Result<bool> replay_aof();  // returns false if there is no AOF
  Result<> load_aof();
  void keep_file_with_skipped_keys(const std::string& path, const std::string& name);

  const NodeOptions& options_;
  PersistenceContext context_;
  DatasetLoader loader_;
  AofDriver aof_;
  RdbSaver rdb_;
  DatasetRestorer restorer_;
  const std::optional<std::string> save_refusal_;  // the error for stop-writes-on-bgsave-error
  Instant kept_data_refreshed_;
  Instant next_disk_measurement_;
  std::optional<uint64_t> disk_free_bytes_;
  std::optional<ReplicationPosition> loaded_position_;
  std::optional<RunId> loaded_history_;
  bool found_damage_ = false;
  bool finished_whole_ = true;
  bool all_on_disk_ = false;
};

}  // namespace holdfast::node
