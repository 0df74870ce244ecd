// Runs the node's snapshots, of which there is one at a time: a dump, a new base of the append-only file, the payload of
// a full resync, or a data set to keep.
//
// start() takes the request from any of them, and `on_finished` gives the result. Meanwhile the executor's part of the
// work runs in slices, at the pace that SnapshotPace decides, and the log and systemd hear how far it is.
//
// Executor thread only. The keyspace must outlive this; the destructor ends the threads.
#pragma once

#include <boost/asio/io_context.hpp>
#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>

#include "common/fs/file_system.h"
#include "common/net/wakeup.h"
#include "common/time/clock.h"
#include "common/time/progress.h"
#include "node/background/snapshot_pace.h"
#include "node/io/background/background_driver.h"
#include "node/io/persistence/progress_report.h"
#include "node/keyspace/keyspace.h"
#include "node/snapshot/cut_snapshot_saver.h"
#include "node/snapshot/snapshot.h"

namespace holdfast::node {

class SnapshotRunner final : public SnapshotSaver {
 public:
  struct Environment {
    boost::asio::io_context& io;
    FileSystem& files;
    const Clock& clock;
    Keyspace& keys;
    BackgroundDriver& background;
    const std::chrono::microseconds& key_delay;  // rdb-key-save-delay; read when a snapshot begins
  };

  explicit SnapshotRunner(const Environment& environment);
  ~SnapshotRunner() override { saver_.stop(); }

  // Called when a snapshot has ended and none runs.
  void on_idle(std::function<void()> callback) { on_idle_ = std::move(callback); }
  // Called on the thread that writes a snapshot, before it begins.
  void on_writer_start(std::function<void(SnapshotPurpose)> callback) { on_writer_start_ = std::move(callback); }

  // --- SnapshotSaver
  Result<> start(const SnapshotRequest& request, OnFinished on_finished) override;
  std::optional<SnapshotPurpose> running() const override { return saver_.running(); }
  void abandon() override { saver_.abandon(); }
  void poll() override;

  void hurry() { saver_.hurry(); }
  bool refers_to_values() const { return saver_.refers_to_values(); }
  void cancel() { saver_.cancel(); }
  // Ends the running snapshot, if any, and calls its on_finished; for a full resync it is called later, as one of the
  // replicas may be the client that is being served.
  void end_now();
  void tick();  // call it a few times a second

  Progress keys_done() const;                                  // empty if none runs
  uint64_t held_bytes() const { return saver_.held_bytes(); }  // memory that the running snapshot holds
  uint64_t compression_bytes() const { return saver_.compression_bytes(); }

 private:
  bool slice(Instant until);
  void want_slices();
  void report(Instant now);

  const Environment env_;
  net::Wakeup progressed_;
  CutSnapshotSaver saver_;
  SlicePlanner::TaskId task_;
  SnapshotPace pace_;
  Instant started_;
  ProgressReport report_;
  std::function<void()> on_idle_;
  std::function<void(SnapshotPurpose)> on_writer_start_;
};

}  // namespace holdfast::node
