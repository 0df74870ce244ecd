#include "node/engine/lost_slots.h"

#include <gmock/gmock.h>

#include "node/options/notify_events.h"
#include "tests/unit/node/commands/node_fixture.h"

namespace holdfast::node {
namespace {

using cluster::slot_of;
using ::testing::ElementsAre;

class LostSlotsTest : public testing::NodeTest {
 protected:
  LostSlotsTest() {
    node.keys().table(0) = Dict(HashSeed(1, 2, true));  // as in cluster mode
    for (const char* key : {"{a}1", "{a}2", "{b}1", "{c}1"}) run(fmt::format("set {} x", key));
    effects();
  }
  static cluster::SlotSet slots(std::initializer_list<std::string_view> tags) {
    cluster::SlotSet set;
    for (const std::string_view tag : tags) set.add(slot_of(tag));
    return set;
  }
  void fill(std::string_view tag, int keys) {
    for (int i = 0; i < keys; ++i) run(fmt::format("set {{{}}}many{} x", tag, i));
    effects();
  }
  bool slice() { return lost.slice(clock.now()); }

  LostSlots lost{node};
};

TEST_F(LostSlotsTest, DeletesTheKeysOfTheseSlotsAlone) {
  lost.add(slots({"a", "b"}));
  EXPECT_TRUE(lost.waiting());
  while (slice()) {
  }
  EXPECT_FALSE(lost.waiting());
  EXPECT_EQ(run("exists {a}1 {a}2 {b}1"), ":0|");
  EXPECT_EQ(run("dbsize"), ":1|");
  EXPECT_EQ(node.keys().slots_with_keys(), slots({"c"}));
}

TEST_F(LostSlotsTest, LogAndReplicasDeleteThemToo) {
  replication.stream.take();
  lost.add(slots({"b"}));
  while (slice()) {
  }
  EXPECT_THAT(effects(), ElementsAre("0: UNLINK {b}1"));
  EXPECT_THAT(replication.stream.take(), ElementsAre("0: UNLINK {b}1"));
}

TEST_F(LostSlotsTest, WatchingCachingAndListeningClientsHearOfIt) {
  config.notify_events = kNotifyKeyevent | kNotifyGeneric;
  node.configure(config);
  server::Session &caching = connect(), &listening = connect();
  caching.set_protocol(3);
  run(caching, "client tracking on");
  run(caching, "get {b}1");
  run(listening, "subscribe __keyevent@0__:del");
  run("watch {b}1");
  lost.finish(slots({"b"}));
  EXPECT_EQ(run("dbsize"), ":4|") << "nothing was lost";
  lost.add(slots({"b"}));
  lost.finish(slots({"b"}));
  node.end_turn();
  EXPECT_EQ(shown(std::exchange(caching.reply().buffer(), {})), ">2|$10|invalidate|*1|$4|{b}1|");
  EXPECT_EQ(shown(std::exchange(listening.reply().buffer(), {})), "*3|$7|message|$18|__keyevent@0__:del|$4|{b}1|");
  run("multi");
  run("get {c}1");
  EXPECT_EQ(run("exec"), "*-1|");
}

TEST_F(LostSlotsTest, AClientThatReadsAStreamWithAGroupWaitsNoLonger) {
  run("xgroup create {b}stream g $ mkstream");
  server::Session& reader = connect();
  EXPECT_EQ(run(reader, "xreadgroup group g me block 0 streams {b}stream >"), "");
  lost.add(slots({"b"}));
  while (slice()) {
  }
  EXPECT_TRUE(reader.reply().buffer().starts_with("-NOGROUP")) << reader.reply().buffer();
}

TEST_F(LostSlotsTest, WorksInSlicesAndFinishesWhatIsNeededAtOnce) {
  fill("a", 500);
  fill("b", 500);
  lost.add(slots({"a", "b"}));
  EXPECT_TRUE(slice());
  EXPECT_GT(node.keys().key_count(0), 950U);
  EXPECT_LT(node.keys().key_count(0), 1004U);
  lost.finish(slots({"b", "c"}));
  EXPECT_EQ(lost.left(), slots({"a"}));
  EXPECT_EQ(node.keys().keys_in_slot(slot_of("b")), 0U);
  EXPECT_EQ(run("exists {c}1"), ":1|") << "has never been lost";
  run("set {b}new x");
  while (slice()) {
  }
  EXPECT_THAT(run("keys *"), ::testing::AnyOf("*2|$6|{b}new|$4|{c}1|", "*2|$4|{c}1|$6|{b}new|"));
}

TEST_F(LostSlotsTest, AReplicaLeavesItToItsPrimary) {
  lost.add(slots({"a", "b"}));
  replication.replica = true;
  lost.finish(slots({"b"}));
  EXPECT_FALSE(slice());
  EXPECT_FALSE(lost.waiting());
  EXPECT_EQ(run("dbsize"), ":4|");
  EXPECT_THAT(effects(), ElementsAre());
}

TEST_F(LostSlotsTest, WaitsWhileTheDataMustNotChange) {
  lost.add(slots({"a"}));
  server.pause(server::Server::Pause::writes, clock.now() + Seconds(10));
  EXPECT_FALSE(slice());
  server.unpause();
  node.effects().hold();
  EXPECT_FALSE(slice());
  node.effects().release();
  node.set_loading(LoadingState{});
  EXPECT_FALSE(slice());
  node.set_loading(std::nullopt);
  EXPECT_TRUE(lost.waiting());
  EXPECT_EQ(run("dbsize"), ":4|");
  slice();
  EXPECT_EQ(run("dbsize"), ":2|");
}

TEST_F(LostSlotsTest, LeavesLargeValuesToTheReclaimer) {
  struct Holding final : Reclaimer {
    void reclaim(Garbage garbage, size_t) override { held.push_back(std::move(garbage)); }
    uint64_t pending_objects() const override { return held.size(); }
    uint64_t pending_bytes() const override { return 0; }
    uint64_t freed_objects() const override { return 0; }
    void reset_freed_objects() override {}
    std::vector<Garbage> held;
  } reclaimer;
  node.keys().set_reclaimer(&reclaimer);
  run("setrange {b}large 200000 x");
  lost.add(slots({"b"}));
  while (slice()) {
  }
  EXPECT_EQ(reclaimer.held.size(), 1U);
  node.keys().set_reclaimer(nullptr);
}

}  // namespace
}  // namespace holdfast::node
