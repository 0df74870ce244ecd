// Membership records that continue no earlier one: the first, a rebuilt one, and one that accepts a loss.
#include <gmock/gmock.h>

#include "sentinel/core/rules/keeper_id.h"
#include "tests/unit/sentinel/core/strict_harness.h"

namespace holdfast::sentinel::test {
namespace {

using namespace std::chrono_literals;
using testing::Contains;
using testing::HasSubstr;
using testing::Not;

struct FoundingGroup : StrictHarness {
  using StrictHarness::StrictHarness;

  void peers_lose_their_files() {
    keepers[kPeer1] = {.sees_down = false, .id = keeper_id_for('b')};
    keepers[kPeer2] = {.sees_down = false, .id = keeper_id_for('c')};
  }
  std::string quorum() const {
    const auto verdict = core.check_quorum("mymaster");
    return verdict ? *verdict : verdict.error().text;
  }
  Result<> accept_loss(const Endpoint& target) {
    auto outcome = core.failover("mymaster", {.target = target, .accepts_loss = true}, now);
    perform(std::move(outcome.actions));
    return outcome.result;
  }
  void hear_hello(const Endpoint& from, char sentinel, const Endpoint& primary, int epoch) {
    const std::string number = std::to_string(epoch);
    perform(core.hello_published(
        from.host + ",26379," + id(sentinel).str() + "," + number + ",mymaster," + primary.host + ",6379," + number,
        now));
  }
};

// --- The first record

TEST(FirstRecord, NamesOnlyTheReplicasThatHaveThePrimarysData) {
  FoundingGroup group(StrictHarness::plain_state(), false);
  group.server(kReplica2).link_up = false;
  group.nodes[kReplica2].position.offset = 0;
  group.tell();
  group.begin();
  ASSERT_TRUE(group.run_until([&] { return group.primary_epoch() > 0; }, 3s));
  EXPECT_EQ(group.nodes[kPrimary].record->voters, (std::vector{id('1'), id('2')}));
  EXPECT_TRUE(text_of(*group.nodes[kPrimary].record).starts_with("1:")) << "it is of generation 0";
}

TEST(FirstRecord, OutranksAnyGenerationThatAnAbsentMemberMayRemember) {
  FoundingGroup group(StrictHarness::plain_state(), false);
  group.server(kReplica2).refuses = true;
  group.begin();
  ASSERT_TRUE(group.run_until([&] { return group.primary_epoch() > 0; }, 10s));
  EXPECT_EQ(group.nodes[kPrimary].record->generation, group.primary_epoch());
}

TEST(FirstRecord, ReplacesThatOfAFailoverDuringWhichTheModeWasSwitchedOffAndOn) {
  PersistentState state = StrictHarness::strict_state();
  state.primaries[0].record = record_of(5, 0, kVoters, kKeepers);
  state.primaries[0].leader_epoch = state.current_epoch = Epoch{5};
  FoundingGroup group(state, false);
  char digit = '6';
  for (auto& [address, node] : group.nodes) node.copy = id(digit++);
  group.nodes[kPrimary].final_epoch = 4;
  group.tell();
  group.begin();
  ASSERT_TRUE(group.run_until([&] { return group.primary_epoch() > 5; }, 10s));
  EXPECT_EQ(group.nodes[kPrimary].record->voters, (std::vector{id('6'), id('7'), id('8')}));
}

TEST(FirstRecord, LetsAReplicaReceiveTheLastWritesBeforeItIsFenced) {
  FoundingGroup group(StrictHarness::plain_state(), false);
  group.nodes[kPrimary].position.offset = 1100;
  group.tell();
  group.start();
  ASSERT_TRUE(group.run_until([&] { return group.nodes[kPrimary].state == "fenced"; }, 6s));
  group.run_for(50ms);
  EXPECT_EQ(group.nodes[kReplica1].state, "following");
  group.nodes[kReplica1].position.offset = 1100;
  group.tell();
  ASSERT_TRUE(group.run_until([&] { return group.primary_epoch() > 0; }, 1s));
  EXPECT_EQ(group.nodes[kPrimary].record->voters, (std::vector{id('1'), id('2')}));
}

TEST(FirstRecord, WaitsForASyncedReplicaIfThePrimaryHasNoAof) {
  FoundingGroup group(StrictHarness::plain_state(), false);
  for (const Endpoint& replica : {kReplica1, kReplica2}) group.server(replica).link_up = false;
  group.begin();
  group.run_for(10s);
  EXPECT_TRUE(group.orders.empty());
  EXPECT_THAT(group.quorum(), HasSubstr("no replica in strict mode has finished its sync"));
  group.server(kReplica1).link_up = true;
  EXPECT_TRUE(group.run_until([&] { return group.primary_epoch() > 0; }, 3s));
}

TEST(FirstRecord, IsNotMadeAroundAnEmptyPrimaryWhoseReplicasHavePromisedAnEpoch) {
  FoundingGroup group(StrictHarness::plain_state());
  group.peers_lose_their_files();
  group.nodes[kPrimary] = {.copy = id('8'), .state = "starting", .promised = 4};
  group.tell();
  group.begin();
  group.run_for(20s);
  EXPECT_TRUE(group.orders.empty());
  EXPECT_THAT(group.quorum(), HasSubstr("ACCEPT-LOSS"));
  ASSERT_TRUE(group.accept_loss(kReplica1));
  ASSERT_TRUE(group.run_until([&] { return group.current() == kReplica1; }, 2s));
  EXPECT_EQ(group.nodes[kReplica1].record->voters, (std::vector{id('2'), id('3')}));
  EXPECT_EQ(group.nodes[kReplica1].record->generation, group.nodes[kReplica1].record->epoch);
}

TEST(FirstRecord, FollowsAFinalEpochEvenIfTheModeWasNeverSeenOff) {
  FoundingGroup group;
  group.begin();
  group.peers_lose_their_files();
  group.nodes[kPrimary] = {.copy = id('7'), .state = "starting", .position = {0, 1000}, .final_epoch = 4};
  group.nodes[kReplica1] = {.copy = id('8'), .position = {0, 1000}};
  group.nodes[kReplica2] = {.copy = id('9'), .position = {0, 1000}};
  group.tell();
  ASSERT_TRUE(group.run_until([&] { return group.primary_epoch() > 4; }, 5s));
  EXPECT_TRUE(group.noticed("-strict-record"));
  EXPECT_EQ(group.nodes[kPrimary].record->voters, (std::vector{id('7'), id('8'), id('9')}));
}

TEST(EndOfStrictMode, IsNotInferredFromKeepersWithoutARecord) {
  FoundingGroup group;
  group.begin();
  group.peers_lose_their_files();
  group.kill(kPrimary);
  group.server(kPrimary).refuses = false;
  group.server(kPrimary).run_id = std::string(40, '8');
  group.nodes.erase(kPrimary);
  group.server(kPrimary).more.clear();
  group.run_for(10s);
  EXPECT_FALSE(group.noticed("-strict-record"));
  for (const Endpoint& replica : {kReplica1, kReplica2}) group.server(replica).more.clear();
  group.run_for(3s);
  EXPECT_TRUE(group.noticed("-strict-record")) << "every node now runs without the option";
}

// --- Keeper IDs

TEST(KeeperId, ASentinelWithoutItsFilesDoesNotActAsTheKeeperThatItWas) {
  FoundingGroup group(StrictHarness::plain_state());  // the record names its `sentinel myid`
  group.begin();
  group.run_for(2s);
  const BallotAnswer answer = group.ask({.address = kPrimary, .asks_record = true});
  EXPECT_NE(answer.keeper, id('a').str());
  EXPECT_EQ(answer.record, "");
  EXPECT_EQ(group.saved_state->primaries[0].record, std::nullopt);
  EXPECT_THAT(group.orders, Not(Contains(HasSubstr("RECORD 4 2 " + id('a').str()))));
  EXPECT_THAT(group.orders, Contains(HasSubstr("FORGET " + id('a').str())));

  group.nodes[kPrimary].record = record_of(4, 3, kVoters, {id('b'), id('c')});
  group.tell();
  group.run_for(2s);
  EXPECT_THAT(group.orders, Contains(HasSubstr("RECORD 4 3 " + answer.keeper)));
}

TEST(KeeperId, SurvivesARestartWithTheRecord) {
  PersistentState state = StrictHarness::strict_state();
  const RunId keeper = keeper_id_for('a');
  state.primaries[0].record->keepers = {keeper};
  FoundingGroup group(state);
  EXPECT_EQ(group.ask({.address = kPrimary, .asks_record = true}).keeper, keeper.str());
}

TEST(KeeperId, AKeeperThatResetHasDroppedLeavesTheRecord) {
  FoundingGroup group;
  group.begin();
  group.kill(kPeer2);
  group.run_for(10s);
  EXPECT_THAT(group.orders, Not(Contains(HasSubstr("FORGET")))) << "it is merely absent";
  group.perform(group.core.reset("*", group.now).actions);
  group.hear_hello(kPeer1, 'b', kPrimary, 4);
  group.run_for(5s);
  EXPECT_THAT(group.orders, Contains(HasSubstr("FORGET " + id('c').str())));
}

void remove_and_monitor(FoundingGroup& group) {
  group.perform(group.core.remove("mymaster", group.now).actions);
  group.perform(group.core.monitor("mymaster", kPrimary.host, "6379", "2", group.now).actions);
  const std::string settings[] = {"down-after-milliseconds", "1000"};
  group.perform(group.core.set("mymaster", settings, group.now).actions);
  group.run_for(100ms);
  group.hear_hello(kPeer1, 'b', kPrimary, 4);
  group.hear_hello(kPeer2, 'c', kPrimary, 4);
}

TEST(KeeperId, SurvivesRemoveAndMonitor) {
  FoundingGroup group;
  group.begin();
  remove_and_monitor(group);
  EXPECT_EQ(group.saved_state->primaries[0].record, kRecord);
  group.kill(kPeer2);
  group.kill_primary();
  EXPECT_TRUE(group.run_until([&] { return group.current() != kPrimary; }, 5s));
}

TEST(KeeperId, KeepsItsPromiseAcrossRemoveAndMonitor) {
  PersistentState state = StrictHarness::strict_state();
  state.primaries[0].leader_epoch = state.current_epoch = Epoch{5};
  FoundingGroup group(state);
  group.start();
  group.nodes[kPrimary].record->version = 3;
  group.tell();
  remove_and_monitor(group);
  EXPECT_EQ(group.saved_state->primaries[0].record, kRecord);
}

TEST(KeeperId, IsNotResumedForANewGroupWithTheSameNameAndAddresses) {
  FoundingGroup group;
  group.begin();
  char digit = '6';
  for (auto& [address, node] : group.nodes) node = {.copy = id(digit++), .position = {0, 1000}};
  group.nodes[kPrimary].state = "starting";
  group.peers_lose_their_files();
  group.tell();
  remove_and_monitor(group);
  ASSERT_TRUE(group.run_until([&] { return group.primary_epoch() > 0; }, 10s));
  EXPECT_FALSE(group.nodes[kPrimary].record->has_keeper(id('a')));
}

// --- The rebuild

TEST(Rebuild, BeginsAsSoonAsEveryKeeperHasAReplacement) {
  PersistentState state = StrictHarness::plain_state();
  state.primaries[0].sentinels.clear();
  FoundingGroup group(state);
  group.peers_lose_their_files();
  GroupRecord next = record_of(4, 3, kVoters, {id('d'), id('e'), id('f'), keeper_id_for('b')});
  std::ranges::sort(next.keepers);
  group.nodes[kPrimary].record = next;
  group.nodes[kPrimary].last_records = {record_of(4, 2, kVoters, {id('d'), id('e'), id('f')}), next};
  group.tell();
  group.start();
  group.run_for(50ms);
  group.hear_hello(kPeer1, 'b', kPrimary, 4);
  group.hear_hello(kPeer2, 'c', kPrimary, 4);
  EXPECT_TRUE(group.run_until([&] { return group.primary_epoch() > 4; }, 900ms));
}

TEST(Rebuild, FencesEveryVoterAndStartsAGeneration) {
  FoundingGroup group;
  group.begin();
  group.peers_lose_their_files();
  ASSERT_TRUE(group.run_until([&] { return group.primary_epoch() > 4; }, 5s));
  const GroupRecord record = *group.nodes[kPrimary].record;
  EXPECT_EQ(record.generation, record.epoch);
  EXPECT_EQ(record.voters, kVoters);
  EXPECT_THAT(record.keepers, testing::UnorderedElementsAre(id('a'), keeper_id_for('b'), keeper_id_for('c')));
  for (const auto& [address, node] : group.nodes) EXPECT_EQ(node.generation, record.epoch);
  group.run_for(3s);
  EXPECT_THAT(group.quorum(), testing::StartsWith("OK"));
  EXPECT_EQ(group.nodes[kReplica1].state, "following");
}

TEST(Rebuild, SentinelsWithoutFilesLearnTheRecordFromAFencedPrimary) {
  FoundingGroup group(StrictHarness::plain_state());
  group.peers_lose_their_files();
  group.nodes[kPrimary].state = "fenced";
  group.nodes[kPrimary].record.reset();
  group.tell();
  group.begin();
  ASSERT_TRUE(group.run_until([&] { return group.primary_epoch() > 4; }, 5s));
  EXPECT_EQ(group.nodes[kPrimary].record->voters, kVoters);
}

TEST(Rebuild, AlsoNeedsAVoterThatOnlyTheRecordInForceNames) {
  FoundingGroup group;
  group.begin();
  group.peers_lose_their_files();
  group.kill(kReplica2);
  const GroupRecord next = record_of(4, 3, {id('1'), id('2')}, kKeepers);
  group.nodes[kPrimary].record = group.nodes[kPrimary].last_records->published = next;
  group.tell();
  group.run_for(20s);
  EXPECT_THAT(group.orders, Not(Contains(HasSubstr("FENCE")))) << "the others still serve";
  EXPECT_THAT(group.quorum(), HasSubstr("needs all 3 voters"));
  EXPECT_TRUE(group.noticed("+strict-wait"));
  group.server(kReplica2).refuses = false;
  ASSERT_TRUE(group.run_until([&] { return group.primary_epoch() > 4; }, 5s));
  EXPECT_EQ(group.nodes[kPrimary].record->voters, next.voters);
}

TEST(Rebuild, ReplacesTheKeepersOfAPublishedRecordThatThisSentinelCannotSave) {
  PersistentState state = StrictHarness::strict_state();
  state.primaries[0].leader_epoch = state.current_epoch = Epoch{5};
  FoundingGroup group(state);
  const GroupRecord next = record_of(4, 3, kVoters, {id('a'), id('b'), id('c'), id('d')});
  group.nodes[kPrimary].record = group.nodes[kPrimary].last_records->published = next;
  group.keepers[kPeer1].record = next;
  group.keepers[kPeer2] = {.sees_down = false, .id = keeper_id_for('c')};
  group.tell();
  group.begin();
  ASSERT_TRUE(group.run_until([&] { return group.primary_epoch() > 4; }, 30s));
  EXPECT_GT(group.nodes[kPrimary].record->generation, 0u);
}

// The other keepers had promised a later epoch, so they vote without a record, and can never put this one in force.
TEST(Rebuild, IsRepeatedIfOnlyItsLeaderSavedTheRecord) {
  GroupRecord rebuilt{5, 0, kVoters, {id('a'), keeper_id_for('b'), keeper_id_for('c')}, 5};
  std::ranges::sort(rebuilt.keepers);
  PersistentState state = StrictHarness::strict_state();
  state.primaries[0].record = rebuilt;
  state.primaries[0].leader_epoch = state.current_epoch = Epoch{5};
  FoundingGroup group(state);
  group.peers_lose_their_files();
  for (auto& [address, keeper] : group.keepers) keeper.promised = 6;
  for (auto& [address, node] : group.nodes) {
    node.state = "fenced";
    node.promised = node.generation = 5;
    node.record.reset();
  }
  group.tell();
  group.begin();
  ASSERT_TRUE(group.run_until([&] { return group.primary_epoch() > 6; }, 30s));
  EXPECT_EQ(group.nodes[kPrimary].record->generation, group.primary_epoch());
}

TEST(Rebuild, DoesNotReplaceKeepersThatAreMerelyUnreachable) {
  FoundingGroup group;
  group.begin();
  for (const Endpoint& peer : {kPeer1, kPeer2}) group.kill(peer);
  group.run_for(20s);
  EXPECT_FALSE(group.noticed("+try-failover"));
  EXPECT_THAT(group.quorum(), HasSubstr("1 of the 3 sentinels that keep the record"));
  EXPECT_EQ(group.core.view("mymaster", group.now)->strict->keepers_up, 1u);
}

TEST(AcceptLoss, NeedsNoneOfTheOldKeepersAndAdmitsOnlyNodesInSync) {
  FoundingGroup group;
  group.begin();
  group.peers_lose_their_files();
  group.nodes[kReplica1].position.offset = 900;
  group.tell();
  group.kill_primary();
  group.run_for(3s);
  const auto candidates = group.core.candidates("mymaster", group.now);
  for (const CandidateVerdict& each : *candidates) EXPECT_NE(each.verdict, "chosen");
  ASSERT_TRUE(group.accept_loss(kReplica2));
  ASSERT_TRUE(group.run_until([&] { return group.current() == kReplica2; }, 2s));
  EXPECT_EQ(group.nodes[kReplica2].record->voters, std::vector{id('3')});
}

// --- What is outside the record

TEST(AcceptLoss, MayNameTheConfiguredPrimaryAlthoughItHasBecomeAReplica) {
  FoundingGroup group(StrictHarness::plain_state());
  group.peers_lose_their_files();
  group.nodes[kPrimary] = {.copy = id('1'), .promised = 4, .position = {4, 1000}};
  group.server(kPrimary).is_primary = false;
  group.server(kPrimary).follows = {"10.0.0.9", 6379};
  group.tell();
  group.begin();
  group.run_for(60s);
  ASSERT_TRUE(group.accept_loss(kPrimary));
  EXPECT_TRUE(group.run_until([&] { return group.primary_epoch() > 4; }, 3s));
}

TEST(StrictHello, CannotNameAPrimaryOutsideTheRecord) {
  FoundingGroup group;
  group.server(kPeer2).answer = [](const Request&) { return Reply::error("ERR wrong number of arguments"); };
  group.begin();
  group.hear_hello(kPeer2, 'c', {"10.0.0.9", 6379}, 9);
  EXPECT_EQ(group.current(), kPrimary);
  EXPECT_TRUE(group.run_until([&] { return group.primary_epoch() > 9; }, 5s)) << "so that the sender returns to it";
  EXPECT_FALSE(group.noticed("+switch-master"));
}

TEST(StrictFullDisk, AVoterWhoseDiskIsFullIsFencedAndFollows) {
  FoundingGroup group;
  group.begin();
  group.server(kReplica1).ping = Reply::error("MISCONF Errors writing to the AOF file: No space left on device");
  group.server(kReplica1).refuses_hellos = true;
  group.run_for(5s);
  ASSERT_TRUE(group.noticed("+sdown slave 10.0.0.2"));
  group.kill_primary();
  ASSERT_TRUE(group.run_until([&] { return group.current() == kReplica2; }, 2s));
  group.run_for(100ms);
  EXPECT_EQ(group.server(kReplica1).follows, kReplica2);
}

}  // namespace
}  // namespace holdfast::sentinel::test
