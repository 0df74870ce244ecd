// How clients come and go.
#include <arpa/inet.h>

#include "tests/unit/common/server/server_fixture.h"

namespace holdfast::server {
namespace {

TEST_P(ServerTest, RefusesTheClientThatIsOneTooMany) {
  server_.settings.max_clients = 1;
  const int first = connect(), second = connect();
  EXPECT_EQ(settle(second), "-ERR max number of clients reached\r\n");
  EXPECT_TRUE(closed_by_server(second));
  send(first, "PING\r\n");
  EXPECT_EQ(settle(first), "+PONG\r\n");
}

TEST_P(ServerTest, OtherAddressesOfOnePortTakeOver) {
  const auto connects = [](uint16_t port) {
    const int fd = ::socket(AF_INET, SOCK_STREAM, 0);
    sockaddr_in to{};
    to.sin_family = AF_INET;
    to.sin_port = htons(port);
    to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    const bool done = ::connect(fd, reinterpret_cast<const sockaddr*>(&to), sizeof to) == 0;
    ::close(fd);
    return done;
  };
  uint16_t port = 22510;
  while (port < 22600 && (connects(port) || !server_.listen_tcp({"127.0.0.1"}, port, 16))) ++port;
  EXPECT_TRUE(connects(port));
  EXPECT_TRUE(server_.listen_tcp({"*"}, port, 16));  // overlaps with the former
  EXPECT_TRUE(connects(port));
  EXPECT_FALSE(server_.listen_tcp({"203.0.113.7"}, port, 16));  // no address of this machine
  EXPECT_TRUE(connects(port)) << "a failure leaves the former addresses";
  EXPECT_TRUE(server_.listen_tcp({}, port, 16));
  EXPECT_FALSE(connects(port));
}

TEST_P(ServerTest, AClientThatOnlyListensAnyMoreGetsItsReplies) {
  const int fd = connect();
  std::string requests, replies;
  for (int i = 0; i < 1024; ++i) {
    requests += "PING          \r\n";  // 16 bytes: all of them fill what is read at once
    replies += "+PONG\r\n";
  }
  send(fd, requests);
  ::shutdown(fd, SHUT_WR);
  EXPECT_EQ(settle(fd), replies);
  EXPECT_TRUE(closed_by_server(fd));

  const int writer = connect();
  send(writer, "WRITE\r\n");
  EXPECT_EQ(settle(writer), "");
  ::shutdown(writer, SHUT_WR);
  EXPECT_EQ(settle(writer), "");
  server_.release_gate(1);
  EXPECT_EQ(settle(writer), "+OK\r\n");
  EXPECT_TRUE(closed_by_server(writer));
}

TEST_P(ServerTest, SeesAnEndThatCameTogetherWithTheLastBytes) {
  const int fd = connect();
  send(fd, "PING\r\n");
  ASSERT_EQ(::shutdown(fd, SHUT_WR), 0);
  EXPECT_EQ(settle(fd), "+PONG\r\n");
  clock_.advance(Seconds(1));
  for (int i = 0; i < 100 && !server_.connections().empty(); ++i) {
    io_.restart();
    io_.run_for(std::chrono::milliseconds(100));
  }
  EXPECT_TRUE(server_.connections().empty());
  EXPECT_TRUE(closed_by_server(fd));
}

TEST_P(ServerTest, AClientKilledWhileItsCommandLetsTheLoopGoOnStaysUntilThat) {
  const int fd = connect(), killer = connect();
  send(fd, "CLIENT ID\r\n");
  const std::string id = settle(fd).substr(1);
  std::string seen;
  handler_.nest = [&] {
    send(killer, "CLIENT KILL ID " + id);
    seen = settle_meanwhile(killer);
    EXPECT_TRUE(handler_.closed_ids.empty());
  };
  send(fd, "NEST\r\nPING\r\n");
  EXPECT_EQ(settle(fd), "");
  EXPECT_EQ(seen, ":1\r\n");
  EXPECT_TRUE(closed_by_server(fd));
  EXPECT_EQ(handler_.closed_ids.size(), 1u);
}

TEST_P(ServerTest, KillsByFilterAndAnswersTheKiller) {
  const int killer = connect(), victim = connect();
  send(killer, "CLIENT KILL TYPE normal\r\n");
  bool answered = false;
  handler_.when_closed = [&] {
    char c;
    answered = ::recv(killer, &c, 1, MSG_PEEK) == 1;
  };
  EXPECT_EQ(settle(killer), ":1\r\n");
  EXPECT_FALSE(answered) << "before the victim was closed";
  handler_.when_closed = nullptr;
  EXPECT_TRUE(closed_by_server(victim));
  EXPECT_EQ(server_.connections().size(), 1u);
}

TEST_P(ServerTest, AStallIsNotIdleTime) {
  server_.settings.idle_timeout = Seconds(5);
  const int waiting = connect(), idle = connect();
  server_.connections().rbegin()->second->last_interaction -= Seconds(6);
  clock_.advance(Seconds(10));
  // Clients are checked in order, so the first one has been checked once the second is closed.
  for (int i = 0; i < 600 && server_.connections().size() == 2; ++i) {
    io_.restart();
    io_.run_for(std::chrono::milliseconds(100));
  }
  EXPECT_TRUE(closed_by_server(idle));
  EXPECT_FALSE(closed_by_server(waiting));
}

TEST_P(ServerTest, ClosesIdleClientsButNotThoseThatListen) {
  server_.settings.idle_timeout = Seconds(5);
  const int subscriber = connect(), monitor = connect(), idle = connect();
  auto connection = server_.connections().begin();
  connection->second->type = ClientType::pubsub;
  (++connection)->second->monitor = true;
  for (int i = 0; i < 100 && server_.connections().size() == 3; ++i) {
    clock_.advance(Millis(250));  // one large step would be a stall, which is not idle time
    io_.restart();
    io_.run_for(std::chrono::milliseconds(100));
  }
  EXPECT_TRUE(closed_by_server(idle));
  EXPECT_FALSE(closed_by_server(subscriber));
  EXPECT_FALSE(closed_by_server(monitor));
}

}  // namespace
}  // namespace holdfast::server
