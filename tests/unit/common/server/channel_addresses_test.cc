#include "common/server/channel_addresses.h"

#include <gtest/gtest.h>

#include <set>

namespace holdfast::server {
namespace {

TEST(ChannelAddresses, AreUniqueUntilAHostHasNoPortLeft) {
  ChannelAddresses addresses;
  std::set<std::string> taken;
  for (size_t i = 1; i < ChannelAddresses::kPorts; ++i)
    taken.insert(addresses.take(i % 2 == 0 ? "[::1]:50000" : "[::1]:50001"));
  EXPECT_EQ(taken.size(), ChannelAddresses::kPorts - 1);
  EXPECT_EQ(addresses.take("[::1]:50000"), "[::1]:0");
  addresses.release("[::1]:0");
  addresses.release("[::1]:77");
  EXPECT_EQ(addresses.take("[::1]:50000"), "[::1]:77");
  EXPECT_EQ(addresses.take("10.0.0.1:50000"), "10.0.0.1:78");
}

TEST(ChannelAddresses, APortIsNotReusedImmediately) {
  ChannelAddresses addresses;
  const std::string first = addresses.take("10.0.0.1:50000");
  addresses.release(first);
  EXPECT_NE(addresses.take("10.0.0.1:50000"), first);
}

}  // namespace
}  // namespace holdfast::server
