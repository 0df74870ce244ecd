// Nothing of a buffer is executed in which an HTTP request stands, wherever it stands.
#include "common/server/http_guard.h"

#include "tests/unit/common/server/server_fixture.h"

namespace holdfast::server {
namespace {

constexpr std::string_view kWrite = "*1\r\n$5\r\nWRITE\r\n";
constexpr std::string_view kPost = "POST / HTTP/1.1\r\nHost: x\r\n\r\n";

std::string times(size_t count, std::string_view text) {
  std::string all;
  for (size_t i = 0; i < count; ++i) all += text;
  return all;
}

std::string bulk(std::string_view text) {
  return "$" + std::to_string(text.size()) + "\r\n" + std::string(text) + "\r\n";
}

class HttpGuardTest : public ServerTest {
 protected:
  // Another client's request comes with it, so that both are read together.
  void expect_refused(const std::string& bytes, const std::string& what) {
    for (const bool together : {false, true}) {
      const int fd = connect(), other = connect();
      settle(fd);
      if (together) send(other, "PING\r\n");
      send(fd, bytes);
      EXPECT_EQ(settle(fd), "") << what;
      EXPECT_TRUE(closed_by_server(fd)) << what;
      EXPECT_EQ(handler_.offset, 0U) << what;
      EXPECT_EQ(settle(other), together ? "+PONG\r\n" : "") << what;
    }
  }
};

TEST_P(HttpGuardTest, NoCommandInFrontIsExecutedHoweverManyThereAre) {
  for (const size_t count : {1, 31, 32, 33, 64, 65, 500}) {
    const std::string what = std::to_string(count);
    expect_refused(times(count, kWrite) + std::string(kPost), what);
    expect_refused(times(count, kWrite) + "POST / HT", what + ", cut off");
    expect_refused(times(count, "WRITE\r\n") + std::string(kPost), what + ", inline");
    expect_refused(times(count, kWrite) + "GET / HTTP/1.1\r\n" + times(count, kWrite) + "Host: x\r\n",
                   what + ", around a line");
    expect_refused(times(count, kWrite) + "*-1\r\n*0\r\n\r\n" + std::string(kPost), what + ", empty requests");
    expect_refused(times(count, kWrite) + "say \"this\r\n" + std::string(kPost), what + ", a line that is no request");
  }
}

TEST_P(HttpGuardTest, NothingIsExecutedForAClientThatIsNotLoggedIn) {
  server_.users.set_default_password("secret");
  const std::string login = "*2\r\n$4\r\nAUTH\r\n$6\r\nsecret\r\n";
  for (const std::string& before : {login, login + std::string(kWrite), std::string(kWrite), login + times(50, kWrite),
                                    "AUTH secret\r\n" + times(50, kWrite)}) {
    expect_refused(before + std::string(kPost), before);
  }
}

// What came in earlier packets is executed: nobody could know.
TEST_P(HttpGuardTest, ALineThatComesInPiecesStopsWhatComesWithItsFirstWord) {
  const std::string request = times(40, kWrite) + std::string(kPost) + "WRITE\r\n";
  const size_t post = 40 * kWrite.size();
  for (const size_t cut : {post + 4, post, post - 1, post - 20, 20 * kWrite.size() + 3}) {
    handler_.offset = 0;
    const int fd = connect();
    send(fd, request.substr(0, cut));
    settle(fd);
    const size_t before = std::min(cut, post) / kWrite.size();
    EXPECT_EQ(handler_.offset, before) << cut;
    send(fd, request.substr(cut));
    settle(fd);
    EXPECT_TRUE(closed_by_server(fd)) << cut;
    EXPECT_EQ(handler_.offset, before) << cut;
  }
}

TEST_P(HttpGuardTest, ATlsClientIsToldThatItIsWrongHere) {
  const int fd = connect();
  send(fd, std::string("\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03 WRITE \n WRITE \n", 24));
  EXPECT_EQ(settle(fd), "-ERR this port does not speak TLS\r\n");
  EXPECT_TRUE(closed_by_server(fd));
  EXPECT_EQ(handler_.offset, 0U);
}

TEST_P(HttpGuardTest, LongPipelinesAndValuesWithHttpInThemAreServed) {
  const std::string page = times(2000, "\r\nPOST / HTTP/1.1\r\nHost: x\r\n\r\n");
  const std::string echo = "*2\r\n$4\r\nECHO\r\n" + bulk(page);
  const std::string small = "*2\r\n$4\r\nECHO\r\n" + bulk(kPost);
  for (const std::string& ping : {std::string("*1\r\n$4\r\nPING\r\n"), std::string("PING\r\n")}) {
    const int fd = connect();
    const std::string requests = times(70, ping) + echo + times(100, small) + ping + echo + times(33, small);
    const std::string expected = times(70, "+PONG\r\n") + bulk(page) + times(100, bulk(kPost)) + "+PONG\r\n" +
                                 bulk(page) + times(33, bulk(kPost));
    std::string received;
    for (size_t at = 0; at < requests.size(); at += 10'007) {
      send(fd, std::string_view(requests).substr(at, 10'007));
      received += settle(fd);
    }
    EXPECT_TRUE(received == expected) << received.size() << " of " << expected.size();
  }
}

// Each stops what was parsed ahead, which is parsed again: nothing is lost, nothing executed twice.
TEST_P(HttpGuardTest, RequestsParsedFarAheadSurviveWhatStopsTheirClient) {
  for (const size_t before : {0, 1, 31, 32, 63, 64, 90}) {
    const int fd = connect();
    server_.pause(Server::Pause::writes, clock_.now() + Seconds(100));
    const std::string ping = "*1\r\n$4\r\nPING\r\n";
    send(fd, times(before, ping) + std::string(kWrite) + times(100, ping) + std::string(kWrite) + times(40, ping) +
                 "*1\r\n$4\r\nPI");
    EXPECT_EQ(settle(fd), times(before, "+PONG\r\n")) << before;
    send(fd, "NG\r\n" + ping);
    EXPECT_EQ(settle(fd), "") << before;
    server_.unpause();
    std::string received = settle(fd);
    server_.release_gate(handler_.offset);
    received += settle(fd);
    EXPECT_EQ(received, "+OK\r\n" + times(100, "+PONG\r\n") + "+OK\r\n" + times(42, "+PONG\r\n")) << before;
  }
}

TEST_P(HttpGuardTest, ALoginWithinALongPipelineChangesNothingForTheRest) {
  server_.users.set_default_password("secret");
  const int fd = connect();
  const std::string login = "*2\r\n$4\r\nAUTH\r\n$6\r\nsecret\r\n", reset = "*1\r\n$5\r\nRESET\r\n",
                    ping = "*1\r\n$4\r\nPING\r\n";
  std::string requests, expected;
  for (const size_t count : {31, 32, 33, 64, 100}) {
    requests += login + times(count, ping) + reset + ping;
    expected += "+OK\r\n" + times(count, "+PONG\r\n") + "+RESET\r\n+PONG\r\n";
  }
  send(fd, requests);
  EXPECT_EQ(settle(fd), expected);
}

// Nothing of the buffer that an HTTP request came in is executed, and nothing behind it.
TEST_P(HttpGuardTest, EndsTheConnectionAtAnHttpRequest) {
  const std::string request = "POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 9\r\n\r\nWRITE\r\n";
  const std::string as_bulks = "*1\r\n$5\r\nWRITE\r\n";
  const std::vector<std::string> all = {request,
                                        "post / HTTP/1.1\r\n" + as_bulks,
                                        "WRITE\r\n" + request,
                                        as_bulks + request,
                                        "GET / HTTP/1.1\r\nUser-Agent: y\r\nhOsT:x\r\n\r\nWRITE\r\n",
                                        "GET / HTTP/1.1\r\n" + as_bulks + as_bulks + "Host: x\r\n",
                                        "WRITE\r\nPOST / HT"};
  for (const std::string& bytes : all) {
    const int fd = connect();
    send(fd, bytes);
    EXPECT_EQ(settle(fd), "") << bytes;
    EXPECT_TRUE(closed_by_server(fd)) << bytes;
    EXPECT_EQ(handler_.offset, 0U) << bytes;
  }
  // In pieces the lines that came before are answered like any others.
  for (const size_t piece : {1U, 3U, 7U, 16U, 17U, 18U, 40U}) {
    const int fd = connect();
    for (size_t at = 0; at < request.size(); at += piece) {
      (void)::send(fd, request.data() + at, std::min(piece, request.size() - at), MSG_NOSIGNAL);
      EXPECT_EQ(settle(fd), "") << piece;
    }
    EXPECT_TRUE(closed_by_server(fd)) << piece;
    EXPECT_EQ(handler_.offset, 0U) << piece;
  }
}

TEST_P(HttpGuardTest, HttpInsideOfArgumentsIsDataLikeAnyOther) {
  const int fd = connect();
  const std::string page = "GET / HTTP/1.1\r\nHost: x\r\n\r\nPOST / HTTP/1.1\r\n";
  const std::string bulk = "$" + std::to_string(page.size()) + "\r\n" + page + "\r\n";
  const std::string echo = "*2\r\n$4\r\nECHO\r\n" + bulk;
  send(fd, "PING\r\n" + echo + "PING\r\n" + echo);
  EXPECT_EQ(settle(fd), "+PONG\r\n" + bulk + "+PONG\r\n" + bulk);
  send(fd, "PING\r\n" + echo.substr(0, 60));
  EXPECT_EQ(settle(fd), "+PONG\r\n");
  send(fd, echo.substr(60) + "ECHO post\r\n");
  EXPECT_EQ(settle(fd), bulk + "$4\r\npost\r\n");
}

INSTANTIATE_TEST_SUITE_P(IoThreads, HttpGuardTest, ServerTest::with_and_without_threads());

}  // namespace
}  // namespace holdfast::server
