// A node on its own: its table, the operator's orders, its files.
#include <gtest/gtest.h>

#include "node/cluster/core/cluster.h"
#include "node/cluster/core/nodes_file.h"
#include "node/cluster/core/reports.h"

namespace holdfast::cluster {
namespace {

constexpr std::string_view kId = "07c37dfeb235213a872192d90877d0cd55635b91";
constexpr std::string_view kOther = "67ed2db8d677e59ec4a4cefb06858cf2a1a89fa1";

NodeId id(std::string_view text) { return *NodeId::parse(text); }

SlotSet slots(unsigned first, unsigned last) {
  SlotSet set;
  for (unsigned slot = first; slot <= last; ++slot) set.add(slot);
  return set;
}

class LoneNode : public testing::Test {
 protected:
  void open(std::string_view saved = {}) {
    auto opened = Cluster::open(saved, options_, 1, around_);
    ASSERT_TRUE(opened) << opened.error().text;
    node_ = std::move(*opened);
    started_ = node_->start(SlotSet(), around_);
  }
  std::string order(const Order& order) {
    around_.now += Millis(1);
    auto outcome = node_->order(order, around_);
    last_ = std::move(outcome.actions);
    return outcome.result ? *outcome.result : outcome.result.error().text;
  }

  Options options_{.port = 7000, .bus_port = 17000};
  Surroundings around_{.now = Instant(Seconds(100)), .wall = from_unix_ms(1'700'000'000'000)};
  std::unique_ptr<Cluster> node_;
  Actions started_, last_;
};

TEST_F(LoneNode, ANewOneSavesItsIdAtOnce) {
  open();
  ASSERT_TRUE(started_.persist_first);
  const auto saved = read_nodes(*started_.persist_first);
  ASSERT_TRUE(saved) << saved.error().text;
  EXPECT_EQ(saved->myself, node_->table().myself().id);
  ASSERT_TRUE(started_.role);
  EXPECT_TRUE(std::holds_alternative<BecomePrimary>(*started_.role));
  EXPECT_FALSE(node_->table().ok());
}

TEST_F(LoneNode, ServesOnceItHasAllSlots) {
  open();
  EXPECT_EQ(order(AddSlots{slots(0, 16382)}), "OK");
  EXPECT_FALSE(node_->table().ok());
  EXPECT_EQ(order(AddSlots{slots(16382, 16383)}), "ERR Slot 16382 is already busy");
  EXPECT_EQ(order(AddSlots{slots(16383, 16383)}), "OK");
  EXPECT_TRUE(node_->table().ok());
  EXPECT_EQ(node_->table().owner(5), &node_->table().myself());
  EXPECT_TRUE(last_.persist_first);
  EXPECT_EQ(order(DeleteSlots{slots(5, 6)}), "OK");
  EXPECT_TRUE(last_.closed_slots == slots(5, 6));
  EXPECT_FALSE(node_->table().ok());
  EXPECT_EQ(order(DeleteSlots{slots(5, 6)}), "ERR Slot 5 is already unassigned");
}

TEST_F(LoneNode, ReportsItselfAsRedisDoes) {
  open(std::string(kId) + " 127.0.0.1:7000@17000 myself,master - 0 0 1 connected 0-16381 16383 [5->-" +
       std::string(kOther) + "]\n" + std::string(kOther) + " 127.0.0.2:7000@17000,db.example slave,fail " +
       std::string(kId) + " 0 0 1 disconnected\nvars currentEpoch 3 lastVoteEpoch 2\n");
  const std::string text = nodes_text(node_->table());
  EXPECT_EQ(text, std::string(kId) + " 127.0.0.1:7000@17000 myself,master - 0 0 1 connected 0-16381 16383 [5->-" +
                      std::string(kOther) + "]\n" + std::string(kOther) +
                      " 127.0.0.2:7000@17000,db.example slave,fail " + std::string(kId) + " 0 0 1 disconnected\n");
  const std::string info = info_text(*node_);
  EXPECT_TRUE(
      info.starts_with("cluster_state:fail\r\ncluster_slots_assigned:16383\r\ncluster_slots_ok:16383\r\n"
                       "cluster_slots_pfail:0\r\ncluster_slots_fail:0\r\ncluster_known_nodes:2\r\n"
                       "cluster_size:1\r\ncluster_current_epoch:3\r\ncluster_my_epoch:1\r\n"))
      << info;
}

TEST_F(LoneNode, RefusesWhatCannotBe) {
  open();
  EXPECT_EQ(order(Forget{node_->table().myself().id}), "ERR I tried hard but I can't forget myself...");
  EXPECT_EQ(order(Forget{id(kOther)}), "ERR Unknown node " + std::string(kOther));
  EXPECT_EQ(order(Replicate{id(kOther)}), "ERR Unknown node " + std::string(kOther));
  EXPECT_EQ(order(Replicate{node_->table().myself().id}), "ERR Can't replicate myself");
  EXPECT_EQ(order(TakeOver{}), "ERR You should send CLUSTER FAILOVER to a replica");
  EXPECT_EQ(order(SetSlot{.slot = 5, .to = SetSlot::To::migrating, .node = id(kOther)}),
            "ERR I'm not the owner of hash slot 5");
  around_.has_keys = true;
  EXPECT_EQ(order(Reset{}), "ERR CLUSTER RESET can't be called with master nodes containing keys");
}

TEST_F(LoneNode, GetsItsEpochByOrder) {
  open();
  EXPECT_EQ(order(SetConfigEpoch{-1}), "ERR Invalid config epoch specified: -1");
  EXPECT_EQ(order(SetConfigEpoch{7}), "OK");
  EXPECT_EQ(order(SetConfigEpoch{8}), "ERR Node config epoch is already non-zero");
  EXPECT_EQ(order(BumpEpoch{}), "STILL 7");
  const NodeId before = node_->table().myself().id;
  EXPECT_EQ(order(Reset{.hard = true}), "OK");
  EXPECT_NE(node_->table().myself().id, before);
  EXPECT_EQ(node_->table().current_epoch(), 0u);
  EXPECT_EQ(order(BumpEpoch{}), "BUMPED 1");
}

TEST(NodesFile, ReadsWhatNewerServersWrite) {
  const auto saved = read_nodes(
      "07c37dfeb235213a872192d90877d0cd55635b91 127.0.0.1:7000@17000,,tls-port=0,shard-id=aa myself,master - 0 1700 1 "
      "connected 0-5460\r\n\n"
      "67ed2db8d677e59ec4a4cefb06858cf2a1a89fa1 ::1:7001@17001,db.example,shard-id=bb slave,nofailover,newflag "
      "07c37dfeb235213a872192d90877d0cd55635b91 5 6 1 connected\n"
      "vars currentEpoch 3 lastVoteEpoch 2 more 7\n");
  ASSERT_TRUE(saved) << saved.error().text;
  ASSERT_EQ(saved->members.size(), 2u);
  EXPECT_EQ(saved->members[1].hostname, "db.example");
  EXPECT_EQ(saved->members[1].address.ip, "::1");
  EXPECT_EQ(saved->members[1].flags, node_flag::kReplica | node_flag::kNoFailover);
  EXPECT_EQ(saved->last_vote_epoch, 2u);
}

TEST(NodesFile, SaysWhichLineCannotBeRead) {
  const std::string me = std::string(kId) + " 127.0.0.1:7000@17000 myself,master - 0 0 1 connected";
  const std::string vars = "\nvars currentEpoch 1 lastVoteEpoch 0\n";
  EXPECT_TRUE(read_nodes(me + vars));
  EXPECT_EQ(read_nodes(me + " 99999\n").error().text.substr(0, 21), "line 1 cannot be read");
  EXPECT_EQ(read_nodes(me + "\nvars currentEpoch\n").error().text.substr(0, 21), "line 2 cannot be read");
  EXPECT_FALSE(read_nodes(me + "\n" + me + vars));
  EXPECT_FALSE(read_nodes(me + " 0-5\n" + std::string(kOther) + " :0@0 master,noaddr - 0 0 1 disconnected 5" + vars));
}

TEST(NodesFile, IsRefusedIfItEndsBeforeItsLastVote) {
  const std::string whole = std::string(kId) + " 127.0.0.1:7000@17000 myself,master - 0 0 1 connected 0-5460\n" +
                            std::string(kOther) + " 127.0.0.1:7001@17001 master - 0 0 2 connected 5461-16383\n" +
                            "vars currentEpoch 12 lastVoteEpoch 9";
  EXPECT_TRUE(read_nodes(whole + "\n"));
  EXPECT_TRUE(read_nodes(whole)) << "an editor may drop the last newline";
  for (size_t cut = 1; cut < whole.size(); ++cut) EXPECT_FALSE(read_nodes(whole.substr(0, cut))) << cut;
}

TEST(NodesFile, PutsThePortOfTheBusFirst) {
  for (const char* address : {"127.0.0.1:7000@17000,,tls-port=7443", "127.0.0.1:7443@17000,,tcp-port=7000"}) {
    const std::string text =
        std::string(kId) + " " + address + " myself,master - 0 0 1 connected\nvars currentEpoch 1 lastVoteEpoch 0\n";
    EXPECT_EQ(read_nodes(text, false)->members[0].address, (Address{"127.0.0.1", 7000, 7443, 17000}));
    EXPECT_EQ(read_nodes(text, true)->members[0].address, (Address{"127.0.0.1", 7443, 7000, 17000}));
  }
}

}  // namespace
}  // namespace holdfast::cluster
