#include "common/access/login.h"

#include <gtest/gtest.h>

#include <string>
#include <string_view>
#include <vector>

namespace holdfast::access {
namespace {

using Commands = std::vector<std::vector<std::string>>;

constexpr std::string_view kWrong = "WRONGPASS invalid username-password pair or user is disabled.";

TEST(Login, SendsOneAuthForEachPassword) {
  const Passwords file{"old", "new"};
  EXPECT_EQ(Login("", "", &file).commands(), (Commands{{"AUTH", "old"}, {"AUTH", "new"}}));
  EXPECT_EQ(Login("me", "given", &file).commands("RENAMED"), (Commands{{"RENAMED", "me", "given"}}));
  EXPECT_TRUE(Login("me", "").commands().empty());
}

TEST(Login, FailsOnlyIfEveryPasswordIsWrong) {
  const Passwords file{"old", "new"};
  for (const bool first : {false, true}) {
    for (const bool second : {false, true}) {
      Login login("", "", &file);
      EXPECT_FALSE(login.fails_with(first ? "" : kWrong));
      EXPECT_EQ(login.fails_with(second ? "" : kWrong), !first && !second);
    }
  }
}

TEST(Login, AnotherErrorDoesNotWaitForTheSecondReply) {
  const Passwords file{"old", "new"};
  EXPECT_TRUE(Login("", "", &file).fails_with("DENIED Redis is running in protected mode"));
}

}  // namespace
}  // namespace holdfast::access
