#include "sentinel/view/group_status.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>

#include "tests/unit/sentinel/view/sample_group.h"

namespace holdfast::sentinel::test {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

// Returns each member's name, followed by the parts and codes of its problems.
std::vector<std::string> rows_of(const SampleGroup& group) {
  std::vector<std::string> rows;
  for (const MemberRow& member : group.view().members) {
    rows.push_back(member.name);
    for (const MemberProblem& problem : member.problems)
      rows.back() += fmt::format(", {} {}", problem.part, problem.code);
  }
  return rows;
}

void expect_headline(const SampleGroup& group, Health health, Recovers recovers, const std::string& words) {
  const GroupStatus status = group.view();
  const std::string text = status.summary + ' ' + status.outlook + ' ' + status.next_step;
  EXPECT_EQ(name_of(status.health), name_of(health)) << text;
  EXPECT_EQ(status.recovers, recovers) << text;
  EXPECT_THAT(text, HasSubstr(words));
  EXPECT_THAT(text, ::testing::Not(HasSubstr("0.0.0.0")));
}

TEST(Headline, AHealthyGroupMayLoseAnyHost) {
  SampleGroup group;
  expect_headline(group, Health::healthy, Recovers::not_needed, "db1 is the primary and accepts writes");
  EXPECT_EQ(group.view().why_no_host_may_stop, "");
  group.make_classic();
  expect_headline(group, Health::healthy, Recovers::not_needed, "10.0.0.1:6379 is the primary");
  EXPECT_EQ(group.view().why_no_host_may_stop, "");
  EXPECT_THAT(rows_of(group), ElementsAre("10.0.0.1:6379", "10.0.0.2:6379", "10.0.0.3:6379", "10.0.0.1:26379",
                                          "10.0.0.2:26379", "10.0.0.3:26379"));
}

TEST(ArchiveStatus, ShowsTheNewestReportAndNeverAffectsTheHealth) {
  SampleGroup group;
  EXPECT_FALSE(group.view().archive);
  const auto archive = [&] { return group.view().archive.value_or(ArchiveStatus()); };
  group.condition(2).archived_until_unix_ms = 0;
  EXPECT_TRUE(archive().is_stale);
  EXPECT_FALSE(archive().age);
  EXPECT_THAT(archive().summary, HasSubstr("has stored nothing yet"));

  group.condition(3).archived_until_unix_ms = 99'000;
  EXPECT_TRUE(archive().is_stale);
  EXPECT_EQ(archive().summary, "The newest archived second is 15 min old, so later writes cannot be restored.");
  EXPECT_THAT(archive().next_step, HasSubstr("Check that the archiver is running"));
  expect_headline(group, Health::healthy, Recovers::not_needed, "db1 is the primary and accepts writes");
  EXPECT_EQ(group.view().why_no_host_may_stop, "");

  group.condition(1).archived_until_unix_ms = 100'000;
  EXPECT_FALSE(archive().is_stale);
  EXPECT_EQ(archive().next_step, "");
  group.condition(2).archived_until_unix_ms = 1'060'000;  // The archiver's clock is a minute ahead.
  EXPECT_EQ(archive().summary, "The newest archived second is 0 s old.");
  group.condition(2).archived_until_unix_ms = INT64_MAX;  // The node's clock is as wrong as the archiver's.
  EXPECT_EQ(archive().until_unix_ms, 100'000);
}

TEST(Headline, NoHostMayStopUntilTheLastOneIsFullyBack) {
  const std::function<void(SampleGroup&)> delays[] = {
      [](SampleGroup& group) { group.node(3).identified = false; },
      [](SampleGroup& group) { group.node(3).vote = Contact::Vote::pending; },
      [](SampleGroup& group) { group.sentinel(3).is_catching_up = true; },
      [](SampleGroup& group) { group.report.record_is_in_force = false; },
      [](SampleGroup& group) { group.strict->keepers = group.strict->keepers_up = 2; },
      [](SampleGroup& group) { group.votes_needed = 3; },
      [](SampleGroup& group) { group.tilt = true; }};
  for (const auto& delay : delays) {
    SampleGroup group;
    delay(group);
    EXPECT_NE(group.view().why_no_host_may_stop, "") << &delay - delays;
  }
}

TEST(Headline, AHostWithTwoOfThreeSentinelsMayNotStop) {
  SampleGroup group;
  group.make_classic();
  group.report.own_address = {"10.0.0.2", 26380};
  EXPECT_THAT(group.view().why_no_host_may_stop, HasSubstr("10.0.0.2 runs so many of the sentinels"));
}

TEST(Headline, DifferentSettingsDegradeButDoNotHoldUpTheRestartThatFixesThem) {
  SampleGroup group;
  group.instance(SampleGroup::node_at(3)).troubles.differences = {{"databases", "4", "16"}};
  expect_headline(group, Health::degraded, Recovers::needs_operator, "Restart it with the primary's number");
  EXPECT_EQ(group.view().why_no_host_may_stop, "");
}

TEST(Headline, DegradedGroups) {
  SampleGroup group;
  group.lose_host(3);
  expect_headline(group, Health::degraded, Recovers::when_members_return, "will recover by itself when db3 is back");
  EXPECT_EQ(group.view().members[2].health(), Health::down);
  group.lose_node(2, true);
  group.strict->state = "alone";
  expect_headline(group, Health::degraded, Recovers::when_members_return, "one more failure would stop the group");

  group = {};
  group.condition(3).syncing = true;
  expect_headline(group, Health::degraded, Recovers::by_itself, "A failover is still possible");

  group = {};
  group.quorum = 4;
  group.quorum_reachable = false;
  expect_headline(group, Health::degraded, Recovers::needs_operator, "Failovers are paused");

  group = {};
  group.make_classic();
  group.report.nodes.resize(1);
  group.candidates.clear();
  expect_headline(group, Health::degraded, Recovers::needs_operator, "The group has no replica");
}

TEST(Headline, AStrictNodeWithoutItsAofCannotServeAlone) {
  SampleGroup group;
  group.lose_host(3);
  group.condition(2).aof_base_missing = true;
  expect_headline(group, Health::degraded, Recovers::when_members_return, "might wait until db2 has written its AOF");

  group = {};
  group.lose_host(3);
  group.service = {.state = "not_writable", .reason = "it refuses writes"};
  group.condition(1).aof_base_missing = true;
  expect_headline(group, Health::down, Recovers::by_itself, "when db1 has written its AOF");
  group.condition(1).last_rewrite_ok = false;
  expect_headline(group, Health::down, Recovers::needs_operator, "Check the free space");
}

TEST(Headline, ALostPrimaryIsReplacedIfAReplicaCanTakeOver) {
  SampleGroup group;
  group.lose_node(1);
  expect_headline(group, Health::down, Recovers::by_itself, "a replica will take over");
  EXPECT_THAT(rows_of(group), ElementsAre("db1, node no_reply", "db2", "db3"));
  group.service.state = "failing_over";
  expect_headline(group, Health::down, Recovers::by_itself, "a failover is in progress");
  group.candidates.clear();
  expect_headline(group, Health::down, Recovers::when_members_return, "when db1 is back");
  EXPECT_FALSE(group.view().recovery);
}

TEST(Headline, APrimaryWhoseMemoryIsFullNeedsAnOperator) {
  SampleGroup group;
  group.service = {.state = "not_writable", .reason = "it refuses writes: its memory is full"};
  group.condition(1).memory_full = true;
  expect_headline(group, Health::down, Recovers::needs_operator, "raise maxmemory");
}

TEST(Headline, APrimaryThatRefusesWritesForAnotherReasonGetsNoPromise) {
  SampleGroup group;
  group.service = {.state = "not_writable", .reason = "it refuses writes: too few replicas are in sync"};
  group.condition(1).write_obstacle = "min_replicas";
  expect_headline(group, Health::down, Recovers::unknown, "write_obstacle");
}

TEST(Headline, AFullDiskNeedsAnOperatorOnlyIfTheSuccessorsIsFullToo) {
  SampleGroup group;
  group.status = "odown";
  group.service = {.state = "not_writable", .reason = "it refuses writes: it has disk errors"};
  group.condition(1).disk_free_bytes = 0;
  expect_headline(group, Health::down, Recovers::by_itself, "a replica will take over");
  group.condition(2).disk_free_bytes = 0;
  expect_headline(group, Health::down, Recovers::needs_operator, "Free some space in the data directory on db1");
}

TEST(Headline, APrimaryThatRejectsThePasswordMayStillServeClients) {
  SampleGroup group;
  group.lose_node(1);
  group.node(1).error = "WRONGPASS";
  group.candidates.clear();
  expect_headline(group, Health::down, Recovers::needs_operator, "cannot confirm that it accepts writes");
}

TEST(Headline, APrimaryThatOnlyThisSentinelMisses) {
  SampleGroup group;
  group.lose_node(1);
  for (const int n : {2, 3}) group.instance(SampleGroup::sentinel_at(n)).sees = {{group.address, true}};
  expect_headline(group, Health::down, Recovers::by_itself, "a replica will take over");
  group.since_last_ok_ping = Seconds(10);
  expect_headline(group, Health::down, Recovers::unknown, "The other sentinels still reach it");
  group.lose_sentinel(3);
  expect_headline(group, Health::down, Recovers::unknown, "The other sentinels still reach it");
  group.lose_sentinel(2);  // What it has last seen no longer counts.
  expect_headline(group, Health::down, Recovers::unknown, "takes no writes");
}

TEST(Headline, AnIsolatedSentinelVouchesOnlyForWhatTheNodesShow) {
  SampleGroup group;
  group.lose_sentinel(2, true);
  group.lose_sentinel(3, true);
  group.service.state = "unknown";
  expect_headline(group, Health::degraded, Recovers::when_members_return, "No failover is possible now");
  EXPECT_TRUE(group.view().isolated);

  group = {};
  group.lose_host(2);
  group.lose_host(3);
  group.service.state = "unknown";
  expect_headline(group, Health::down, Recovers::unknown, "cannot confirm that db1 is still the primary");
  EXPECT_TRUE(group.view().isolated);

  group = {};
  group.report.abstention = "This sentinel takes no part in failovers, because it is a copy";
  expect_headline(group, Health::degraded, Recovers::unknown, "it is a copy");
}

TEST(Headline, GroupsWithoutAPrimary) {
  SampleGroup group;
  group.lose_host(3);
  group.forget_primary("2 of 3 nodes are ready, and the first election needs all of them; start the others");
  group.report.is_new = true;
  expect_headline(group, Health::down, Recovers::when_members_return,
                  "needs all of them. The group will start by itself when db3 is back");
  EXPECT_FALSE(group.view().primary);

  group = {};
  group.forget_primary("the nodes have unrelated datasets; choose");
  group.report.has_unrelated_data = true;
  expect_headline(group, Health::down, Recovers::needs_operator, "SENTINEL FAILOVER shop TO ip port");
}

TEST(Headline, StrictModeOffersARecoveryAndSaysWhatItCosts) {
  SampleGroup group;
  group.lose_node(1);
  group.lose_node(3);
  group.strict->missing = "1 of the 3 voters can be reached. To continue now, do this";
  group.report.strict = {Recovers::by_itself, "The group recovers by itself in 30 s"};
  expect_headline(group, Health::down, Recovers::by_itself, "can be reached. The group recovers by itself in 30 s.");
  EXPECT_FALSE(group.view().recovery);
  group.report.strict.successor = SampleGroup::node_at(2);
  expect_headline(group, Health::down, Recovers::by_itself, "Bring back db1 and db3. If that is not possible, run");
  const OfferedRecovery recovery = *group.view().recovery;
  EXPECT_THAT(recovery.command, ElementsAre("SENTINEL", "FAILOVER", "shop", "TO", "10.0.0.2", "6379", "ACCEPT-LOSS"));
  EXPECT_THAT(recovery.loss, HasSubstr("writes that reached only db1 and db3 are lost"));
}

TEST(Headline, APlainGroupWaitsForNewerData) {
  SampleGroup group;
  group.strict.reset();
  group.lose_node(1);
  group.awaited = {
      .holder = SampleGroup::node_at(1), .next = SampleGroup::node_at(2), .until_unix_ms = 1'030'000, .bytes = 2048};
  expect_headline(group, Health::down, Recovers::by_itself, "when db1 is back with the newest data, or in 30 s");
  EXPECT_THAT(group.view().recovery->loss, HasSubstr("is missing 2.0 KB"));
}

TEST(Members, EachErrorReplyHasItsCodeAndANextStep) {
  const std::pair<const char*, const char*> cases[] = {
      {"WRONGPASS invalid username-password pair", "wrong_password"},
      {"NOAUTH Authentication required.", "wrong_password"},
      {"NOPERM this user has no permissions", "no_permission"},
      {"TLS: its certificate was rejected", "tls"},
      {"Protocol error: unexpected byte", "not_a_node"},
      {"ERR max number of clients reached", "error_reply"},
      {"MISCONF Errors writing to the AOF file: No space left on device", "disk_full"},
      {"MISCONF Errors writing to the AOF file: Input/output error", "disk_error"},
      {"BUSY Redis is busy running a script.", "busy"}};
  for (const auto& [error, code] : cases) {
    SampleGroup group;
    group.node(3).error = error;
    group.node(3).replies = false;
    EXPECT_EQ(rows_of(group)[2], fmt::format("db3, node {}", code));
    EXPECT_NE(group.view().next_step, "") << code;
  }
}

TEST(Members, WhatANodeReportsIsAProblem) {
  const std::pair<const char*, std::function<void(SampleGroup&)>> cases[] = {
      {"not_a_node", [](SampleGroup& group) { group.node(3).kind = Contact::Kind::other_program; }},
      {"not_joined", [](SampleGroup& group) { group.node(3).kind = Contact::Kind::not_joined; }},
      {"other_group", [](SampleGroup& group) { group.node(3).kind = Contact::Kind::other_name; }},
      {"joining", [](SampleGroup& group) { group.node(3).kind = Contact::Kind::searched; }},
      {"not_a_node",
       [](SampleGroup& group) { group.node(3).kind = Contact::Kind::searched, group.node(3).id = group.node(1).id; }},
      {"disk_full", [](SampleGroup& group) { group.condition(3).disk_free_bytes = 0; }},
      {"loading", [](SampleGroup& group) { group.condition(3).loading = true; }},
      {"holding", [](SampleGroup& group) { group.instance(SampleGroup::node_at(3)).membership = "holding"; }},
      {"not_replicating", [](SampleGroup& group) { group.node(3).follows_primary = false; }},
      {"not_strict", [](SampleGroup& group) { group.node(3).vote = Contact::Vote::lacks_strict_mode; }}};
  for (const auto& [code, change] : cases) {
    SampleGroup group;
    change(group);
    EXPECT_THAT(rows_of(group), ElementsAre("db1", "db2", fmt::format("db3, node {}", code)));
  }
}

TEST(Members, ANameThatDoesNotResolveKeepsItsRow) {
  SampleGroup group;
  group.report.listed[2].addresses.clear();
  group.report.nodes.pop_back();
  group.report.sentinels.pop_back();
  EXPECT_THAT(rows_of(group), ElementsAre("db1", "db2", "db3, member unresolved"));
}

TEST(Members, OneNameMayStandForAllOfThem) {
  SampleGroup group;
  group.report.listed = {{{"pods", 6379, 26379}, {"10.0.0.3", "10.0.0.1", "10.0.0.2"}}};
  EXPECT_THAT(rows_of(group), ElementsAre("pods (10.0.0.1)", "pods (10.0.0.2)", "pods (10.0.0.3)"));
  group.report.listed[0].addresses = {"10.0.0.1", "10.0.0.2"};
  group.lose_host(3);
  EXPECT_EQ(rows_of(group)[2], "10.0.0.3:6379, member no_reply");
  group.report.nodes.pop_back();
  group.report.sentinels.pop_back();
  EXPECT_EQ(rows_of(group)[2], "member 3, member unlisted");
}

TEST(Members, AHostWithTwoAddressesHasOneRow) {
  SampleGroup group;
  group.report.listed[1].addresses = {"fd00::2", "10.0.0.2"};
  group.report.nodes.push_back({.address = {"fd00::2", 6379}});
  EXPECT_THAT(rows_of(group), ElementsAre("db1", "db2", "db3"));
}

TEST(Members, APeerThatIsAlsoProbedHasOneRow) {
  SampleGroup group;
  group.report.sentinels.push_back(group.sentinel(3));
  group.report.sentinels.back().kind = Contact::Kind::searched;
  group.sentinel(3).identified = false;
  EXPECT_THAT(rows_of(group), ElementsAre("db1", "db2", "db3, sentinel connecting"));
}

TEST(Members, AHostMayRunOnlyASentinelOrNothing) {
  SampleGroup group;
  for (const int n : {4, 5}) group.add_member(n);
  for (Contact* absent : {&group.sentinel(3), &group.node(4), &group.node(5), &group.sentinel(5)}) {
    group.silence(*absent, true);
    absent->kind = Contact::Kind::searched;
  }
  EXPECT_THAT(rows_of(group), ElementsAre("db1", "db2", "db3", "db4", "db5, member refused"));
  EXPECT_EQ(group.view().health, Health::healthy);
}

TEST(History, ListsOnlyChangesOfPrimary) {
  SampleGroup group;
  const NamedAddress db1{"db1", SampleGroup::node_at(1)}, db2{"", SampleGroup::node_at(2)};
  group.changes = {{.epoch = 1, .to = db1, .cause = "initial"},
                   {.epoch = 3, .to = db1, .cause = "crash"},
                   {.epoch = 5, .to = db2, .cause = "crash"},
                   {.epoch = 9, .from = db2, .to = db1, .cause = "coordinated", .unavailable_ms = 20},
                   {.epoch = 70, .from = db1, .to = db2, .cause = "crash"}};
  std::vector<std::string> texts;
  for (const PrimaryChange& change : group.view().history) texts.push_back(describe(change));
  EXPECT_THAT(texts, ElementsAre("db1 replaced db2 in a switchover. Writes paused for 20 ms.",
                                 "db2 replaced db1, which was down.", "db1 became the first primary."));
}

TEST(History, ListsAChangeOnceIfTheLeadersOfTwoEpochsHaveMadeIt) {
  SampleGroup group;
  const NamedAddress db1{"db1", SampleGroup::node_at(1)}, db2{"db2", SampleGroup::node_at(2)};
  group.changes = {{.epoch = 1, .to = db1, .cause = "initial"},
                   {.epoch = 2, .to = db1, .cause = "initial"},
                   {.epoch = 3, .from = db1, .to = db2, .cause = "crash"},
                   {.epoch = 4, .from = db1, .to = db2, .cause = "crash"},
                   {.epoch = 5, .from = db2, .to = db1, .cause = "crash"},
                   {.epoch = 6, .from = db1, .to = db2, .cause = "crash"}};
  std::vector<uint64_t> epochs;
  for (const PrimaryChange& change : group.view().history) epochs.push_back(change.epoch);
  EXPECT_THAT(epochs, ElementsAre(6, 5, 4, 2));
}

}  // namespace
}  // namespace holdfast::sentinel::test
