#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "node/io/sites/peer_addresses.h"
#include "node/io/sites/site_login.h"

namespace holdfast::node {
namespace {

std::string site_login_error(std::string input) {
  const Result<bool> result = SiteLogin({"", "secret"}, "greeting").receive(input);
  return result ? "" : result.error().text;
}

TEST(SiteLogin, SendsTheGreetingOnceAnyPasswordHasWorkedAndLeavesTheMessagesUnread) {
  const access::Passwords passwords{"old", "new"};
  SiteLogin login({"link", "", &passwords}, "greeting");
  std::string input;
  for (const char byte : std::string_view("-WRONGPASS no\r\n+OK\r\n+OK\r\n")) {
    EXPECT_TRUE(login.output().ends_with("HELLO\r\n$0\r\n\r\n") && !login.sends_greeting());
    EXPECT_FALSE(login.receive(input += byte).value());
  }
  EXPECT_TRUE(login.output().ends_with("HELLO\r\n$8\r\ngreeting\r\n"));
  EXPECT_TRUE(login.receive(input += "+OK\r\n-message\r\n").value());
  EXPECT_EQ(input, "-message\r\n");
}

TEST(SiteLogin, RefusesOtherProtocolsAndEndlessLines) {
  for (const std::string& input : std::vector<std::string>{"S", "\r\n", "-\r\n", "+PONG\r\n", std::string(5000, '-')})
    EXPECT_THAT(site_login_error(input), ::testing::HasSubstr("does not speak the site protocol"));
}

TEST(SiteLogin, DoesNotRepeatAnEchoedPassword) {
  const std::string error = site_login_error("-ERR unknown command 'AUTH', with args beginning with: 'secret'\r\n");
  EXPECT_FALSE(error.empty() || error.contains("secret")) << error;
}

TEST(SiteLogin, SendsTheGreetingOnlyAfterAnEmptyOneWasAccepted) {
  SiteLogin login({}, "greeting", true);
  EXPECT_TRUE(login.output().ends_with("HELLO\r\n$0\r\n\r\n") && !login.sends_greeting());
  std::string input = "+OK\r\n";
  EXPECT_FALSE(login.receive(input).value());
  EXPECT_TRUE(login.output().ends_with("greeting\r\n") && login.sends_greeting());
  EXPECT_TRUE(login.receive(input += "+OK\r\n").value());
}

TEST(PeerAddresses, RotatesAndListsPrintableProblemsInAFixedOrder) {
  const Endpoint first{"a", 1}, second{"::1", 2};
  PeerAddresses addresses({first, second});
  EXPECT_EQ(addresses.begin_dial(), (std::vector{first, second}));
  EXPECT_EQ(addresses.begin_dial(), (std::vector{second, first}));
  addresses.failed(second, std::string(1000, 'x'));
  addresses.chosen(first);
  addresses.failed(first, "two\nlines\xff");
  EXPECT_EQ(addresses.problems(), "a:1: two?lines?; [::1]:2: " + std::string(200, 'x'));
  EXPECT_EQ(addresses.begin_dial(), (std::vector{second, first}));
  EXPECT_EQ(addresses.problems(), "");
}

}  // namespace
}  // namespace holdfast::node
