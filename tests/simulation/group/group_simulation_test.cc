// Runs many seeds, each a history of failures and operations (see group_world.h and docs/internals/simulators.md).
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <map>

#include "tests/simulation/group/group_world.h"
#include "tests/simulation/kit/seeds.h"

namespace holdfast::simulation {
namespace {

auto group_history(GroupWorld::Options options = {}) {
  return [=](uint64_t seed, bool traced) { return GroupWorld(seed, traced, options).run(); };
}

TEST(GroupSimulation, EveryGroupKeepsItsPromisesAndRecovers) {
  const char* only_event = std::getenv("HOLDFAST_SIM_EVENT");
  const uint64_t count = seed_count(2000);
  std::map<std::string_view, uint64_t> kinds, events;
  uint64_t acknowledged = 0, switches = 0;
  run_seeds(chosen_seeds(count), group_history({.event = only_event != nullptr ? only_event : ""}),
            [&](const GroupWorld::Outcome& outcome) {
              if (!outcome.event_names.empty()) ++kinds[outcome.kind];
              for (const std::string_view name : outcome.event_names) ++events[name];
              acknowledged += outcome.acknowledged;
              switches += outcome.switches;
            });
  fmt::print("{} seeds: {} acknowledged writes, {} switches\n{}\n{}\n", count, acknowledged, switches, kinds, events);
  if (count < 100) return;
  EXPECT_FALSE(events.empty());
  if (only_event != nullptr) return;
  EXPECT_GT(acknowledged, 30 * count);
  EXPECT_GT(switches, count);
}

// These events go wrong only in rare variants, which a short run of all events would seldom draw.
TEST(GroupSimulation, ClonesFormerMembersAndRebuiltHostsDoNoHarm) {
  for (const std::string_view event : {"clone_replica", "reuse_member", "rebuild_hosts"}) {
    SCOPED_TRACE(event);
    run_seeds(chosen_seeds(std::min<uint64_t>(seed_count(2000) / 16, 100)), group_history({.event = event}));
  }
}

TEST(GroupSimulation, ARebuiltNodeIsNotPromotedBetweenItsConversionAndItsSync) {
  run_seeds({188079512, 1}, group_history());
}

TEST(GroupSimulation, ARebuiltSentinelFindsTheSurvivingNodeBeforeItFailsOver) {
  run_seeds({889256822, 1}, group_history());
}

TEST(GroupSimulation, AnIncompleteDnsAnswerCostsNoVoterItsVote) { run_seeds({376910327, 1}, group_history()); }

TEST(GroupSimulation, OneSeedIsOneHistory) { expect_deterministic({1, 8}, group_history()); }

struct GroupMistake {
  std::string_view name;
  GroupWorld::Options options;
  std::vector<std::string_view> signs;  // the failure must mention one of these
};

const GroupMistake kGroupMistakes[] = {
    {"IgnoresGroupIds", {"reuse_address", ignores_group_ids}, {"another group", "has taken over"}},
    {"OverrulesHolds", {"crash_node", overrules_holds}, {"writes are lost"}},
    {"ConfirmsWithoutAMajority", {"meet_stale_sentinel", confirms_without_majority}, {"a majority had replaced"}},
    {"NeedsOneVoteLess", {"storm", needs_one_vote_less}, {"necessary votes"}},
    {"SkipsTheCatchUp", {"lose_all_but_backup_replica", skips_catch_up}, {"writes are lost"}},
    {"IgnoresRestoreClaims", {"restore", ignores_restore_claims}, {"was undone"}},
};

class Planted : public testing::TestWithParam<GroupMistake> {};

TEST_P(Planted, IsFound) { expect_found({1, 400}, GetParam().signs, group_history(GetParam().options)); }

INSTANTIATE_TEST_SUITE_P(GroupSimulation, Planted, testing::ValuesIn(kGroupMistakes),
                         [](const auto& info) { return std::string(info.param.name); });

}  // namespace
}  // namespace holdfast::simulation
