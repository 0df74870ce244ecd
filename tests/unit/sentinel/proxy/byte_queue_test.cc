#include "sentinel/proxy/core/byte_queue.h"

#include <gtest/gtest.h>

#include <string>

namespace holdfast::sentinel::proxy {
namespace {

TEST(ByteQueue, KeepsItsBytesOnTheHeapAndInAMapping) {
  ByteQueue queue, other;
  std::string expected;
  char filler = 'a';
  for (const size_t bytes : {1U, 5000U, 3'000'001U, 70'000U, 9'000'003U, 0U, 7U, 0U, 0U, 2'500'000U}) {
    other.append(std::string(bytes, ++filler));
    expected += other.view();
    queue.move_from(other);
    const size_t taken = expected.size() / 3 * 2;
    queue.take(taken);
    expected.erase(0, taken);
    ASSERT_TRUE(other.empty() && queue.view() == expected);
    EXPECT_LE(queue.memory_bytes(), queue.size() + 256 * 1024);
  }
  queue.take(queue.size());
  EXPECT_EQ(queue.memory_bytes(), 0);
}

TEST(ByteQueue, ReusesTheBlockOfAnEarlierBatchOnlyIfItFits) {
  ByteQueue queue, other;
  queue.append(std::string(2000, 'a'));
  const char* const block = queue.view().data();
  queue.clear();
  other.append(std::string(1100, 'b'));
  EXPECT_NE(other.view().data(), block);
  queue.append(std::string(1900, 'c'));
  EXPECT_EQ(queue.view().data(), block);
  EXPECT_EQ(queue.view(), std::string(1900, 'c'));
}

}  // namespace
}  // namespace holdfast::sentinel::proxy
