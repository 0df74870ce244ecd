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

// The places between a node's machines and their host at which a fault can be planted. This base class changes nothing.
// Each node has its own object, which survives the node's crashes.
class NodeFault {
 public:
  virtual ~NodeFault() = default;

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
};

}  // namespace holdfast::simulation
