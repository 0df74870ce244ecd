// Runs many seeds, each a history of faults (see world.h and docs/internals/simulators.md).
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "common/base/version.h"
#include "tests/simulation/kit/seeds.h"
#include "tests/simulation/replication/world.h"

namespace holdfast::replication_simulation {
namespace {

using simulation::chosen_seeds;
using simulation::expect_deterministic;
using simulation::run_seeds;
using simulation::seed_count;

TEST(ReplicationSimulation, EveryHistoryIsKeptAndHeals) {
  const uint64_t count = seed_count(2000);
  uint64_t events = 0, partial = 0, full = 0, commands = 0, failovers = 0, replaced = 0, kept = 0, vain = 0;
  uint64_t recoveries = 0, recovery_links = 0, operations = 0;
  Nanos slowest{0}, healing{0};
  const auto history = [](uint64_t seed, bool traced) { return World(seed, {}, traced).run(); };
  run_seeds(chosen_seeds(count), history, [&](const Outcome& outcome) {
    events += outcome.events;
    partial += outcome.partial;
    full += outcome.full;
    commands += outcome.commands;
    failovers += outcome.failovers;
    recoveries += outcome.recoveries;
    recovery_links += outcome.recovery_links;
    operations += outcome.operations;
    replaced += outcome.replaced;
    kept += outcome.kept;
    vain += outcome.kept_in_vain;
    slowest = std::max(slowest, outcome.healing);
    healing += outcome.healing;
  });
  fmt::print(
      "{} seeds from {} of commit {}: {} events, {} writes, {} partial and {} full resyncs, {} failovers, {} crash recoveries with {} links to replicas, {} of {} replaced data sets kept, {} in vain; healing {} ms on average, {} ms at most\n",
      count, chosen_seeds(count).first, build_commit(), events, commands, partial, full, failovers, recoveries,
      recovery_links, kept, replaced, vain, count_ms(healing) / static_cast<int64_t>(std::max<uint64_t>(count, 1)),
      count_ms(slowest));
  // The histories are worth something: both kinds of resync happen in them.
  if (count >= 100) {
    EXPECT_GT(partial, count * 5);
    EXPECT_GT(full, count * 5);
    EXPECT_GT(failovers, count / 5);
    EXPECT_GT(recoveries, count / 5);
    EXPECT_GT(recovery_links, count / 5);
    EXPECT_GT(operations, count / 5);
    EXPECT_GT(kept, count / 5);
    EXPECT_GT(replaced, kept + count / 5);
    EXPECT_LT(vain, kept / 5);
  }
}

TEST(ReplicationSimulation, OneSeedIsOneHistory) {
  expect_deterministic({1, 5}, [](uint64_t seed, bool traced) { return World(seed, {}, traced).run(); });
}

// A simulator that finds nothing proves nothing: each planted fault must be found, and for what it is.
constexpr uint64_t kSeedsToFind = 1000;

void expect_found(const Faults& faults, const std::vector<std::string_view>& signs) {
  simulation::expect_found({1, kSeedsToFind}, signs,
                           [&](uint64_t seed, bool traced) { return World(seed, faults, traced).run(); });
}

TEST(ReplicationSimulation, FindsASecondOffsetThatIsOneShort) {
  expect_found({.second_offset_short = true}, {"refuses a partial resync"});
}

TEST(ReplicationSimulation, FindsASecondOffsetThatIsIgnored) {
  expect_found({.second_offset_ignored = true}, {"grants a partial resync"});
}

TEST(ReplicationSimulation, FindsAnIdThatOutlivesARestart) {
  expect_found({.keep_id_over_restart = true}, {"a second time", "which its history", "not what that history holds"});
}

TEST(ReplicationSimulation, FindsAnAcknowledgementBeforeTheWork) {
  expect_found({.acknowledge_received = true}, {"that has applied"});
}

TEST(ReplicationSimulation, FindsHalfATransactionForwarded) {
  expect_found({.forward_inside_transaction = true}, {"no history has a state", "not what that history holds"});
}

TEST(ReplicationSimulation, FindsReplicasThatMissANewId) {
  expect_found({.keep_replicas_on_new_id = true}, {"not what that history holds", "no history has a state"});
}

TEST(ReplicationSimulation, FindsHalfATransactionKeptOverALostLink) {
  expect_found({.keep_open_transaction = true},
               {"not what that history holds", "no history has a state", "a second time"});
}

TEST(ReplicationSimulation, FindsASnapshotThatHoldsMoreThanItSays) {
  expect_found({.snapshot_of_later_data = true}, {"not what that history holds"});
}

TEST(ReplicationSimulation, FindsADatabaseForgottenByASnapshot) {
  expect_found({.forget_select_after_snapshot = true}, {"not what that history holds"});
}

TEST(ReplicationSimulation, FindsWritesThatAreReplacedAndNotKept) {
  expect_found({.replace_unkept = true}, {"is replaced, not kept"});
}

TEST(ReplicationSimulation, FindsALoadThatCountsAsSilence) {
  expect_found({.line_ends_unheard = true}, {"full resyncs", "the link of member"});
}

TEST(ReplicationSimulation, FindsAFailoverThatLosesWrites) {
  expect_found({.hand_over_unasked = true}, {"takes over at", "the group has the wrong data"});
}

TEST(ReplicationSimulation, FindsACrashRecoveryWithoutItsRecord) {
  expect_found({.lose_record = true}, {"has lost writes that its replicas had", "the group has the wrong data",
                                       "accepts writes before", "the link of member"});
}

}  // namespace
}  // namespace holdfast::replication_simulation
