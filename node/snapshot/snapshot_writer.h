// The thread that writes a snapshot: takes records, encodes them, and writes the file to disk.
//
// A file is written by write_snapshot_file(), as temp-<thread>.rdb. A process::IdlePriorityThread works on the records,
// so that neither the executor nor its clients have to wait. The executor must make sure that this thread gets time
// (queue().wait(), cpu_time(), runnable(), hurry()).
//
// Threads: the executor makes all calls. `notify` and `on_start` run on the writer's thread. `notify` may only post to
// the executor's loop: there is room again, or the writer is done().
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <vector>

#include "common/base/result.h"
#include "common/fs/file_system.h"
#include "common/process/idle_priority_thread.h"
#include "common/process/semaphore.h"
#include "common/time/clock.h"
#include "node/snapshot/chunk_queue.h"
#include "node/snapshot/snapshot.h"

namespace holdfast::node {

class ByteSink;
class SnapshotReplay;

class SnapshotWriter {
 public:
  struct DatabaseSize {
    int db;
    uint64_t keys, expires;
  };
  using Notify = std::function<void()>;

  // Returns how long to wait at each key: rdb-key-save-delay.
  using KeyDelay = std::function<Micros()>;
  // Duplicates a descriptor in `request`.
  SnapshotWriter(FileSystem& fs, const SnapshotRequest& request, std::vector<DatabaseSize> databases, Notify notify,
                 std::function<void()> on_start, KeyDelay key_delay);
  ~SnapshotWriter();  // aborts and joins

  Result<> start();
  ChunkQueue& queue() { return queue_; }
  // Requests a call of `notify` when the writer has finished the next chunk.
  // The caller checks queue().waiting() next. Both threads exchange the flag so that no notification is lost: either
  // the writer sees the flag, or the caller sees the shorter queue.
  void want_room() { (void)room_wanted_.exchange(true, std::memory_order_acq_rel); }
  // Makes the outcome an error, soon, and keeps the file from taking its place. Returns false if it is too late for
  // that.
  bool abort();

  // These describe the work on records.
  Nanos cpu_time() { return thread_.cpu_time(); }
  bool runnable() const { return thread_.runnable(); }
  size_t buffer_bytes() const { return buffer_bytes_; }  // the memory in which long strings are compressed
  // Gives up the low priority, once the snapshot has waited long enough.
  void hurry();

  bool done() const { return done_.load(std::memory_order_acquire); }
  const Result<>& outcome() const { return outcome_; }  // once it is done
  SaveStats stats() const { return {keys_.load(std::memory_order_relaxed), bytes_.load(std::memory_order_relaxed)}; }

 private:
  class Sink;
  enum class Fate : uint8_t { open, aborted, kept };  // the file takes its place only once `kept` is settled
  void run();
  Result<> write();
  Result<> write_records(ByteSink& sink);
  Result<> replay_chunks(SnapshotReplay& replay);
  bool aborted() const { return fate_.load(std::memory_order_relaxed) == Fate::aborted; }
  bool settle(Fate fate);

  FileSystem& fs_;
  const SnapshotRequest request_;
  const std::vector<DatabaseSize> databases_;
  const Notify notify_;
  const std::function<void()> on_start_;
  const KeyDelay key_delay_;
  int descriptor_ = -1;
  int no_descriptor_ = 0;  // errno if duplicating the descriptor failed

  ChunkQueue queue_;
  process::Semaphore aborting_;  // wakes a writer that waits at a key
  std::atomic<Fate> fate_{Fate::open};
  std::atomic<uint64_t> keys_{0}, bytes_{0};
  std::atomic<size_t> buffer_bytes_{0};
  std::atomic<bool> done_{false}, room_wanted_{false};
  Result<> outcome_;

  process::IdlePriorityThread thread_;
};

}  // namespace holdfast::node
