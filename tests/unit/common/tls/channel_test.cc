#include "common/tls/channel.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <boost/asio/io_context.hpp>
#include <random>

#include "common/net/socket.h"
#include "tests/unit/common/net/stream_peer.h"
#include "tests/unit/common/tls/certificates.h"

namespace holdfast::tls {
namespace {

using net::IoStatus;
using net::Transfer;
using Role = Channel::Role;

// Two sockets that are connected, neither of which blocks.
std::array<int, 2> socket_pair() {
  int ends[2] = {};
  EXPECT_EQ(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends), 0);
  return {ends[0], ends[1]};
}

class ChannelTest : public testing::Test {
 protected:
  ChannelTest() {
    files_.make("one");
    context_ = *Context::load(files_.options("one", "one"));
  }
  std::unique_ptr<Channel> channel(int fd, Role role) { return std::make_unique<Channel>(fd, *context_, role); }

  // What the reader has received when `wanted` bytes are there, or nothing more comes.
  static std::string read(Channel& reader, size_t wanted) {
    std::string text;
    std::array<char, 700> bytes;
    while (text.size() < wanted) {
      const Transfer got = reader.read_some(bytes);
      if (got.count == 0) break;
      text.append(bytes.data(), got.count);
    }
    return text;
  }
  static void shake_hands(Channel& one, Channel& other) {
    for (int i = 0; i < 10 && one.handshake() != IoStatus::done; ++i) (void)other.handshake();
    ASSERT_EQ(one.handshake(), IoStatus::done);
    ASSERT_EQ(other.handshake(), IoStatus::done);
  }

  Certificates files_;
  std::shared_ptr<const Context> context_;
};

TEST_F(ChannelTest, MovesBytesBothWaysUntilEitherEnds) {
  boost::asio::io_context io(net::kOneThread);
  const auto ends = socket_pair();
  net::exchange_all(io, channel(ends[0], Role::connects), std::string(300'000, 'q') + "?",
                    channel(ends[1], Role::accepts), std::string(500'000, 'a') + "!");
}

TEST_F(ChannelTest, SaysWhenThereIsNothingLeftToRead) {
  const auto ends = socket_pair();
  const auto client = channel(ends[0], Role::connects), server = channel(ends[1], Role::accepts);
  shake_hands(*client, *server);
  std::array<iovec, 2> pieces = {iovec{const_cast<char*>("abc"), 3}, iovec{const_cast<char*>("def"), 3}};
  EXPECT_EQ(client->write_pieces(pieces).count, 6U);
  std::array<char, 4> bytes;
  const Transfer first = server->read_some(bytes);
  EXPECT_EQ(first.count, 4U);
  EXPECT_EQ(first.status, IoStatus::done);
  EXPECT_GT(server->pending(), 0U);
  const Transfer rest = server->read_some(bytes);
  EXPECT_EQ(rest.count, 2U);
  EXPECT_EQ(server->pending(), 0U);
  EXPECT_EQ(server->read_some(bytes).status, IoStatus::wants_read);
  EXPECT_EQ(client->shutdown(), IoStatus::done);
  EXPECT_EQ(server->read_some(bytes).status, IoStatus::ended);
}

TEST_F(ChannelTest, ReportsBytesAsWrittenOnlyWhenTheSocketHasTakenThem) {
  const auto ends = socket_pair();
  const auto client = channel(ends[0], Role::connects), server = channel(ends[1], Role::accepts);
  shake_hands(*client, *server);
  const std::string piece(50'000, 'x');
  size_t written = 0;
  Transfer sent;
  while ((sent = server->write_some(piece)).status == IoStatus::done) written += sent.count;
  EXPECT_EQ(sent.status, IoStatus::wants_write);
  EXPECT_EQ(server->write_some(piece).status, IoStatus::wants_write);  // nobody has read yet
  EXPECT_GE(read(*client, written).size(), written);
  written += server->write_some(piece).count;  // the same bytes again: they are not sent twice
  EXPECT_EQ(read(*client, SIZE_MAX).size(), 50'000U);
  EXPECT_EQ(written % 50'000, 0U);
}

// The end raises no event of its own when it comes with the last bytes.
TEST_F(ChannelTest, SeesTheEndBehindACutRecord) {
  const auto ends = socket_pair();
  const auto client = channel(ends[0], Role::connects), server = channel(ends[1], Role::accepts);
  shake_hands(*client, *server);
  const std::string_view record(
      "\x17\x03\x03\x01\x00"
      "abc",
      8);  // 3 bytes of 256
  ASSERT_EQ(::write(client->fd(), record.data(), record.size()), 8);
  ASSERT_EQ(::shutdown(client->fd(), SHUT_WR), 0);
  std::array<char, 100> bytes;
  EXPECT_EQ(server->read_some(bytes).status, IoStatus::ended);
}

// The bytes between the two are cut at any place, and in every other round one of them is changed.
TEST_F(ChannelTest, SurvivesRecordsThatAreCutOrDamaged) {
  std::mt19937 random(7);
  for (int round = 0; round < 60; ++round) {
    const auto left = socket_pair(), right = socket_pair();
    const auto client = channel(left[0], Role::connects), server = channel(right[0], Role::accepts);
    const size_t damaged_at = round % 2 == 0 ? SIZE_MAX : random() % 4000;
    const size_t most = 1 + random() % 900;
    size_t moved = 0;
    const std::string question(static_cast<size_t>(random() % 3000) + 1, 'q');
    std::string unsent = question, received;
    for (int step = 0; step < 20'000 && received.size() < question.size(); ++step) {
      if (!unsent.empty()) unsent.erase(0, client->write_some(unsent).count);
      std::array<char, 900> bytes;
      for (const auto& [from, to] : {std::pair{left[1], right[1]}, {right[1], left[1]}}) {
        const ssize_t got = ::recv(from, bytes.data(), 1 + random() % most, 0);
        if (got <= 0) continue;
        const size_t count = static_cast<size_t>(got);
        if (damaged_at >= moved && damaged_at < moved + count) bytes[damaged_at - moved] ^= 0x55;
        moved += count;
        (void)::send(to, bytes.data(), count, MSG_NOSIGNAL);
      }
      const Transfer got = server->read_some(bytes);
      received.append(bytes.data(), got.count);
      if (got.is_over()) break;
    }
    EXPECT_TRUE(question.starts_with(received));
    EXPECT_TRUE(received == question || damaged_at != SIZE_MAX);
    ::close(left[1]);
    ::close(right[1]);
  }
}

TEST_F(ChannelTest, SaysWhyAPeerIsRefused) {
  files_.make("stranger");
  files_.make("old", -60);
  const auto problem = [&](const std::string& shown) {
    const auto ends = socket_pair();
    const auto theirs = *Context::load(files_.options(shown, "one"));
    const auto server = channel(ends[1], Role::accepts);
    Channel client(ends[0], *theirs, Role::connects);
    for (int i = 0; i < 10; ++i) {
      (void)client.handshake();
      (void)server->handshake();
    }
    return server->problem();
  };
  EXPECT_EQ(problem("one"), "");
  EXPECT_EQ(problem("stranger"),
            "its certificate was rejected: tls-ca-cert-file does not contain the CA "
            "that signed it (self-signed certificate)");
  const auto ends = socket_pair();
  const auto server = channel(ends[1], Role::accepts);
  ASSERT_EQ(::write(ends[0], "PING\r\nPING\r\n", 12), 12);
  EXPECT_EQ(server->handshake(), IoStatus::failed);
  EXPECT_EQ(server->problem(), "the peer does not speak TLS");
  ::close(ends[0]);
}

TEST_F(ChannelTest, SaysThatAPeerLeftDuringTheHandshake) {
  const auto problem = [&](bool begins) {
    const auto ends = socket_pair();
    const auto server = channel(ends[1], Role::accepts);
    {
      Channel client(ends[0], *context_, Role::connects);
      if (begins) (void)client.handshake();
    }
    EXPECT_NE(server->handshake(), IoStatus::done);
    EXPECT_NE(server->handshake(), IoStatus::done);
    return server->problem();
  };
  EXPECT_EQ(problem(false), "");  // looks only whether the port is open
  EXPECT_EQ(problem(true),
            "the peer disconnected during the handshake; it may have rejected our certificate or timed out");
}

}  // namespace
}  // namespace holdfast::tls
