// An independent account of what was written under each replication ID, against which every node is checked after each
// turn of its event loop:
// - Only one process writes under a replication ID.
// - A node at an ID and an offset has the data that was there, with each write in its database.
// - No node's offset lies inside a transaction.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "common/base/run_id.h"

namespace holdfast::simulation {

class HoldfastNode;

class Histories {
 public:
  void check(HoldfastNode& node);
  // The node has appended its last write to the stream. The offsets from `open_from` up to its end are inside of it.
  void wrote(HoldfastNode& node, int64_t open_from);
  // Returns whether the history `of` has passed through this ID and offset.
  bool is_prefix(const RunId& of, const RunId& id, int64_t offset) const;

 private:
  struct Write {
    int64_t open_from = 0, end = 0;
    uint64_t digest = 0;
  };
  struct Line {
    std::pair<size_t, uint64_t> writer;  // its host and incarnation
    std::optional<RunId> parent;
    int64_t from = 0, end = 0;
    uint64_t digest = 0;  // at `from`
    std::vector<Write> writes;
  };

  void begin_line(HoldfastNode& node);
  std::optional<uint64_t> digest_at(const RunId& id, int64_t offset) const;

  std::map<RunId, Line> lines_;
};

}  // namespace holdfast::simulation
