#include "sentinel/core/rules/joining_rules.h"

#include <gtest/gtest.h>

#include "sentinel/model/join_options.h"

namespace holdfast::sentinel {
namespace {

RunId repeated_id(char digit) { return *RunId::parse(std::string(RunId::kLength, digit)); }

// One node for each character: its group ID, or '-' for none.
std::vector<NamedNode> nodes_with_ids(std::string_view ids) {
  std::vector<NamedNode> nodes;
  for (const char id : ids) {
    nodes.push_back({.address = {"10.0.0.1", static_cast<uint16_t>(nodes.size() + 1)},
                     .group_id = id == '-' ? std::nullopt : std::optional(repeated_id(id))});
  }
  return nodes;
}

MemberReport report_of_primary(uint64_t epoch, const std::string& host, bool answers = false) {
  return {.config_epoch = {epoch}, .primary = Endpoint{host, 6379}, .primary_answers = answers};
}

TEST(MemberName, HasOptionalPorts) {
  EXPECT_EQ(*parse_member_name("db.test"), (MemberName{"db.test", 6379, 0}));
  EXPECT_EQ(*parse_member_name("127.0.0.1:7001:27001"), (MemberName{"127.0.0.1", 7001, 27001}));
  EXPECT_EQ(*parse_member_name("::1"), (MemberName{"::1", 6379, 0}));
  EXPECT_EQ(*parse_member_name("[::1]:7001"), (MemberName{"::1", 7001, 0}));
  for (const char* text : {"", ":1", "a:", "a:1:0", "a:65536", "a:1:2:3", "a:x", "a,b", "[::1", "[::1]7", "0.0.0.0"}) {
    EXPECT_FALSE(parse_member_name(text)) << text;
  }
}

TEST(MemberReport, IsReadAsItWasWritten) {
  const MemberReport bare{.sentinel = repeated_id('1'), .group_size = 3};
  const MemberReport full{.sentinel = repeated_id('1'),
                          .group_size = 5,
                          .group_id = repeated_id('a'),
                          .current_epoch = {8},
                          .config_epoch = {7},
                          .primary = Endpoint{"::1", 6379},
                          .primary_answers = true,
                          .sentinels = {{{"10.0.0.2", 26379}, repeated_id('2')}, {{"::2", 1}, repeated_id('3')}},
                          .nodes = {{"::1", 6379}, {"10.0.0.2", 6379}}};
  EXPECT_EQ(parse_member_report(format_member_report(bare)), bare);
  EXPECT_EQ(parse_member_report(format_member_report(full) + " later"), full);
}

TEST(MemberReport, MalformedTextIsRejected) {
  for (const char* rest : {"", " 0 - 0 0 - 0 - -", " 65 - 0 0 - 0 - -", " 3 x 0 0 - 0 - -", " 3 - -1 0 - 0 - -",
                           " 3 - 0 0 0.0.0.0:1 0 - -", " 3 - 0 0 - 0 x -", " 3 - 0 0 - 0 - name:1", " 3 - 0 0 - 0 -"}) {
    EXPECT_FALSE(parse_member_report(repeated_id('1').str() + rest)) << rest;
  }
}

TEST(JoiningRules, TheMajorityOfTheNodesDecidesTheGroupId) {
  const MemberReport peer{.group_id = repeated_id('b')};
  const Reports peers{peer, peer};
  EXPECT_EQ(choose_group_id(repeated_id('b'), nodes_with_ids("aab"), peers, 3), repeated_id('a'));
  EXPECT_EQ(choose_group_id(repeated_id('a'), nodes_with_ids("ab"), peers, 3), repeated_id('b'));
  EXPECT_EQ(choose_group_id(repeated_id('a'), nodes_with_ids("b--"), {}, 3), repeated_id('a'));
}

TEST(JoiningRules, ASentinelWithoutAnIdTakesTheOnlyOne) {
  EXPECT_EQ(choose_group_id({}, nodes_with_ids("a-"), {}, 3), repeated_id('a'));
  EXPECT_EQ(choose_group_id({}, nodes_with_ids("a"), {}, 3), std::nullopt);
  EXPECT_EQ(choose_group_id({}, nodes_with_ids("ab-"), {}, 3), std::nullopt);
}

TEST(JoiningRules, OnlyACacheIsFoundedByAMajority) {
  EXPECT_EQ(why_no_election({}, nodes_with_ids("---"), 3, false), "");
  std::vector<NamedNode> two = nodes_with_ids("--");
  EXPECT_TRUE(why_no_election({}, two, 3, true).contains("needs all"));
  for (NamedNode& node : two) node.is_cache = true;
  EXPECT_TRUE(why_no_election({}, two, 3, false).contains("may still appear"));
  EXPECT_EQ(why_no_election({}, two, 3, true), "");
  EXPECT_TRUE(why_no_election({}, two, 5, true).contains("3 are needed"));
  two[0].is_strict = true;
  EXPECT_TRUE(why_no_election({}, two, 3, true).contains("needs all"));
}

TEST(JoiningRules, AnOperatorChoosesBetweenUnrelatedDatasets) {
  EXPECT_TRUE(why_no_election({}, nodes_with_ids("ab-"), 3, true).contains("SENTINEL FAILOVER"));
  const History one{.branches = {{repeated_id('1')}}}, other{.branches = {{repeated_id('2')}}};
  std::vector<NamedNode> nodes = nodes_with_ids("---");
  nodes[0].data = nodes[1].data = &one;
  EXPECT_EQ(why_no_election({}, nodes, 3, true), "");
  nodes[2].data = &other;
  EXPECT_TRUE(why_no_election({}, nodes, 3, true).contains("unrelated"));
}

TEST(JoiningRules, APrimaryOfAnEarlierEpochIsNotFollowed) {
  std::vector<NamedNode> nodes = nodes_with_ids("aa");
  nodes[0].is_primary = true;
  nodes[0].epoch = nodes[1].epoch = Epoch{4};
  EXPECT_EQ(primary_of_latest_epoch(nodes, Epoch{4}), nodes.data());
  EXPECT_EQ(primary_of_latest_epoch(nodes, Epoch{5}), nullptr);
  nodes[1].epoch = Epoch{5};
  EXPECT_EQ(primary_of_latest_epoch(nodes, Epoch{}), nullptr);
}

TEST(JoiningRules, SentinelsSettleOnOneAddressWithinAnEpoch) {
  const auto prefers = [](const MemberReport& own, const MemberReport& other) {
    return better_configuration(own, {other}) != nullptr;
  };
  EXPECT_TRUE(prefers(report_of_primary(1, "10.0.0.1", true), report_of_primary(2, "10.0.0.2")));
  EXPECT_TRUE(prefers(report_of_primary(2, "10.0.0.1"), report_of_primary(2, "10.0.0.2", true)));
  EXPECT_FALSE(prefers(report_of_primary(2, "10.0.0.2", true), report_of_primary(2, "10.0.0.1")));
  EXPECT_TRUE(prefers(report_of_primary(2, "10.0.0.2"), report_of_primary(2, "10.0.0.1")));
  EXPECT_FALSE(prefers(report_of_primary(2, "10.0.0.1"), report_of_primary(2, "10.0.0.1", true)));
  EXPECT_FALSE(prefers({.config_epoch = {3}}, report_of_primary(2, "10.0.0.1", true)));
}

}  // namespace
}  // namespace holdfast::sentinel
