// Nodes of replication_test_node.h on loopback ports, and the loop that runs them.
#pragma once

#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>

#include "common/net/socket.h"
#include "tests/unit/node/io/role/replication_test_node.h"

namespace holdfast::test {

// A loopback port that was free a moment ago.
inline uint16_t free_port() {
  const int fd = ::socket(AF_INET, SOCK_STREAM, 0);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  EXPECT_EQ(::bind(fd, reinterpret_cast<const sockaddr*>(&address), sizeof address), 0);
  socklen_t size = sizeof address;
  EXPECT_EQ(::getsockname(fd, reinterpret_cast<sockaddr*>(&address), &size), 0);
  ::close(fd);
  return ntohs(address.sin_port);
}

class NodeReplicationTest : public testing::Test {
 protected:
  NodeReplicationTest() {
    char name[] = "/tmp/holdfast-replication-XXXXXX";
    folder_ = ::mkdtemp(name);
  }
  ~NodeReplicationTest() override {
    nodes_.clear();  // the loop does not run any more: what is posted goes with it
    std::filesystem::remove_all(folder_);
  }

  ReplicationTestNode& node() {
    ReplicationTestNode& started = loading_node();
    started.role_machine().loaded(true);
    return started;
  }
  ReplicationTestNode& loading_node() {
    auto node = std::make_unique<ReplicationTestNode>(io_, clock_, free_port(), 7 + nodes_.size(), folder_);
    EXPECT_TRUE(node->listen());
    nodes_.push_back(std::move(node));
    return *nodes_.back();
  }
  template <class Condition>
  bool until(Condition condition, Seconds limit = Seconds(10)) {
    const Instant end = clock_.now() + limit;
    while (!condition()) {
      if (clock_.now() > end) return false;
      io_.restart();
      io_.run_one_for(std::chrono::milliseconds(10));
    }
    return true;
  }
  void follow(ReplicationTestNode& replica, ReplicationTestNode& primary) {
    ASSERT_TRUE(replica.role_machine().replicaof("127.0.0.1", primary.port()));
  }
  static bool same(ReplicationTestNode& a, ReplicationTestNode& b) {
    return b.role_machine().link_up() && a.replication().offset() == b.replication().offset() &&
           a.replication().stream().id() == b.replication().stream().id() && a.data.databases == b.data.databases;
  }
  bool settle(ReplicationTestNode& a, ReplicationTestNode& b) {
    return until([&] { return same(a, b) && a.replication().stream().active(); });
  }

  boost::asio::io_context io_{net::kOneThread};
  SystemClock clock_;
  std::string folder_;
  std::vector<std::unique_ptr<ReplicationTestNode>> nodes_;
};

}  // namespace holdfast::test
