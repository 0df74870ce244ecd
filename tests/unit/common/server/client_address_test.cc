#include "common/server/client_address.h"

#include <gtest/gtest.h>

namespace holdfast::server {
namespace {

TEST(ProxiedAddress, NamesTheHostOfTheClient) {
  EXPECT_EQ(proxied_address("10.0.0.9:70", "10.0.0.1:5"), "10.0.0.9:70");
  EXPECT_EQ(proxied_address("[fd00::9]:70", "10.0.0.1:5"), "[fd00::9]:70");
  EXPECT_EQ(proxied_address("127.0.0.1:70", "10.0.0.1:5"), "10.0.0.1:70");
  EXPECT_EQ(proxied_address("[::1]:70", "[fd00::1]:5"), "[fd00::1]:70");
  EXPECT_EQ(proxied_address("127.0.0.1:70", "127.0.0.2:5"), "127.0.0.1:70");
}

TEST(ProxiedAddress, IgnoresAnOriginThatToolsCouldNotParse) {
  for (const char* origin :
       {"", "unixsocket", "lua", "[]:1", "::1:70", "10.0.0.9:", "10.0.0.9:70000", "10.0.0.9:70]\"DEL\""}) {
    EXPECT_EQ(proxied_address(origin, "10.0.0.1:5"), "10.0.0.1:5") << origin;
  }
}

}  // namespace
}  // namespace holdfast::server
