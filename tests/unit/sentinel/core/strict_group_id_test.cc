// The ID of a classic group in strict mode. Its first primary may fail before every sentinel has learned it.
#include <gtest/gtest.h>

#include "tests/unit/sentinel/core/identity_lines.h"
#include "tests/unit/sentinel/core/strict_harness.h"

namespace holdfast::sentinel::test {
namespace {

using namespace std::chrono_literals;

struct GroupWithoutId : StrictHarness {
  explicit GroupWithoutId(PersistentState state = strict_state()) : StrictHarness(std::move(state)) {
    for (const Endpoint& peer : {kPeer1, kPeer2}) server(peer).configured = {.address = kPrimary, .epoch = 4};
    for (const Endpoint& node : {kPrimary, kReplica1, kReplica2}) report(node, std::nullopt);
  }

  void report(const Endpoint& node, const std::optional<RunId>& group) {
    const History history{{{id('1'), 0, 0}}, 100, 100};
    server(node).history = history.branch().str();
    nodes[node].identity =
        identity_lines(server(node).is_primary ? "primary" : "replica",
                       {.run = nodes[node].copy, .group = group, .name = "mymaster", .history = history});
    tell();
  }

  std::optional<RunId> id_sent_to(const Endpoint& node) {
    const Request* order = server(node).last(Request::Kind::name_group);
    return order != nullptr ? order->group->id : std::nullopt;
  }

  // This sentinel knows the ID 8. Another one promotes the first replica, which then has the ID 9.
  void miss_failover(const RunId& voter) {
    report(kPrimary, id('8'));
    begin();
    kill(kPrimary);
    const GroupRecord record = record_of(5, 0, {id('1'), id('3'), voter}, kKeepers);
    perform(core.hello_published(kPeer1.host + ",26379," + id('b').str() + ",5,mymaster," + kReplica1.host + ",6379,5",
                                 now));
    nodes[kReplica1] = {.copy = voter, .state = "on", .promised = 5, .position = {5, 1030}, .record = record};
    std::ranges::sort(nodes[kReplica1].record->voters);
    server(kReplica1).is_primary = true;
    server(kReplica2).follows = kReplica1;
    report(kReplica1, id('9'));
    run_for(5s);
  }
};

struct StrictGroupId : testing::Test, GroupWithoutId {};

TEST_F(StrictGroupId, DiffersWhenTheGroupIsRecreatedFromTheSameConfigFiles) {
  const GroupRecord record = record_of(4, 2, {id('4'), id('5'), id('6')}, kKeepers);
  PersistentState state = strict_state();
  state.primaries[0].record = record;
  GroupWithoutId recreated(state);
  recreated.nodes[kPrimary].record = record;
  for (auto& [address, keeper] : recreated.keepers) keeper.record = record;
  for (auto voter = record.voters.begin(); auto& [address, node] : recreated.nodes) node.copy = *voter++;
  recreated.tell();

  begin();
  recreated.begin();
  ASSERT_TRUE(id_sent_to(kPrimary) && recreated.id_sent_to(kPrimary));
  EXPECT_NE(id_sent_to(kPrimary), recreated.id_sent_to(kPrimary));
}

TEST_F(StrictGroupId, IsTheSameForTheNextPrimary) {
  begin();
  const std::optional<RunId> first = id_sent_to(kPrimary);
  ASSERT_TRUE(first);
  kill_primary();
  ASSERT_TRUE(run_until([&] { return current() != kPrimary; }, 10s));
  report(current(), std::nullopt);
  for (const Endpoint& peer : {kPeer1, kPeer2}) server(peer).configured = {.address = current(), .epoch = 5};
  run_for(5s);
  EXPECT_EQ(id_sent_to(current()), first);
}

TEST_F(StrictGroupId, IsCorrectedByAVoterThatServesAsThePrimary) {
  miss_failover(id('2'));
  EXPECT_EQ(id_sent_to(kReplica1), id('9'));
  EXPECT_EQ(keepers[kPeer1].promised, 4U) << "no election is needed";
}

TEST_F(StrictGroupId, IsNotTakenFromAnotherNodeAtThatAddress) {
  miss_failover(id('7'));
  EXPECT_EQ(id_sent_to(kReplica1), id('8'));
}

}  // namespace
}  // namespace holdfast::sentinel::test
