// Detects two continuations of one primary's data that may both contain the same write.
//
// After a strict-mode election, the proxy repeats the writes that the old primary had not committed. The originals remain
// on that node, and ACCEPT-LOSS or a backup can bring them back. See docs/internals/sites.md.
#pragma once

#include <compare>
#include <cstdint>
#include <string>
#include <vector>

#include "node/sites/encoding.h"
#include "node/sites/stamp.h"

namespace holdfast::node::sites {

// Says that a term has ended in one node's data.
struct TermEnd {
  HybridTime time = 0;
  uint64_t id = 0;    // the hash of the next term, or 0 if this one has not ended yet
  uint64_t term = 0;  // a hash of the site's name and standing
  Round round = 0;
  bool has_writes = false;      // The data had unsettled writes.
  bool repeats_writes = false;  // The next primary may execute the writes again that the data was missing.
  auto operator<=>(const TermEnd&) const = default;
};

// The unsettled term ends of all sites whose writes a dataset has.
class TermEnds {
 public:
  static constexpr size_t kMaxCount = 128;  // Beyond this, the oldest are dropped.
  static constexpr size_t kMaxBytes = 40 * kMaxCount;

  bool empty() const { return ends_.empty(); }
  void add(const TermEnd& end);
  void add_unsettled(const TermEnds& others, Round horizon);
  void drop_settled(Round horizon);
  // Returns whether merging the two datasets could apply a write twice.
  bool conflict_with(const TermEnds& others) const;

  // An empty set has no bytes, so the enclosing format says whether there is one to read.
  void put(std::string& to) const;
  static TermEnds read(Decoder& from);
  bool operator==(const TermEnds&) const = default;

 private:
  std::vector<TermEnd> ends_;  // in order
};

}  // namespace holdfast::node::sites
