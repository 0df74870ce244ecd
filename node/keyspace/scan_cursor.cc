#include "node/keyspace/scan_cursor.h"

#include <algorithm>

namespace holdfast::node {
namespace {

constexpr uint64_t kPlaces = 65536;  // in a segment; its buckets share them evenly

}  // namespace

ScanStep scan_step(uint64_t position, unsigned depth, unsigned buckets) {
  const unsigned place_shift = 48 - depth;
  const uint64_t first = position << depth >> 48;
  const uint64_t bucket_end = ((first * buckets / kPlaces + 1) * kPlaces + buckets - 1) / buckets;
  const uint64_t unit = std::clamp<uint64_t>(kScanUnit >> place_shift, 1, kPlaces);  // in places; a power of two
  const uint64_t end = ((bucket_end - 1) | (unit - 1)) + 1;
  const uint64_t segment = depth == 0 ? 0 : position >> (64 - depth) << (64 - depth);
  return {static_cast<uint32_t>(first), static_cast<uint32_t>(end - 1), segment + (end << place_shift)};
}

}  // namespace holdfast::node
