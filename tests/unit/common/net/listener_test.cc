#include "common/net/listener.h"

#include <gtest/gtest.h>
#include <sys/socket.h>

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <cerrno>
#include <memory>

#include "common/net/owned_descriptor.h"
#include "common/net/socket.h"

namespace holdfast::net {
namespace {

class ListenerTest : public testing::Test {
 protected:
  static constexpr int kBacklog = 8;

  std::unique_ptr<Listener> listen_at(uint16_t port) {
    return Listener::tcp(io_, "127.0.0.1", port, kBacklog, [this](int fd) { accepted_ = OwnedDescriptor(fd); }).value();
  }

  boost::system::error_code connect() {
    boost::system::error_code error;
    client_ = boost::asio::ip::tcp::socket(io_);
    return client_.connect({boost::asio::ip::address_v4::loopback(), port_}, error);
  }

  boost::asio::io_context io_{kOneThread};
  // The kernel releases an automatically assigned port when its socket stops listening.
  const uint16_t port_ = listen_at(0)->port();
  const std::unique_ptr<Listener> listener_ = listen_at(port_);
  boost::asio::ip::tcp::socket client_{io_};
  OwnedDescriptor accepted_;
};

TEST_F(ListenerTest, ConnectionsWaitForInputAfterRepeatedPauses) {
  listener_->pause();
  listener_->pause();
  EXPECT_EQ(connect(), boost::asio::error::connection_refused);

  ASSERT_TRUE(listener_->resume(kBacklog));
  ASSERT_FALSE(connect());
  while (!accepted_.is_open()) io_.run_one();
  char byte = 0;
  EXPECT_EQ(::recv(accepted_.get(), &byte, 1, MSG_DONTWAIT), -1);
  EXPECT_EQ(errno, EAGAIN);
}

}  // namespace
}  // namespace holdfast::net
