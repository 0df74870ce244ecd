// Real sockets on loopback: the server on its thread, blocking clients in the test.
#include "common/http/server.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/socket.h>
#include <sys/time.h>

#include <boost/asio/connect.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/read.hpp>
#include <boost/asio/read_until.hpp>
#include <boost/asio/write.hpp>
#include <semaphore>
#include <thread>
#include <utility>

#include "tests/support/eventually.h"

namespace holdfast::http {
namespace {

using boost::asio::ip::tcp;
using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

class Client {
 public:
  explicit Client(const Endpoint& server) : socket_(io_) {
    socket_.connect({boost::asio::ip::make_address(server.host), server.port});
    const timeval deadline{10, 0};  // a test that hangs is a test that fails
    ::setsockopt(socket_.native_handle(), SOL_SOCKET, SO_RCVTIMEO, &deadline, sizeof(deadline));
  }
  void send(std::string_view text) {
    boost::system::error_code ignored;
    boost::asio::write(socket_, boost::asio::buffer(text), ignored);
  }
  // All until the server closes; "TIMEOUT" is appended when it does not within 10 s.
  std::string read_all() {
    std::string all;
    char chunk[4096];
    for (;;) {
      const ssize_t got = ::recv(socket_.native_handle(), chunk, sizeof(chunk), 0);
      if (got < 0 && errno == EAGAIN) return all + "TIMEOUT";
      if (got <= 0) return all;
      all.append(chunk, static_cast<size_t>(got));
    }
  }
  // All up to and with `end`; what there is if the server closes, or sends nothing for 10 s.
  std::string read_until(std::string_view end) {
    size_t found = ahead_.find(end);
    char chunk[65536];
    while (found == std::string::npos) {
      const ssize_t got = ::recv(socket_.native_handle(), chunk, sizeof(chunk), 0);
      if (got <= 0) return std::exchange(ahead_, {});
      const size_t seen = ahead_.size() - std::min(ahead_.size(), end.size());
      ahead_.append(chunk, static_cast<size_t>(got));
      found = ahead_.find(end, seen);
    }
    std::string text = ahead_.substr(0, found + end.size());
    ahead_.erase(0, text.size());
    return text;
  }
  // One response with a body of that length.
  std::string read_response(size_t body_size) {
    std::string text;
    boost::asio::dynamic_string_buffer buffer(text);
    const size_t header = boost::asio::read_until(socket_, buffer, "\r\n\r\n");
    while (text.size() < header + body_size) {
      char chunk[4096];
      const ssize_t got = ::recv(socket_.native_handle(), chunk, sizeof(chunk), 0);
      if (got <= 0) break;
      text.append(chunk, static_cast<size_t>(got));
    }
    return text;
  }

 private:
  boost::asio::io_context io_;
  tcp::socket socket_;
  std::string ahead_;  // received behind the end of what read_until returned
};

ServerOptions loopback() {
  ServerOptions options;
  options.binds = {"127.0.0.1"};
  options.ephemeral = true;
  return options;
}

std::shared_ptr<const Snapshot> page(std::string body) {
  auto snapshot = std::make_shared<Snapshot>();
  snapshot->add("/metrics", Response{200, "text/plain; version=0.0.4; charset=utf-8", std::move(body)});
  snapshot->add("/down", Response{503, std::string(kJson), "{}\n"});
  snapshot->add("/replica", [](const Request& r) {
    return Response{200, "text/plain", std::string(r.parameter("lag").value_or("none"))};
  });
  return snapshot;
}

std::string ask(const Server& server, std::string_view method, std::string_view target) {
  Client client(server.endpoints().front());
  client.send(std::string(method) + " " + std::string(target) + " HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n");
  return client.read_all();
}

TEST(HttpServer, ServesThePublishedSnapshot) {
  auto server = Server::start(loopback());
  ASSERT_TRUE(server);
  EXPECT_THAT(ask(**server, "GET", "/metrics"), StartsWith("HTTP/1.1 503 "));  // nothing is published yet
  (*server)->publish(page("first"));
  const std::string answer = ask(**server, "GET", "/metrics");
  EXPECT_THAT(answer, StartsWith("HTTP/1.1 200 OK\r\n"));
  EXPECT_THAT(answer, HasSubstr("Content-Type: text/plain; version=0.0.4; charset=utf-8\r\n"));
  EXPECT_THAT(answer, EndsWith("\r\n\r\nfirst"));
  (*server)->publish(page("second"));
  EXPECT_THAT(ask(**server, "GET", "/metrics"), EndsWith("\r\n\r\nsecond"));
  EXPECT_THAT(ask(**server, "GET", "/replica?lag=10mb"), EndsWith("\r\n\r\n10mb"));
}

TEST(HttpServer, HeadAndOptionsAnswerWithTheStatusOfGet) {
  auto server = Server::start(loopback());
  ASSERT_TRUE(server);
  (*server)->publish(page("12345"));
  const std::string head = ask(**server, "HEAD", "/metrics");
  EXPECT_THAT(head, HasSubstr("Content-Length: 5\r\n"));
  EXPECT_THAT(head, EndsWith("\r\n\r\n"));
  EXPECT_THAT(ask(**server, "HEAD", "/down"), StartsWith("HTTP/1.1 503 "));
  const std::string options = ask(**server, "OPTIONS", "/down");
  EXPECT_THAT(options, StartsWith("HTTP/1.1 503 "));
  EXPECT_THAT(options, HasSubstr("Allow: GET, HEAD, OPTIONS\r\n"));
  EXPECT_THAT(options, EndsWith("Content-Length: 0\r\n\r\n"));
  EXPECT_THAT(ask(**server, "OPTIONS", "*"), StartsWith("HTTP/1.1 200 "));
  // HAProxy's own form of the check.
  Client client((*server)->endpoints().front());
  client.send("OPTIONS /metrics HTTP/1.0\r\n\r\n");
  EXPECT_THAT(client.read_all(), StartsWith("HTTP/1.0 200 "));
}

TEST(HttpServer, ErrorsAreJson) {
  auto server = Server::start(loopback());
  ASSERT_TRUE(server);
  (*server)->publish(page(""));
  const std::string missing = ask(**server, "GET", "/nope");
  EXPECT_THAT(missing, StartsWith("HTTP/1.1 404 "));
  EXPECT_THAT(missing, HasSubstr("Content-Type: application/json\r\n"));
  EXPECT_THAT(missing, HasSubstr("{\"error\":\"no such path: /nope\"}"));
  const std::string post = ask(**server, "POST", "/metrics");
  EXPECT_THAT(post, StartsWith("HTTP/1.1 405 "));
  EXPECT_THAT(post, HasSubstr("Allow: GET, HEAD, OPTIONS\r\n"));
  EXPECT_THAT(ask(**server, "GET", "/%zz"), StartsWith("HTTP/1.1 400 "));
}

TEST(HttpServer, KeepsAliveAndAnswersPipelinedRequestsInOrder) {
  auto server = Server::start(loopback());
  ASSERT_TRUE(server);
  (*server)->publish(page("body"));
  Client client((*server)->endpoints().front());
  client.send("GET /metrics HTTP/1.1\r\nHost: x\r\n\r\n");
  EXPECT_THAT(client.read_response(4), EndsWith("body"));
  client.send(
      "GET /metrics HTTP/1.1\r\nHost: x\r\n\r\nGET /down HTTP/1.1\r\nHost: x\r\n\r\n"
      "GET /replica?lag=1 HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n");
  const std::string rest = client.read_all();
  EXPECT_LT(rest.find(" 200 OK"), rest.find(" 503 Service"));
  EXPECT_THAT(rest, EndsWith("\r\n\r\n1"));
}

TEST(HttpServer, HostileRequestsAreRefusedAndOthersUnharmed) {
  auto server = Server::start(loopback());
  ASSERT_TRUE(server);
  (*server)->publish(page("fine"));
  const auto answer_to = [&](const std::string& bytes) {
    Client client((*server)->endpoints().front());
    client.send(bytes);
    return client.read_all();
  };
  EXPECT_THAT(answer_to("GET /metrics HTTP/1.1\r\nX: " + std::string(20'000, 'x')), StartsWith("HTTP/1.1 431 "));
  EXPECT_THAT(answer_to("GET /metrics HTTP/1.1\r\nContent-Length: 600000000\r\n\r\nxxxx"), StartsWith("HTTP/1.1 413 "));
  EXPECT_THAT(answer_to("\x01\x02\xff\xfe garbage\r\n\r\n"), StartsWith("HTTP/1.1 400 "));
  EXPECT_THAT(answer_to("*1\r\n$4\r\nPING\r\n\r\n"), StartsWith("HTTP/1.1 400 "));
  EXPECT_THAT(ask(**server, "GET", "/metrics"), EndsWith("fine"));
}

TEST(HttpServer, SlowRequestsMeetTheirDeadline) {
  ServerOptions options = loopback();
  options.request_timeout = std::chrono::seconds(1);
  auto server = Server::start(options);
  ASSERT_TRUE(server);
  (*server)->publish(page("fine"));
  Client silent((*server)->endpoints().front());
  EXPECT_EQ(silent.read_all(), "");
  // One byte at a time, each well within the deadline, the whole not: closed all the same.
  Client trickle((*server)->endpoints().front());
  std::binary_semaphore closed(0);
  std::thread feeder([&] {
    do {
      trickle.send("G");
    } while (!closed.try_acquire_for(std::chrono::milliseconds(20)));
  });
  EXPECT_THAT(trickle.read_all(), Not(HasSubstr("TIMEOUT")));
  closed.release();
  feeder.join();
  EXPECT_THAT(ask(**server, "GET", "/metrics"), EndsWith("fine"));
}

TEST(HttpServer, IdleConnectionsGiveWayWhenAllPlacesAreTaken) {
  ServerOptions options = loopback();
  options.max_connections = 3;
  options.request_timeout = std::chrono::minutes(10);
  auto server = Server::start(options);
  ASSERT_TRUE(server);
  (*server)->publish(page("fine"));
  std::vector<std::unique_ptr<Client>> hoarders;
  for (int i = 0; i < 20; ++i) hoarders.push_back(std::make_unique<Client>((*server)->endpoints().front()));
  EXPECT_THAT(ask(**server, "GET", "/metrics"), EndsWith("fine"));
  EXPECT_EQ(hoarders.front()->read_all(), "");
}

TEST(HttpServer, ListensAtSeveralAddressesAndSkipsOptionalOnes) {
  ServerOptions options = loopback();
  options.binds = {"127.0.0.1", "-192.0.2.1", "127.0.0.2"};
  auto server = Server::start(options);
  ASSERT_TRUE(server);
  ASSERT_EQ((*server)->endpoints().size(), 2u);
  (*server)->publish(page("fine"));
  Client client((*server)->endpoints()[1]);
  client.send("GET /metrics HTTP/1.0\r\n\r\n");
  EXPECT_THAT(client.read_all(), EndsWith("fine"));
}

TEST(HttpServer, StartFailsWithAClearError) {
  auto first = Server::start(loopback());
  ASSERT_TRUE(first);
  ServerOptions options = loopback();
  options.ephemeral = false;
  options.port = (*first)->endpoints().front().port;
  const auto second = Server::start(options);
  ASSERT_FALSE(second);
  EXPECT_THAT(second.error().text, HasSubstr("Address already in use"));
  options.binds = {"nonsense"};
  EXPECT_THAT(Server::start(options).error().text, HasSubstr("not an IP address"));
}

std::shared_ptr<const Snapshot> live(std::string first, std::string second) {
  auto snapshot = std::make_shared<Snapshot>();
  snapshot->add("/metrics", Response{200, "text/plain", "fine"});
  snapshot->add_live("/live", [=](const Request&) { return std::vector<Part>{{"first", first}, {"second", second}}; });
  return snapshot;
}

TEST(HttpServer, FollowersOfALivePageGetWhatHasChanged) {
  auto server = Server::start(loopback());
  ASSERT_TRUE(server);
  (*server)->publish(live("<b>1</b>", "a"));
  EXPECT_THAT(ask(**server, "HEAD", "/live"), HasSubstr("Content-Type: text/event-stream\r\n"));
  Client follower((*server)->endpoints().front());
  follower.send("GET /live HTTP/1.1\r\nHost: x\r\n\r\n");
  const std::string begin = follower.read_until("\"second\"}\n\n");
  EXPECT_THAT(begin, HasSubstr("X-Accel-Buffering: no\r\n")) << "nginx would keep the events back";
  EXPECT_THAT(begin, StartsWith("HTTP/1.1 200 OK\r\n"));
  EXPECT_THAT(begin, HasSubstr("event: beat\ndata: {\"now\":"));
  EXPECT_THAT(begin, HasSubstr("data: {\"html\":\"<b>1</b>\",\"part\":\"first\"}\n\n"));
  (*server)->publish(live("<b>1</b>", "a"));  // nothing new
  (*server)->publish(live("<b>1</b>", "b"));
  EXPECT_EQ(follower.read_until("\n\n"), "data: {\"html\":\"b\",\"part\":\"second\"}\n\n");
  (*server)->publish(page("the live page is gone"));
  EXPECT_EQ(follower.read_all(), "");
}

TEST(HttpServer, AFollowerThatReadsNothingHoldsUpNobodyAndIsDropped) {
  ServerOptions options = loopback();
  options.max_followers = 2;
  options.write_timeout = std::chrono::milliseconds(1000);
  options.beat = std::chrono::minutes(1);
  auto server = Server::start(options);
  ASSERT_TRUE(server);
  const std::string follow = "GET /live HTTP/1.1\r\nHost: x\r\n\r\n";
  (*server)->publish(live("", "old"));
  Client slow((*server)->endpoints().front()), quick((*server)->endpoints().front());
  for (Client* follower : {&slow, &quick}) {
    follower->send(follow);
    follower->read_until("\"second\"}\n\n");
  }
  EXPECT_THAT(ask(**server, "GET", "/live"), StartsWith("HTTP/1.1 503 "));
  const std::string large(1'000'000, 'x');  // more than the kernel takes for a client that does not read
  (*server)->publish(live(large, "old"));
  EXPECT_THAT(ask(**server, "GET", "/metrics"), EndsWith("fine"));
  EXPECT_GT(quick.read_until("\"first\"}\n\n").size(), large.size());
  (*server)->publish(live(large, "new"));
  EXPECT_THAT(quick.read_until("\n\n"), HasSubstr("\"new\""));
  EXPECT_TRUE(test::eventually([&] {  // there is a place again
    Client next((*server)->endpoints().front());
    next.send(follow);
    return next.read_until("\r\n").starts_with("HTTP/1.1 200 ");
  }));
  EXPECT_THAT(slow.read_all(), Not(HasSubstr("\"new\"")));
}

std::unique_ptr<Server> server_with_passwords(std::vector<std::string> passwords) {
  ServerOptions options = loopback();
  options.passwords = std::move(passwords);
  auto server = Server::start(options).value();
  auto snapshot = std::make_shared<Snapshot>();
  snapshot->add("/metrics", Response{200, "text/plain", "secret"});
  snapshot->add_live("/live", [](const Request&) { return std::vector<Part>{{"now", "secret"}}; });
  snapshot->add_health_check("/readyz", [](const Request&) { return Response{200, "text/plain", "secret"}; });
  snapshot->add_health_check("/quorum/", [](const Request&) { return Response{503, "text/plain", "secret"}; });
  server->publish(snapshot);
  return server;
}

std::string ask_with(const Server& server, const std::string& authorization, const std::string& target = "/metrics") {
  Client client(server.endpoints().front());
  client.send("GET " + target + " HTTP/1.0\r\nAuthorization: " + authorization + "\r\n\r\n");
  return client.read_all();
}

TEST(HttpServer, AcceptsEitherPasswordAsBasicOrBearer) {
  const auto server = server_with_passwords({"old", "n:w é"});
  // ":old", "a:old", "ab:old" and "me:n:w é", which cover each length of the padding.
  for (const char* value :
       {"Basic Om9sZA==", "Basic YTpvbGQ=", "basic  YWI6b2xk", "Basic bWU6bjp3IMOp", "Bearer old", "BEARER n:w é"}) {
    EXPECT_THAT(ask_with(*server, value), EndsWith("\r\n\r\nsecret")) << value;
  }
  // The Basic values are "old", "old:", ":ol" and malformed ones.
  for (const char* value : {"", "old", "Bearer", "Bearer ol", "Bearer olds", "Bearer OLD", "Digest old", "Basic b2xk",
                            "Basic b2xkOg==", "Basic Om9s", "Basic", "Basic ====", "Basic Om9sZA", "Basic *m9sZA=="}) {
    EXPECT_THAT(ask_with(*server, value), StartsWith("HTTP/1.0 401 ")) << value;
  }
}

TEST(HttpServer, AnAnonymousClientLearnsOnlyTheVerdictOfHealthChecks) {
  const auto server = server_with_passwords({"old"});
  for (const char* method : {"GET", "HEAD", "OPTIONS"}) {
    for (const char* path : {"/metrics", "/live", "/unknown", "/readyz/../metrics", "/quorum/"}) {
      const std::string refusal = ask(*server, method, path);
      EXPECT_THAT(refusal, StartsWith("HTTP/1.1 401 ")) << method << path;
      EXPECT_THAT(refusal, HasSubstr("\r\nWWW-Authenticate: Basic realm="));
      EXPECT_THAT(refusal, HasSubstr("\r\nServer: holdfast\r\n"));
    }
    EXPECT_THAT(ask(*server, method, "/readyz"), StartsWith("HTTP/1.1 200 "));
    EXPECT_THAT(ask(*server, method, "/quorum/shop"), StartsWith("HTTP/1.1 503 "));
  }
  EXPECT_THAT(ask(*server, "GET", "/readyz"), EndsWith("\r\n\r\n{\"status\":\"ok\"}\n"));
  EXPECT_THAT(ask(*server, "GET", "/quorum/shop"), EndsWith("\r\n\r\n{\"status\":\"unavailable\"}\n"));
  EXPECT_THAT(ask_with(*server, "Bearer old", "/quorum/shop"), EndsWith("\r\n\r\nsecret"));
}

TEST(HttpServer, EachRequestNeedsThePasswordAndAnAnonymousOneEndsTheConnection) {
  const auto server = server_with_passwords({"old"});
  Client client(server->endpoints().front());
  client.send("GET /metrics HTTP/1.1\r\nAuthorization: Bearer old\r\n\r\n");
  EXPECT_THAT(client.read_until("secret"), StartsWith("HTTP/1.1 200 "));
  client.send("GET /metrics HTTP/1.1\r\n\r\n");
  const std::string rest = client.read_all();
  EXPECT_THAT(rest, StartsWith("HTTP/1.1 401 "));
  EXPECT_THAT(rest, Not(HasSubstr("TIMEOUT")));
}

TEST(HttpServer, RemovingAPasswordEndsTheLivePagesThatUsedIt) {
  ServerOptions options = loopback();
  options.passwords = {"old", "new"};
  const auto server = Server::start(options).value();
  server->publish(live("a", "before"));
  Client with_old(server->endpoints().front()), with_new(server->endpoints().front());
  with_old.send("GET /live HTTP/1.1\r\nAuthorization: Bearer old\r\n\r\n");
  with_new.send("GET /live HTTP/1.1\r\nAuthorization: Bearer new\r\n\r\n");
  for (Client* client : {&with_old, &with_new}) EXPECT_THAT(client->read_until("before"), EndsWith("before"));
  server->set_passwords({"new"});
  EXPECT_THAT(with_old.read_all(), Not(HasSubstr("TIMEOUT")));
  EXPECT_THAT(ask_with(*server, "Bearer old"), StartsWith("HTTP/1.0 401 "));
  server->publish(live("a", "after"));
  EXPECT_THAT(with_new.read_until("after"), EndsWith("after"));
}

TEST(HttpServer, PortZeroIsOff) {
  ServerOptions options;
  options.binds = {"127.0.0.1"};
  auto server = Server::start(options);
  ASSERT_TRUE(server);
  EXPECT_TRUE((*server)->endpoints().empty());
  (*server)->publish(page("unseen"));
}

TEST(HttpServer, StopsWithOpenConnections) {
  auto server = Server::start(loopback());
  ASSERT_TRUE(server);
  Client idle((*server)->endpoints().front());
  idle.send("GET / HTTP/1.1\r\nHost: x\r\n\r\n");
  idle.read_response(0);
  (*server)->stop();
  (*server)->stop();
  (*server)->publish(page("unseen"));
  EXPECT_THAT(idle.read_all(), Not(HasSubstr("TIMEOUT")));
}

}  // namespace
}  // namespace holdfast::http
