// The commands that every server has.
#include "tests/unit/common/server/server_fixture.h"

namespace holdfast::server {
namespace {

TEST_P(ServerTest, AuthenticatesTheDefaultUser) {
  server_.users.set_default_password("123456");
  const int fd = connect();
  send(fd, "AUTH 12345\r\nAUTH 1234567\r\nAUTH default 123456\r\nHELLO 3\r\n");
  const std::string received = settle(fd);
  const std::string wrong = "-WRONGPASS invalid username-password pair or user is disabled.\r\n";
  EXPECT_EQ(received.substr(0, 2 * wrong.size() + 7), wrong + wrong + "+OK\r\n%6");
}

TEST_P(ServerTest, CommandListHasTheSubcommands) {
  const int fd = connect();
  send(fd, "COMMAND LIST\r\n");
  const std::string all = settle(fd);
  EXPECT_NE(all.find("\r\nclient\r\n"), std::string::npos);
  EXPECT_NE(all.find("\r\nclient|list\r\n"), std::string::npos);
  send(fd, "COMMAND LIST FILTERBY PATTERN client|k*\r\n");
  EXPECT_EQ(settle(fd), "*1\r\n$11\r\nclient|kill\r\n");
}

TEST_P(ServerTest, TrackingWorksWhereNoKeyCanChange) {
  const int fd = connect();
  send(fd, "CLIENT TRACKING OFF\r\nCLIENT TRACKING ON\r\nCLIENT TRACKING MAYBE\r\nCLIENT GETREDIR\r\n");
  EXPECT_EQ(settle(fd), "+OK\r\n+OK\r\n-ERR syntax error\r\n:0\r\n");
}

TEST_P(ServerTest, SubscriptionsEndInTheOrderTheyCame) {
  const int fd = connect();
  std::string subscribe = "PSUBSCRIBE", expected;
  for (int i = 0; i < 20; ++i) subscribe += " " + std::to_string(i * 7 % 20 + 10);
  send(fd, subscribe + "\r\n");
  settle(fd);
  for (int i = 0; i < 20; ++i) {
    expected += "*3\r\n$12\r\npunsubscribe\r\n$2\r\n" + std::to_string(i * 7 % 20 + 10) +
                "\r\n:" + std::to_string(19 - i) + "\r\n";
  }
  send(fd, "PUNSUBSCRIBE\r\n");
  EXPECT_EQ(settle(fd), expected);
}

TEST_P(ServerTest, AnEmptyPatternMatchesNoChannel) {
  const int fd = connect(), asking = connect();
  send(fd, "SUBSCRIBE c\r\n");
  settle(fd);
  send(asking, "PUBSUB CHANNELS\r\nPUBSUB CHANNELS \"\"\r\nPUBSUB CHANNELS c\r\n");
  EXPECT_EQ(settle(asking), "*1\r\n$1\r\nc\r\n*0\r\n*1\r\n$1\r\nc\r\n");
}

INSTANTIATE_TEST_SUITE_P(IoThreads, ServerTest, ServerTest::with_and_without_threads());

}  // namespace
}  // namespace holdfast::server
