// Two sentinels that have the same ID.
#include "common/hello/hello.h"
#include "tests/unit/sentinel/core/harness.h"

namespace holdfast::sentinel::test {
namespace {

class TwinSentinels : public ::testing::Test {
 protected:
  void hear(const Endpoint& sender, char digit, bool directly) {
    const std::string text =
        format_hello({.sentinel = sender, .run_id = id(digit), .primary_name = "mymaster", .primary = kPrimary});
    if (directly) return harness.perform(harness.core.hello_published(text, harness.now));
    for (const auto& [link, target] : harness.links) {
      if (target == std::pair(kPrimary, LinkKind::pubsub))
        return harness.perform(harness.core.hello_on_link(link, text, harness.now));
    }
    FAIL() << "the sentinel is not subscribed";
  }
  // Only so many of the two peers connect to this sentinel rather than to its twin.
  void run_beside_twin(int our_peers) {
    for (int i = 0; i < 4; ++i) {
      hear(kPeer1, 'b', our_peers > 0);
      hear(kPeer2, 'c', our_peers > 1);
      hear({"10.0.1.9", 26379}, 'a', false);
      harness.run_for(Seconds(2));
    }
    EXPECT_EQ(harness.times_noticed("+duplicate-myid"), 1u);
  }
  bool votes() { return harness.ask({kPrimary, Epoch{50}, id('b')}).leader == id('b'); }

  UsualHarness harness;
};

TEST_F(TwinSentinels, TheOneThatThePeersKnowContinues) {
  run_beside_twin(2);
  harness.kill(kPeer2);
  harness.kill(kPrimary);
  harness.run_for(Seconds(5));
  EXPECT_TRUE(harness.noticed("+switch-master"));
}

TEST_F(TwinSentinels, NewsFromAnotherAddressCountsOnlyIfThePeerItselfConfirmsIt) {
  const std::string news = format_hello({{"10.0.1.9", 26379}, id('b'), 9, "mymaster", kReplica1, 9});
  hear(kPeer1, 'b', true);
  harness.server(kPeer1).configured = {.address = kPrimary};
  harness.perform(harness.core.hello_published(news, harness.now));
  EXPECT_EQ(harness.core.primary_address("mymaster"), kPrimary);
  harness.server(kPeer1).configured = {.address = kReplica1, .epoch = 9};
  harness.perform(harness.core.hello_published(news, harness.now));
  EXPECT_EQ(harness.core.primary_address("mymaster"), kReplica1);
}

TEST_F(TwinSentinels, TheCopyAbstainsThroughoutAPartition) {
  run_beside_twin(0);
  const size_t hellos = harness.server(kPeer1).count(Request::Kind::publish_hello);
  harness.kill(kPrimary);
  harness.kill(kPeer2);
  harness.run_for(Seconds(90));
  EXPECT_FALSE(harness.noticed("+try-failover"));
  EXPECT_FALSE(votes());
  EXPECT_EQ(harness.ask({.address = kPrimary, .asks_record = true}).keeper, "");
  EXPECT_EQ(harness.server(kPeer1).count(Request::Kind::publish_hello), hellos);
  EXPECT_TRUE(harness.core.check_quorum("mymaster").error().text.contains("10.0.1.9:26379 has the same ID"));
  EXPECT_FALSE(harness.core.failover("mymaster", {}, harness.now).result);
}

TEST_F(TwinSentinels, TheCopyTakesOverOnceTheOriginalHasStayedSilent) {
  run_beside_twin(0);
  harness.run_for(Seconds(15));
  EXPECT_FALSE(votes());
  harness.run_for(Seconds(10));
  EXPECT_TRUE(votes());
}

TEST_F(TwinSentinels, NeitherVotesWhileThePeersDisagree) {
  run_beside_twin(1);
  EXPECT_FALSE(votes());
  run_beside_twin(2);
  EXPECT_TRUE(votes());
}

}  // namespace
}  // namespace holdfast::sentinel::test
