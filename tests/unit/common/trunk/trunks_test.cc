#include "common/trunk/trunks.h"

#include <gtest/gtest.h>
#include <sys/socket.h>

#include <array>
#include <boost/asio/io_context.hpp>
#include <memory>
#include <string>
#include <vector>

#include "common/net/owned_descriptor.h"
#include "common/net/socket.h"

namespace holdfast::trunk {
namespace {

using link::TrunkEnd;

// A node's end of a trunk, behind which the test plays the proxy.
class BusyTrunk : public testing::Test {
 protected:
  static constexpr size_t kUploads = 15;  // Together, they fill the read buffer several times.

  void SetUp() override {
    std::array<int, 2> sockets{};
    ASSERT_EQ(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, sockets.data()), 0);
    socket_ = net::OwnedDescriptor(sockets[0]);
    const int room = 1 << 20;
    ASSERT_EQ(::setsockopt(socket_.get(), SOL_SOCKET, SO_SNDBUF, &room, sizeof room), 0);
    trunks_.add(std::make_unique<net::SocketTransport>(sockets[1]));
    worker_ = &proxy_.open();
    send();
    run_turn();
    ASSERT_EQ(channels_.size(), 1);
  }

  void send() {
    const std::string_view output = proxy_.output();
    ASSERT_EQ(::send(socket_.get(), output.data(), output.size(), 0), std::ssize(output));
    proxy_.sent(output.size());
  }

  void upload() {
    const std::string value(TrunkEnd::kInitialWindow, 'v');
    for (size_t i = 0; i < kUploads; ++i) {
      ASSERT_EQ(proxy_.begin_data(proxy_.open(), value.size()), value.size());
      proxy_.add_data(value);
      send();
    }
  }

  void run_turn() {
    while (!trunks_.has_work()) io_.run_one();
    trunks_.read();
  }

  boost::asio::io_context io_{net::kOneThread};
  Trunks trunks_{io_, [] {}, [this](auto channel) { channels_.push_back(std::move(channel)); }};
  std::vector<std::unique_ptr<net::Transport>> channels_;
  link::WindowBudget budget_;
  TrunkEnd proxy_{TrunkEnd::Side::proxy, budget_};
  TrunkEnd::Channel* worker_ = nullptr;
  net::OwnedDescriptor socket_;
};

TEST_F(BusyTrunk, OneTurnReadsEverythingThatHasArrived) {
  upload();
  run_turn();
  EXPECT_EQ(channels_.size(), 1 + kUploads);
}

TEST_F(BusyTrunk, TheInputOfOtherChannelsDoesNotCountAsUnread) {
  upload();
  EXPECT_FALSE(channels_[0]->shared()->has_unread_input());
}

TEST_F(BusyTrunk, TheEndOfAChannelIsFoundBehindTheInputOfOthers) {
  upload();
  proxy_.close(*worker_);
  send();
  EXPECT_TRUE(channels_[0]->shared()->has_unread_input());
}

TEST_F(BusyTrunk, AChannelThatOutlivesItsTrunkLeavesNoWork) {
  socket_ = net::OwnedDescriptor();
  run_turn();
  trunks_.flush();
  ASSERT_EQ(trunks_.count(), 0);
  EXPECT_EQ(channels_[0]->write_some("late").status, net::IoStatus::failed);
  channels_.clear();
  EXPECT_FALSE(trunks_.has_work());
}

}  // namespace
}  // namespace holdfast::trunk
