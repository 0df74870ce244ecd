// The replicas attached to this node, which is a primary or a replica with replicas of its own. Pure.
//
// The key is the id of the replica's client connection. The first REPLCONF adds a connection; PSYNC makes it count as
// attached. Executor thread only. Pointers are valid until the entry is erased.
//
// An observer, such as the archiver, gets a sync and the stream, but can neither take over nor return writes. The rest of
// the node learns of replicas only through this table's counts and rows, which leave observers out.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/time/clock.h"
#include "node/replication/config.h"
#include "node/replication/replication.h"

namespace holdfast::node {

// The capability with which a replica declares itself an observer.
inline constexpr std::string_view kObserverWord = "observer";

enum class ReplicaPhase : uint8_t {
  announced,            // REPLCONF only
  wait_snapshot_start,  // needs a full resync, but no snapshot serves it yet
  wait_snapshot_end,    // a snapshot for it is being written to a file
  sending,              // the payload is being sent
  wait_ack,             // a streamed payload is sent; the stream follows the first acknowledgement
  online,
};

struct AttachedReplica {
  uint64_t id = 0;
  std::string peer_ip;
  std::string announced_ip;  // empty: peer_ip
  uint16_t port = 0;
  uint16_t plain_port = 0;         // for connections without TLS, if `port` is for those with it
  bool eof = false;                // understands a streamed payload
  bool psync2 = false;             // understands +CONTINUE with an id
  bool valkey = false;             // has announced a version of Valkey
  bool holdfast = false;           // has sent an option that only Holdfast sends
  bool module_types = false;       // has announced JSON documents and Bloom filters
  bool reads_settings = false;     // understands the records of replicated users and options
  bool warned_of_modules = false;  // the server log says that it needs them
  bool open_slots = false;         // a Holdfast node in cluster mode, which reads its primary's open slots
  bool setslot = false;            // a Valkey node in cluster mode, which needs them as CLUSTER SETSLOT
  bool without_keys = false;       // wants only the parts of a payload that it named (rdb-filter-only)
  bool with_functions = false;     // and named functions
  bool payload_only = false;       // wants a payload but no stream (redis-cli --rdb)
  bool observer = false;           // does not keep the dataset
  bool old_sync = false;           // connected by SYNC: gets no +FULLRESYNC line, and may never send acknowledgements
  std::optional<RunId> copy{};     // strict mode: the id of its copy of the data
  std::optional<RunId> process{};  // see CopyGreeting
  bool counts = true;              // for WAIT
  ReplicaPhase phase = ReplicaPhase::announced;
  int64_t acked = 0;
  int64_t synced = -1;      // the offset that its append-only file has on disk; -1: not reported
  Instant last_sign{};      // its last acknowledgement or line end, or progress of its payload
  Instant waiting_since{};  // wait_snapshot_start
  std::optional<Instant> soft_limit_since;

  bool attached() const { return phase != ReplicaPhase::announced; }
  bool keeps_data() const { return attached() && !observer; }
  bool reads_open_slots() const { return open_slots || setslot; }
  bool follows() const { return keeps_data() && !payload_only; }  // it applies the stream, or is going to
  bool acknowledges() const {
    return phase == ReplicaPhase::online && !observer;
  }  // its acknowledgements mean something
  // Every replica of Holdfast has announced the records of settings since 0.6.0.
  bool is_outdated() const { return (holdfast || copy) && !reads_settings && !observer; }
  bool may_skip_module_writes() const { return !module_types; }  // Redis and Valkey do not announce their modules.
  std::string name() const;                                      // its address, for messages
};

// Cluster mode: how the attached replicas learn of open slots.
struct OpenSlotReaders {
  bool all = false;      // there are replicas, and each one reads them in one of the two forms
  bool setslot = false;  // at least one needs CLUSTER SETSLOT
};

class ReplicaTable {
 public:
  AttachedReplica& enter(uint64_t id, std::string_view peer_ip);  // finds or adds an entry
  AttachedReplica* find(uint64_t id);
  const AttachedReplica* find(uint64_t id) const;
  void erase(uint64_t id) { replicas_.erase(id); }
  const std::map<uint64_t, AttachedReplica>& all() const { return replicas_; }

  size_t attached() const;  // includes the observers
  size_t observers() const;
  OpenSlotReaders open_slot_readers() const;
  // Counts the online replicas heard within `max_lag`.
  size_t good(Instant now, Seconds max_lag) const;
  // Counts the online replicas that acknowledged at least this offset, of those that count.
  size_t acked(int64_t offset) const;
  size_t acked_synced(int64_t offset) const;
  size_t acked_open_slots(int64_t offset) const;
  // Returns whether `offset` is beyond the last acknowledged one.
  bool acknowledge(uint64_t id, int64_t offset, Instant now);
  void acknowledge_synced(uint64_t id, int64_t offset);
  // Records that something arrived from the replica at `when`. A loading replica sends line ends in any phase: after a
  // payload from a file it already counts as online here.
  void heard(uint64_t id, Instant when);
  // Returns the replicas to disconnect: for longer than `timeout` they took nothing of a payload, or were silent when
  // they should have sent something.
  std::vector<uint64_t> silent(Instant now, Seconds timeout) const;
  // Applies client-output-buffer-limit replica to the `pending` bytes that this replica has not taken yet.
  bool over_limit(uint64_t id, uint64_t pending, Instant now, const ReplicationConfig& config);
  // Returns the attached replicas, by age. `sent_module_writes`: the stream has had a JSON or Bloom filter write.
  std::vector<ReplicaRow> rows(Instant now, bool sent_module_writes = false) const;

 private:
  std::map<uint64_t, AttachedReplica> replicas_;
};

}  // namespace holdfast::node
