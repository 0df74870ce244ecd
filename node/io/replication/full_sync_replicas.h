// What full resyncs need from the owner of the attached replicas' connections.
//
// Implemented by ReplicaSender. A replica is named by the id of its connection; calls for one that has gone do nothing.
// Executor thread only.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

#include "common/quorum/history.h"
#include "common/time/clock.h"
#include "node/io/replication/replica_source.h"
#include "node/io/replication/stream_spill.h"
#include "node/replication/replication.h"
#include "node/replication/stream_backlog.h"

namespace holdfast::node {

class FullSyncReplicas {
 public:
  virtual ~FullSyncReplicas() = default;

  // Returns the position in the command stream for a payload that is made now. The stream selects its database again
  // behind that position.
  virtual Replication::SavedPosition cut_stream() = 0;
  // Answers the replica's PSYNC with the payload's position, and holds the stream for it from there. Returns false if
  // the replica has gone.
  virtual bool begin_full_sync(uint64_t id, const HistoryPosition& position) = 0;

  // Each begins to send a payload. The command stream follows by itself.
  virtual void send_payload(uint64_t id, std::string_view payload) = 0;
  virtual void send_file(uint64_t id, std::shared_ptr<SnapshotFile> file) = 0;
  virtual void send_streamed(uint64_t id, std::shared_ptr<StreamedSnapshot> snapshot) = 0;
  // Sends what the replica's streamed payload has got since, or its end.
  virtual void send_more(uint64_t id) = 0;
  // Returns for how long the replica has taken nothing of its streamed payload; nothing if it has taken all there is.
  virtual std::optional<Nanos> stalled_for(uint64_t id, Instant now) const = 0;

  // Ends the connection because there is no payload, with an error if none has been begun.
  virtual bool is_observer(uint64_t id) const = 0;
  virtual void full_sync_failed(uint64_t id) = 0;
  virtual void drop(uint64_t id, std::string_view reason) = 0;  // disconnects it

  // Returns the disk behind `backlog`, for what replicas have not taken of it. `what` is a part of its files' names.
  virtual std::unique_ptr<StreamSpill> make_spill(StreamBacklog& backlog, std::string_view what) = 0;
  // Calls FullSync::poll() and read_on() soon, from the event loop.
  virtual void schedule_flush() = 0;
};

}  // namespace holdfast::node
