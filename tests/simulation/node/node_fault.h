// The base class of the faults that a test plants in a HoldfastNode.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "node/replication/replication.h"

namespace holdfast::simulation {

class HoldfastNode;

using Words = std::vector<std::string>;  // a command
inline std::vector<std::string_view> argv_of(const Words& words) { return {words.begin(), words.end()}; }

// The bugs that can be planted in the model of the replication driver.
enum class ReplicationBug : uint8_t {
  none,
  refuses_the_second_offset,    // PSYNC is refused at the last offset of the former ID
  ignores_the_second_offset,    // PSYNC with the former ID is granted at any offset
  keeps_its_id,                 // a restarted primary continues to write under its old ID
  acknowledges_received_bytes,  // before they are applied
  forwards_half_a_transaction,
  keeps_half_a_transaction,  // that a lost link has left, and forwards it with the next one
  keeps_its_replicas,        // when the replication ID changes
  sends_later_data,          // a snapshot has more than its offset says
  sends_no_database,         // a snapshot does not say which database the stream has selected
  keeps_no_data,             // that a full sync replaces
  counts_a_load_as_silence,  // after a snapshot from a file
  hands_over_unasked,        // FAILOVER waits for no acknowledgement
  loses_its_state_file,      // at each start
};

// The places between a node's machines and their host at which a fault can be planted. This base class changes nothing.
// Each node has its own object, which survives the node's crashes.
class NodeFault {
 public:
  explicit NodeFault(ReplicationBug bug = ReplicationBug::none) : bug_(bug) {}
  virtual ~NodeFault() = default;

  bool has(ReplicationBug bug) const { return bug_ == bug; }

  virtual void before_start(HoldfastNode&) {}
  virtual void after_start(HoldfastNode&) {}
  virtual void after_turn(HoldfastNode&) {}
  virtual void before_crash(HoldfastNode&) {}
  virtual void full_sync_begins(HoldfastNode&) {}

  // The machines' inputs.
  virtual node::ProtocolReply obey(HoldfastNode& node, const Words& words);
  virtual uint64_t seed_of_voter_id(HoldfastNode&, uint64_t seed) { return seed; }
  virtual std::optional<int64_t> durable(std::optional<int64_t> offset, int64_t /*stream_end*/) { return offset; }
  virtual int64_t flushed(const HoldfastNode&, int64_t offset) { return offset; }

  // Their outputs.
  virtual int64_t committed(HoldfastNode&, int64_t offset) { return offset; }
  virtual int64_t countable(HoldfastNode&, int64_t offset) { return offset; }
  virtual bool records_position() { return true; }
  virtual bool confirms_unchanged_write() { return true; }
  virtual bool stops_link(HoldfastNode&) { return true; }

 private:
  ReplicationBug bug_;
};

}  // namespace holdfast::simulation
