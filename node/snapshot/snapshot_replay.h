// Writes a snapshot's records to the file, as RDB or as commands. One thread: the writer's.
#pragma once

#include <atomic>
#include <functional>
#include <memory>

#include "node/snapshot/record_stream.h"
#include "node/snapshot/snapshot_writer.h"

namespace holdfast::node {

class SnapshotReplay : public RecordReplay {
 public:
  struct Progress {
    std::function<bool()> aborted;
    std::function<void()> at_key;                 // may be null
    std::atomic<uint64_t>* keys = nullptr;        // counts the keys that are written, here alone; may be null
    std::atomic<size_t>* buffer_bytes = nullptr;  // see RdbEncoder::report_buffers_to(); may be null
  };

  virtual void begin() = 0;
  virtual Result<> finish() = 0;
  virtual uint64_t bytes_put() const = 0;

  static std::unique_ptr<SnapshotReplay> make(ByteSink& sink, const SnapshotRequest& request,
                                              const std::vector<SnapshotWriter::DatabaseSize>& databases,
                                              const Progress& progress);

 protected:
  explicit SnapshotReplay(const Progress& progress) : progress_(progress) {}
  void on_key_done() override {
    if (progress_.at_key) progress_.at_key();
    constexpr auto relaxed = std::memory_order_relaxed;
    if (progress_.keys != nullptr) progress_.keys->store(progress_.keys->load(relaxed) + 1, relaxed);
  }
  Result<> status_with(const Result<>& status) const {
    if (progress_.aborted && progress_.aborted()) return fail("cancelled");
    return status;
  }

 private:
  const Progress& progress_;
};

}  // namespace holdfast::node
