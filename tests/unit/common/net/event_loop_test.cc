#include "common/net/event_loop.h"

#include <gtest/gtest.h>
#include <sys/socket.h>

#include <boost/asio/post.hpp>
#include <functional>
#include <optional>

#include "common/net/stream.h"

namespace holdfast::net {
namespace {

// A client's socket, and the other end of it.
class Caller final : public StreamEvents {
 public:
  explicit Caller(EventLoop& loop) {
    int ends[2] = {};
    EXPECT_EQ(::socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
    other_end_.emplace(ends[1]);
    stream_.emplace(loop, std::make_unique<SocketTransport>(ends[0]), *this);
    stream_->start(Stream::Delivery::at_once);
  }
  void call() { EXPECT_EQ(other_end_->write_some("x").count, 1U); }
  void readable() override { heard(); }
  void writable() override {}

  std::function<void()> heard = [] {};

 private:
  std::optional<SocketTransport> other_end_;
  std::optional<Stream> stream_;
};

// The first client's event makes the second one call, and begins a chain of handlers that never ends by itself. A look
// for events puts what it finds behind the link that is waiting.
class EventLoopTest : public testing::Test {
 protected:
  int links_until_the_second_is_heard() {
    first_.heard = [this] {
      second_.call();
      link();
    };
    second_.heard = [this] { loop_.stop(); };
    first_.call();
    loop_.run();
    return links_;
  }
  void link() {
    boost::asio::post(loop_.get_executor(), [this] { ++links_ < 100 ? link() : loop_.stop(); });
  }

  EventLoop loop_;
  Caller first_{loop_}, second_{loop_}, third_{loop_};
  int links_ = 0;
};

TEST_F(EventLoopTest, LeavesOutOneLookAfterALoneClientWokeIt) { EXPECT_EQ(links_until_the_second_is_heard(), 2); }

TEST_F(EventLoopTest, LooksAtOnceAfterSeveralClients) {
  third_.call();
  EXPECT_EQ(links_until_the_second_is_heard(), 1);
}

TEST_F(EventLoopTest, LooksAtOnceWhileItHasOtherWork) {
  boost::asio::post(loop_.get_executor(), [] {});
  EXPECT_EQ(links_until_the_second_is_heard(), 1);
}

}  // namespace
}  // namespace holdfast::net
