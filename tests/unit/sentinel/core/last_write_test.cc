// What a sentinel concludes when a primary reports its last write, after a restore or at a clean shutdown.
#include <fmt/format.h>

#include "sentinel/core/rules/newest_data.h"
#include "tests/unit/sentinel/core/harness.h"
#include "tests/unit/sentinel/core/identity_lines.h"

namespace holdfast::sentinel::test {
namespace {

using namespace std::chrono_literals;

const History kShared{{{id('1'), 0, 0}}, 100, 100};
const History kWritten{{{id('1'), 0, 0}}, 150, 150};
const History kPromoted{{{id('1'), 0, 0}, {id('2'), 120, 0}}, 140, 100};
const History kRestored{{{id('1'), 0, 0}, {id('2'), 101, 0, true}}, 101, 101};

// All nodes have kShared, unless the test says otherwise.
struct ReportingGroup : Harness {
  ReportingGroup() : Harness(usual_state()) { script(); }

  // The sentinel has restarted, and so have the replicas, which have not reached the primary since.
  explicit ReportingGroup(const KnownData& data) : Harness(usual_state(), {}, {}, {data}) {
    script();
    server(kPrimary).refuses = true;
    for (const Endpoint& replica : {kReplica1, kReplica2}) {
      server(replica).link_up = false;
      server(replica).link_down_seconds = -1;
    }
  }

  static Identity identity_of(const Endpoint& node, const History& history) {
    return {.run = id(node.host.back()),
            .role = node == kPrimary ? Identity::Role::primary : Identity::Role::replica,
            .group = id('9'),
            .name = "mymaster",
            .history = history};
  }
  void set_history(const Endpoint& node, const History& history) {
    server(node).run_id = id(node.host.back()).str();
    server(node).history = history.branch().str();
    server(node).more = identity_lines(node == kPrimary ? "primary" : "replica", identity_of(node, history));
  }
  void script() {
    script_usual(*this);
    for (const Endpoint& node : {kPrimary, kReplica1, kReplica2}) set_history(node, kShared);
    for (const Endpoint& peer : {kPeer1, kPeer2}) server(peer).configured = {.address = kPrimary};
  }
  void settle() {
    start();
    run_for(5s);
  }
  void publish(const std::string& message) {
    const auto link = std::ranges::find(links, std::pair(kPrimary, LinkKind::pubsub), [](auto& l) { return l.second; });
    ASSERT_NE(link, links.end());
    perform(core.hello_on_link(link->first, message, now));
  }
  void report(std::string_view event, const History& history, const Endpoint& sender = kPrimary) {
    publish(fmt::format("{} 10 {}", event, text_of(identity_of(sender, history))));
  }
  bool fails_over() {
    return run_until([&] { return noticed("+switch-master"); }, 5s);
  }
  bool fails_over_after_restart() {
    ReportingGroup next(kept_data.at("mymaster"));
    next.start();
    return next.fails_over();
  }
};

TEST(LastWrite, AReplicaWithoutTheRestoreDoesNotReplaceThePrimaryImmediately) {
  for (const std::string_view event : {"restored", "stopped"}) {
    ReportingGroup group;
    group.settle();
    group.server(kPrimary).silent = true;
    group.report(event, kRestored);
    group.kill(kPrimary);
    EXPECT_FALSE(group.fails_over()) << event;
    EXPECT_TRUE(group.noticed("+data-wait"));
  }
}

TEST(LastWrite, AReplicaWithTheRestoreIsPromoted) {
  ReportingGroup group;
  group.settle();
  group.server(kPrimary).silent = true;
  group.report("restored", kRestored);
  group.set_history(kReplica2, kRestored);
  group.kill(kPrimary);
  ASSERT_TRUE(group.fails_over());
  EXPECT_EQ(group.core.primary_address("mymaster"), kReplica2);
}

TEST(LastWrite, TheUsualReplicationLagDelaysNoFailover) {
  ReportingGroup group;
  group.settle();
  group.server(kPrimary).silent = true;
  group.report("stopped", kWritten);
  group.kill(kPrimary);
  EXPECT_TRUE(group.fails_over());
}

TEST(LastWrite, ARestartedSentinelPromotesAReplicaThatHasAllWritesOfAStoppedPrimary) {
  ReportingGroup group;
  group.settle();
  EXPECT_FALSE(group.fails_over_after_restart()) << "the primary may have continued";
  group.report("stopped", kShared);
  EXPECT_TRUE(group.fails_over_after_restart());
  group.run_for(11s);
  EXPECT_FALSE(group.fails_over_after_restart()) << "the primary has replied since";
}

TEST(LastWrite, ARestartedSentinelWaitsForWritesThatOnlyTheStoppedPrimaryHas) {
  ReportingGroup group;
  group.settle();
  group.report("stopped", kWritten);
  EXPECT_FALSE(group.fails_over_after_restart());
}

TEST(LastWrite, ABranchWithoutWritesIsNotNewerData) {
  ReportingGroup group;
  group.set_history(kPrimary, kPromoted);
  group.settle();
  group.report("stopped", kPromoted);
  EXPECT_TRUE(group.fails_over_after_restart());
}

TEST(LastWrite, APeerLearnsTheBranchInWhichTheLastWriteWasMade) {
  ReportingGroup group;
  group.set_history(kPrimary, kPromoted);
  group.settle();
  const NewestData own(group.kept_data.at("mymaster").marks);
  const auto told = parse_newest_data(newest_data_text(own, group.now), group.now + 1s);
  ASSERT_TRUE(told);
  EXPECT_EQ(told->history, id('1'));
  NewestData peer = own;
  peer.hear(*told, group.now + 1s);
  EXPECT_EQ(peer.marks(), own.marks());
}

TEST(LastWrite, MalformedReportsAndThoseOfOtherProcessesAreIgnored) {
  ReportingGroup group;
  group.settle();
  group.report("stopped", kShared, kReplica1);
  for (const char* text : {"stopped ", "stopped 10", "stopped x y", "stopped 10 y"}) group.publish(text);
  EXPECT_FALSE(group.fails_over_after_restart());
}

}  // namespace
}  // namespace holdfast::sentinel::test
