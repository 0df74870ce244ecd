// Passes chunks to a snapshot's writer, and back to be filled again.
//
// The writer may lose its processor at any moment, for long. So neither side ever holds a lock: the executor would have
// to wait until the writer runs again. Except for wake() and the writer's functions, only the executor makes calls.
#pragma once

#include <atomic>
#include <boost/lockfree/spsc_queue.hpp>
#include <cstddef>
#include <memory>
#include <optional>

#include "common/process/semaphore.h"
#include "common/time/clock.h"
#include "node/snapshot/record_stream.h"

namespace holdfast::node {

class ChunkQueue {
 public:
  static constexpr size_t kMax = 64;  // capacity in chunks
  using Handed = std::shared_ptr<Chunk>;

  bool has_room() const { return queue_.write_available() > 0; }
  void push(Chunk chunk);  // there must be room
  void end();              // call it after the last push()
  // Returns the number of chunks, including the one that the writer is working on.
  size_t waiting() const { return waiting_.load(std::memory_order_relaxed); }
  std::optional<Chunk> used();
  // Waits until the writer has finished a chunk, for `most` at most. Returns at once if there are no chunks.
  void wait(Nanos most);

  // Makes pop() return once without a chunk. Any thread.
  void wake() { tokens_.post(); }

  // --- The writer's ---
  // Waits for a chunk, the end or wake().
  Handed pop();
  bool at_end() const { return ended_.load(std::memory_order_acquire) && queue_.read_available() == 0; }
  // Returns a chunk to the executor, which made it and frees it: freeing another thread's memory takes the allocator's
  // locks.
  void worked_off(Handed chunk);

 private:
  template <size_t N>
  using Ring = boost::lockfree::spsc_queue<Handed, boost::lockfree::capacity<N>>;

  Ring<kMax> queue_;
  Ring<2 * kMax> used_;
  process::Semaphore tokens_;      // one for each chunk in queue_, for the end, and for each wake()
  process::Semaphore worked_off_;  // posted for an executor that waits
  std::atomic<bool> executor_waits_{false};
  std::atomic<bool> ended_{false};
  std::atomic<size_t> waiting_{0};
};

}  // namespace holdfast::node
