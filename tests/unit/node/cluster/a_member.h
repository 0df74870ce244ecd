// A member of a small cluster, and the messages that it gets from the others.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "node/cluster/core/cluster.h"

namespace holdfast::cluster {

inline constexpr std::string_view kMe = "07c37dfeb235213a872192d90877d0cd55635b91";
inline constexpr std::string_view kPeer = "67ed2db8d677e59ec4a4cefb06858cf2a1a89fa1";
inline constexpr std::string_view kThird = "824fe116063bc5fcf9f4ffd895bc17aee7731ac3";

inline NodeId node(std::string_view text) { return *NodeId::parse(text); }

// This node has slots 0 to 99, `kPeer` 100 to 199, whose replica is `kThird`.
class AMember : public testing::Test {
 protected:
  void SetUp() override {
    const std::string saved = std::string(kMe) + " 127.0.0.1:7000@17000 myself,master - 0 0 1 connected 0-99\n" +
                              std::string(kPeer) + " 127.0.0.1:7001@17001 master - 0 0 2 connected 100-199\n" +
                              std::string(kThird) + " 127.0.0.1:7002@17002 slave " + std::string(kPeer) +
                              " 0 0 2 connected\nvars currentEpoch 5 lastVoteEpoch 4\n";
    restart(saved);
  }
  void restart(const std::string& saved, const Restart& how = {}) {
    auto opened = Cluster::open(saved, options_, 1, around_);
    ASSERT_TRUE(opened) << opened.error().text;
    core_ = std::move(*opened);
    links_.clear();
    note(core_->start(SlotSet(), around_, how));
    for (const auto& [port, link] : links_) {
      around_.now += Millis(1);
      (void)core_->link_up(link, "127.0.0.1", around_);
    }
    accepted_ = core_->new_link();
    (void)core_->accepted(accepted_, "127.0.0.1", "127.0.0.1", around_);
  }

  void note(const Actions& actions) {
    for (const Effect& effect : actions.sends) {
      if (const auto* connect = std::get_if<ConnectLink>(&effect)) links_[connect->port] = connect->link;
    }
    if (actions.persist_first) saved_ = *actions.persist_first;
  }
  // The process with this bus port is gone, though its host is up.
  void end_process(uint16_t port) {
    note(core_->link_down(links_[port], LinkEnd::lost, around_));
    around_.now += Millis(200);
    note(core_->advance(around_));
    note(core_->link_down(links_[port], LinkEnd::refused, around_));
  }
  Message message(MessageType type, std::string_view from, uint16_t port) const {
    return {.header = {.type = type,
                       .current_epoch = 5,
                       .config_epoch = 2,
                       .sender = node(from),
                       .port = port,
                       .bus_port = static_cast<uint16_t>(port + 10000)},
            .body = {}};
  }
  Actions hear(const Message& heard) {
    around_.now += Millis(1);
    return core_->received(accepted_, heard, around_);
  }
  static std::vector<MessageType> sent(const Actions& actions) {
    std::vector<MessageType> types;
    for (const auto* effects : {&actions.sends, &actions.after_persist}) {
      for (const Effect& effect : *effects) {
        if (const auto* send = std::get_if<SendBytes>(&effect)) types.push_back(send->type);
      }
    }
    return types;
  }
  Message vote_request(uint64_t epoch, uint8_t flags = message_flag::kForcedVote) const {
    Message request = message(MessageType::vote_request, kThird, 7002);
    request.header.current_epoch = epoch;
    request.header.primary = node(kPeer);
    request.header.message_flags = flags;
    for (unsigned slot = 100; slot < 200; ++slot) request.header.slots.add(slot);
    return request;
  }
  Message claim(std::string_view from, uint16_t port, uint64_t epoch, unsigned first = 100, unsigned last = 199) const {
    Message ping = message(MessageType::ping, from, port);
    ping.header.config_epoch = epoch;
    ping.header.current_epoch = std::max<uint64_t>(epoch, 5);
    for (unsigned slot = first; slot <= last; ++slot) ping.header.slots.add(slot);
    ping.body = Gossip{};
    return ping;
  }
  // `kThird` says that it follows this node.
  Message as_replica() const {
    Message replica = claim(kThird, 7002, 6, 0, 99);
    replica.header.primary = node(kMe);
    return replica;
  }
  // `kThird` answers the PINGs that have left so far.
  void hear_answers(Message pong) {
    pong.header.type = MessageType::pong;
    for (int i = 0; i < 8; ++i) (void)core_->received(links_[17002], pong, around_);
  }
  // Time passes, in which `kPeer` answers. Returns whether held writes were released.
  bool pass(Millis time) {
    Message answer = message(MessageType::pong, kPeer, 7001);
    answer.header.current_epoch = peers_epoch_;
    answer.header.slots = vote_request(6).header.slots;
    answer.body = Gossip{};
    bool released = false;
    for (Millis passed{0}; passed < time; passed += Millis(10)) {
      around_.now += Millis(10);
      for (const Actions& actions : {core_->advance(around_), core_->received(links_[17001], answer, around_)}) {
        released |= actions.pause && !actions.pause->on;
      }
    }
    return released;
  }

  Options options_{.node_timeout = Millis(1000), .require_full_coverage = false, .port = 7000, .bus_port = 17000};
  Surroundings around_{.now = Instant(Seconds(100)), .wall = from_unix_ms(1'700'000'000'000)};
  std::unique_ptr<Cluster> core_;
  std::map<uint16_t, LinkId> links_;
  LinkId accepted_ = 0;
  uint64_t peers_epoch_ = 5;
  std::string saved_;
};

}  // namespace holdfast::cluster
