// What could go wrong between the executor and its I/O threads. Each case must end as it does without threads.
#include <gtest/gtest.h>
#include <unistd.h>

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "common/server/io_batches.h"
#include "common/session/session.h"
#include "tests/unit/common/server/server_fixture.h"

namespace holdfast::server {
namespace {

std::string bulk_of(std::string_view text) {
  return "$" + std::to_string(text.size()) + "\r\n" + std::string(text) + "\r\n";
}
std::string echo_of(std::string_view text) { return "*2\r\n$4\r\nECHO\r\n" + bulk_of(text); }

class TextSource final : public OutputSource {
 public:
  std::string_view next() override { return rest; }
  void consumed(size_t count) override { rest.remove_prefix(count); }
  std::string_view rest;
};

// A thread parses each read as if it began with a request.
TEST_P(ServerTest, AnArgumentThatLooksLikeARequestIsNotExecutedWhereverTheInputIsCut) {
  const int fd = connect();
  const std::string inner = "*1\r\n$5\r\nWRITE\r\n", input = echo_of("a") + echo_of(inner) + echo_of("b");
  for (size_t cut = 1; cut < input.size(); ++cut) {
    send(fd, std::string_view(input).substr(0, cut));
    std::string received = settle(fd);
    send(fd, std::string_view(input).substr(cut));
    received += settle(fd);
    ASSERT_EQ(received, bulk_of("a") + bulk_of(inner) + bulk_of("b")) << cut;
  }
  EXPECT_EQ(handler_.offset, 0U);
}

TEST_P(ServerTest, TheRestOfAHeldPipelineOutlivesTheTrafficOfOtherClients) {
  const int held = connect();
  const std::vector<int> others = {connect(), connect()};
  server_.pause(Server::Pause::writes, clock_.now() + Seconds(100));
  std::string pipeline = echo_of("first") + "*1\r\n$5\r\nWRITE\r\n", expected = "+OK\r\n";
  for (int i = 0; i < 100; ++i) {
    pipeline += echo_of(std::to_string(i));
    expected += bulk_of(std::to_string(i));
  }
  send(held, pipeline);
  EXPECT_EQ(settle(held), bulk_of("first"));
  for (int i = 0; i < 8; ++i) {
    send(others[i % 2], echo_of(std::string(8000, 'o')));
    ASSERT_EQ(settle(others[i % 2]).size(), bulk_of(std::string(8000, 'o')).size());
  }
  server_.unpause();
  run();
  server_.release_gate(1);
  EXPECT_EQ(settle(held), expected);
}

TEST_P(ServerTest, AHeldClientIsReadOnlyUpToALimit) {
  const int fd = connect();
  server_.pause(Server::Pause::writes, clock_.now() + Seconds(100));
  send(fd, "*1\r\n$5\r\nWRITE\r\n");
  const std::string more(size_t{64} * 1024, 'x');
  size_t taken = 0;
  for (ssize_t count = 1; count > 0 && taken < 50'000'000; taken += static_cast<size_t>(std::max<ssize_t>(count, 0))) {
    run();
    count = ::write(fd, more.data(), more.size());
  }
  EXPECT_GT(taken, 1'000'000U);
  EXPECT_LT(taken, 3'000'000U);
}

TEST_P(ServerTest, AClientThatQuitsStaysListedUntilItHasTakenAllOfItsReplies) {
  for (const size_t size : {kSendWindow - 1000, 4 * kSendWindow}) {
    const int fd = connect();
    const std::string text(size, 'x');
    handler_.nest = [&] { server_.connections().begin()->second->reply().bulk(text); };
    send(fd, "NEST\r\nQUIT\r\n");
    run();
    EXPECT_EQ(server_.connections().size(), 1U);
    EXPECT_TRUE(settle(fd) == bulk_of(text) + "+OK\r\n+OK\r\n");
    EXPECT_TRUE(closed_by_server(fd));
    EXPECT_TRUE(server_.connections().empty());
  }
}

TEST_P(ServerTest, AClientThatQuitsAndLeavesItsRepliesUnreadIsClosed) {
  const int fd = connect();
  handler_.nest = [&] { server_.connections().begin()->second->reply().bulk(std::string(kSendWindow - 1000, 'x')); };
  send(fd, "NEST\r\nQUIT\r\n");
  run();
  std::erase(fds_, fd);
  ::close(fd);
  run();
  EXPECT_TRUE(server_.connections().empty());
}

// The replication stream relies on this to be in the kernel before any reply.
TEST_P(ServerTest, AClientWithAnOutputSourceIsServedByTheExecutor) {
  const int fd = connect();
  Session& session = *server_.connections().begin()->second;
  const std::string before(kSendWindow - 1000, 'b');
  session.reply().bulk(before);
  session.output_ready();
  run();
  TextSource source;
  session.set_output_source(&source);
  send(fd, echo_of("meanwhile"));
  std::string received = settle(fd);
  ASSERT_TRUE(received.starts_with(bulk_of(before)));
  EXPECT_EQ(received.substr(bulk_of(before).size()), bulk_of("meanwhile"));

  const auto threaded_before = server_.stats.threaded_reads + server_.stats.threaded_writes;
  source.rest = "at once";
  session.send_ahead();
  received.assign(100, '\0');
  EXPECT_EQ(::read(fd, received.data(), received.size()), 7);
  send(fd, echo_of("later"));
  EXPECT_EQ(settle(fd), bulk_of("later"));
  EXPECT_EQ(server_.stats.threaded_reads + server_.stats.threaded_writes, threaded_before);
}

TEST_P(ServerTest, AClientMayBeKilledWhileItLeavesItsThread) {
  TextSource source;
  for (int i = 0; i < 4; ++i) {
    const int fd = connect();
    send(fd, "PING\r\n");
    ASSERT_EQ(settle(fd), "+PONG\r\n");
    Session& session = *server_.connections().begin()->second;
    session.set_output_source(&source);
    session.close_now();
    run();
    EXPECT_TRUE(closed_by_server(fd));
  }
}

TEST_P(ServerTest, ANewClientGetsNothingOfOneThatWasKilledWithInputOnItsWay) {
  for (int i = 0; i < 20; ++i) {
    const int killed = connect();
    run();
    send(killed, "*1\r\n$5\r\nWRITE\r\n");
    server_.connections().rbegin()->second->close_now();
    io_.restart();
    io_.poll_one();
    const int next = connect();
    send(next, echo_of("mine"));
    ASSERT_EQ(settle(next), bulk_of("mine"));
  }
  EXPECT_EQ(handler_.offset, 0U);
}

}  // namespace
}  // namespace holdfast::server
