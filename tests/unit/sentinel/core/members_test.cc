// How a sentinel without state finds the members, and what it may decide before a majority has looked for them.
#include <fmt/format.h>

#include "common/quorum/identity.h"
#include "tests/unit/sentinel/core/harness.h"
#include "tests/unit/sentinel/core/identity_lines.h"

namespace holdfast::sentinel::test {
namespace {

using namespace std::chrono_literals;

constexpr std::string_view kAllMembers = "group_members:10.0.0.1:6379,10.0.0.2:6379,10.0.0.3:6379\r\n";

struct NewSentinel : testing::Test, Harness {
  NewSentinel() : Harness(from_template()) {
    for (const Endpoint& node : {kReplica1, kReplica2}) server(node).refuses = true;
  }
  static PersistentState from_template() {
    PersistentState state = usual_state();
    state.primaries[0].replicas.clear();
    state.primaries[0].sentinels.clear();
    return state;
  }

  void run_node(const Endpoint& address, std::string_view state, std::string_view more = "") {
    FakeServer& node = server(address);
    identity.run = id(address.host.back());
    node.refuses = node.link_up = false;
    node.is_primary = state == "primary" || state == "unconfirmed";
    node.follows = kPrimary;
    node.run_id = identity.run.str();
    node.history = identity.history.branch().str();
    node.more = fmt::format("role_state:{}\r\nidentity:{}\r\n{}", state, text_of(identity), more);
  }
  void run_wiped_primary() {
    const Identity member = std::exchange(identity, {.history = {{{id('6'), 0, 0}, {id('7'), 0, 0, true}}, 0, 0}});
    run_node(kPrimary, "primary");
    server(kPrimary).keys = 0;
    identity = member;
  }
  // The peer adds `peer_fields` to its reply to SENTINEL MASTER.
  void meet_peer() {
    server(kPeer1).configured = {.address = kPrimary};
    server(kPeer1).strict_orders = [this](const Request& request) -> std::optional<std::vector<Reply>> {
      if (request.kind != Request::Kind::ask_configuration) return std::nullopt;
      std::vector<Reply> replies = server(kPeer1).configuration(request);
      for (const std::string& word : peer_fields) replies[0].elements.push_back(Reply::bulk(word));
      return replies;
    };
    perform(core.hello_published("10.0.1.1,26379," + id('b').str() + ",4,mymaster,10.0.0.1,6379,0", now));
  }
  bool has_accepted_primary() { return server(kPrimary).count(Request::Kind::name_group) > 0; }
  bool has_only_read(const Endpoint& address) {
    const FakeServer& node = server(address);
    return node.received.size() == node.count(Request::Kind::info) + node.count(Request::Kind::ping);
  }

  Identity identity{.group = id('9'), .name = "mymaster", .history = {{{id('1'), 0, 0}}, 100, 100}};
  std::vector<std::string> peer_fields;
};

TEST_F(NewSentinel, ConfirmsOnlyWithAMajorityThatHasLooked) {
  run_node(kPrimary, "unconfirmed");
  start();
  run_for(10s);
  EXPECT_FALSE(has_accepted_primary()) << "the quorum shows that there are other sentinels";
  peer_fields = {"searching", "1"};
  meet_peer();
  run_for(10s);
  EXPECT_FALSE(has_accepted_primary());
  peer_fields = {"runid", ""};
  run_for(2s);
  EXPECT_FALSE(has_accepted_primary());
  peer_fields.clear();
  run_for(1s);
  EXPECT_TRUE(has_accepted_primary());
}

TEST_F(NewSentinel, SearchesFromItsFirstContactWithThePrimary) {
  server(kPrimary).refuses = true;
  start();
  peer_fields = {"group-id", id('9').str()};
  meet_peer();
  run_for(20s);
  run_wiped_primary();
  run_for(2900ms);
  EXPECT_FALSE(has_accepted_primary());
  run_for(1s);
  EXPECT_TRUE(has_accepted_primary());
}

TEST_F(NewSentinel, WaitsForAReplicaThatOnlyAPeerKnows) {
  run_wiped_primary();
  start();
  peer_fields = {"group-id", id('9').str(), "group-replicas", "10.0.0.2:6379"};
  meet_peer();
  run_for(20s);
  run_node(kReplica1, "holding");
  run_for(1s);
  EXPECT_FALSE(has_accepted_primary());
  EXPECT_TRUE(noticed("+reboot-empty"));
}

TEST_F(NewSentinel, DoesNotConfirmAPrimaryBeforeItsFirstInfoAfterASwitch) {
  run_node(kPrimary, "primary", kAllMembers);
  server(kPrimary).replicas = {kReplica1, kReplica2};
  for (const Endpoint& node : {kReplica1, kReplica2}) run_node(node, "replica");
  start();
  meet_peer();
  run_for(5s);
  kill(kPrimary);
  identity.history = {{{id('1'), 0, 0}}, 50, 50};
  run_node(kReplica1, "unconfirmed");
  disconnect(kReplica1);
  run_for(300ms);
  server(kReplica1).silent = true;
  server(kReplica1).received.clear();
  server(kPeer1).configured = {.address = kReplica1, .epoch = 5};
  perform(core.hello_published("10.0.1.1,26379," + id('b').str() + ",5,mymaster,10.0.0.2,6379,5", now));
  run_for(300ms);
  ASSERT_TRUE(noticed("+switch-master"));
  wake(kReplica1);
  EXPECT_EQ(server(kReplica1).count(Request::Kind::name_group), 0U) << "the other replica has newer data";
}

// The configured node follows a wiped primary, which cannot prove that it is a member.
TEST_F(NewSentinel, AsksAnUnprovenSuccessorQuietlyAndAtTheUsualRate) {
  run_node(kPrimary, "replica",
           fmt::format("strict_state:following\r\nstrict_copy:{}\r\nstrict_votes:1\r\nstrict_promised:2\r\n"
                       "strict_position:2:100\r\n",
                       id('5').str()));
  server(kPrimary).follows = kReplica1;
  identity = {.history = {{{id('6'), 0, 0}, {id('7'), 0, 0, true}}, 0, 0}};
  run_node(kReplica1, "primary");
  start();
  run_for(10s);
  EXPECT_GT(server(kReplica1).count(Request::Kind::info), 0U);
  EXPECT_LE(server(kPrimary).count(Request::Kind::info), 12U);
  EXPECT_FALSE(noticed("-role-change slave"));
}

// Two of three hosts have started without files, and nothing has been heard of the third.
struct RebuiltHosts : NewSentinel {
  RebuiltHosts() {
    run_wiped_primary();
    server(kPrimary).more += "rdb_last_load_keys_loaded:0\r\n";
    server(kPrimary).replicas = {kReplica1};
    const Identity member = std::exchange(identity, {.history = {{{id('7'), 0, 0, true}}, 0, 0}});
    run_node(kReplica1, "replica");
    server(kReplica1).keys = 0;
    server(kReplica1).link_up = true;
    identity = member;
    start();
    meet_peer();
  }
};

TEST_F(RebuiltHosts, WaitForTheSurvivorWhileTheyAreEmpty) {
  run_for(300s);
  run_node(kReplica2, "holding");
  server(kPrimary).more += "holding_replicas:10.0.0.3:6379\r\n";
  run_for(11s);
  EXPECT_FALSE(has_accepted_primary());
  EXPECT_TRUE(noticed("+reboot-empty"));
}

TEST_F(RebuiltHosts, FoundAGroupAfterAMinuteIfClientsWrite) {
  server(kPrimary).keys = 1;
  run_for(59s);
  EXPECT_FALSE(has_accepted_primary());
  run_for(2s);
  EXPECT_TRUE(has_accepted_primary());
}

TEST_F(RebuiltHosts, FoundAGroupAsSoonAsTheThirdSentinelIsNewToo) {
  run_for(10s);
  server(kPeer2).configured = {.address = kPrimary};
  perform(core.hello_published("10.0.1.2,26379," + id('c').str() + ",4,mymaster,10.0.0.1,6379,0", now));
  run_for(1s);
  EXPECT_TRUE(has_accepted_primary());
}

TEST_F(NewSentinel, PromotesTheSurvivorInsteadOfTheRebuiltNodeThatThePrimaryFollows) {
  run_wiped_primary();
  run_node(kReplica2, "holding");
  server(kReplica2).follows = kReplica1;
  identity = {};
  run_node(kReplica1, "replica");
  server(kReplica1).keys = 0;
  start();
  meet_peer();
  peer_fields = {"group-id", id('9').str(), "group-replicas", "10.0.0.1:6379,10.0.0.3:6379"};
  server(kPeer1).configured = {.address = kReplica1, .epoch = 1};
  server(kPeer1).answer = [](const Request& request) {
    return ballot(true, request.candidate.value_or(id('b')), request.candidate ? request.epoch.value : 0);
  };
  server(kPrimary).replicas = {kReplica1};
  EXPECT_TRUE(run_until([&] { return noticed("+selected-slave"); }, 30s));
  EXPECT_TRUE(noticed("+selected-slave slave 10.0.0.3"));
}

// A replica that reports a lost link has usually had the primary's data. This one has just been given the primary by another
// sentinel, and had been linked to another rebuilt node.
TEST(RestartedSentinel, DoesNotPromoteARebuiltNodeBetweenItsConversionAndItsSync) {
  for (const bool has_synced : {false, true}) {
    Harness harness(usual_state());
    script_usual(harness);
    harness.server(kPrimary).refuses = harness.server(kReplica2).refuses = true;
    const RunId branch = has_synced ? id('1') : id('7');
    const Identity identity{.run = id('2'),
                            .role = Identity::Role::replica,
                            .group = id('9'),
                            .name = "mymaster",
                            .history = {{{branch, 0, 0}}, 100, 100},
                            .named = id('1')};
    FakeServer& replica = harness.server(kReplica1);
    replica.link_up = false;
    replica.link_down_seconds = 1;
    replica.history = branch.str();
    replica.more = identity_lines("replica", identity);
    harness.start();
    harness.run_for(10s);
    EXPECT_EQ(harness.noticed("+selected-slave"), has_synced);
  }
}

TEST_F(NewSentinel, DoesNotContactTheMembersOfAnotherName) {
  identity.name = "former";
  for (const Endpoint& node : {kPrimary, kReplica1}) run_node(node, "primary", kAllMembers);
  start();
  run_for(30s);
  EXPECT_TRUE(server(kReplica1).received.empty());
}

TEST_F(NewSentinel, DoesNotLearnAForgottenReplicaFromAnOlderListOfMembers) {
  run_node(kPrimary, "primary");
  server(kPrimary).replicas = {kReplica1};
  run_node(kReplica1, "replica");
  start();
  run_for(5s);
  server(kPrimary).replicas.clear();
  auto forgotten = core.forget("mymaster", kReplica1.host, "6379", now);
  ASSERT_TRUE(forgotten.result);
  perform(std::move(forgotten.actions));
  server(kReplica1).received.clear();
  for (const Endpoint& node : {kPrimary, kReplica1}) run_node(node, "primary", kAllMembers);
  run_for(30s);
  EXPECT_TRUE(server(kReplica1).received.empty());
}

TEST_F(NewSentinel, LeavesAGroupAloneThatHasRemovedItsNode) {
  run_node(kPrimary, "primary", kAllMembers);
  run_node(kReplica1, "primary", "group_members:10.0.0.2:6379,10.0.0.3:6379\r\n");
  start();
  run_for(30s);
  run_node(kReplica2, "replica", kAllMembers);  // it was down, and has missed the removal
  server(kReplica2).follows = kReplica1;
  run_for(30s);
  EXPECT_TRUE(has_only_read(kReplica1));
  EXPECT_TRUE(has_only_read(kReplica2));
  EXPECT_FALSE(noticed("+slave"));
}

TEST_F(NewSentinel, LeavesANodeAloneUntilItsSentinelTurnsOutToBeAPeer) {
  run_node(kPrimary, "primary", kAllMembers);
  run_node(kReplica1, "primary", fmt::format("{}group_sentinels:{};mymaster\r\n", kAllMembers, id('b').view()));
  run_node(kReplica2, "primary", fmt::format("{}group_sentinels:{};jobs\r\n", kAllMembers, id('b').view()));
  start();
  run_for(2s);
  EXPECT_TRUE(has_only_read(kReplica1));
  meet_peer();
  run_for(30s);
  EXPECT_TRUE(noticed("+slave slave 10.0.0.2"));
  EXPECT_TRUE(has_only_read(kReplica2));
}

TEST_F(NewSentinel, TakesTheGroupIdFromAReplicaThatHoldsButNotFromOneThatWasMovedHere) {
  run_wiped_primary();
  server(kPrimary).replicas = {kReplica1};
  run_node(kReplica1, "replica", kAllMembers);
  run_node(kReplica2, "primary", kAllMembers);
  start();
  run_for(10s);
  EXPECT_FALSE(kept_data["mymaster"].group_id);
  EXPECT_TRUE(server(kReplica2).received.empty());
  run_node(kReplica1, "holding", kAllMembers);
  run_for(2s);
  EXPECT_EQ(kept_data["mymaster"].group_id, id('9'));
}

TEST_F(NewSentinel, TakesAGroupForACacheOnlyWhileNoMemberPersists) {
  identity.cache = true;
  run_node(kPrimary, "primary");
  start();
  EXPECT_TRUE(kept_data.at("mymaster").is_cache);
  identity.cache = false;
  run_node(kReplica1, "replica");
  server(kPrimary).replicas = {kReplica1};
  run_for(2s);
  kill(kReplica1);
  run_for(30s);
  EXPECT_FALSE(kept_data.at("mymaster").is_cache);
}

}  // namespace
}  // namespace holdfast::sentinel::test
