#include "sentinel/io/facts.h"

#include "tests/unit/sentinel/core/harness.h"

namespace holdfast::sentinel::test {
namespace {

using namespace std::chrono_literals;

struct Collected : UsualHarness {
  FactsCollector collector;
  std::map<Endpoint, CachedInfo> infos;

  ServiceFacts service() {
    const auto info_of = [&](const Endpoint& node) {
      const auto found = infos.find(node);
      return found == infos.end() ? nullptr : &found->second;
    };
    const WallTime wall = from_unix_ms(1'700'000'000'000 + count_ms(now.time_since_epoch()));
    return collector.finish(FactsCollector::begin(core), core, info_of, now, wall).primaries[0].service;
  }
};

TEST(Facts, TheStartOfAStateStaysWhileTheStateDoes) {
  Collected group;
  const int64_t writable_since = group.service().since_unix_ms;
  group.run_for(5s);
  EXPECT_EQ(group.service().since_unix_ms, writable_since);
  group.server(kPrimary).is_primary = false;  // an operator's REPLICAOF; it still answers each PING
  group.server(kPrimary).follows = {"10.0.0.9", 6379};
  ASSERT_TRUE(group.run_until([&] { return group.service().state == "not_writable"; }, 15s));
  const int64_t since = group.service().since_unix_ms;
  group.run_for(500ms);
  EXPECT_EQ(group.service().state, "not_writable");
  EXPECT_EQ(group.service().since_unix_ms, since);
}

TEST(Facts, GroupsMayComeAndGoWhileTheyAreCollected) {
  Collected group;
  const auto monitor = [&](const char* name) {
    auto outcome = group.core.monitor(name, "10.0.5.1", "6379", "1", group.now);
    group.perform(std::move(outcome.actions));
    ASSERT_TRUE(outcome.result);
  };
  monitor("a");
  monitor("b");
  const auto info_of = [](const Endpoint&) { return nullptr; };
  auto collection = FactsCollector::begin(group.core);
  EXPECT_TRUE(group.collector.add_next(collection, group.core, info_of, group.now, {}));
  group.perform(group.core.remove("b", group.now).actions);
  monitor("c");
  EXPECT_TRUE(group.collector.add_next(collection, group.core, info_of, group.now, {}));
  EXPECT_FALSE(group.collector.add_next(collection, group.core, info_of, group.now, {}));
  group.collector.end(collection, group.core, group.now, {});
  std::vector<std::string> names;
  for (const MonitoredPrimaryFacts& primary : collection.facts.primaries) names.push_back(primary.name);
  EXPECT_EQ(names, (std::vector<std::string>{"a", "mymaster"}));
  EXPECT_TRUE(collection.instances.contains(kReplica1));
}

TEST(Facts, TheChartsKeepTheLastTenMinutes) {
  Collected group;
  const auto info_of = [](const Endpoint&) { return nullptr; };
  std::shared_ptr<const std::vector<LoadSample>> samples;
  for (int64_t second = 0; second <= 700; ++second) {
    const auto facts = group.collector.finish(FactsCollector::begin(group.core), group.core, info_of,
                                              group.now + Seconds(second), from_unix_ms(second * 1000));
    samples = facts.primaries[0].samples;
  }
  EXPECT_EQ(samples->size(), 120u);
  EXPECT_EQ(samples->front().unix_ms, 105'000);
  EXPECT_EQ(samples->back().unix_ms, 700'000);
}

TEST(Facts, TheNodeSaysWhetherItAcceptsWrites) {
  Collected group;
  group.infos[kPrimary] = {"write_obstacle:too_few_voters\r\n", group.now};
  EXPECT_EQ(group.service().reason, "it refuses writes: too few voters can confirm a write (strict-mode)");
  group.infos[kPrimary] = {"write_obstacle:of_a_later_version\r\n", group.now + 1ms};
  EXPECT_EQ(group.service().state, "not_writable");
  group.infos[kPrimary] = {"write_obstacle:none\r\nmin_slaves_good_slaves:0\r\n", group.now + 2ms};
  EXPECT_EQ(group.service().state, "writable");
}

TEST(Facts, WhatInfoTellsForbidsWritesAsWell) {
  Collected group;
  group.infos[kPrimary] = {"isolated_primary:1\r\n", group.now};
  EXPECT_EQ(group.service().reason, "it refuses writes: it is isolated");
  group.infos[kPrimary] = {"isolated_primary:0\r\n", group.now + 1ms};
  EXPECT_EQ(group.service().state, "writable");
}

}  // namespace
}  // namespace holdfast::sentinel::test
