// A primary that replies, but whose writes are slow: when it hands over, to which replica, and when it does not.
#include <fmt/format.h>

#include "common/hello/node_notice.h"
#include "sentinel/core/rules/info_parser.h"
#include "tests/unit/sentinel/core/strict_harness.h"

namespace holdfast::sentinel::test {
namespace {

using namespace std::chrono_literals;

// What a scripted node reports. A wait never exceeds the time since its start, so kHung keeps growing.
struct ScriptedWaits {
  static constexpr Millis kHung = 1000h;

  Millis disk{0}, voters{0}, cpu{0};
  std::string settings = "aof_enabled:1\r\nconfig_appendfsync:always\r\n";
  std::optional<Instant> since{};

  std::string info(Instant now) {
    if (!since) since = now;
    const int64_t age = count_ms(now - *since);
    const auto shown = [&](Millis wait) { return std::min<int64_t>(wait.count(), age); };
    return fmt::format(
        "{}write_wait_disk_ms:{}\r\nwrite_wait_voters_ms:{}\r\nwrite_wait_cpu_ms:{}\r\nwrite_slow_for_ms:{}\r\n",
        settings, shown(disk), shown(voters), shown(cpu), shown(std::max({disk, voters, cpu})) > 250 ? age : 0);
  }
};

template <class Group>
struct SickGroupTest : testing::Test {
  SickGroupTest() { harness.server(kReplica1).priority = 10; }

  void run(Nanos duration) {
    for (const Instant end = harness.now + duration; harness.now < end; harness.run_for(100ms)) {
      const Endpoint current = primary();
      for (const Endpoint& peer : {kPeer1, kPeer2}) {
        harness.server(peer).configured = {.address = current,
                                           .epoch = harness.core.summary("mymaster")->config_epoch.value};
      }
      for (const Endpoint& address : {kPrimary, kReplica1, kReplica2}) {
        harness.server(address).more = waits[address].info(harness.now);
        if constexpr (requires { harness.nodes; }) harness.server(address).more += harness.nodes[address].info();
      }
      const auto link = std::ranges::find(harness.links, std::pair(current, LinkKind::pubsub),
                                          [](const auto& each) { return each.second; });
      if (link == harness.links.end() || harness.server(current).more.contains("slow_for_ms:0")) continue;
      harness.perform(harness.core.hello_on_link(link->first, kSlowNotice, harness.now));
    }
  }
  void set(const std::string& option, const std::string& value) {
    auto outcome = harness.core.set("mymaster", std::vector{option, value}, harness.now);
    ASSERT_TRUE(outcome.result);
    harness.perform(std::move(outcome.actions));
  }
  Endpoint primary() const { return *harness.core.primary_address("mymaster"); }
  size_t attempts() const { return harness.times_noticed("+try-failover"); }

  Group harness;
  std::map<Endpoint, ScriptedWaits> waits;
};

using SickPrimary = SickGroupTest<UsualHarness>;

TEST_F(SickPrimary, HandsOverAfterTheTimeoutAndRecordsWhy) {
  waits[kPrimary] = {.disk = 1s};
  run(2900ms);
  EXPECT_FALSE(harness.noticed("+sick"));
  run(700ms);
  EXPECT_EQ(primary(), kReplica1);
  EXPECT_TRUE(harness.noticed("+sick master mymaster 10.0.0.1 6379 #writes wait 1000 ms for the disk"));
  EXPECT_TRUE(harness.noticed("+sick-handover slave 10.0.0.2:6379"));
  waits[kPrimary] = {};
  run(2s);
  EXPECT_TRUE(harness.noticed("-sick slave 10.0.0.1:6379"));
  ASSERT_EQ(harness.records.size(), 1U);
  EXPECT_EQ(harness.records[0].trigger, "sick");
  EXPECT_EQ(harness.records[0].reason, "writes wait 1000 ms for the disk");
}

TEST_F(SickPrimary, StaysWhileHandoversAreOffOrFailoversArePaused) {
  set("sick-timeout", "0");
  waits[kPrimary] = {.disk = ScriptedWaits::kHung};
  harness.server(kPrimary).ping = Reply::error(std::string(kHungDiskError));
  run(10s);
  EXPECT_TRUE(harness.noticed("+sick master"));
  EXPECT_FALSE(harness.noticed("+sdown"));
  set("quorum", "4");
  set("sick-timeout", "default");
  run(10s);
  EXPECT_EQ(attempts(), 0U);
  set("quorum", "2");
  run(1s);
  EXPECT_EQ(primary(), kReplica1);
}

TEST_F(SickPrimary, IsReplacedWithoutPermissionForFailoverOnlyIfItHoldsWrites) {
  harness.server(kPrimary).on_failover = FakeServer::OnFailover::refuses;
  waits[kPrimary] = {.disk = ScriptedWaits::kHung};  // as with a hung fsync under everysec
  run(5s);
  EXPECT_EQ(primary(), kPrimary);
  const auto fields = harness.core.primary_fields("mymaster", harness.now);
  EXPECT_TRUE(std::ranges::any_of(*fields, [](const auto& field) { return field.second.contains("grant +failover"); }));
  waits[kPrimary].settings += "write_obstacle:hung_disk\r\n";
  run(10s);
  EXPECT_EQ(primary(), kReplica1);
}

TEST_F(SickPrimary, NeedsAReplicaThatIsClearlyHealthier) {
  waits = {{kPrimary, {.disk = 1s}}, {kReplica1, {.disk = 400ms}}, {kReplica2, {.cpu = 400ms}}};
  run(20s);
  waits[kReplica2] = {};
  run(1s);
  EXPECT_EQ(attempts(), 0U);
  run(2s);
  EXPECT_EQ(primary(), kReplica2);
}

TEST_F(SickPrimary, NeedsAReplicaThatIsInSyncAndPromotable) {
  harness.server(kReplica1).offset = 99;
  harness.server(kReplica2).priority = 0;
  waits[kPrimary] = {.disk = ScriptedWaits::kHung};
  run(20s);
  EXPECT_EQ(attempts(), 0U);
  harness.server(kReplica1).offset = 100;
  run(1s);
  EXPECT_EQ(primary(), kReplica1);
}

TEST_F(SickPrimary, IgnoresAReplicaWhoseInfoIsOld) {
  run(11s);
  harness.server(kReplica1).refuses_info = true;
  waits[kPrimary] = {.disk = 1s};
  run(4s);
  EXPECT_EQ(primary(), kReplica2);
}

TEST_F(SickPrimary, GivesWayToAReplicaThatPersistsLessOnlyIfNoWriteGetsThrough) {
  waits = {{kPrimary, {.disk = 1s}},
           {kReplica1, {.settings = "aof_enabled:1\r\nconfig_appendfsync:everysec\r\n"}},
           {kReplica2, {.settings = "aof_enabled:0\r\n"}}};
  run(20s);
  EXPECT_EQ(attempts(), 0U);
  waits[kPrimary].disk = ScriptedWaits::kHung;
  run(1s);
  EXPECT_EQ(primary(), kReplica1);
}

TEST_F(SickPrimary, StaysOnASaturatedMachineButNotIfItIsStarved) {
  waits[kPrimary] = {.cpu = 400ms};
  run(20s);
  EXPECT_EQ(attempts(), 0U);
  waits[kPrimary].cpu = 900ms;
  run(1s);
  EXPECT_EQ(primary(), kReplica1);
}

TEST_F(SickPrimary, AStarvedPrimaryGetsMoreTimeToHandOver) {
  set("failover-timeout", "60000");
  harness.server(kPrimary).on_failover = FakeServer::OnFailover::hangs;
  waits[kPrimary] = {.cpu = 900ms};
  run(12s);
  harness.server(kReplica1).is_primary = true;
  run(100ms);
  EXPECT_EQ(harness.server(kPrimary).count(Request::Kind::keep_role), 0U);
  EXPECT_EQ(primary(), kReplica1);
}

TEST_F(SickPrimary, AStarvedPrimaryGetsOneInfoRequestAtATimeAndKeepsItsConnection) {
  waits[kPrimary] = {.cpu = 900ms};
  run(1s);
  const size_t requests = harness.server(kPrimary).count(Request::Kind::info), connects = harness.connects.size();
  harness.server(kPrimary).silent = true;
  run(900ms);
  EXPECT_EQ(harness.server(kPrimary).count(Request::Kind::info), requests + 1);
  EXPECT_EQ(harness.connects.size(), connects);
}

TEST_F(SickPrimary, ALoadThatFollowsTheRoleCostsOneHandoverAndDoesNotHideAHungDisk) {
  waits[kPrimary] = {.disk = 1s};
  run(4s);
  for (int job = 0; job < 3; ++job) {
    waits = {{kReplica1, {.disk = 1500ms}}};
    run(20s);
    waits.clear();
    run(90s);
  }
  EXPECT_EQ(attempts(), 1U);
  waits[kReplica1] = {.disk = ScriptedWaits::kHung};
  run(4s);
  EXPECT_NE(primary(), kReplica1);
}

TEST_F(SickPrimary, AHandoverThatHelpedIsForgottenAfterAMinute) {
  waits[kPrimary] = {.disk = ScriptedWaits::kHung};
  run(65s);
  waits[kReplica1] = {.disk = 1s};
  run(4s);
  EXPECT_EQ(primary(), kReplica2);
}

TEST_F(SickPrimary, FailedAttemptsPromoteNoReplicaAndBecomeRare) {
  harness.server(kPrimary).on_failover = FakeServer::OnFailover::hangs;
  waits[kPrimary] = {.disk = 1s};
  run(10min);
  EXPECT_EQ(attempts(), 3U);
  EXPECT_EQ(harness.server(kReplica1).count(Request::Kind::change_role), 0U);
  EXPECT_EQ(primary(), kPrimary);
}

TEST_F(SickPrimary, AnotherSentinelsAttemptCountsAsWell) {
  waits[kPrimary] = {.disk = 1s};
  run(3s);
  ASSERT_EQ(harness.ask({kPrimary, Epoch{5}, id('b')}).leader, id('b'));
  run(35s);
  EXPECT_EQ(attempts(), 0U);
  run(10s);
  EXPECT_EQ(primary(), kReplica1);
}

TEST_F(SickPrimary, ATargetThatTakesOverAfterTheAbortIsNotAnnounced) {
  harness.server(kPrimary).on_failover = FakeServer::OnFailover::hangs;
  harness.server(kPrimary).strict_orders = [this](const Request& request) {
    if (request.kind == Request::Kind::keep_role) harness.server(kReplica1).is_primary = true;
    return std::nullopt;
  };
  waits[kPrimary] = {.disk = 1s};
  run(20s);
  EXPECT_EQ(harness.server(kPrimary).count(Request::Kind::keep_role), 1U);
  EXPECT_EQ(primary(), kPrimary);
  EXPECT_FALSE(harness.server(kReplica1).is_primary);
}

TEST_F(SickPrimary, AReplicaWithAHungDiskRanksLastAfterACrash) {
  waits[kReplica1] = {.disk = ScriptedWaits::kHung};
  run(1s);
  harness.kill(kPrimary);
  run(3s);
  EXPECT_EQ(primary(), kReplica2);
  harness.kill(kReplica2);
  run(3s);
  EXPECT_EQ(primary(), kReplica1);
}

TEST_F(SickPrimary, AHungReplicaThatCannotPassOnItsLastWritesDoesNotBlockTheFailover) {
  const auto give_data = [this](const Endpoint& address, int64_t offset) {
    Identity own{.history = {{{id('1'), 0, 0}}, offset, offset}};
    own.run = id(address.host.back());
    harness.server(address).history = id('1').str();
    waits[address].settings += fmt::format("role_state:replica\r\nidentity:{}\r\n", text_of(own));
  };
  waits[kReplica1] = {.disk = ScriptedWaits::kHung};
  give_data(kReplica1, 200);
  give_data(kReplica2, 100);
  run(1s);
  harness.kill(kPrimary);
  run(4s);
  EXPECT_TRUE(harness.noticed("+catch-up slave 10.0.0.3:6379"));
  EXPECT_EQ(primary(), kReplica2);
}

TEST_F(SickPrimary, APeerRemembersAHandoverThatThisSentinelHasMissed) {
  harness.server(kPeer1).strict_orders = [this](const Request& request) -> std::optional<std::vector<Reply>> {
    if (request.kind != Request::Kind::ask_configuration) return std::nullopt;
    std::vector<Reply> replies = harness.server(kPeer1).configuration(request);
    for (const char* word : {"sick-min-wait", "6000"}) replies[0].elements.push_back(Reply::bulk(word));
    return replies;
  };
  waits[kPrimary] = {.disk = ScriptedWaits::kHung};
  run(5900ms);
  EXPECT_EQ(attempts(), 0U);
  run(1s);
  EXPECT_EQ(primary(), kReplica1);
}

struct SickStrictPrimary : SickGroupTest<StrictHarness> {
  SickStrictPrimary() { harness.begin(); }
};

TEST_F(SickStrictPrimary, IsReplacedAlthoughItIsAheadOfVotersThatCannotReachIt) {
  harness.server(kPrimary).replicas.clear();
  harness.server(kReplica1).link_up = harness.server(kReplica2).link_up = false;
  harness.nodes[kPrimary].position.offset = 1200;
  harness.nodes[kReplica2].position.offset = 1100;
  waits[kPrimary] = {.voters = ScriptedWaits::kHung};
  run(4s);
  EXPECT_EQ(primary(), kReplica2) << "it may be the only other voter with an acknowledged write";
}

TEST_F(SickStrictPrimary, StaysIfItHearsFromItsVoters) {
  waits[kPrimary] = {.voters = ScriptedWaits::kHung};
  run(20s);
  EXPECT_TRUE(harness.noticed("+sick master"));
  EXPECT_EQ(attempts(), 0U);
}

TEST_F(SickStrictPrimary, DistantVotersDoNotTurnASpikeIntoASickDisk) {
  waits[kPrimary] = {.voters = 300ms};
  run(20s);
  waits[kPrimary].disk = 1500ms;
  run(2500ms);
  waits[kPrimary].disk = 0ms;
  run(5s);
  EXPECT_EQ(attempts(), 0U);
}

TEST_F(SickStrictPrimary, KeepsItsRoleIfOnlyItAndAnAbsentVoterMayHaveTheLastWrite) {
  harness.kill(kReplica2);
  harness.nodes[kPrimary].position.offset = 1100;
  waits[kPrimary] = {.disk = 1s};
  run(30s);
  EXPECT_EQ(attempts(), 1U);
  EXPECT_EQ(primary(), kPrimary);
  EXPECT_EQ(harness.nodes[kPrimary].state, "on");
}

TEST_F(SickStrictPrimary, AnOperatorCanReplaceTheOnlyVoterIfItsDiskHangs) {
  GroupRecord& record = *harness.nodes[kPrimary].record;
  record.voters = {harness.nodes[kPrimary].copy};
  ++record.version;
  const auto accept_loss = [&] {
    auto outcome = harness.core.failover("mymaster", {.target = kReplica1, .accepts_loss = true}, harness.now);
    harness.perform(std::move(outcome.actions));
    return outcome.result;
  };
  run(2s);
  EXPECT_FALSE(accept_loss());
  waits[kPrimary] = {.disk = ScriptedWaits::kHung};
  run(10s);
  ASSERT_EQ(primary(), kPrimary);
  ASSERT_TRUE(accept_loss());
  run(3s);
  EXPECT_EQ(primary(), kReplica1);
}

TEST(WriteWaitsInInfo, MalformedAndHugeValuesDoNoHarm) {
  EXPECT_FALSE(parse_info("write_wait_disk_ms:-1\r\nwrite_slow_for_ms:x\r\n").waits.reported);
  EXPECT_EQ(parse_info("write_slow_for_ms:18446744073709551615\r\n").waits.slow_for, Millis(int64_t{1} << 36));
}

}  // namespace
}  // namespace holdfast::sentinel::test
