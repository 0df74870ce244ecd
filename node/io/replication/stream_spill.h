// Keeps chunks of a StreamBacklog in files instead of memory until slow replicas have taken them.
//
// A separate thread writes and reads the files, a chunk at a time, so the executor never waits for a disk, and only
// that thread stalls when the page cache throttles writes. It sleeps now and then to leave a shared core to the
// executor, and exits after a while without work.
//
// Chunks are appended to segments of 64 MB. A segment is unlinked as soon as it is created, so a node that exits or is
// killed leaves no files; its space is freed when all its chunks are unneeded. Creating a segment requires free space
// on the folder's file system: see reserved_bytes(). Segments are never synced, as the next process has no use for them.
//
// Executor thread, except for the thread itself. The backlog must live until stop() or the destructor is called, and
// must not use this after its destruction.
#pragma once

#include <atomic>
#include <boost/asio/io_context.hpp>
#include <condition_variable>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "common/fs/file_system.h"
#include "node/replication/stream_backlog.h"

namespace holdfast::node {

class StreamSpill final : public SpillStore {
 public:
  struct Events {
    std::function<void()> arrived;                                // chunks were read: readers may continue
    std::function<void(const std::string& reason)> write_failed;  // at the first of consecutive failures
    std::function<void()> write_recovered;
    std::function<void(const std::string& reason)> read_failed;  // see StreamBacklog::lost_below()
  };

  // `name` names the files until they are unlinked, and appears in error texts.
  StreamSpill(boost::asio::io_context& io, FileSystem& files, StreamBacklog& backlog, std::string name, Events events);
  ~StreamSpill() override;
  StreamSpill(const StreamSpill&) = delete;
  StreamSpill& operator=(const StreamSpill&) = delete;

  void set_directory(const std::string& directory);  // for new segments
  // Stops the thread without waiting for it, and reports no more events. Once stopped() returns true, the files are
  // closed and the destructor does not block.
  void stop();
  bool stopped() const { return stopped_; }
  // Removes the file left by a process that was killed while creating a segment.
  static void remove_leftover(FileSystem& files, const std::string& directory, const std::string& name);

  void write(uint64_t round, uint64_t chunk, std::shared_ptr<const char[]> bytes, size_t size) override;
  void read(uint64_t chunk, size_t size) override;
  void forget_below(uint64_t chunk) override;

 private:
  struct Job {
    uint64_t chunk = 0;
    size_t size = 0;
    bool is_write = false;
    std::shared_ptr<const char[]> bytes;  // to write
    uint64_t round = 0;
  };
  struct Outcome {
    Job job;
    std::shared_ptr<char[]> bytes;  // read
    std::string error;
  };
  struct Segment {
    std::unique_ptr<File> file;
    uint64_t first = 0, end = 0;  // chunks
    size_t chunk_bytes = 0;
    bool ended = false;  // nothing more is appended
  };

  void push(Job job);
  void refuse_all(const std::string& reason);
  void run();
  Outcome carry_out(Job job);
  Result<> write_chunk(const Job& job);
  Result<std::shared_ptr<char[]>> read_chunk(const Job& job);
  Result<> begin_segment(const Job& job);
  void report(Outcome result);
  void take_results();

  boost::asio::io_context& io_;
  FileSystem& files_;
  StreamBacklog& backlog_;
  const std::string name_;
  const Events events_;

  std::mutex mutex_;  // guards jobs_ to stopping_
  std::condition_variable changed_;
  std::deque<Job> jobs_;
  std::deque<Outcome> results_;
  std::string directory_ = ".";
  uint64_t forget_below_ = 0;
  bool stopping_ = false;
  std::atomic<bool> stopped_{true};  // true while no thread runs; the thread sets it under the lock

  std::vector<Segment> segments_;  // used by the thread only
  uint64_t failed_round_ = UINT64_MAX;
  std::thread thread_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);  // pending handlers check it
};

}  // namespace holdfast::node
