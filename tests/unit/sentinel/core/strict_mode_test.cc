// Groups in strict mode: the record, elections with records, fencing and promotion, and how the mode begins and ends.
#include "sentinel/core/failover/failover_writer.h"
#include "sentinel/core/failover/group_orders.h"
#include "sentinel/core/rules/keeper_id.h"
#include "tests/unit/sentinel/core/identity_lines.h"
#include "tests/unit/sentinel/core/part.h"
#include "tests/unit/sentinel/core/strict_harness.h"

namespace holdfast::sentinel::test {
namespace {

using namespace std::chrono_literals;

size_t index_of(const std::vector<std::string>& orders, const std::string& part) {
  size_t i = 0;
  while (i < orders.size() && orders[i].find(part) == std::string::npos) ++i;
  return i;
}
bool has(const std::vector<std::string>& orders, const std::string& part) {
  return index_of(orders, part) < orders.size();
}

// --- Failover

TEST(StrictFailover, PromotesTheNewestCopyWhoseRecordIsSaved) {
  StrictHarness harness;
  harness.begin();
  harness.nodes[kReplica2].position.offset = 1200;
  harness.server(kReplica2).priority = 200;  // decides between equals only
  harness.tell();
  harness.kill_primary();
  const Instant killed = harness.now;
  ASSERT_TRUE(harness.run_until([&] { return harness.current() == kReplica2; }, 3s));
  EXPECT_LE(harness.now - killed, 1100ms);
  EXPECT_EQ(harness.saved_state->primaries[0].record, record_of(5, 0, kVoters, kKeepers));
  EXPECT_EQ(harness.saved_state->primaries[0].config_epoch, Epoch{5});
  for (const Endpoint& peer : {kPeer1, kPeer2}) EXPECT_EQ(harness.keepers[peer].record->epoch, 5u);
  const std::string promotion =
      "10.0.0.3 NO ONE 5 " + id('a').str() + " 4:1200 " + text_of(record_of(5, 0, kVoters, kKeepers));
  EXPECT_TRUE(has(harness.orders, promotion));
  ASSERT_TRUE(harness.run_until([&] { return harness.noticed("+failover-end"); }, 3s));
  EXPECT_TRUE(has(harness.orders, "10.0.0.2 10.0.0.3 6379 5"));
  EXPECT_EQ(harness.nodes[kReplica1].state, "following");
}

TEST(StrictFailover, PriorityDecidesBetweenEquals) {
  StrictHarness harness;
  harness.begin();
  harness.server(kReplica1).priority = 200;
  harness.run_for(2s);
  harness.kill_primary();
  ASSERT_TRUE(harness.run_until([&] { return harness.current() != kPrimary; }, 3s));
  EXPECT_EQ(harness.current(), kReplica2);
}

TEST(StrictFailover, GoesByTheNewestRecordAmongTheVotes) {
  StrictHarness harness;  // its own record names three voters; since then one was lost
  harness.begin();
  const GroupRecord later = record_of(4, 3, {id('1'), id('3')}, kKeepers);
  for (const Endpoint& peer : {kPeer1, kPeer2}) harness.keepers[peer].record = later;
  harness.nodes[kReplica1].position.offset = 2000;  // it does not count any more
  harness.tell();
  harness.kill_primary();
  ASSERT_TRUE(harness.run_until([&] { return harness.current() != kPrimary; }, 3s));
  EXPECT_EQ(harness.current(), kReplica2);
  EXPECT_EQ(harness.saved_state->primaries[0].record, record_of(5, 0, later.voters, kKeepers));
}

TEST(StrictFailover, VotesOfSentinelsWithoutRecordsDoNotCount) {
  StrictHarness harness;
  harness.begin();
  for (const Endpoint& peer : {kPeer1, kPeer2}) {
    harness.server(peer).answer = [](const Request& request) {
      if (request.strict)
        return Reply::error("ERR wrong number of arguments for 'sentinel|is-master-down-by-addr' command");
      return request.candidate ? ballot(true, *request.candidate, request.epoch.value)
                               : Reply::array({Reply::number(1), Reply::bulk("*"), Reply::number(0)});
    };
  }
  harness.kill(kPrimary);
  harness.run_for(10s);
  EXPECT_TRUE(harness.noticed("+odown"));
  EXPECT_EQ(harness.current(), kPrimary);
  EXPECT_FALSE(has(harness.orders, "FENCE"));
}

TEST(StrictFailover, FencesNobodyWithoutEnoughCopiesAndSaysSo) {
  StrictHarness harness;
  harness.begin();
  harness.kill(kReplica1);
  harness.run_for(2s);
  harness.kill_primary();
  harness.run_for(8s);
  EXPECT_EQ(harness.current(), kPrimary);
  EXPECT_FALSE(has(harness.orders, "FENCE"));
  EXPECT_TRUE(harness.noticed("+strict-wait master mymaster 10.0.0.1 6379 #1 of the 3 voters can be reached"));
  harness.server(kReplica1).refuses = false;
  ASSERT_TRUE(harness.run_until([&] { return harness.current() != kPrimary; }, 20s));
}

// A virtual address, for instance, that moves from the dead primary to a replica.
TEST(StrictFailover, OneProcessAtTwoAddressesIsOneCopy) {
  StrictHarness harness;
  harness.begin();
  harness.kill(kReplica2);
  harness.run_for(2s);
  harness.kill_primary();
  FakeServer& moved = harness.server(kPrimary);
  moved.refuses = moved.is_primary = false;
  moved.run_id = harness.server(kReplica1).run_id;
  moved.follows = kPrimary;
  harness.nodes[kPrimary] = harness.nodes[kReplica1];
  harness.tell();
  harness.run_for(20s);
  EXPECT_FALSE(has(harness.orders, "NO ONE")) << "one of three copies was fenced, and another may have newer data";
}

TEST(StrictFailover, AProcessWithoutTheDataDoesNotCount) {
  StrictHarness harness;
  harness.begin();
  harness.nodes[kReplica1].copy = id('9');  // it has restarted
  harness.nodes[kReplica1].position = {0, 5000};
  harness.tell();
  harness.run_for(2s);
  harness.kill_primary();
  harness.run_for(5s);
  EXPECT_FALSE(has(harness.orders, "FENCE"));
  EXPECT_EQ(harness.current(), kPrimary);
}

TEST(StrictFailover, APrimaryThatIsBackIsConfirmedWithItsClients) {
  StrictHarness harness;
  harness.begin();
  harness.nodes[kPrimary].position.offset = 1100;  // what it has executed last
  harness.tell();
  for (auto& [address, keeper] : harness.keepers) keeper.refuses = true;
  harness.kill_primary();
  ASSERT_TRUE(harness.run_until([&] { return harness.noticed("+try-failover"); }, 3s));
  harness.server(kPrimary).refuses = false;
  harness.run_for(300ms);  // it answers again
  for (auto& [address, keeper] : harness.keepers) keeper.refuses = keeper.sees_down = false;
  ASSERT_TRUE(harness.run_until([&] { return harness.primary_epoch() > 4; }, 5s));
  EXPECT_FALSE(harness.noticed("+switch-master"));
  EXPECT_EQ(harness.current(), kPrimary);
  const Request* order = harness.server(kPrimary).last(Request::Kind::change_role);
  ASSERT_TRUE(order);
  EXPECT_FALSE(order->extras.close_clients);
  harness.run_for(2s);
  for (const Endpoint& replica : {kReplica1, kReplica2}) {
    EXPECT_EQ(harness.nodes[replica].state, "following");
    EXPECT_EQ(harness.nodes[replica].promised, harness.primary_epoch());
  }
  const size_t given = harness.orders.size();
  harness.run_for(20s);  // and then there is peace
  EXPECT_EQ(harness.orders.size(), given);
}

TEST(StrictFailover, APrimaryThatRestartsWithoutItsDataIsReplacedAtOnce) {
  StrictHarness harness;
  harness.begin();
  harness.kill(kPrimary);
  harness.server(kPrimary).refuses = false;
  harness.server(kPrimary).run_id = std::string(40, '8');
  harness.nodes[kPrimary] = {.copy = id('8'), .state = "starting"};
  harness.tell();
  ASSERT_TRUE(harness.run_until([&] { return harness.current() != kPrimary; }, 2s));
  EXPECT_FALSE(harness.noticed("+sdown"));
  harness.run_for(2s);
  EXPECT_EQ(harness.server(kPrimary).follows, harness.current());
  ASSERT_FALSE(harness.records.empty());
  EXPECT_EQ(harness.records.back().trigger, "crash");
}

// --- Epochs that nobody finishes

TEST(StrictFailover, AFencedCopyWithoutAPrimaryIsSeenAndHelped) {
  StrictHarness harness;
  harness.begin();
  StrictNode& node = harness.nodes[kReplica1];
  node.state = "fenced";
  node.promised = 7;
  node.leader = id('b');  // which is gone
  harness.tell();
  ASSERT_TRUE(harness.run_until([&] { return harness.primary_epoch() == 8; }, 5s));
  harness.run_for(1s);
  EXPECT_EQ(harness.current(), kPrimary);
  EXPECT_EQ(node.state, "following");
  EXPECT_EQ(node.promised, 8u);
}

TEST(StrictFailover, APrimaryOfALaterEpochIsAdoptedFromItsInfo) {
  StrictHarness harness;
  harness.begin();
  harness.kill(kPrimary);  // while nobody asks us; the leader dies before it tells anybody
  StrictNode& node = harness.nodes[kReplica2];
  node = {.copy = id('3'),
          .state = "on",
          .promised = 6,
          .position = {6, 1030},
          .record = record_of(6, 0, kVoters, kKeepers)};
  harness.server(kReplica2).is_primary = true;
  harness.tell();
  ASSERT_TRUE(harness.run_until([&] { return harness.current() == kReplica2; }, 3s));
  EXPECT_EQ(harness.saved_state->primaries[0].config_epoch, Epoch{6});
  EXPECT_FALSE(harness.noticed("+try-failover"));
}

// --- The record

TEST(StrictRecord, APublishedRecordIsSavedThenReported) {
  StrictHarness harness;
  harness.begin();
  const GroupRecord next = record_of(4, 3, {id('1'), id('2')}, kKeepers);
  harness.nodes[kPrimary].record = next;
  harness.tell();
  harness.orders.clear();
  for (const auto& [link, target] : harness.links) {
    if (target.first != kPrimary || target.second != LinkKind::pubsub) continue;
    harness.perform(harness.core.hello_on_link(link, "strict " + text_of(next), harness.now));
    break;
  }
  EXPECT_EQ(harness.saved_state->primaries[0].record, next);
  EXPECT_EQ(harness.orders, std::vector<std::string>{"10.0.0.1 RECORD 4 3 " + id('a').str() + " IN - 0"});
  harness.run_for(5s);
  EXPECT_EQ(harness.orders.size(), 1u);
}

TEST(StrictRecord, IsNotReportedAsLongAsItIsNotOnDisk) {
  StrictHarness harness;
  harness.begin();
  harness.save_fails = true;
  harness.orders.clear();
  harness.nodes[kPrimary].record = record_of(4, 3, {id('1'), id('2')}, kKeepers);
  harness.tell();
  harness.run_for(5s);
  EXPECT_FALSE(has(harness.orders, "RECORD"));
  harness.save_fails = false;
  harness.run_for(5s);
  EXPECT_TRUE(has(harness.orders, "RECORD 4 3"));
}

TEST(StrictRecord, APromiseForbidsToSaveOneOfALowerEpoch) {
  StrictHarness harness;
  harness.begin();
  const Ballot ballot{.address = kPrimary, .epoch = Epoch{6}, .candidate = id('b'), .asks_record = true};
  const BallotAnswer answer = harness.ask(ballot);
  EXPECT_TRUE(harness.last_ask_saved_first);
  EXPECT_EQ(answer.leader, id('b'));
  EXPECT_EQ(answer.record, text_of(kRecord));
  harness.orders.clear();
  harness.nodes[kPrimary].record = record_of(4, 3, {id('1'), id('2')}, kKeepers);
  harness.tell();
  ASSERT_TRUE(harness.run_until([&] { return has(harness.orders, "RECORD"); }, 2s));
  EXPECT_EQ(harness.orders[0], "10.0.0.1 RECORD 4 3 " + id('a').str() + " 6 IN - 0");
  EXPECT_EQ(harness.saved_state->primaries[0].record, kRecord);
}

TEST(StrictRecord, ALeaderHasItSavedAndAnOlderOneIsRefused) {
  StrictHarness harness;
  harness.begin();
  Ballot ballot{.address = kPrimary, .epoch = Epoch{6}, .candidate = id('b'), .asks_record = true};
  ballot.record = record_of(6, 0, kVoters, kKeepers);
  EXPECT_EQ(harness.ask(ballot).record, text_of(*ballot.record));
  EXPECT_EQ(harness.saved_state->primaries[0].record, ballot.record);
  EXPECT_EQ(harness.ask({.address = kPrimary, .epoch = Epoch{6}, .candidate = id('c'), .asks_record = true}).leader,
            std::nullopt);
  Ballot late = ballot;
  late.epoch = Epoch{5};
  late.record = record_of(5, 0, kVoters, kKeepers);
  EXPECT_EQ(harness.ask(late).record, text_of(*ballot.record));
  harness.save_fails = true;
  ballot.epoch = Epoch{7};
  ballot.record->epoch = 7;
  EXPECT_EQ(harness.ask(ballot).record, "");
}

TEST(StrictRecord, WhoAsksWithoutRecordGetsNoVote) {
  StrictHarness harness;
  harness.begin();
  const BallotAnswer answer = harness.ask({.address = kPrimary, .epoch = Epoch{6}, .candidate = id('b')});
  EXPECT_NE(answer.leader_epoch, Epoch{6});
  EXPECT_EQ(answer.record, std::nullopt);
}

TEST(StrictRecord, ASentinelThatIsNoKeeperOffersToBeOne) {
  PersistentState state = StrictHarness::plain_state();
  StrictHarness harness(state);
  const GroupRecord others = record_of(4, 2, kVoters, {id('b'), id('c')});
  harness.nodes[kPrimary].record = others;
  harness.tell();
  harness.begin();
  EXPECT_EQ(harness.saved_state->primaries[0].record, others);
  const std::string keeper = harness.ask({.address = kPrimary, .asks_record = true}).keeper;
  EXPECT_TRUE(has(harness.orders, "10.0.0.1 RECORD 4 2 " + keeper));
}

TEST(StrictRecord, AKeeperThatAnOperatorForgetsIsPassedOn) {
  StrictHarness harness;
  harness.begin();
  harness.kill(kPeer2);
  harness.orders.clear();
  auto outcome = harness.core.forget("mymaster", kPeer2.host, "26379", harness.now);
  ASSERT_TRUE(outcome.result);
  harness.perform(std::move(outcome.actions));
  harness.run_for(2s);
  EXPECT_TRUE(has(harness.orders, "RECORD 4 2 " + id('a').str() + " FORGET " + id('c').str()));
}

TEST(StrictRecord, ADeadKeeperThatWasForgottenElsewhereIsDropped) {
  StrictHarness harness;
  harness.begin();
  harness.kill(kPeer2);
  harness.run_for(2s);
  harness.nodes[kPrimary].record = record_of(4, 3, kVoters, {id('a'), id('b')});
  harness.tell();
  harness.run_for(2s);
  EXPECT_TRUE(harness.noticed("-sentinel sentinel " + id('c').str()));
  EXPECT_EQ(harness.saved_state->primaries[0].sentinels.size(), 1u);
}

TEST(StrictRecord, ASentinelThatWasReplacedAtItsAddressIsKeeperNoMore) {
  StrictHarness harness;
  harness.begin();
  harness.orders.clear();
  harness.keepers[kPeer2] = {.sees_down = false, .id = keeper_id_for('d')};
  const std::string hello = "10.0.1.2,26379," + id('d').str() + ",4,mymaster,10.0.0.1,6379,4";
  harness.perform(harness.core.hello_published(hello, harness.now));
  harness.run_for(2s);
  EXPECT_TRUE(has(harness.orders, "10.0.0.1 RECORD 4 2 " + id('a').str() + " FORGET " + id('c').str()));
}

// --- The mode begins and ends

struct StrictBeginning : StrictHarness {
  StrictBeginning() : StrictHarness(plain_state(), false) {}
};

TEST(StrictMode, BeginsWithTheVotesOfAllSentinels) {
  StrictBeginning harness;
  harness.begin();
  ASSERT_TRUE(harness.run_until([&] { return harness.nodes[kPrimary].state == "on"; }, 3s));
  const GroupRecord record = *harness.nodes[kPrimary].record;
  EXPECT_EQ(record, record_of(record.epoch, 0, kVoters, record.keepers));
  EXPECT_EQ(record.keepers.size(), 3u);
  for (const RunId& sentinel : kKeepers) EXPECT_TRUE(keeper_id_in(record, sentinel));
  EXPECT_EQ(harness.saved_state->primaries[0].record, record);
  for (const Endpoint& peer : {kPeer1, kPeer2}) EXPECT_EQ(harness.keepers[peer].record, record);
  harness.run_for(2s);
  EXPECT_EQ(harness.nodes[kReplica1].state, "following");
  EXPECT_EQ(harness.current(), kPrimary);
  EXPECT_FALSE(harness.server(kPrimary).last(Request::Kind::change_role)->extras.close_clients);
  const size_t given = harness.orders.size();
  harness.run_for(20s);
  EXPECT_EQ(harness.orders.size(), given);
  ASSERT_EQ(harness.records.size(), 1u);
  EXPECT_EQ(harness.records.back().trigger, "strict");
}

TEST(StrictMode, DoesNotBeginWithARedisSentinelAndSaysWhichItIs) {
  StrictBeginning harness;
  harness.server(kPeer2).answer = [](const Request& request) {
    if (request.strict)
      return Reply::error("ERR wrong number of arguments for 'sentinel|is-master-down-by-addr' command");
    return Reply::array({Reply::number(0), Reply::bulk("*"), Reply::number(0)});
  };
  harness.begin();
  harness.run_for(10s);
  EXPECT_EQ(harness.nodes[kPrimary].state, "starting");
  EXPECT_FALSE(harness.noticed("+try-failover"));
  EXPECT_TRUE(harness.noticed(
      "+strict-wait master mymaster 10.0.0.1 6379 #the sentinel 10.0.1.2:26379 cannot keep the record"));
  const auto verdict = harness.core.check_quorum("mymaster");
  ASSERT_FALSE(verdict);
  EXPECT_NE(verdict.error().text.find("10.0.1.2:26379"), std::string::npos) << verdict.error().text;
  // Until then it is a plain group.
  harness.kill_primary();
  harness.server(kPeer2).answer = [](const Request& request) {
    return request.candidate ? ballot(true, *request.candidate, request.epoch.value)
                             : Reply::array({Reply::number(1), Reply::bulk("*"), Reply::number(0)});
  };
  EXPECT_TRUE(harness.run_until([&] { return harness.current() != kPrimary; }, 5s));
}

TEST(StrictMode, DoesNotBeginWithASentinelThatReportsNoKeeperId) {
  StrictBeginning harness;
  harness.server(kPeer2).answer = [&](const Request& request) {
    Reply reply = harness.keepers[kPeer2].answer(request);
    if (request.strict) reply.elements.pop_back();
    return reply;
  };
  harness.begin();
  harness.run_for(10s);
  EXPECT_EQ(harness.nodes[kPrimary].state, "starting");
  EXPECT_TRUE(harness.core.check_quorum("mymaster").error().text.contains("before 0.6.0. Upgrade it"));
}

TEST(StrictMode, EndsWhereItIsSwitchedOffAtThePrimary) {
  StrictHarness harness;
  harness.begin();
  harness.nodes.erase(kPrimary);
  harness.server(kPrimary).more = "final_strict_epoch:4\r\n";
  harness.run_for(2s);
  EXPECT_TRUE(harness.noticed("-strict-record"));
  EXPECT_EQ(harness.saved_state->primaries[0].record, std::nullopt);
  EXPECT_EQ(harness.saved_state->primaries[0].leader_epoch, Epoch{4});
}

TEST(StrictMode, MayBeSwitchedOffAsSoonAsItHasBegun) {
  StrictBeginning harness;
  harness.begin();
  harness.run_until([&] { return harness.noticed("+strict-record"); }, 3s);
  // No INFO has shown it as the primary of an epoch yet.
  harness.server(kPrimary).more = "final_strict_epoch:" + std::to_string(harness.nodes[kPrimary].promised) + "\r\n";
  harness.nodes.erase(kPrimary);
  harness.run_for(3s);
  EXPECT_TRUE(harness.noticed("-strict-record"));
  EXPECT_FALSE(harness.noticed("+switch-master"));
}

// --- What operators see

std::string field(const InstanceFields& fields, std::string_view name) {
  for (const auto& [key, value] : fields) {
    if (key == name) return value;
  }
  return "none";
}

TEST(StrictView, ShowsTheRecordAndWhoWouldBePromoted) {
  StrictHarness harness;
  harness.begin();
  const auto fields = *harness.core.primary_fields("mymaster", harness.now);
  EXPECT_EQ(field(fields, "strict-state"), "on");
  EXPECT_EQ(field(fields, "strict-record"), text_of(kRecord));
  EXPECT_EQ(field(fields, "strict-missing"), "none");
  const auto verdicts = [&] {
    std::string text;
    const auto candidates = harness.core.candidates("mymaster", harness.now);
    for (const CandidateVerdict& each : *candidates) text += each.verdict + ' ';
    return text;
  };
  EXPECT_EQ(verdicts(), "chosen higher-runid ");
  harness.nodes[kReplica2].position.offset = 1001;
  harness.tell();
  harness.run_for(2s);
  EXPECT_EQ(verdicts(), "lower-offset chosen ");
  harness.nodes[kReplica2].copy = id('9');  // one of three copies is too few
  harness.tell();
  harness.run_for(2s);
  EXPECT_EQ(verdicts(), "suitable no-voter ");
  const StrictView view = *harness.core.view("mymaster", harness.now)->strict;
  EXPECT_EQ(view.voters, 3u);
  EXPECT_EQ(view.voters_up, 2u);
  EXPECT_EQ(view.copies_of_write, 2u);
}

TEST(StrictView, APlainGroupShowsNothingOfIt) {
  UsualHarness harness;
  const auto fields = harness.core.primary_fields("mymaster", harness.now);
  for (const auto& [name, value] : *fields) {
    EXPECT_FALSE(name.starts_with("strict")) << name;
  }
  EXPECT_FALSE(harness.core.view("mymaster", harness.now)->strict);
}

TEST(StrictFailover, ANodeOfAnotherGroupAtThePrimarysAddressIsNoPrimary) {
  StrictHarness harness;
  harness.server(kPrimary).history = harness.server(kReplica1).history = harness.server(kReplica2).history =
      std::string(40, 'd');
  harness.begin();
  harness.kill(kPrimary);
  harness.server(kPrimary).refuses = false;
  harness.server(kPrimary).run_id = std::string(40, '8');
  harness.server(kPrimary).history = std::string(40, 'e');
  harness.nodes[kPrimary] = {.copy = id('8'), .state = "starting"};
  harness.tell();
  harness.server(kPrimary).more += "master_replid2:" + std::string(40, 'f') + "\r\nsecond_repl_offset:50\r\n";
  EXPECT_TRUE(harness.run_until([&] { return harness.current() != kPrimary; }, 5s));
}

// --- Orders

TEST(StrictOrder, TheSuccessorHasAllBeforeThePrimaryIsFenced) {
  StrictHarness harness;
  harness.begin();
  harness.nodes[kPrimary].position.offset = 1100;
  harness.tell();
  harness.orders.clear();
  auto outcome = harness.core.failover("mymaster", {.target = kReplica2}, harness.now);
  ASSERT_TRUE(outcome.result) << outcome.result.error().text;
  harness.perform(std::move(outcome.actions));
  ASSERT_TRUE(harness.run_until([&] { return has(harness.orders, "DRAIN"); }, 1s));
  harness.run_for(20ms);
  EXPECT_FALSE(has(harness.orders, "10.0.0.3 FENCE"));
  harness.nodes[kReplica2].position.offset = 1100;
  harness.tell();
  ASSERT_TRUE(harness.run_until([&] { return harness.current() == kReplica2; }, 1s));
  harness.run_for(1s);
  EXPECT_EQ(harness.server(kPrimary).follows, kReplica2);
  EXPECT_EQ(harness.records.back().trigger, "coordinated");
}

TEST(StrictOrder, APrimaryWhoseSuccessorStaysBehindIsConfirmed) {
  StrictHarness harness;
  harness.begin();
  harness.nodes[kPrimary].position.offset = 1100;
  harness.tell();
  auto outcome = harness.core.failover("mymaster", {.target = kReplica2}, harness.now);
  ASSERT_TRUE(outcome.result);
  harness.perform(std::move(outcome.actions));
  harness.run_for(1500ms);
  EXPECT_EQ(harness.current(), kPrimary);
  EXPECT_EQ(harness.nodes[kPrimary].state, "on");
  EXPECT_GT(harness.primary_epoch(), 4u);
}

TEST(StrictOrder, IsRepeatedOnlyOnceTheReplicasFollowAgain) {
  StrictHarness harness;
  harness.begin();
  harness.nodes[kPrimary].position.offset = 1100;
  harness.tell();
  auto outcome = harness.core.failover("mymaster", {.target = kReplica2}, harness.now);
  ASSERT_TRUE(outcome.result);
  harness.perform(std::move(outcome.actions));
  ASSERT_TRUE(harness.run_until([&] { return harness.times_noticed("+elected-leader") == 2; }, 3s));
  EXPECT_EQ(harness.nodes[kReplica2].state, "following") << "a fenced replica cannot catch up";
  harness.nodes[kReplica2].position = harness.nodes[kPrimary].position;
  harness.tell();
  EXPECT_TRUE(harness.run_until([&] { return harness.current() == kReplica2; }, 1s));
}

TEST(StrictOrder, ARefusalToDrainThatComesBehindThePromotionChangesNothing) {
  PersistentState state = StrictHarness::strict_state();
  state.primaries[0].settings.down_after = Millis(5000);
  StrictHarness harness(std::move(state));
  harness.begin();
  harness.server(kPrimary).silent = true;
  harness.server(kPrimary).strict_orders = nullptr;  // it refuses them
  harness.server(kReplica2).hangs_at_order = true;
  auto outcome = harness.core.failover("mymaster", {.target = kReplica2}, harness.now);
  ASSERT_TRUE(outcome.result) << outcome.result.error().text;
  harness.perform(std::move(outcome.actions));
  ASSERT_TRUE(harness.run_until([&] { return harness.noticed("+failover-state-wait-promotion"); }, 3s));
  ASSERT_EQ(harness.server(kPrimary).count(Request::Kind::drain), 1u);
  harness.wake(kPrimary);
  harness.wake(kReplica2);
  EXPECT_EQ(harness.current(), kReplica2);
  EXPECT_EQ(harness.times_noticed("+failover-state-wait-promotion"), 1u);
}

TEST(StrictOrder, OldDataIsPromotedOnlyWithAcceptLoss) {
  StrictHarness harness;
  harness.begin();
  EXPECT_FALSE(harness.core.failover("mymaster", {.target = kReplica2, .accepts_loss = true}, harness.now).result);
  harness.kill(kReplica1);
  harness.run_for(2s);
  harness.kill_primary();
  harness.run_for(2s);
  auto refused = harness.core.failover("mymaster", {.target = kReplica2}, harness.now);
  ASSERT_FALSE(refused.result);
  EXPECT_NE(refused.result.error().text.find("ACCEPT-LOSS"), std::string::npos);
  harness.perform(std::move(refused.actions));
  auto outcome = harness.core.failover("mymaster", {.target = kReplica2, .accepts_loss = true}, harness.now);
  ASSERT_TRUE(outcome.result) << outcome.result.error().text;
  harness.perform(std::move(outcome.actions));
  ASSERT_TRUE(harness.run_until([&] { return harness.current() == kReplica2; }, 2s));
  EXPECT_EQ(harness.nodes[kReplica2].record->voters, std::vector<RunId>{id('3')});
}

// A sentinel that may be missing voters asks each listed node again after every INFO, and every order causes an INFO.
TEST(StrictHearsay, AListedNodeThatHasNotJoinedYetCausesNoEndlessOrders) {
  constexpr size_t kFlood = 100;
  StrictHarness group;
  const Identity identity{
      .run = id('1'), .group = id('9'), .name = "mymaster", .history = {{{id('1'), 0, 0}}, 100, 100}};
  group.nodes[kPrimary].identity = identity_lines("primary", identity);
  FakeServer& primary = group.server(kPrimary);
  primary.history = id('1').str();
  group.tell();
  group.begin();
  primary.strict_orders = [&, obey = primary.strict_orders](const Request& request) {
    primary.silent = primary.count(Request::Kind::name_group) >= kFlood;
    return obey(request);
  };
  for (const Endpoint& peer : {kPeer1, kPeer2}) group.kill(peer);
  group.server({"10.0.0.4", 6379}).is_primary = true;
  group.nodes[kPrimary].identity += "group_members:10.0.0.1:6379,10.0.0.4:6379\r\n";
  group.tell();
  group.run_for(std::chrono::seconds(15));
  EXPECT_GT(primary.count(Request::Kind::name_group), 0u);
  EXPECT_LT(primary.count(Request::Kind::name_group), kFlood / 4);
}

using StrictGroupOrders = Part;

// A node that gets no list of members takes itself for a follower, and withholds its vote.
TEST_F(StrictGroupOrders, AVoterThatDnsOmitsRemainsAMemberUntilAllNodesAreFound) {
  p.joined = JoinedGroup{.size = 3, .min_voters = 3};
  FailoverWriter::strict(p).record = kRecord;
  Node& omitted = *(p.replicas[kReplica1] = new_node(kReplica1, now));
  omitted.affiliation.set_listed(false);
  const auto gets_members = [&](const RunId& voter_id) {
    omitted.info.strict.emplace().copy = voter_id;
    return !GroupOrders::terms_for(Step(shared, now), p, omitted).members.empty();
  };
  EXPECT_TRUE(gets_members(kVoters[1]));
  EXPECT_FALSE(gets_members(id('9')));
  p.joined->has_all_nodes = true;
  EXPECT_FALSE(gets_members(kVoters[1]));
}

}  // namespace
}  // namespace holdfast::sentinel::test
