// The append-only file as a whole: manifest, bases and increments on disk; loading, rewriting, switching on and off.
//
//   off              nothing is logged; the files of the last time stay.
//   waiting_rewrite  switched on at run time: there is no base yet that fits the data. Effects go to a temporary
//                    increment during the first rewrite; the old files stay valid until it is done.
//   on               effects go to the last increment of the manifest.
//
// Order on disk: files are created and their folder synced before the manifest names them; the manifest is replaced
// atomically; only then are the files removed that it no longer names. So after a crash at any point, all files in the
// manifest exist. The next open() removes whatever else the crash left.
//
// While failed(), write commands are answered with misconf_text(). If the disk was full, the log continues by itself
// once there is room. If the log is broken, it needs a new base (rewrite_wanted()); until the manifest names that, the
// old files stay, and hold every write that was accepted.
//
// Executor thread only, except for `notify` (log thread; see AofWriter).
#pragma once

#include <cstdint>
#include <functional>
#include <future>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "common/base/result.h"
#include "common/fs/file_system.h"
#include "common/process/job_thread.h"
#include "common/time/clock.h"
#include "node/formats/aof/aof_manifest.h"
#include "node/keyspace/aof_offset.h"
#include "node/keyspace/data_visitor.h"
#include "node/keyspace/effect_sink.h"
#include "node/persistence/aof_loader.h"
#include "node/persistence/aof_writer.h"
#include "node/persistence/save_policy.h"
#include "node/replication/pending_work.h"
#include "node/snapshot/snapshot.h"

namespace holdfast::node {

class AppendOnlyFile final : public EffectSink {
 public:
  enum class State : uint8_t { off, waiting_rewrite, on };

  struct Options {
    std::string directory = ".";           // dir; a change takes effect at the next rewrite
    std::string folder = "appendonlydir";  // appenddirname, in `directory`
    std::string filename = "appendonly.aof";
    FsyncPolicy fsync = FsyncPolicy::everysec;
    bool timestamps = false;
    bool rdb_base = true;  // aof-use-rdb-preamble
    RdbEncoder::Options encoding;
    bool incremental_sync = true;
    uint64_t journal_bytes = AofJournal::kBytes;  // 0: none
    std::function<void()> on_progress;            // called while open() or close() writes a base; may be null
    std::function<void(const std::string& base)> before_manifest;  // gets the path of its base; may be null
  };
  // Returns the current replication position, which each new file begins with.
  using PositionSource = std::function<std::optional<ReplicationPosition>()>;

  // `kept` takes what is cut off or replaced although it holds data.
  AppendOnlyFile(FileSystem& fs, const Clock& clock, KeptData& kept, Options options, AofWriter::Notify notify,
                 PositionSource position = {});
  ~AppendOnlyFile() override;

  // --- Startup, in this order.
  // Loads the log; returns nothing if there is none. Takes over the single file of an old version, and cuts off a torn
  // tail (see aof_loader.h).
  Result<std::optional<AofLoad>> load(DataLoader& loader, const AofExecutor& execute, const AofLoadOptions& options);
  // Continues the log that was loaded, or begins one with `source` as its base. Removes what a crash left.
  Result<> open(const DataSource& source, const RdbHeader& header);

  // --- Logging.
  void feed(const Effect& effect) override;
  void flush();  // at the end of a turn, and a few times a second when idle; check failed() afterwards
  // Call it at the end of a turn in which somebody began to wait for the disk. See AofWriter::sync_now().
  void sync_now() {
    if (writer_) writer_->sync_now();
  }
  void distrust_disk() {  // see AofWriter
    if (writer_) writer_->distrust_disk();
  }
  void annotate(const ReplicationPosition& position);  // not inside a transaction
  // Notes the current position behind what was fed, if anything was (see AofWriter). Call it before flush().
  void note_place();
  // Writes the current position even if nothing was fed. Call it after note_place().
  void note_position();
  // Returns the replication offset that a load would reach, at least, once everything fed so far is on disk.
  int64_t noted_offset() const { return noted_offset_; }
  State state() const { return state_; }
  // Offsets grow for the life of this object, on or off. If nothing is logged, everything counts as durable.
  AofOffset appended_offset() const { return offset_of(writer_ ? writer_->appended_offset() : 0); }
  AofOffset durable_offset() const { return offset_of(writer_ ? writer_->durable_offset() : 0); }
  // Returns the offset up to which a sync is done or requested.
  AofOffset sync_requested_offset() const { return offset_of(writer_ ? writer_->sync_requested_offset() : 0); }
  // Return the bytes that must be written, or under `always` synced, before replies leave; and those that are being synced.
  PendingWork pending_writes() const;
  PendingWork pending_syncs() const;
  // Returns whether replies must wait for durable_offset(). Once the log has failed, there is nothing to wait for.
  bool gates_replies() const { return state_ == State::on && options_.fsync == FsyncPolicy::always && !failed(); }
  bool failed() const { return failure_ || (writer_ && writer_->failed()); }
  bool waits_for_room() const { return writer_ && writer_->failed() && !writer_->broken(); }
  // Tries again to write: there may be room by now.
  void try_again() {
    if (writer_) writer_->try_again();
  }
  metrics::LatencyHistogram fsync_durations() const;  // for the life of this object
  std::string misconf_text() const;

  // --- CONFIG SET. Values that only matter for the next rewrite go into options().
  Options& options() { return options_; }
  void set_fsync_policy(FsyncPolicy policy);
  void set_timestamps(bool enabled);
  // no-appendfsync-on-rewrite while a snapshot is written: see AofWriter::set_sync_paused().
  void pause_syncs(bool paused) {
    if (writer_) writer_->set_sync_paused(paused);
  }
  // appendonly yes: requests the first rewrite (rewrite_wanted()). Does nothing if already on.
  Result<> enable();
  // The same where it must not stay off. The rewrite tries obstacles again; until then the log counts as failed.
  void enable_in_any_case();
  // appendonly no: flushes and syncs, then stops logging and the running rewrite.
  void disable(SnapshotSaver& saver);
  // Writes the current position and waits until the AOF is durable. Returns whether it then has the whole dataset.
  bool sync_to_end();
  // Clean shutdown: writes the position of the log's end and syncs a last time. If no base fits the data (the first one
  // is incomplete, or the log has failed), first writes `source` as one, which takes as long as a save. The saver must
  // be idle. After an error the log is still on, and waits for a rewrite.
  Result<> close(const DataSource& source, const RdbHeader& header);
  // Returns whether close() would have to write a base.
  bool lacks_base() const { return state_ == State::waiting_rewrite || base_elsewhere_ || failed(); }

  // --- BGREWRITEAOF. The saver must be idle. Its poll() delivers the result.
  Result<> start_rewrite(const RdbHeader& header, SnapshotSaver& saver);
  void schedule_rewrite() { rewrite_scheduled_ = true; }
  bool rewrite_scheduled() const { return rewrite_scheduled_; }
  bool rewriting() const { return rewriting_; }
  // Returns whether a scheduled rewrite, or the first one of enable(), should start now, given an idle saver.
  bool rewrite_wanted(Instant now) const;
  // Returns the growth in percent if it requires an automatic rewrite now.
  std::optional<int64_t> automatic_rewrite_due(const RewriteRule& rule, Instant now) const;

  // --- A full sync's RDB file as the first base. This is a rewrite in which only the sync of the base remains to be done.
  // Begins to sync the file in the background, so that this overlaps its load. Call it for each received file.
  void expect_base(const std::string& path);
  // Moves that file into the AOF's directory, and appends from here on. It must hold exactly the present dataset.
  // `foreign_commands` says that its writer's commands differ from this node's. After a failure, a rewrite is still wanted.
  Result<> adopt_base(const std::string& path, bool foreign_commands);
  // Completes adopt_base() if the file is synced. Call it after `notify`.
  void poll_base();

  struct Stats {
    uint64_t base_bytes = 0;     // size of everything when the last rewrite ended or the log was loaded
    uint64_t current_bytes = 0;  // now
    uint64_t delayed_syncs = 0;
    uint64_t rewrites = 0;
    int consecutive_rewrite_failures = 0;
    bool last_rewrite_ok = true;
    std::optional<Nanos> last_rewrite_duration;
    std::optional<Instant> rewrite_started;  // of the running one
  };
  Stats stats() const;
  void reset_stats();  // CONFIG RESETSTAT: restarts the counters at 0
  uint64_t buffered_bytes() const { return writer_ ? writer_->buffered_bytes() : 0; }  // not yet written
  const AofManifest& manifest() const { return manifest_; }
  // Returns whether files of the log are still in the folder where it was before `dir` changed.
  bool between_folders() const { return state_ != State::off && (base_elsewhere_ || directory_ != options_.directory); }
  std::string folder_path() const { return join_path(directory_, options_.folder); }
  std::vector<std::string> files() const;  // the paths of what the log consists of, in order

  // Returns the paths of all files that a start could load, also if the manifest is unreadable. The manifest comes last.
  std::vector<std::string> files_on_disk() const;

 private:
  AofOffset offset_of(uint64_t writer_bytes) const { return AofOffset{offset_base_ + writer_bytes}; }
  std::string path_of(std::string_view name) const { return join_path(folder_path(), name); }
  std::string temporary_base_path() const;
  Result<> read_manifest();
  Result<> take_over_old_file();
  Result<> do_without_manifest(bool beside_rdb);
  Result<> restore_from_journal();
  void leave_out_what_follows_a_gap();
  Result<> sync_loaded();
  Result<> make_folder();
  Result<> enter_directory();
  void remove_leftovers();
  Result<> set_strangers_aside(const AofManifest& ours);
  Result<> persist(const AofManifest& manifest);
  Result<std::unique_ptr<File>> create_file(const std::string& path);
  std::string file_head() const;
  void start_writer(std::unique_ptr<File> file, uint64_t bytes);
  void stop_writer();
  void use_journal();
  void give_up_writer();
  SnapshotRequest base_request(std::string path, RdbHeader header) const;
  Result<uint64_t> write_base(AofManifest& manifest, const DataSource& source, const RdbHeader& header);
  Result<> write_last_base(const DataSource& source, const RdbHeader& header);
  Result<> begin_files();
  Result<> begin_increment();
  Result<> begin_temporary_increment();
  void rewrite_finished(const SnapshotResult& result);
  Result<> install_base();
  Result<> complete_rewrite(Result<> written, uint64_t base_bytes);
  void abandon_rewrite();
  void remove_history();

  FileSystem& fs_;
  const Clock& clock_;
  KeptData& kept_;
  Options options_;
  std::string directory_;  // where the files are
  const AofNames names_;
  const AofWriter::Notify notify_;
  const PositionSource position_;

  State state_ = State::off;
  bool base_elsewhere_ = false;  // the increment is in a new folder, where it cannot be loaded without a new base
  AofManifest manifest_;
  bool manifest_outdated_ = false;  // at start: the one on disk must be replaced
  bool ends_with_valkey_ = false;   // at start: Valkey wrote the last of the loaded commands
  std::unique_ptr<AofWriter> writer_;
  std::optional<Error> failure_;  // of the previous log; in waiting_rewrite, nothing is accepted until there is a base
  uint64_t offset_base_ = 0;      // bytes fed before writer_ began
  int64_t noted_offset_ = 0;
  metrics::LatencyHistogram earlier_fsyncs_;
  uint64_t earlier_bytes_ = 0;  // of the base and the increments before the current one
  uint64_t rewrite_base_bytes_ = 0;

  bool rewriting_ = false;
  bool rewrite_rdb_ = true;  // format of the base being written
  bool rewrite_scheduled_ = false;
  uint64_t rewrites_ = 0;
  bool last_rewrite_ok_ = true;
  std::optional<Nanos> last_rewrite_duration_;
  Instant rewrite_started_;
  std::optional<Instant> last_rewrite_failure_;
  RewriteBackoff backoff_;

  std::future<Result<uint64_t>> expected_base_, adopted_base_;  // the file's size, once it is synced
  process::JobThread base_syncer_{"keep_payload"};              // declared last, because its jobs use notify_
};

}  // namespace holdfast::node
