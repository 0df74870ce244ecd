// Writes snapshots in the background without a fork: the executor works off a SnapshotCut in slices, and a
// SnapshotWriter writes the file.
//
// step() runs one slice. Its owner gives it a share of the executor's time while there is work (node/io does so by
// BackgroundDriver). If the writer gets no time because it shares a core with a busy executor, a slice sleeps instead
// of copying, so that the writer can run. Executor thread only; `notify` as for SnapshotWriter.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "node/keyspace/keyspace.h"
#include "node/snapshot/snapshot.h"
#include "node/snapshot/snapshot_cut.h"
#include "node/snapshot/snapshot_writer.h"
#include "node/snapshot/starvation.h"

namespace holdfast::node {

class CutSnapshotSaver final : public SnapshotSaver {
 public:
  struct Hooks {
    SnapshotWriter::Notify notify;
    std::function<void(SnapshotPurpose)> on_writer_start;  // on the writer's thread
    std::function<SnapshotWriter::KeyDelay()> key_delay;   // called when a snapshot begins; may return null
  };
  // The keyspace and the other references must outlive this object.
  CutSnapshotSaver(FileSystem& fs, const Clock& clock, Keyspace& keys, Hooks hooks)
      : fs_(fs), clock_(clock), keys_(keys), hooks_(std::move(hooks)) {}

  Result<> start(const SnapshotRequest& request, OnFinished on_finished) override;
  std::optional<SnapshotPurpose> running() const override;
  SaveStats progress() const { return writer_ ? writer_->stats() : SaveStats{}; }
  void cancel();  // ends the running snapshot soon, with a result that is marked as cancelled
  // Does not wait for the writer, which may have no processor just now, unless its file is about to take its place.
  void abandon() override;
  // Call it about ten times a second.
  void poll() override;
  // Does what abandon() does. Returns a function that calls on_finished, to be called later; null if none was running.
  std::function<void()> end_now();
  // Does what abandon() does, and ends all threads.
  void stop();

  // Copies until about `until`, or sleeps for the writer, at most 500 us. Returns false if there is nothing to do
  // before the next notification.
  bool step(Instant until);
  uint64_t keys_at_start() const { return keys_at_start_; }
  // Returns the memory that the running snapshot holds.
  size_t held_bytes() const;
  // Returns the memory in which the writer compresses long strings. Unlike held_bytes(), it does not shrink as the
  // writer catches up.
  size_t compression_bytes() const;
  uint64_t preserved_bytes() const { return cut_ ? cut_->preserved_bytes() : preserved_bytes_; }
  // Returns whether so much waits for the writer that it should get more time.
  bool pressed() const { return held_bytes() > kPressingBytes; }
  bool refers_to_values() const { return cut_ && cut_->refers_to_values(); }
  void hurry();  // Lets the writer continue at normal priority.
  // Returns how long step() has slept for the writer so far.
  Nanos slept() const { return slept_; }

 private:
  static constexpr size_t kQueue = 4;  // chunks that wait for the writer, unless writes hand over more
  static constexpr size_t kPressingBytes = 24 * 1024 * 1024;
  static constexpr size_t kMaxAbandoned = 4;

  void copy(Instant until);
  void hand_over(RecordStream& records, bool all);
  void collect_written();
  void drop_records();
  bool sleep_for_writer(Instant until);
  void look_at_writer();
  SnapshotResult result();

  FileSystem& fs_;
  const Clock& clock_;
  Keyspace& keys_;
  const Hooks hooks_;

  std::unique_ptr<SnapshotCut> cut_;
  std::optional<RecordStream> rest_;  // what the cut leaves if the queue has no room
  std::unique_ptr<SnapshotWriter> writer_;
  size_t handed_bytes_ = 0;  // the memory of the chunks in its queue, whether they are written or not
  std::vector<std::unique_ptr<SnapshotWriter>> abandoned_;  // until their threads end
  SnapshotPurpose purpose_ = SnapshotPurpose::rdb_file;
  OnFinished on_finished_;
  bool cancelled_ = false;
  Instant started_;
  uint64_t keys_at_start_ = 0;
  uint64_t preserved_bytes_ = 0;

  std::optional<Starvation> starvation_;  // empty once the writer hurries
  // For checking now and then whether the writer gets time.
  Instant looked_at_;
  Nanos cpu_then_{};
  Instant sleepless_until_;
  Nanos slept_{};
};

}  // namespace holdfast::node
