// Connections whose TLS handshake does not come to its end.
#include <gtest/gtest.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <boost/asio/io_context.hpp>
#include <optional>

#include "common/net/listener.h"
#include "common/net/resp_link.h"
#include "common/net/socket.h"
#include "common/tls/service.h"
#include "tests/unit/common/tls/certificates.h"

namespace holdfast::tls {
namespace {

class HandshakesTest : public testing::Test, private net::RespLink::Handler {
 protected:
  HandshakesTest() : service_(io_) {
    files_.make("one");
    EXPECT_TRUE(service_.use(files_.options("one", "one")));
    mute_ = net::Listener::tcp(io_, "127.0.0.1", 0, 64, [this](int fd) { accepted_.push_back(fd); }).value();
  }
  ~HandshakesTest() override {
    for (const int fd : accepted_) ::close(fd);
  }

  std::shared_ptr<net::RespLink> open() {
    return net::RespLink::open(io_, {.address = {"127.0.0.1", mute_->port()}, .encryption = &service_}, *this);
  }
  template <class Done>
  void run_until(Done done, const char* what) {
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(5);  // half of what a handshake has
    while (!done()) {
      io_.restart();
      io_.run_one_for(std::chrono::milliseconds(2));
      ASSERT_LT(std::chrono::steady_clock::now(), deadline) << what;
    }
  }
  // Whether the other side has said something, and then closed the connection.
  static bool spoke_and_closed(int fd) {
    char bytes[4096];
    const ssize_t got = ::recv(fd, bytes, sizeof bytes, MSG_DONTWAIT);
    return got == 0 || (got < 0 && errno == ECONNRESET);
  }

  void on_link_up(net::RespLink&, const std::string&) override { FAIL(); }
  void on_link_down(net::RespLink&, const Error& error) override { downs_.push_back(error); }
  void on_link_push(net::RespLink&, const resp::Reply&) override {}

  boost::asio::io_context io_{net::kOneThread};
  Certificates files_;
  Service service_;
  std::unique_ptr<net::Listener> mute_;  // accepts, and says nothing
  std::vector<int> accepted_;
  std::vector<Error> downs_;
};

TEST_F(HandshakesTest, ALinkThatIsClosedMeanwhileLeavesNoSocket) {
  constexpr size_t kLinks = 20;
  std::vector<std::shared_ptr<net::RespLink>> links;
  for (size_t i = 0; i < kLinks; ++i) links.push_back(open());
  run_until([&] { return accepted_.size() == kLinks; }, "they connect");
  const auto has_spoken = [](int fd) {
    pollfd ready{.fd = fd, .events = POLLIN, .revents = 0};
    return ::poll(&ready, 1, 0) == 1;
  };
  run_until([&] { return std::ranges::all_of(accepted_, has_spoken); }, "they say hello");
  for (auto& link : links) link->close();
  links.clear();
  run_until([&] { return std::ranges::all_of(accepted_, spoke_and_closed); }, "their sockets are closed");
  EXPECT_TRUE(downs_.empty());
}

TEST_F(HandshakesTest, ALinkThatIsClosedAtOnceLeavesNoSocketEither) {
  constexpr size_t kPairs = 200;
  size_t ended = 0;
  std::vector<int> others;
  for (size_t i = 0; i < kPairs; ++i) {
    int ends[2] = {};
    ASSERT_EQ(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends), 0);
    others.push_back(ends[1]);
    service_.give_up(service_.connect(ends[0], {}, [&](const Result<std::unique_ptr<net::Transport>>&) { ++ended; }));
  }
  run_until([&] { return ended == kPairs; }, "all have ended");
  for (const int fd : others) ::close(fd);
}

TEST_F(HandshakesTest, WhoWaitsInVainForAPlainPortIsToldSo) {
  int ends[2] = {};
  ASSERT_EQ(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends), 0);
  std::string reason;
  const auto id = service_.connect(
      ends[0], {}, [&](const Result<std::unique_ptr<net::Transport>>& it) { reason = it.error().text; });
  const auto patience = std::chrono::steady_clock::now() + std::chrono::milliseconds(1100);
  run_until([&] { return std::chrono::steady_clock::now() > patience; }, "a sentinel's patience ends");
  service_.give_up(id);
  run_until([&] { return !reason.empty(); }, "it is given up");
  EXPECT_EQ(reason, "no response to the TLS handshake: the port may not use TLS");
  ::close(ends[1]);
}

TEST_F(HandshakesTest, APeerThatGivesUpIsNoticedAtOnce) {
  const auto link = open();
  run_until([&] { return accepted_.size() == 1; }, "it connects");
  ::shutdown(accepted_[0], SHUT_WR);
  run_until([&] { return downs_.size() == 1; }, "the link is down");

  int ends[2] = {};
  ASSERT_EQ(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends), 0);
  std::optional<bool> served;
  service_.accept(ends[0], {}, 10,
                  [&](Result<std::unique_ptr<net::Transport>> client) { served = client.has_value(); });
  ::close(ends[1]);
  run_until([&] { return served.has_value(); }, "the client is gone");
  EXPECT_FALSE(*served);
}

}  // namespace
}  // namespace holdfast::tls
