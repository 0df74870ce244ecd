// What is written while the log is not yet durable waits.
#include "tests/unit/common/server/server_fixture.h"

namespace holdfast::server {
namespace {

TEST_P(ServerTest, HoldsRepliesUntilTheGateIsReleased) {
  const int fd = connect();
  send(fd, "PING\r\nWRITE\r\nPING\r\n");
  EXPECT_EQ(settle(fd), "+PONG\r\n");
  send(fd, "WRITE\r\n");
  EXPECT_EQ(settle(fd), "");
  server_.release_gate(1);
  EXPECT_EQ(settle(fd), "+OK\r\n+PONG\r\n");
  server_.release_gate(2);
  EXPECT_EQ(settle(fd), "+OK\r\n");
}

TEST_P(ServerTest, DisconnectsThoseWhoWaitWithoutAReply) {
  const int fd = connect();
  send(fd, "WRITE\r\n");
  EXPECT_EQ(settle(fd), "");
  server_.disconnect_waiting();
  EXPECT_EQ(settle(fd), "");
  EXPECT_TRUE(closed_by_server(fd));
  EXPECT_EQ(handler_.closed_ids.size(), 1u);
}

TEST_P(ServerTest, DisconnectsThoseWhoseMessagesCameInThisTurn) {
  const int writer = connect(), listener = connect();
  send(listener, "SUBSCRIBE c\r\n");
  settle(listener);
  send(writer, "WRITE\r\n");
  settle(writer);
  server_.pubsub.publish("c", "m");
  server_.mark_output();
  EXPECT_EQ(server_.disconnect_waiting(), 2u);
  server_.release_gate(1);
  EXPECT_EQ(settle(listener), "");
  EXPECT_TRUE(closed_by_server(listener));
}

TEST_P(ServerTest, HoldsPushesOfNonDurableDataToo) {
  const int writer = connect(), listener = connect();
  send(listener, "SUBSCRIBE c\r\n");
  EXPECT_NE(settle(listener), "");
  send(writer, "WRITE\r\n");
  settle(writer);
  server_.pubsub.publish("c", "m");
  EXPECT_EQ(settle(listener), "");
  server_.release_gate(1);
  EXPECT_EQ(settle(listener), "*3\r\n$7\r\nmessage\r\n$1\r\nc\r\n$1\r\nm\r\n");
}

TEST_P(ServerTest, HoldsLongMessagesOfNonDurableDataToo) {
  const int first = connect(), second = connect(), writer = connect();
  for (const int fd : {first, second}) {
    send(fd, "SUBSCRIBE c\r\n");
    settle(fd);
  }
  send(writer, "WRITE\r\n");
  settle(writer);
  const std::string message(10'000, 'm');
  const std::string expected = "*3\r\n$7\r\nmessage\r\n$1\r\nc\r\n$10000\r\n" + message + "\r\n";
  server_.pubsub.publish("c", message);
  EXPECT_EQ(settle(first), "");
  server_.pubsub.publish("c", message);
  EXPECT_EQ(settle(second), "");
  server_.release_gate(1);
  EXPECT_TRUE(settle(first) == expected + expected);
  EXPECT_TRUE(settle(second) == expected + expected);
}

}  // namespace
}  // namespace holdfast::server
