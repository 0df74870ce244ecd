#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "common/base/text.h"
#include "sentinel/cli/request.h"
#include "sentinel/cli/top_report.h"
#include "sentinel/cli/top_text.h"

namespace holdfast::sentinel::cli {
namespace {

using LiveItems = std::vector<resp::Reply>;

resp::Reply live(int64_t number) { return {.type = resp::Reply::Type::integer, .integer = number}; }
resp::Reply live(const std::string& text) { return {.type = resp::Reply::Type::bulk, .text = text}; }
resp::Reply live_array(LiveItems items) { return {.type = resp::Reply::Type::array, .items = std::move(items)}; }

resp::Reply live_key(const std::string& name, int64_t nanos, int64_t bytes) {
  return live_array({live(100), live(nanos), live(bytes), live(name), live(static_cast<int64_t>(name.size())), live(0),
                     live("10.0.0.9:4000"), live("web"), live(80)});
}

resp::Reply live_reply(int64_t seconds, LiveItems keys) {
  const resp::Reply interval = live_array({live("duration-ns"), live(seconds * 1'000'000'000), live("total"),
                                           live_array({live(1000), live(1'000'000'000), live(1'000'000)}), live("keys"),
                                           live_array(std::move(keys))});
  return live_array({live("cursor"), live(7), live("role"), live("master"), live("intervals"), live_array({interval})});
}

NodeLoad loaded_node(const std::string& member, int64_t seconds, LiveItems keys) {
  NodeLoad node{.server = {member, Role::node, {"10.0.0.1", 6379}}};
  EXPECT_EQ(node.add(live_reply(seconds, std::move(keys))), 7);
  return node;
}

TEST(Top, AddsUpTheNodesRatesEvenIfOneHasStalledOrFailed) {
  const std::vector nodes = {loaded_node("stalled", 20, {live_key("k", 0, 2000)}),
                             loaded_node("failed", 1, {live_key("k", 0, 2000)})};
  const Json key = top_report(nodes, {}, Seconds(2), 0).at("keys").at(0);
  EXPECT_EQ(key.at("bytes"), 4000);
  EXPECT_EQ(key.at("bytes_per_second"), 100 + 1000);
  EXPECT_EQ(key.at("members"), Json({"stalled", "failed"}));
  EXPECT_EQ(key.at("client").at("calls"), 160);
}

TEST(Top, RanksByTheLargerShareUnlessAMetricIsChosen) {
  const std::vector nodes = {loaded_node(
      "db1", 1,
      {live_key("slow", 400'000'000, 1), live_key("large", 1, 500'000), live_key("both", 100'000'000, 100'000)})};
  const auto names = [&](const std::string& sort) {
    const Json report = top_report(nodes, {.sort = sort, .count = 2}, Seconds(1), 0);
    return fmt::format("{} {}", report["keys"][0].value("name", ""), report["keys"][1].value("name", ""));
  };
  EXPECT_EQ(names(""), "large slow");
  EXPECT_EQ(names("cpu"), "slow both");
  EXPECT_EQ(names("bytes"), "large both");
}

TEST(Top, NamesStayTextAndTheScreenFitsTheTerminal) {
  LiveItems keys = {live_key("a\x1b[2J\n\xff", 900, 1), live_key(std::string(1000, '\x07'), 800, 1),
                    live_key("", 700, 1)};
  for (int i = 0; i < 50; ++i) keys.push_back(live_key(fmt::format("other:{}", i), 1, 0));
  const std::vector nodes = {loaded_node("db1", 1, keys)};
  const Json report = top_report(nodes, {.sort = "cpu", .count = 64}, Seconds(1), 0);
  EXPECT_EQ(report["keys"][0]["name_hex"], "611b5b324a0aff");
  const std::string text = top_text(report, {.width = 80}, 24);
  EXPECT_THAT(text, testing::HasSubstr("a\\x1b[2J\\x0a\\xff"));
  EXPECT_THAT(text, testing::HasSubstr("10.0.0.9:4000 web (80%)"));
  EXPECT_TRUE(std::ranges::all_of(text, [](char c) { return c == '\n' || (c >= ' ' && c <= '~'); }));
  EXPECT_EQ(std::ranges::count(text, '\n'), 23);
  for (const std::string_view line : split(text, '\n')) EXPECT_LE(line.size(), 80U) << line;
  for (const size_t size : {1U, 5U}) EXPECT_THAT(top_text(report, {.width = size}, size), testing::HasSubstr("CLIENT"));
}

TEST(Top, ALongMeasurementKeepsTheHeaviestRowsInBoundedMemory) {
  NodeLoad node = loaded_node("db1", 1, {live_key("hot", 1'000'000, 1)});
  for (int second = 0; second < 50; ++second) {
    LiveItems keys;
    for (int i = 0; i < 128; ++i) keys.push_back(live_key(fmt::format("{}:{}", second, i), 10, 0));
    ASSERT_TRUE(node.add(live_reply(1, keys)));
    ASSERT_LE(node.lists[NodeLoad::keys].size(), NodeLoad::kMostRows);
  }
  EXPECT_EQ(top_report({&node, 1}, {}, Seconds(51), 0)["keys"][0]["name"], "hot");
}

TEST(Top, RejectsRepliesOfAnotherForm) {
  NodeLoad node;
  EXPECT_FALSE(node.add(live("OK")));
  EXPECT_FALSE(node.add(live_reply(1, {live_array({live(1)})})));
}

TEST(Top, RejectsContradictoryOptions) {
  using Words = std::vector<std::string>;
  EXPECT_EQ(parse_request(Words{"top", "db1", "--sort=bytes", "--count", "64"}).value().count, 64);
  for (const Words& words : {Words{"top", "--sort", "size"}, Words{"top", "--count", "65"},
                             Words{"top", "db1", "--node", "db2"}, Words{"top", "--watch", "--duration", "1"}}) {
    EXPECT_FALSE(parse_request(words)) << words[1];
  }
}

}  // namespace
}  // namespace holdfast::sentinel::cli
