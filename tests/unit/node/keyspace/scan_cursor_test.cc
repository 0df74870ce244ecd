#include "node/keyspace/scan_cursor.h"

#include <gtest/gtest.h>

#include "common/base/random.h"
#include "node/keyspace/segment.h"

namespace holdfast::node {
namespace {

TEST(ScanCursor, AStepCoversItsPlacesAndEndsWhereACursorCanContinue) {
  SeededRandom dice(1);
  for (int i = 0; i < 100'000; ++i) {
    const auto depth = static_cast<unsigned>(dice.below(47));
    const unsigned buckets = Segment::kSteps[dice.below(Segment::kSteps.size())];
    const uint64_t position =
        (i % 2 == 0 ? dice.next() : UINT64_MAX - dice.below(kScanUnit << 4)) / kScanUnit * kScanUnit;
    const ScanStep step = scan_step(position, depth, buckets);
    const uint64_t segment = depth == 0 ? 0 : position >> (64 - depth) << (64 - depth);
    const auto start_of = [&](uint64_t place) { return segment + (place << (48 - depth)); };
    ASSERT_LE(step.first_place, step.last_place);
    ASSERT_LE(step.last_place, 65535u);
    ASSERT_LE(start_of(step.first_place), position);
    ASSERT_EQ(step.next, start_of(step.last_place + 1));
    ASSERT_TRUE(step.next > position || step.next == 0);
    ASSERT_TRUE(step.next % kScanUnit == 0 || (depth > kScanPositionBits && step.last_place == UINT16_MAX));
  }
}

TEST(ScanCursor, StandsForItsPositionOnlyUnderItsOwnSeed) {
  SeededRandom dice(2);
  for (uint64_t k0 = 0; k0 < 20'000; ++k0) {
    const HashSeed seed(k0, 7), other(k0 + 2, 7);
    const uint64_t position = dice.next() / kScanUnit * kScanUnit | kScanUnit;
    const uint64_t cursor = scan_cursor(position, seed);
    ASSERT_LT(cursor, 100'000'000'000'000u);  // 14 digits
    ASSERT_EQ(scan_position(cursor, seed), position);
    ASSERT_EQ(scan_position(cursor, other), 0u);
    ASSERT_EQ(scan_position(dice.next() >> 32, seed), 0u) << "a cursor of Redis";
  }
}

}  // namespace
}  // namespace holdfast::node
