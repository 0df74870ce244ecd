// Writes that were executed, and whose clients may not be told so any more.
#include <gtest/gtest.h>

#include "tests/unit/common/server/server_fixture.h"

namespace holdfast::server {
namespace {

TEST_P(ServerTest, DisconnectsWhoseWriteMayNoLongerBeAcknowledged) {
  const int writer = connect(), reader = connect(), waiting = connect(), early = connect();
  bool may = true;
  server_.on_acknowledge([&] { return may; });
  send(early, "WRITE\r\n");
  settle(early);
  server_.release_gate(1);
  EXPECT_EQ(settle(early), "+OK\r\n");
  send(writer, "PING\r\nWRITE\r\n");
  EXPECT_EQ(settle(writer), "+PONG\r\n");
  may = false;
  server_.release_gate(2);  // the disk was slow
  EXPECT_EQ(settle(writer), "");
  EXPECT_TRUE(closed_by_server(writer));
  send(waiting, "WRITE\r\n");
  settle(waiting);
  EXPECT_EQ(server_.disown_writes(), 0u) << "it was disconnected when its reply was to be sent";
  EXPECT_TRUE(closed_by_server(waiting));
  server_.release_gate(3);
  for (const int fd : {reader, early}) {
    send(fd, "PING\r\n");
    EXPECT_EQ(settle(fd), "+PONG\r\n");
  }
}

TEST_P(ServerTest, DisownsWritesThatWaitAtTheGate) {
  const int writer = connect(), reader = connect();
  send(writer, "WRITE\r\n");
  EXPECT_EQ(settle(writer), "");
  EXPECT_EQ(server_.disown_writes(), 1u);
  settle(reader);
  EXPECT_TRUE(closed_by_server(writer));
  EXPECT_EQ(server_.disown_writes(), 0u);
}

}  // namespace
}  // namespace holdfast::server
