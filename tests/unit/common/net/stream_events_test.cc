// When a stream reports events. These tests also show whether a new version of Asio still behaves as Stream expects.
#include <gtest/gtest.h>
#include <sys/socket.h>

#include <array>
#include <boost/asio/post.hpp>
#include <functional>
#include <optional>

#include "common/net/socket.h"
#include "common/net/stream.h"

namespace holdfast::net {
namespace {

// A stream, and the other end of its socket.
struct Caller final : StreamEvents {
  explicit Caller(boost::asio::io_context& io) {
    int ends[2] = {};
    EXPECT_EQ(::socketpair(AF_UNIX, SOCK_STREAM, 0, ends), 0);
    other_end = std::make_unique<SocketTransport>(ends[1]);
    stream = std::make_unique<Stream>(io, std::make_unique<SocketTransport>(ends[0]), *this);
  }
  void call() const { EXPECT_EQ(other_end->write_some("x").count, 1U); }
  void readable() override {
    ++reads;
    heard();
  }
  void writable() override { ++writes; }

  std::unique_ptr<SocketTransport> other_end;
  std::unique_ptr<Stream> stream;
  std::function<void()> heard = [] {};
  int reads = 0, writes = 0;
};

class StreamEventsTest : public testing::TestWithParam<Stream::Delivery> {
 protected:
  boost::asio::io_context io_{kOneThread};
  Caller first_{io_}, second_{io_};
};

TEST_P(StreamEventsTest, ReportsEachArrivalOnceEvenIfNothingIsRead) {
  first_.stream->start(GetParam());
  io_.poll();
  EXPECT_EQ(first_.reads, 0);
  for (int calls = 1; calls <= 3; ++calls) {
    first_.call();
    io_.poll();
    io_.poll();
    EXPECT_EQ(first_.reads, calls);
  }
  first_.other_end.reset();
  io_.poll();
  EXPECT_EQ(first_.reads, 4);
}

TEST_P(StreamEventsTest, LoopsOfOneThreadGetTheirOwnEventsEvenAtAReusedAddress) {
  first_.stream->start(GetParam());
  std::optional<boost::asio::io_context> other_io;
  for (int round = 1; round <= 3; ++round) {
    Caller other(other_io.emplace(kOneThread));
    other.stream->start(GetParam());
    first_.call();
    other.call();
    io_.poll();
    other_io->poll();
    EXPECT_EQ(first_.reads, round);
    EXPECT_EQ(other.reads, 1);
  }
}

TEST_P(StreamEventsTest, ReportsInputThatArrivedBeforeTheStart) {
  first_.call();
  io_.poll();
  EXPECT_EQ(first_.reads, 0);
  first_.stream->start(GetParam());
  io_.poll();
  EXPECT_EQ(first_.reads, 1);
}

TEST_P(StreamEventsTest, DoesNotReportRoomForOutputAsInput) {
  first_.stream->start(GetParam());
  first_.stream->wait_writable(IoStatus::wants_write);
  EXPECT_TRUE(first_.stream->waits_writable());
  io_.poll();
  EXPECT_FALSE(first_.stream->waits_writable());
  EXPECT_EQ(first_.writes, 1);
  EXPECT_EQ(first_.reads, 0);
}

TEST_P(StreamEventsTest, ADestroyedStreamsEventsReachNeitherItNorItsSuccessor) {
  first_.stream->start(GetParam());
  first_.call();
  first_.stream->read_again();
  first_.stream->wait_writable(IoStatus::wants_write);
  first_.stream.reset();
  Caller successor(io_);
  successor.stream->start(GetParam());
  io_.poll();
  EXPECT_EQ(first_.reads + first_.writes + successor.reads + successor.writes, 0);
  successor.call();
  io_.poll();
  EXPECT_EQ(successor.reads, 1);
}

TEST_P(StreamEventsTest, ACheckReportsOnlyTheStreamWhoseEndCameWithItsLastBytes) {
  for (Caller* caller : {&first_, &second_}) {
    caller->stream->start(GetParam());
    caller->call();
  }
  second_.other_end.reset();
  io_.poll();
  std::array<char, 8> bytes{};
  for (Caller* caller : {&first_, &second_}) {
    ASSERT_EQ(caller->stream->read_some(bytes).status, IoStatus::drained);
    caller->stream->check_for_end();
  }
  io_.poll();
  EXPECT_EQ(first_.reads, 1);
  EXPECT_EQ(second_.reads, 2);
  EXPECT_EQ(second_.stream->read_some(bytes).status, IoStatus::ended);
}

TEST_P(StreamEventsTest, ADestroyedStreamsCheckReachesNeitherItNorItsSuccessor) {
  first_.stream->start(GetParam());
  first_.stream->check_for_end();
  first_.stream.reset();
  Caller successor(io_);
  successor.stream->start(GetParam());
  successor.call();
  io_.poll();
  EXPECT_EQ(first_.reads, 0);
  EXPECT_EQ(successor.reads, 1);
}

TEST_P(StreamEventsTest, OpenStreamsKeepTheLoopRunning) {
  first_.stream->start(GetParam());
  io_.poll();
  EXPECT_FALSE(io_.stopped());
  first_.stream->close();
  second_.stream->close();
  io_.poll();
  EXPECT_TRUE(io_.stopped());
}

INSTANTIATE_TEST_SUITE_P(Deliveries, StreamEventsTest,
                         testing::Values(Stream::Delivery::posted, Stream::Delivery::at_once));

// A client's event posts the end of the turn. If Asio polled before running it, a request would cost two epoll_waits.
TEST(StreamTurn, WhatAnEventPostsRunsBeforeTheNextPoll) {
  boost::asio::io_context io{kOneThread};
  Caller first(io), second(io);
  first.stream->start(Stream::Delivery::at_once);
  second.stream->start(Stream::Delivery::at_once);
  std::optional<int> reads_before_the_handler;
  first.heard = [&] {
    second.call();
    boost::asio::post(io.get_executor(), [&] { reads_before_the_handler = second.reads; });
  };
  first.call();
  io.poll();
  EXPECT_EQ(reads_before_the_handler, 0);
  EXPECT_EQ(second.reads, 1);
}

}  // namespace
}  // namespace holdfast::net
