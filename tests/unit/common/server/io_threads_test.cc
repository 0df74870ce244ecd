// What could go wrong between the executor and its I/O threads. Each case must end as it does without threads.
#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "common/server/connection.h"
#include "common/session/session.h"
#include "common/session/shared_message.h"
#include "common/time/clock.h"
#include "tests/unit/common/server/server_fixture.h"

namespace holdfast::server {
namespace {

constexpr size_t kMoreThanASocketTakes = 523'000;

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
  for (const size_t size : {kMoreThanASocketTakes, 4 * kMoreThanASocketTakes}) {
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
  handler_.nest = [&] { server_.connections().begin()->second->reply().bulk(std::string(kMoreThanASocketTakes, 'x')); };
  send(fd, "NEST\r\nQUIT\r\n");
  run();
  std::erase(fds_, fd);
  ::close(fd);
  run();
  EXPECT_TRUE(server_.connections().empty());
}

TEST_P(ServerTest, AClientThatHasClosedOnlyItsOwnDirectionGetsAllOfItsReplies) {
  const int fd = connect();
  const std::string text(4 * kMoreThanASocketTakes, 'x');
  handler_.nest = [&] { server_.connections().begin()->second->reply().bulk(text); };
  send(fd, "NEST\r\n");
  ::shutdown(fd, SHUT_WR);
  run();
  for (const auto& [id, connection] : server_.connections()) {
    if (!connection->closing) connection->read();  // The end came with the request, and raised no event of its own.
  }
  EXPECT_TRUE(settle(fd) == bulk_of(text) + "+OK\r\n");
  EXPECT_TRUE(closed_by_server(fd));
}

TEST_P(ServerTest, AClientThatHasClosedItsDirectionAndDoesNotReadIsClosed) {
  const int fd = connect();
  Connection& connection = *server_.connections().begin()->second;
  connection.reply().bulk(std::string(kMoreThanASocketTakes, 'x'));
  connection.output_ready();
  run();
  ::shutdown(fd, SHUT_WR);
  run();
  ASSERT_EQ(server_.connections().size(), 1U);
  clock_.advance(Seconds(11));
  server_.refresh_now();
  connection.tend();
  run();
  EXPECT_TRUE(server_.connections().empty());
}

TEST_P(ServerTest, AMessageThatWaitsForManyClientsIsInMemoryOnce) {
  const std::vector<int> fds = {connect(), connect(), connect()};
  const std::string text(kMoreThanASocketTakes, 'm');
  const auto message = std::make_shared<SharedMessage>(text, server_.output_memory);
  for (const auto& [id, connection] : server_.connections()) {
    connection->take_message(message);
    connection->output_ready();
  }
  run();
  EXPECT_EQ(server_.output_memory.waiting, text.size());
  for (const auto& [id, connection] : server_.connections()) {
    EXPECT_LT(connection->object_bytes(), 10'000U);
    EXPECT_TRUE(connection->stands_still());
  }
  for (const int fd : fds) EXPECT_TRUE(settle(fd) == text);
  EXPECT_EQ(server_.output_memory.waiting, 0U);
}

TEST_P(ServerTest, OutputMayBeFreedWhileItIsBeingSent) {
  const int fd = connect();
  Connection& connection = *server_.connections().begin()->second;
  const std::string text(kMoreThanASocketTakes, 'x');
  connection.reply().bulk(text);
  connection.output_ready();
  connection.send_ahead();
  connection.close_now();
  connection.free_buffers(true);
  EXPECT_EQ(server_.output_memory.waiting, 0U);
  const std::string received = settle(fd);
  EXPECT_TRUE(!received.empty() && bulk_of(text).starts_with(received));
}

TEST_P(ServerTest, AClientIsNotIdleWhileItReadsALongReply) {
  const int fd = connect();
  Session& session = *server_.connections().begin()->second;
  session.reply().bulk(std::string(kMoreThanASocketTakes, 'x'));
  session.output_ready();
  run();
  clock_.advance(Seconds(5));
  std::string part(kMoreThanASocketTakes / 2, '\0');
  ASSERT_GT(::read(fd, part.data(), part.size()), 0);
  run();
  EXPECT_EQ(session.last_interaction, clock_.now());
}

TEST_P(ServerTest, ManyPipelinesAreReadInSmallPartsAndLongArgumentsInLargeOnes) {
  const auto reads_per_client = [&](size_t clients, const std::string& input) {
    const auto before = server_.stats.reads;
    for (size_t i = 0; i < clients; ++i) send(connect(), input);
    io_.restart();
    for (int idle = 0; idle < 3; wait_for_other_threads()) {  // Each turn finds all clients' input.
      idle = io_.poll_one() == 0 ? idle + 1 : 0;
    }
    run();
    return (server_.stats.reads - before) / clients;
  };
  constexpr size_t kInput = size_t{160} * 1024;
  std::string pipeline;
  while (pipeline.size() < kInput) pipeline += echo_of("in 32 bytes");  // No read ends within a request.
  EXPECT_GE(reads_per_client(16, pipeline), 10U);
  EXPECT_LE(reads_per_client(16, echo_of(std::string(kInput, 'x'))), 3U);
  if (has_threads()) {
    EXPECT_LE(reads_per_client(1, pipeline), 3U);
  }
}

// The replication stream relies on this to be in the kernel before any reply.
TEST_P(ServerTest, AClientWithAnOutputSourceIsServedByTheExecutor) {
  const int fd = connect();
  Session& session = *server_.connections().begin()->second;
  const std::string before(kMoreThanASocketTakes, 'b');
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
