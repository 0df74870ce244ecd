// CLIENT PAUSE and its relatives.
#include "tests/unit/common/server/server_fixture.h"

namespace holdfast::server {
namespace {

TEST_P(ServerTest, RetriesPausedRequestsInOrderAfterThePause) {
  const int fd = connect();
  server_.pause(Server::Pause::writes, clock_.now() + Seconds(100));
  send(fd, "PING\r\nWRITE\r\nPING\r\n");
  EXPECT_EQ(settle(fd), "+PONG\r\n");
  server_.unpause();
  settle(fd);
  server_.release_gate(1);
  EXPECT_EQ(settle(fd), "+OK\r\n+PONG\r\n");
}

TEST_P(ServerTest, ClientsHeldByAPauseCountAsBlocked) {
  const int fd = connect();
  server_.pause(Server::Pause::writes, clock_.now() + Seconds(100));
  send(fd, "WRITE\r\n");
  settle(fd);
  EXPECT_TRUE(server_.find(1)->blocked);
  bool told = false;
  server_.on_unpause([&] { told = true; });
  server_.unpause();
  EXPECT_FALSE(told);  // nobody's request runs inside of the caller's
  settle(fd);
  EXPECT_TRUE(told);
  EXPECT_FALSE(server_.find(1)->blocked);
}

TEST_P(ServerTest, EachPurposeEndsItsOwnPause) {
  using Purpose = Server::PausePurpose;
  const int fd = connect();
  server_.pause(Server::Pause::writes, Instant::max(), Purpose::failover);
  server_.pause(Server::Pause::all, clock_.now() + Seconds(100));
  EXPECT_EQ(server_.paused(), Server::Pause::all);
  send(fd, "WRITE\r\n");
  settle(fd);
  server_.unpause();  // CLIENT UNPAUSE
  EXPECT_EQ(server_.paused(), Server::Pause::writes);
  EXPECT_EQ(settle(fd), "");
  EXPECT_TRUE(server_.find(1)->blocked);
  server_.unpause(Purpose::failover);
  EXPECT_EQ(server_.paused(), Server::Pause::none);
  settle(fd);
  server_.release_gate(1);
  EXPECT_EQ(settle(fd), "+OK\r\n");
}

}  // namespace
}  // namespace holdfast::server
