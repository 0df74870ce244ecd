#include "node/archive/source_chooser.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "common/quorum/identity.h"

namespace holdfast::node {
namespace {

RunId id_of(char digit) { return RunId::parse(std::string(RunId::kLength, digit)).value(); }

SourceReport replica_at(int64_t offset, int64_t backlog_after = 0) {
  return {.link_up = true, .history = History::of_redis(id_of('a'), {}, 0, offset), .backlog_after = backlog_after};
}

SourceReport primary_at(int64_t offset, bool knows_observers = true) {
  SourceReport report = replica_at(offset);
  report.primary = true;
  report.knows_observers = knows_observers;
  return report;
}

class SourceChooserTest : public testing::Test {
 protected:
  SourceChooserTest() { chooser_.set_primary(primary_); }
  void after(Seconds time, const SourceReport& primary, const SourceReport& replica) {
    now_ += time;
    chooser_.report(primary_, primary, now_);
    chooser_.report(replica_, replica, now_);
  }
  std::string chosen() { return chooser_.choose(own_, now_).value_or(SourceChooser::Choice()).node.host; }

  const Endpoint primary_{"primary", 1}, replica_{"replica", 1};
  const HistoryPosition own_{id_of('a'), 100};
  SourceChooser chooser_{false};
  Instant now_{Seconds(1000)};
};

TEST_F(SourceChooserTest, WaitsForAReplicaThatIsSlightlyBehind) {
  after(Seconds(0), primary_at(100), replica_at(90));
  EXPECT_EQ(chosen(), "");
  after(Seconds(0), primary_at(100), replica_at(100));
  EXPECT_EQ(chosen(), "replica");
}

TEST_F(SourceChooserTest, PrefersThePrimaryToAFullSync) {
  after(Seconds(0), primary_at(200), replica_at(200, 150));
  EXPECT_EQ(chosen(), "primary");
  EXPECT_FALSE(chooser_.should_leave(primary_, own_, now_));
  EXPECT_TRUE(chooser_.should_leave(primary_, {id_of('a'), 200}, now_));
}

TEST_F(SourceChooserTest, NeverFollowsAPrimaryThatWouldCountIt) {
  after(Seconds(0), primary_at(200, false), replica_at(200, 150));
  EXPECT_EQ(chosen(), "");
  after(Seconds(2), primary_at(200, false), replica_at(200, 150));
  EXPECT_EQ(chosen(), "replica");
}

TEST_F(SourceChooserTest, LeavesAReplicaThatLags) {
  after(Seconds(0), primary_at(200), replica_at(100));
  EXPECT_FALSE(chooser_.should_leave(replica_, own_, now_));
  after(Seconds(2), primary_at(300), replica_at(100));
  EXPECT_TRUE(chooser_.should_leave(replica_, own_, now_));
  EXPECT_EQ(chosen(), "primary");
}

TEST_F(SourceChooserTest, LeavesAReplicaWithoutALinkEvenIfNoOtherNodeCanContinue) {
  SourceReport detached = replica_at(100);
  detached.link_up = false;
  after(Seconds(0), primary_at(200, false), detached);
  EXPECT_FALSE(chooser_.should_leave(replica_, own_, now_));
  after(Seconds(10), primary_at(200, false), detached);
  EXPECT_TRUE(chooser_.should_leave(replica_, own_, now_));
}

TEST_F(SourceChooserTest, AnOlderPrimaryLearnsTheOffsetOnlyIfItIsASingleServer) {
  chooser_.report(primary_, primary_at(100, false), now_);
  EXPECT_TRUE(chooser_.may_acknowledge(primary_));
  after(Seconds(0), primary_at(100, false), replica_at(100));
  EXPECT_FALSE(chooser_.may_acknowledge(primary_));
  EXPECT_TRUE(chooser_.may_acknowledge(replica_));
}

TEST_F(SourceChooserTest, DoesNotSyncFromAnotherShardDuringAFailover) {
  SourceReport detached = replica_at(100), foreign = replica_at(100);
  detached.link_up = false;
  foreign.history = History::of_redis(id_of('f'), {}, 0, 100);
  for (int i = 0; i < 3; ++i) {
    now_ += Seconds(10);
    chooser_.report(replica_, detached, now_);
    chooser_.report({"moved", 1}, foreign, now_);
    EXPECT_EQ(chosen(), "");
  }
}

TEST_F(SourceChooserTest, FailedFullSyncsAreRepeatedLessAndLessOften) {
  for (int i = 0; i < 3; ++i) chooser_.full_sync_ended(false, now_);
  EXPECT_FALSE(chooser_.may_full_sync(now_ + Seconds(7)));
  EXPECT_TRUE(chooser_.may_full_sync(now_ + Seconds(8)));
}

TEST(SourceReport, ContinuesAcrossSeveralFailoversOnlyWhereTheBacklogSpansThem) {
  Identity identity;
  identity.run = id_of('e');
  identity.history = {{{id_of('a')}, {id_of('b'), 100}, {id_of('c'), 200}}, 300, 300};
  const auto report = [&](int first_byte) {
    return parse_source_report(
               fmt::format("role:master\r\nmaster_replid:{}\r\nmaster_replid2:{}\r\n"
                           "master_repl_offset:300\r\nsecond_repl_offset:201\r\nrepl_backlog_active:1\r\n"
                           "repl_backlog_first_byte_offset:{}\r\nidentity:{}\r\n",
                           id_of('c').view(), id_of('b').view(), first_byte, text_of(identity)))
        .value();
  };
  EXPECT_EQ(report(1).continues_from({id_of('a'), 150}), 100);
  EXPECT_EQ(report(101).continues_from({id_of('a'), 100}), std::nullopt);
  EXPECT_EQ(report(201).continues_from({id_of('b'), 250}), 200);
  EXPECT_EQ(report(1).continues_from({id_of('d'), 50}), std::nullopt);
}

}  // namespace
}  // namespace holdfast::node
