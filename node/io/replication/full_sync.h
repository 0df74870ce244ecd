// Makes the payloads of full resyncs: one snapshot at a time, for all replicas that wait when it starts.
//
// A snapshot into a file is sent when it is whole, and replicas may join it until then. A streamed one comes through a
// pipe and is sent while it is made, at the pace of its slowest replica; what that lacks goes to disk if the snapshot
// cannot wait, or if others wait for more.
//
// A thin driver: FullSyncScheduler decides when a snapshot starts, of which kind, and for whom. The host makes it;
// FullSyncReplicas answers the replicas and sends. Executor thread only. Must outlive the replicas' payloads.
#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/posix/stream_descriptor.hpp>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/random.h"
#include "common/fs/file_system.h"
#include "common/quorum/history.h"
#include "common/time/clock.h"
#include "node/io/replication/full_sync_replicas.h"
#include "node/io/replication/replica_source.h"
#include "node/io/replication/stream_spill.h"
#include "node/replication/config.h"
#include "node/replication/full_sync_host.h"
#include "node/replication/full_sync_scheduler.h"

namespace holdfast::node {

class FullSync {
 public:
  struct Environment {
    boost::asio::io_context& io;
    const Clock& clock;
    RandomSource& random;
    FileSystem& files;
    const ReplicationConfig& config;
    FullSyncHost& host;
    FullSyncReplicas& replicas;
  };

  explicit FullSync(Environment environment) : env_(environment) {}
  ~FullSync() { *alive_ = false; }
  FullSync(const FullSync&) = delete;
  FullSync& operator=(const FullSync&) = delete;

  // Gets this replica a payload: of the running snapshot if it can still be joined, else of one that poll() starts.
  // `eof`: the replica understands a streamed payload. `valkey`: it reads the format of Valkey 9.
  void add(uint64_t id, bool eof, bool valkey);
  void hurry(uint64_t id) { scheduler_.hurry(id); }
  // Sends a payload without keys, for which no snapshot is needed.
  void send_without_keys(uint64_t id, bool with_functions);
  // Call it when a replica has gone. Cancels the snapshot if no other replica needs it.
  void remove(uint64_t id);

  // Starts the next snapshot if it is due. Not to be called in the middle of a turn.
  void poll();
  // Returns when to call poll() if nothing else happens. While another save runs, replicas wait for its end, which does
  // not appear here.
  Instant deadline() const;
  // Reads on from a streamed snapshot, as far as its replicas have taken it.
  void read_on();
  void each_second();  // call it each second

  // Returns the memory used by the part of a streamed payload that its replicas have not taken yet.
  size_t memory_bytes() const {
    if (!job_ || !job_->streamed) return 0;
    return job_->streamed->bytes.memory_bytes() + job_->streamed->bytes.overhead_bytes();
  }

 private:
  // The snapshot being made.
  struct Job {
    uint64_t number = 0;
    bool diskless = false;
    bool for_valkey = false;
    HistoryPosition position;
    std::string path;                            // of the file
    std::shared_ptr<StreamedSnapshot> streamed;  // diskless
    std::vector<uint64_t> members;
    bool saved = false, pipe_ended = false;
    bool leaves_behind = false;  // The snapshot does not wait for its slowest member, but spills to disk.
  };
  using Pipe = boost::asio::posix::stream_descriptor;

  void start(const FullSyncScheduler::Start& due);
  Result<> start_streamed(Job& job, const Replication::SavedPosition& position, std::function<void(Result<>)> done);
  std::shared_ptr<StreamedSnapshot> make_streamed();
  void join(Job& job, uint64_t id);
  void snapshot_ended(uint64_t number, const Result<>& outcome);
  void file_ready();
  bool may_read_on() const;
  void look_after_observers(Instant now);
  void look_after_stalled(Instant now);
  void pipe_read(size_t count, bool ended);
  void finish_streamed();
  void fail_job(std::string_view reason);

  const Environment env_;
  std::vector<std::unique_ptr<StreamSpill>> retired_spills_;  // stopping; declared before members that add to it
  FullSyncScheduler scheduler_;
  std::optional<Job> job_;
  uint64_t next_job_ = 1;
  std::unique_ptr<Pipe> pipe_;
  std::vector<char> pipe_buffer_;
  bool pipe_reading_ = false;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);  // pending handlers check it
};

}  // namespace holdfast::node
