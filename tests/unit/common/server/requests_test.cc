// How requests are read and parsed, and the buffers that they take.
#include "tests/unit/common/server/server_fixture.h"

namespace holdfast::server {
namespace {

TEST_P(ServerTest, AnswersAPipelineInOrder) {
  const int fd = connect();
  send(fd, "PING\r\n*2\r\n$4\r\nECHO\r\n$2\r\nhi\r\nPING x\r\n");
  EXPECT_EQ(settle(fd), "+PONG\r\n$2\r\nhi\r\n$1\r\nx\r\n");
}

TEST_P(ServerTest, AnswersALongPipelineThatArrivesInPieces) {
  const int fd = connect();
  std::string requests, expected, received;
  for (int i = 0; i < 500; ++i) {
    const std::string word = std::string(static_cast<size_t>(i % 90), 'v') + std::to_string(i);
    const std::string bulk = "$" + std::to_string(word.size()) + "\r\n" + word + "\r\n";
    requests += "*2\r\n$4\r\nECHO\r\n" + bulk;
    expected += bulk;
  }
  for (size_t at = 0; at < requests.size(); at += 37) {
    send(fd, std::string_view(requests).substr(at, 37));
    received += settle(fd);
  }
  EXPECT_EQ(received, expected);
}

TEST_P(ServerTest, JudgesARequestByTheAuthenticationBeforeIt) {
  server_.users.set_default_password("123456");
  const int fd = connect();
  // Eleven arguments are too many before AUTH and fine after it, in the same pipeline.
  std::string many = "*12\r\n$4\r\nECHO\r\n";
  for (int i = 0; i < 11; ++i) many += "$1\r\nx\r\n";
  send(fd, "*2\r\n$4\r\nAUTH\r\n$6\r\n123456\r\n" + many + "PING\r\n");
  EXPECT_EQ(settle(fd), "+OK\r\n$1\r\nx\r\n+PONG\r\n");
  EXPECT_FALSE(closed_by_server(fd));
}

TEST_P(ServerTest, AnswersWhatCameBeforeAProtocolError) {
  const int fd = connect();
  send(fd, "*2\r\n$4\r\nECHO\r\n$1\r\na\r\n*1\r\n$4\r\nPING\r\n*1\r\n!\r\n");
  EXPECT_EQ(settle(fd), "$1\r\na\r\n+PONG\r\n-ERR Protocol error: expected '$', got '!'\r\n");
  EXPECT_TRUE(closed_by_server(fd));
}

TEST_P(ServerTest, ClosesAfterAProtocolErrorAndHarmsNobodyElse) {
  const int bad = connect(), good = connect();
  send(bad, "*1\r\n$999999999999\r\n");
  EXPECT_EQ(settle(bad), "-ERR Protocol error: invalid bulk length\r\n");
  EXPECT_TRUE(closed_by_server(bad));
  send(good, "PING\r\n");
  EXPECT_EQ(settle(good), "+PONG\r\n");
}

// Arguments of 4 MB and more are received apart from the others.
class LongArguments : public ServerTest {
 protected:
  // Sends all of it as far as the socket takes it, and returns what has come back once there is nothing more to do.
  std::string exchange(int fd, std::string_view bytes) {
    std::string received;
    std::vector<char> buffer(1 << 20);
    for (int idle = 0; idle < 3;) {
      const ssize_t sent = bytes.empty() ? 0 : ::write(fd, bytes.data(), bytes.size());
      if (sent > 0) bytes.remove_prefix(static_cast<size_t>(sent));
      const size_t ran = run();
      const ssize_t count = ::read(fd, buffer.data(), buffer.size());
      if (count > 0) received.append(buffer.data(), static_cast<size_t>(count));
      idle = ran == 0 && count <= 0 && sent <= 0 ? idle + 1 : 0;
    }
    EXPECT_TRUE(bytes.empty());
    return received;
  }
  static std::string bulk(size_t length, char fill) {
    return "$" + std::to_string(length) + "\r\n" + std::string(length, fill) + "\r\n";
  }
};

TEST_P(LongArguments, AreAnsweredInAPipeline) {
  const int fd = connect();
  const std::string a = bulk(5'000'000, 'a'), b = bulk(4'194'304, 'b'), c = bulk(6'000'001, 'c');
  const std::string echo = "*2\r\n$4\r\nECHO\r\n";
  const std::string received = exchange(fd, "PING\r\n" + echo + a + "PING x\r\n" + echo + b + echo + c + "PING\r\n");
  EXPECT_TRUE(received == "+PONG\r\n" + a + "$1\r\nx\r\n" + b + c + "+PONG\r\n") << received.size();
}

TEST_P(LongArguments, MayBeSeveralInARequest) {
  const int fd = connect();
  const std::string words = bulk(5'000'000, 'a') + "$1\r\nx\r\n" + bulk(4'500'000, 'b') + "$0\r\n\r\n";
  EXPECT_EQ(exchange(fd, "*5\r\n$4\r\nNONE\r\n" + words + "PING\r\n"), "-ERR unknown\r\n+PONG\r\n");
}

TEST_P(LongArguments, AreThereWhenAPauseHasEnded) {
  const int fd = connect();
  server_.pause(Server::Pause::writes, clock_.now() + Seconds(100));
  const std::string write = "*2\r\n$5\r\nWRITE\r\n" + bulk(5'000'000, 'a');
  EXPECT_EQ(exchange(fd, write + "PING\r\n"), "");
  server_.unpause();
  EXPECT_EQ(exchange(fd, ""), "");
  server_.release_gate(handler_.offset);
  EXPECT_EQ(exchange(fd, ""), "+OK\r\n+PONG\r\n");
}

TEST_P(LongArguments, AreTakenOverAloneAndAmongOtherClients) {
  const int fd = connect(), other = connect();
  const std::string take = "*2\r\n$4\r\nTAKE\r\n" + bulk(5'000'000, 'a');
  EXPECT_EQ(exchange(fd, take), "+OK\r\n");
  EXPECT_EQ(exchange(fd, std::string_view(take).substr(0, take.size() - 10)), "");
  send(fd, std::string_view(take).substr(take.size() - 10));
  send(other, "PING\r\n");
  EXPECT_EQ(settle(fd), "+OK\r\n");
  EXPECT_EQ(settle(other), "+PONG\r\n");
  EXPECT_EQ(handler_.taken, 2);
}

TEST_P(LongArguments, TakeNoMemoryBeforeTheyCome) {
  const int fd = connect();
  exchange(fd, "*2\r\n$4\r\nECHO\r\n$500000000\r\nabc");
  EXPECT_LT(server_.connections().begin()->second->memory_bytes(), 1'000'000U);
}

TEST_P(LongArguments, AreNotSentToAClientWithoutReplies) {
  const int fd = connect();
  const std::string echo = "*2\r\n$4\r\nECHO\r\n" + bulk(5'000'000, 'a');
  EXPECT_EQ(exchange(fd, "CLIENT REPLY SKIP\r\n" + echo + "PING\r\n"), "+PONG\r\n");
}

// maxmemory-clients counts a long argument from its beginning on, and each step of the buffer would be a copy.
TEST_P(ServerTest, MakesRoomForALongArgumentAtOnce) {
  for (const size_t length : {220'200U, 1'048'576U, 3'000'000U}) {
    const int fd = connect();
    const std::string bulk = "$" + std::to_string(length) + "\r\n" + std::string(length, 'v') + "\r\n";
    const std::string echo = "*2\r\n$4\r\nECHO\r\n" + bulk;
    const auto memory = [&] { return std::prev(server_.connections().end())->second->memory_bytes(); };
    constexpr size_t kPiece = 30'000;
    send(fd, echo.substr(0, kPiece));
    EXPECT_EQ(settle(fd), "");
    const size_t at_first = memory();
    EXPECT_GE(at_first, length);
    EXPECT_LT(at_first, length + 40'000);
    std::string answer;
    for (size_t at = kPiece; at < echo.size(); at += kPiece) {
      EXPECT_EQ(memory(), at_first);
      send(fd, echo.substr(at, kPiece));
      answer += settle(fd);
    }
    while (answer.size() < bulk.size()) {
      const std::string more = settle(fd);
      ASSERT_FALSE(more.empty());
      answer += more;
    }
    EXPECT_TRUE(answer == bulk);
  }
}

TEST_P(ServerTest, RefusesARequestBeyondTheLimitBeforeItHasArrived) {
  server_.settings.max_query_bytes = 5000;
  const int fd = connect();
  const std::string fits = "*2\r\n$4\r\nECHO\r\n$4000\r\n" + std::string(4000, 'x') + "\r\n";
  send(fd, fits + fits);
  EXPECT_EQ(settle(fd).size(), 2 * 4009u) << "together they are longer, but each is not";
  send(fd, "*2\r\n$4\r\nECHO\r\n$5001\r\n");
  settle(fd);
  EXPECT_TRUE(closed_by_server(fd));
  EXPECT_EQ(server_.stats.query_limit_disconnections, 1u);
}

TEST_P(ServerTest, GivesBackTheBuffersOfAnIdleClient) {
  const int fd = connect();
  send(fd, "PING\r\n");
  settle(fd);
  const Session& session = *server_.connections().begin()->second;
  EXPECT_EQ(session.input_free_bytes(), 16384u);
  EXPECT_EQ(session.reply_buffer_bytes(), 1024u);
  clock_.advance(Seconds(11));
  for (int i = 0; i < 100 && session.input_free_bytes() > 0; ++i) {
    io_.restart();
    io_.run_for(std::chrono::milliseconds(100));
  }
  EXPECT_EQ(session.input_free_bytes(), 0u);
  EXPECT_LT(session.reply_buffer_bytes(), 64u);
  send(fd, "PING\r\n");
  EXPECT_EQ(settle(fd), "+PONG\r\n");
}

INSTANTIATE_TEST_SUITE_P(IoThreads, LongArguments, ServerTest::with_and_without_threads());

}  // namespace
}  // namespace holdfast::server
