#include "node/io/cluster/unsent_messages.h"

#include <gtest/gtest.h>

namespace holdfast::node {
namespace {

TEST(UnsentMessages, AMessageCountsOnceUntilTheLastLinkHasSentIt) {
  UnsentMessages unsent;
  const auto message = std::make_shared<const std::string>(100'000, 'x');
  auto first = unsent.count(message);
  const size_t one = unsent.memory_bytes();
  EXPECT_GE(one, allocation_size(100'000));
  auto second = unsent.count(message);
  EXPECT_EQ(second.get(), message.get());
  auto other = unsent.count(std::make_shared<const std::string>(100'000, 'y'));
  EXPECT_EQ(unsent.memory_bytes(), 2 * one);
  first.reset();
  other.reset();
  EXPECT_EQ(unsent.memory_bytes(), one);
  second.reset();
  EXPECT_EQ(unsent.memory_bytes(), 0U);
}

}  // namespace
}  // namespace holdfast::node
