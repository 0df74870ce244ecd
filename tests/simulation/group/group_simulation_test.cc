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
  GroupWorld::Options options{.event = only_event != nullptr ? only_event : ""};
  if (std::getenv("HOLDFAST_SIM_FSYNC") != nullptr) options.persistence = Persistence::aof_always;
  const uint64_t count = seed_count(2000);
  std::map<std::string_view, uint64_t> kinds, events;
  GroupWorld::Outcome sum;
  run_seeds(chosen_seeds(count), group_history(options), [&](const GroupWorld::Outcome& outcome) {
    if (!outcome.event_names.empty()) ++kinds[outcome.kind];
    for (const std::string_view name : outcome.event_names) ++events[name];
    sum.acknowledged += outcome.acknowledged;
    sum.switches += outcome.switches;
    sum.epochs += outcome.epochs;
    sum.generations += outcome.generations;
    sum.recoveries += outcome.recoveries;
    sum.syncs.partial += outcome.syncs.partial;
    sum.syncs.full += outcome.syncs.full;
    sum.syncs.kept += outcome.syncs.kept;
  });
  fmt::print("{} seeds: {} acknowledged writes, {} switches\n{}\n{}\n", count, sum.acknowledged, sum.switches, kinds,
             events);
  fmt::print("{} strict epochs, {} new generations, {} recoveries\n", sum.epochs, sum.generations, sum.recoveries);
  fmt::print("{} partial and {} full syncs, {} kept datasets\n", sum.syncs.partial, sum.syncs.full, sum.syncs.kept);
  if (count < 100) return;
  EXPECT_FALSE(events.empty());
  if (only_event != nullptr || options.persistence) return;
  EXPECT_GT(sum.acknowledged, 100 * count);
  EXPECT_GT(sum.switches, count);
  EXPECT_GT(sum.epochs, count);
  EXPECT_GT(sum.recoveries, count / 50);
  EXPECT_GT(sum.syncs.partial, count);
  EXPECT_GT(sum.syncs.full, count);
  EXPECT_GT(sum.syncs.kept, count / 5);
}

// These events go wrong only in rare variants, which a short run of all events would seldom draw.
TEST(GroupSimulation, ClonesFormerMembersAndRebuiltHostsDoNoHarm) {
  for (const std::string_view event : {"clone_replica", "reuse_member", "rebuild_hosts"}) {
    SCOPED_TRACE(event);
    run_seeds(chosen_seeds(std::min<uint64_t>(seed_count(2000) / 16, 100)), group_history({.event = event}));
  }
}

TEST(GroupSimulation, OneFaultPausesTheRecommendedDeploymentBriefly) {
  using enum GroupWorld::SingleFault;
  const struct {
    GroupWorld::SingleFault fault;
    const char* name;
    Millis median;
  } rows[] = {{kill_primary, "a killed primary", Millis(1100)},
              {isolate_primary, "an isolated primary", Millis(1200)},
              {kill_replica, "a killed replica", Millis(100)},
              {planned_failover, "a planned failover", Millis(100)},
              {kill_all, "all nodes killed, and back after a second", Millis(2500)},
              {cut_all_power, "all nodes without power for a second", Millis(2500)},
              {fill_primary_disk, "a primary with a full disk", Millis(1500)}};
  for (const auto& row : rows) {
    std::vector<Nanos> pauses;
    run_seeds(
        {1, std::clamp<uint64_t>(seed_count(2000) / 10, 5, 40)},
        [&](uint64_t seed, bool traced) { return GroupWorld(2 * seed, traced, {}).run(row.fault); },
        [&](const GroupWorld::Outcome& outcome) { pauses.push_back(outcome.longest_pause); });
    ASSERT_FALSE(pauses.empty()) << row.name;
    const Nanos median = percentile(pauses, 50);
    fmt::print("{}: {} ms, {} at most\n", row.name, count_ms(median), count_ms(pauses.back()));
    EXPECT_LE(median, row.median) << row.name;
  }
}

TEST(GroupSimulation, OneSeedIsOneHistory) { expect_deterministic({1, 20}, group_history()); }

struct GroupMistake {
  std::string_view name;
  GroupWorld::Options options;
  std::vector<std::string_view> signs;  // the failure must mention one of these
};

const GroupMistake kGroupMistakes[] = {
    {"IgnoresGroupIds", {"reuse_address", ignores_group_ids}, {"another group", "has taken over"}},
    {"OverrulesHolds", {"crash_node", overrules_holds}, {"writes are lost"}},
    {"ConfirmsWithoutAMajority", {"meet_stale_sentinel", confirms_without_majority}, {"a majority had replaced"}},
    {"NeedsOneVoteLess", {"plain_storm", needs_one_vote_less}, {"necessary votes"}},
    {"SkipsTheCatchUp", {"lose_all_but_backup_replica", skips_catch_up}, {"writes are lost"}},
    {"IgnoresRestoreClaims", {"restore", ignores_restore_claims}, {"was undone"}},
};

GroupMistake replication_bug(std::string_view name, ReplicationBug bug, std::vector<std::string_view> signs) {
  return {name, {.event = "unsupervised", .bug = bug}, std::move(signs)};
}

std::vector<GroupMistake> replication_bugs() {
  using enum ReplicationBug;
  constexpr std::string_view kOtherData = "has other data", kNoState = "has no state";
  return {
      replication_bug("RefusesTheSecondOffset", refuses_the_second_offset, {"refuses a partial resync"}),
      replication_bug("IgnoresTheSecondOffset", ignores_the_second_offset, {"grants a partial resync"}),
      replication_bug("KeepsItsId", keeps_its_id, {"ID of another process"}),
      replication_bug("AcknowledgesReceivedBytes", acknowledges_received_bytes, {"more than it has applied"}),
      replication_bug("ForwardsHalfATransaction", forwards_half_a_transaction, {kNoState}),
      replication_bug("KeepsHalfATransaction", keeps_half_a_transaction, {kOtherData, kNoState}),
      replication_bug("KeepsItsReplicas", keeps_its_replicas, {kOtherData, kNoState}),
      replication_bug("SendsLaterData", sends_later_data, {kOtherData}),
      replication_bug("SendsNoDatabase", sends_no_database, {kOtherData}),
      replication_bug("KeepsNoData", keeps_no_data, {"kept data"}),
      replication_bug("CountsALoadAsSilence", counts_a_load_as_silence, {"full syncs were needed", "do not converge"}),
      replication_bug("HandsOverUnasked", hands_over_unasked, {"takes over without"}),
      replication_bug("LosesItsStateFile", loses_its_state_file, {"a crash has lost writes"}),
  };
}

std::vector<GroupMistake> strict_mistakes() {
  std::vector<GroupMistake> all;
  for (const PlantedMistake& each : kMistakes) {
    all.push_back({each.name, {.event = each.event, .mistake = each.mistake, .persistence = each.persistence}, {}});
  }
  return all;
}

class Planted : public testing::TestWithParam<GroupMistake> {};

TEST_P(Planted, IsFound) { expect_found({1, 4000}, GetParam().signs, group_history(GetParam().options)); }

std::string name_of_test(const testing::TestParamInfo<GroupMistake>& info) { return std::string(info.param.name); }

INSTANTIATE_TEST_SUITE_P(Sentinels, Planted, testing::ValuesIn(kGroupMistakes), name_of_test);
INSTANTIATE_TEST_SUITE_P(Replication, Planted, testing::ValuesIn(replication_bugs()), name_of_test);
INSTANTIATE_TEST_SUITE_P(StrictMode, Planted, testing::ValuesIn(strict_mistakes()), name_of_test);

}  // namespace
}  // namespace holdfast::simulation
