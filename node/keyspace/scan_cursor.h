// What a cursor of SCAN, SSCAN, HSCAN and ZSCAN stands for in a table.
//
// A position (see dict.h) means something only under the seed that produced it. After a failover or a restart the keys are
// in another order, and continuing from the same position would skip some of them. So a cursor has a tag of 14 bits that
// is derived from the seed, and a cursor with any other tag starts the scan over. The tag is never 0, which covers the
// small cursors of Redis. Two processes have the same tag about once in 16,000 times.
//
// Below the tag are the highest 32 bits of a position, of which the first 14 are the slot in cluster mode. The 46 bits
// have at most 14 digits: Lua and cjson write no more of a number, and scripts keep cursors as numbers.
#pragma once

#include <algorithm>
#include <cstdint>

#include "node/keyspace/seeded_hash.h"

namespace holdfast::node {

constexpr unsigned kScanPositionBits = 32;
// A cursor can stand only for multiples of this.
constexpr uint64_t kScanUnit = uint64_t{1} << (64 - kScanPositionBits);

inline uint64_t scan_tag(HashSeed seed) { return std::max<uint64_t>(seed.k0 % (1 << 14), 1); }

// Returns the position at which the scan continues. Takes any number, since clients may send any.
inline uint64_t scan_position(uint64_t cursor, HashSeed seed) {
  return cursor >> kScanPositionBits == scan_tag(seed) ? cursor * kScanUnit : 0;
}

// Returns the cursor for a multiple of kScanUnit. Position 0 is the end of the scan.
inline uint64_t scan_cursor(uint64_t position, HashSeed seed) {
  return position == 0 ? 0 : scan_tag(seed) << kScanPositionBits | position / kScanUnit;
}

// A run of places in one segment (see segment.h). It reaches to the end of its first bucket, and from there to the next
// position that a cursor can stand for, but not beyond the segment.
struct ScanStep {
  uint32_t first_place = 0, last_place = 0;
  uint64_t next = 0;  // the position after it; 0 after the last segment
};

// Returns the step that begins at `position`, in a segment of this depth (at most 48) and number of buckets.
ScanStep scan_step(uint64_t position, unsigned depth, unsigned buckets);

}  // namespace holdfast::node
