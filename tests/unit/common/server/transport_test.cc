// Clients whose bytes travel as encrypted ones do.
#include "tests/unit/common/net/difficult_transport.h"
#include "tests/unit/common/server/server_fixture.h"

namespace holdfast::server {
namespace {

class TransportTest : public ServerTest {
 protected:
  int connect_with_difficulty() {
    int ends[2];
    EXPECT_EQ(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends), 0);
    server_.adopt(std::make_unique<net::DifficultTransport>(ends[1]));
    fds_.push_back(ends[0]);
    return ends[0];
  }
};

TEST_P(TransportTest, AnswersWhateverItsTransportWaitsFor) {
  constexpr int kClients = 12;
  std::vector<int> clients;
  for (int i = 0; i < kClients; ++i) clients.push_back(connect_with_difficulty());
  const std::string word(5000, 'w'), bulk = "$5000\r\n" + word + "\r\n";
  for (int round = 0; round < 5; ++round) {
    for (const int fd : clients) send(fd, "*2\r\n$4\r\nECHO\r\n" + bulk + "PING\r\n*1\r\n$4\r\nPING\r\n");
    for (const int fd : clients) EXPECT_TRUE(settle(fd) == bulk + "+PONG\r\n+PONG\r\n") << round;
  }
  for (const int fd : clients) ASSERT_EQ(::shutdown(fd, SHUT_WR), 0);
  settle(clients[0]);
  for (const int fd : clients) EXPECT_TRUE(closed_by_server(fd));
}

TEST_P(TransportTest, ALongMessageForManyLeavesInPieces) {
  const int first = connect_with_difficulty(), second = connect_with_difficulty();
  for (const int fd : {first, second}) {
    send(fd, "SUBSCRIBE c\r\n");
    settle(fd);
  }
  const std::string message(20'000, 'm');
  server_.pubsub.publish("c", message);
  server_.pubsub.publish("c", "short");
  const std::string expected = "*3\r\n$7\r\nmessage\r\n$1\r\nc\r\n$20000\r\n" + message +
                               "\r\n*3\r\n$7\r\nmessage\r\n$1\r\nc\r\n$5\r\nshort\r\n";
  EXPECT_TRUE(settle(first) == expected);
  EXPECT_TRUE(settle(second) == expected);
}

INSTANTIATE_TEST_SUITE_P(IoThreads, TransportTest, ServerTest::with_and_without_threads());

}  // namespace
}  // namespace holdfast::server
