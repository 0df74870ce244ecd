#include "tests/support/time_limits.h"
#include "tests/unit/node/io/role/replication_fixture.h"

namespace holdfast::test {
namespace {

TEST_F(NodeReplicationTest, FullResyncThroughAFileThenStream) {
  auto &primary = node(), &replica = node();
  for (int i = 0; i < 5000; ++i) primary.set(i % 3, fmt::format("key:{}", i), std::string(100, 'v'));
  follow(replica, primary);
  ASSERT_TRUE(settle(primary, replica));
  EXPECT_TRUE(replica.is_replica);
  primary.set(2, "after", "1");
  primary.set(0, "after", "2");
  ASSERT_TRUE(settle(primary, replica));
  EXPECT_EQ(replica.data.databases[0]["after"].bytes, "2");
  EXPECT_EQ(primary.replication().stats().sync_full, 1u);
  EXPECT_TRUE(
      until([&] { return primary.replication().acknowledgements().acked(primary.replication().offset()) == 1; }));
  for (const auto& entry : std::filesystem::directory_iterator(folder_)) {
    EXPECT_TRUE(entry.path().string().contains(".state")) << "payloads are removed";
  }
}

TEST_F(NodeReplicationTest, StreamedFullResyncServesAllThatWait) {
  auto &primary = node(), &first = node(), &second = node();
  primary.config.diskless_sync = true;
  primary.config.diskless_delay = Seconds(30);
  primary.config.diskless_max_replicas = 2;
  primary.replication().configure(primary.config);
  for (int i = 0; i < 50000; ++i)
    primary.set(0, fmt::format("key:{}", i), std::string(200, static_cast<char>('a' + i % 26)));
  follow(first, primary);
  follow(second, primary);
  ASSERT_TRUE(settle(primary, first));
  ASSERT_TRUE(settle(primary, second));
  EXPECT_EQ(primary.saves, 1);
  EXPECT_EQ(primary.replication().stats().sync_full, 2u);
}

TEST_F(NodeReplicationTest, ReplicaJoinsARunningSnapshot) {
  auto &primary = node(), &first = node(), &second = node();
  primary.set(0, "a", "1");
  follow(first, primary);
  follow(second, primary);
  ASSERT_TRUE(settle(primary, first));
  primary.set(3, "b", "2");
  ASSERT_TRUE(settle(primary, first));
  ASSERT_TRUE(settle(primary, second));
}

TEST_F(NodeReplicationTest, BrokenLinkContinues) {
  auto &primary = node(), &replica = node();
  follow(replica, primary);
  ASSERT_TRUE(settle(primary, replica));
  primary.set(5, "a", "1");
  ASSERT_TRUE(settle(primary, replica));
  ASSERT_TRUE(replica.replication().kill_primary_link());
  EXPECT_FALSE(replica.role_machine().link_up());
  primary.set(5, "b", "2");  // no SELECT goes before it: the database is still selected
  ASSERT_TRUE(settle(primary, replica));
  EXPECT_EQ(replica.data.databases[5]["b"].bytes, "2");
  EXPECT_EQ(primary.replication().stats().sync_full, 1u);
  EXPECT_EQ(primary.replication().stats().sync_partial_ok, 1u);
}

TEST_F(NodeReplicationTest, BytesOutOfTheBacklogNeedAFullResync) {
  auto &primary = node(), &replica = node();
  primary.config.backlog_size_bytes = 16 * 1024;
  primary.replication().configure(primary.config);
  follow(replica, primary);
  ASSERT_TRUE(settle(primary, replica));
  EXPECT_FALSE(replica.loaded_same_history) << "it had none";
  // The replica cannot come back before the primary has let go of its place and the history has grown past the backlog.
  primary.stop_listening();
  ASSERT_TRUE(replica.replication().kill_primary_link());
  ASSERT_TRUE(until([&] { return primary.replication().info().find("connected_slaves:0") != std::string::npos; }));
  for (int i = 0; i < 1000; ++i) primary.set(0, fmt::format("key:{}", i), std::string(100, 'v'));
  ASSERT_TRUE(primary.listen());
  ASSERT_TRUE(settle(primary, replica));
  EXPECT_EQ(primary.replication().stats().sync_full, 2u);
  EXPECT_TRUE(replica.loaded_same_history) << "its old data may be served until the new data is whole";
  // Its first try offered its own empty history; the second the bytes that are gone.
  EXPECT_EQ(primary.replication().stats().sync_partial_err, 2u);
}

TEST_F(NodeReplicationTest, TransactionCountsWhenItIsWhole) {
  auto &primary = node(), &replica = node();
  follow(replica, primary);
  ASSERT_TRUE(settle(primary, replica));
  const int64_t before = replica.replication().offset();
  primary.feed_bare("MULTI");
  primary.set(1, "a", "1");
  ASSERT_TRUE(until([&] {
    return replica.replication().info().find(
               fmt::format("slave_read_repl_offset:{}", primary.replication().offset())) != std::string::npos;
  }));
  EXPECT_EQ(replica.replication().offset(), before);
  EXPECT_TRUE(replica.data.databases[1].empty());
  // A link that breaks inside of it continues before the MULTI.
  ASSERT_TRUE(replica.replication().kill_primary_link());
  primary.set(1, "b", "2");
  primary.feed_bare("EXEC");
  ASSERT_TRUE(settle(primary, replica));
  EXPECT_EQ(primary.replication().stats().sync_full, 1u);
}

TEST_F(NodeReplicationTest, ChainKeepsIdsAndOffsetsAndSurvivesPromotion) {
  auto &top = node(), &middle = node(), &bottom = node();
  top.set(0, "a", "1");
  follow(middle, top);
  ASSERT_TRUE(settle(top, middle));
  follow(bottom, middle);
  ASSERT_TRUE(settle(middle, bottom));
  top.set(4, "b", "2");
  ASSERT_TRUE(settle(top, middle));
  ASSERT_TRUE(settle(middle, bottom));
  const RunId old = top.replication().stream().id();

  ASSERT_TRUE(middle.role_machine().replicaof_no_one());
  EXPECT_FALSE(middle.role_machine().is_replica());
  EXPECT_EQ(middle.identity->id, middle.replication().stream().id());
  middle.set(4, "c", "3");
  ASSERT_TRUE(settle(middle, bottom));
  EXPECT_NE(middle.replication().stream().id(), old);
  EXPECT_EQ(bottom.replication().stream().id2(), old);
  EXPECT_EQ(bottom.loads, 1) << "it continued";
  // The old primary comes back as a replica and continues too: it wrote nothing since.
  follow(top, middle);
  ASSERT_TRUE(settle(middle, top));
  EXPECT_EQ(top.loads, 0);
  EXPECT_EQ(middle.replication().stats().sync_full, 1u);
  EXPECT_EQ(middle.replication().stats().sync_partial_ok, 2u);
}

TEST_F(NodeReplicationTest, OldPrimaryThatWroteOnIsResynced) {
  auto &top = node(), &other = node();
  follow(other, top);
  ASSERT_TRUE(settle(top, other));
  ASSERT_TRUE(other.role_machine().replicaof_no_one());
  ASSERT_TRUE(until([&] { return top.role_machine().report().replicas.empty(); }));
  top.set(0, "lost", "1");
  other.set(0, "kept", "1");
  follow(top, other);
  ASSERT_TRUE(settle(other, top));
  EXPECT_FALSE(top.data.databases[0].contains("lost"));
  EXPECT_EQ(top.loads, 1);
  EXPECT_FALSE(top.loaded_same_history) << "what it wrote on its own is nothing to be served";
}

TEST_F(NodeReplicationTest, WaitAsksAtOnceAndCountsAcknowledgements) {
  auto &primary = node(), &replica = node();
  follow(replica, primary);
  ASSERT_TRUE(settle(primary, replica));
  primary.set(0, "a", "1");
  const Instant begin = clock_.now();
  std::optional<size_t> count;
  const auto wait = [&](size_t replicas, std::optional<Millis> timeout) {
    const node::AckTarget target{.offset = primary.replication().offset(), .replicas = replicas};
    primary.replication().acknowledgements().wait(target, timeout, [&](auto acked) { count = acked; });
  };
  wait(1, std::nullopt);
  ASSERT_TRUE(until([&] { return count.has_value(); }));
  EXPECT_EQ(count, 1u);
  if (test::time_limits_apply()) {
    EXPECT_LT(clock_.now() - begin, Millis(700)) << "not by the acknowledgement of each second";
  }

  count.reset();
  wait(2, Millis(50));
  ASSERT_TRUE(until([&] { return count.has_value(); }));
  EXPECT_EQ(count, 1u);
}

TEST_F(NodeReplicationTest, WaitForLogsCountsOnlyReplicasThatHaveItOnTheirDisks) {
  auto &primary = node(), &replica = node();
  follow(replica, primary);
  ASSERT_TRUE(settle(primary, replica));
  primary.set(0, "a", "1");
  const int64_t offset = primary.replication().offset();
  std::optional<size_t> count;
  const auto wait = [&](std::optional<Millis> timeout) {
    count.reset();
    primary.replication().acknowledgements().wait({.offset = offset, .replicas = 1, .synced = true}, timeout,
                                                  [&](auto acked) { count = acked; });
    return until([&] { return count.has_value(); });
  };
  ASSERT_TRUE(wait(Millis(50)));
  EXPECT_EQ(count, 0u) << "a replica without an append-only file says nothing of it";
  replica.synced = offset - 1;
  ASSERT_TRUE(wait(Millis(50)));
  EXPECT_EQ(count, 0u);
  replica.synced = offset;
  ASSERT_TRUE(wait(std::nullopt));
  EXPECT_EQ(count, 1u);
  EXPECT_EQ(primary.replication().acknowledgements().acked_synced(offset), 1u);
}

TEST_F(NodeReplicationTest, WaitForLogsHasTheReplicaSyncAtOnceAndSaySo) {
  auto &primary = node(), &replica = node();
  follow(replica, primary);
  ASSERT_TRUE(settle(primary, replica));
  primary.set(0, "a", "1");
  replica.synced = 0;
  const int64_t offset = primary.replication().offset();
  std::optional<size_t> count;
  const auto counted = [&](auto acked) { count = acked; };
  primary.replication().acknowledgements().wait({.offset = offset, .replicas = 1}, std::nullopt, counted);
  ASSERT_TRUE(until([&] { return count.has_value(); }));
  EXPECT_EQ(replica.syncs_asked, 0) << "WAIT does not ask for it";

  count.reset();
  primary.replication().acknowledgements().wait({.offset = offset, .replicas = 1, .synced = true}, std::nullopt,
                                                counted);
  ASSERT_TRUE(until([&] { return replica.syncs_asked == 1; }));
  const Instant begin = clock_.now();
  replica.synced = replica.replication().offset();
  replica.replication().aof_synced(node::AofOffset{1});
  ASSERT_TRUE(until([&] { return count.has_value(); }));
  EXPECT_EQ(count, 1u);
  if (test::time_limits_apply()) {
    EXPECT_LT(clock_.now() - begin, Millis(500)) << "not by the acknowledgement of each second";
  }
}

TEST_F(NodeReplicationTest, WaitForTheOwnLogEndsWhenItIsSyncedOrSwitchedOff) {
  auto& primary = node();
  int ended = 0;
  const auto wait = [&] {
    primary.replication().acknowledgements().wait({.synced = true, .aof_offset = node::AofOffset{100}}, std::nullopt,
                                                  [&](auto) { ++ended; });
  };
  primary.replication().aof_synced(node::AofOffset{50});
  wait();
  primary.replication().aof_synced(node::AofOffset{99});
  EXPECT_EQ(ended, 0);
  primary.replication().aof_synced(node::AofOffset{100});
  EXPECT_EQ(ended, 1);
  primary.replication().aof_synced(node::AofOffset{50});
  wait();
  primary.replication().aof_synced(std::nullopt);
  EXPECT_EQ(ended, 2);
}

TEST_F(NodeReplicationTest, FailedSnapshotIsTriedAgain) {
  auto &primary = node(), &replica = node();
  primary.fail_saves = true;
  primary.set(0, "a", "1");
  follow(replica, primary);
  ASSERT_TRUE(until([&] { return primary.replication().stats().sync_full >= 2; }));
  primary.fail_saves = false;
  ASSERT_TRUE(settle(primary, replica));
}

TEST_F(NodeReplicationTest, GoodReplicasGateWrites) {
  auto &primary = node(), &replica = node();
  primary.config.min_replicas_to_write = 1;
  primary.replication().configure(primary.config);
  EXPECT_TRUE(primary.writes().has(node::Obstacle::min_replicas));
  follow(replica, primary);
  ASSERT_TRUE(until([&] { return primary.writes().accepted(); }));
  EXPECT_NE(primary.replication().info().find("min_slaves_good_slaves:1\r\n"), std::string::npos);
  ASSERT_TRUE(replica.role_machine().replicaof_no_one());
  ASSERT_TRUE(until([&] { return primary.writes().has(node::Obstacle::min_replicas); }));
}

TEST_F(NodeReplicationTest, RefusesToFollowItself) {
  auto& alone = node();
  EXPECT_FALSE(alone.role_machine().replicaof("localhost", alone.port()));
  EXPECT_FALSE(alone.role_machine().is_replica());
  auto& other = node();
  follow(alone, other);
  EXPECT_EQ(*alone.role_machine().replicaof("127.0.0.1", other.port()), "OK Already connected to specified master");
}

TEST_F(NodeReplicationTest, DoesNotBecomeThePrimaryAgainAtItsEndIfTheTargetMayHaveTakenOver) {
  auto &primary = node(), &replica = node();
  follow(replica, primary);
  ASSERT_TRUE(settle(primary, replica));
  replica.ignores_takeovers = true;
  primary.role_machine().set_leaving(true);
  ASSERT_TRUE(until([&] { return primary.role_machine().failover({}).has_value(); }));
  ASSERT_TRUE(until([&] { return replica.takeovers_ignored > 0; }));
  const std::string_view abort[] = {"abort"};
  EXPECT_FALSE(primary.role_machine().failover(abort));
  EXPECT_TRUE(primary.role_machine().is_replica());
  EXPECT_TRUE(primary.writes_paused);
  primary.role_machine().set_leaving(false);
  EXPECT_TRUE(primary.role_machine().failover(abort));
  EXPECT_FALSE(primary.role_machine().is_replica());
}

TEST_F(NodeReplicationTest, IsPromotedWhileItChecksAPayload) {
  auto &primary = node(), &replica = node();
  primary.set(0, "a", "1");
  replica.data.put(0, "own", "1");
  replica.holds_load = true;
  follow(replica, primary);
  ASSERT_TRUE(until([&] { return replica.held_load != nullptr; }));
  ASSERT_TRUE(replica.role_machine().replicaof_no_one());
  EXPECT_FALSE(replica.role_machine().is_replica());
  EXPECT_FALSE(replica.is_replica);
  const RunId id = replica.replication().stream().id();

  replica.held_load();  // it ends after all
  io_.poll();
  EXPECT_EQ(replica.replication().stream().id(), id);
  follow(replica, primary);
  ASSERT_TRUE(settle(primary, replica));
}

TEST_F(NodeReplicationTest, KeepsItsRoleWhileAPayloadReplacesTheData) {
  auto &primary = node(), &other = node(), &replica = node();
  replica.holds_load = replica.replaces_data = true;
  follow(replica, primary);
  ASSERT_TRUE(until([&] { return replica.held_load != nullptr; }));
  for (const auto& refused : {replica.role_machine().replicaof_no_one().error().text,
                              replica.role_machine().replicaof("127.0.0.1", other.port()).error().text}) {
    EXPECT_EQ(refused, "LOADING Redis is loading the dataset in memory");
  }
  EXPECT_EQ(replica.role_machine().primary().port, primary.port());
  replica.held_load();
  ASSERT_TRUE(settle(primary, replica));
}

TEST_F(NodeReplicationTest, RestartedReplicaContinuesFromItsFile) {
  auto &primary = node(), &replica = node();
  primary.set(7, "a", "1");
  follow(replica, primary);
  ASSERT_TRUE(settle(primary, replica));
  primary.set(7, "b", "2");
  ASSERT_TRUE(settle(primary, replica));
  const auto position = replica.replication().saved_position();
  ASSERT_TRUE(position);
  EXPECT_EQ(position->stream_db, 7);
  auto& restarted = loading_node();
  restarted.data.databases = replica.data.databases;
  restarted.role_machine().start(Endpoint{"127.0.0.1", primary.port()});
  restarted.role_machine().restore(*position);
  restarted.role_machine().loaded(true);
  primary.set(7, "c", "3");
  ASSERT_TRUE(settle(primary, restarted));
  EXPECT_EQ(restarted.loads, 0);
}

TEST_F(NodeReplicationTest, RestartedPrimaryKeepsItsReplicasUpToWhatItLoaded) {
  auto &primary = node(), &replica = node();
  primary.set(0, "a", "1");
  follow(replica, primary);
  ASSERT_TRUE(settle(primary, replica));
  primary.set(0, "b", "2");
  ASSERT_TRUE(settle(primary, replica));
  auto& restarted = node();
  restarted.data.databases = primary.data.databases;
  restarted.role_machine().restore(*primary.replication().saved_position());
  EXPECT_NE(restarted.replication().stream().id(), primary.replication().stream().id());
  follow(replica, restarted);
  ASSERT_TRUE(settle(restarted, replica));
  EXPECT_EQ(replica.loads, 1) << "the first one only";
}

}  // namespace
}  // namespace holdfast::test
