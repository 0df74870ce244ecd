// Nodes in strict mode, with the orders of their sentinels given by the test.
#include <gmock/gmock.h>

#include <fstream>
#include <sstream>

#include "common/base/split_args.h"
#include "tests/unit/node/io/role/replication_fixture.h"

namespace holdfast::test {
namespace {

using ::testing::HasSubstr;
using ::testing::StartsWith;

const std::string kLeader(RunId::kLength, 'a');

class StrictTest : public NodeReplicationTest {
 protected:
  ReplicationTestNode& strict_node() {
    ReplicationTestNode& made = loading_node();
    made.config.strict = true;
    made.replication().configure(made.config);
    made.role_machine().loaded(true);
    return made;
  }
  static std::string order(ReplicationTestNode& to, const std::string& words) {
    const auto owned = *split_args("SLAVEOF " + words);
    return to.role_machine().obey(std::vector<std::string_view>(owned.begin(), owned.end())).text;
  }
  static std::string field(ReplicationTestNode& of, std::string_view name) {
    const std::string info = of.replication().info(), start = fmt::format("\nstrict_{}:", name);
    const size_t at = info.find(start);
    return at == std::string::npos ? "none" : info.substr(at + start.size(), info.find('\r', at) - at - start.size());
  }
  static std::string record(int epoch, std::vector<ReplicationTestNode*> voters) {
    GroupRecord made{static_cast<uint64_t>(epoch), 0, {}, {*RunId::parse(kLeader)}};
    for (auto* voter : voters) made.voters.push_back(*RunId::parse(field(*voter, "copy")));
    std::ranges::sort(made.voters);
    return text_of(made);
  }
  // Fences all, promotes the first and has the others follow it.
  void elect(int epoch, std::vector<ReplicationTestNode*> nodes) {
    for (auto* each : nodes) {
      ASSERT_THAT(order(*each, fmt::format("FENCE {} {}", epoch, kLeader)), StartsWith("FENCED"));
    }
    ReplicationTestNode& primary = *nodes.front();
    ASSERT_EQ(order(primary, fmt::format("NO ONE {} {} {} {}", epoch, kLeader, field(primary, "position"),
                                         record(epoch, nodes))),
              "OK");
    for (size_t i = 1; i < nodes.size(); ++i) {
      ASSERT_EQ(order(*nodes[i], fmt::format("127.0.0.1 {} {}", primary.port(), epoch)), "OK");
    }
  }
  void write(ReplicationTestNode& to, std::string_view key, std::string_view value) {
    to.set(0, key, value);
    to.replication().end_turn();
  }
  bool all_committed(ReplicationTestNode& primary) {
    return until([&] { return field(primary, "uncommitted_bytes") == "0"; });
  }
};

TEST_F(StrictTest, TakesNoWriteBeforeASentinelHasConfirmedIt) {
  auto &primary = strict_node(), &replica = strict_node();
  EXPECT_EQ(field(primary, "state"), "starting");
  EXPECT_TRUE(primary.writes().held());
  EXPECT_TRUE(primary.frozen);
  EXPECT_TRUE(until([&] { return primary.writes().refused(); }));
  EXPECT_TRUE(primary.writes().has(node::Obstacle::too_few_voters));
  follow(replica, primary);
  ASSERT_TRUE(settle(primary, replica));
  elect(1, {&primary, &replica});
  EXPECT_TRUE(primary.writes().accepted());
  EXPECT_FALSE(primary.frozen);
  EXPECT_TRUE(all_committed(primary));
  EXPECT_EQ(field(primary, "state"), "on");
  EXPECT_EQ(field(replica, "state"), "following");
}

TEST_F(StrictTest, ARunningPrimaryGoesOnUntilItIsConfirmed) {
  auto &primary = node(), &replica = node();
  for (auto* each : {&primary, &replica}) each->role_machine().loaded(true);
  follow(replica, primary);
  ASSERT_TRUE(settle(primary, replica));
  write(primary, "a", "1");
  for (auto* each : {&replica, &primary}) {
    each->config.strict = true;
    each->replication().configure(each->config);
  }
  EXPECT_EQ(field(primary, "state"), "starting");
  EXPECT_TRUE(primary.writes().accepted());
  elect(1, {&primary, &replica});
  EXPECT_TRUE(all_committed(primary));
  EXPECT_EQ(primary.replication().stats().sync_full, 1u);
}

TEST_F(StrictTest, CommitsWhatAReplicaHasExecuted) {
  auto &primary = strict_node(), &first = strict_node(), &second = strict_node();
  elect(1, {&primary, &first, &second});
  ASSERT_TRUE(settle(primary, first) && settle(primary, second));
  write(primary, "a", "1");
  EXPECT_NE(field(primary, "uncommitted_bytes"), "0");
  EXPECT_TRUE(all_committed(primary));
  // Without replicas nothing is confirmed, and after a second writes are refused.
  for (auto* replica : {&first, &second}) order(*replica, "FENCE 2 " + kLeader);
  write(primary, "a", "2");
  EXPECT_TRUE(until([&] { return primary.writes().refused(); }));
  EXPECT_EQ(field(primary, "state"), "waiting");
  EXPECT_TRUE(until([&] { return primary.given_up > 0; }));
}

TEST_F(StrictTest, RefusesTheOrdersOfAnEarlierGeneration) {
  auto &primary = strict_node(), &replica = strict_node();
  elect(1, {&primary, &replica});
  EXPECT_THAT(order(replica, "FENCE 5 " + kLeader + " IN - 5"), StartsWith("FENCED"));
  EXPECT_EQ(field(replica, "generation"), "5");
  EXPECT_THAT(order(replica, "FENCE 9 " + kLeader + " IN - 4"), StartsWith("STALEEPOCH 5"));
  EXPECT_THAT(order(replica, "FENCE 9 " + kLeader), StartsWith("STALEEPOCH 5"));
  EXPECT_THAT(order(replica, fmt::format("127.0.0.1 {} 9", primary.port())), StartsWith("STALEEPOCH 5"));
  EXPECT_THAT(order(replica, "FENCE 9 " + kLeader + " IN - 5"), StartsWith("FENCED"));
}

TEST_F(StrictTest, RefusesTheOrdersOfAnotherGroup) {
  auto& primary = strict_node();
  const std::string ours(RunId::kLength, '1'), theirs(RunId::kLength, '2');
  ASSERT_EQ(order(primary, "GROUP " + ours + " 0 - mymaster -"), "OK");
  EXPECT_THAT(order(primary, "FENCE 5 " + kLeader + " IN " + theirs + " 0"), StartsWith("WRONGGROUP"));
  EXPECT_THAT(order(primary, "127.0.0.1 1 5 IN " + theirs + " 0"), StartsWith("WRONGGROUP"));
  EXPECT_THAT(order(primary, "FENCE 5 " + kLeader + " IN " + ours + " 0"), StartsWith("FENCED"));
}

TEST_F(StrictTest, AFormerPrimaryReportsItsRecordsAndAFinalEpoch) {
  auto &primary = strict_node(), &replica = strict_node();
  elect(1, {&primary, &replica});
  order(primary, "FENCE 2 " + kLeader);
  EXPECT_EQ(field(primary, "record"), "none");
  EXPECT_EQ(field(primary, "last_records"), record(1, {&primary, &replica}));
  for (const bool on : {false, true}) {
    primary.config.strict = on;
    primary.replication().configure(primary.config);
    EXPECT_THAT(primary.replication().info(), HasSubstr("final_strict_epoch:2\r\n"));
  }
  EXPECT_EQ(field(primary, "last_records"), "none");
}

TEST_F(StrictTest, AReplacedPrimaryFollowsItsSuccessor) {
  auto &old = strict_node(), &next = strict_node(), &third = strict_node();
  elect(1, {&old, &next, &third});
  write(old, "a", "1");
  ASSERT_TRUE(settle(old, next) && settle(old, third));
  elect(2, {&next, &third});
  write(old, "a", "lost");
  write(next, "b", "2");
  EXPECT_THAT(order(old, fmt::format("127.0.0.1 {} 1", next.port())), StartsWith("STALEEPOCH 1"));
  EXPECT_EQ(order(old, fmt::format("127.0.0.1 {} 2", next.port())), "OK");
  ASSERT_TRUE(settle(next, old));
  EXPECT_EQ(old.data.databases[0]["a"].bytes, "1");
  EXPECT_EQ(field(old, "position").substr(0, 2), "2:");
}

TEST_F(StrictTest, ANewCopyThatContinuesBehindTheMarkerHasItAtOnce) {
  auto &primary = strict_node(), &replica = strict_node();
  elect(1, {&primary, &replica});
  write(primary, "a", "1");
  ASSERT_TRUE(settle(primary, replica));
  const std::string before = field(replica, "copy");
  for (const bool on : {false, true}) {  // what the replica knew of epochs is gone, and its place in the stream is not
    replica.config.strict = on;
    replica.replication().configure(replica.config);
  }
  EXPECT_NE(field(replica, "copy"), before);
  EXPECT_TRUE(field(replica, "position").starts_with("0:"));
  primary.replication().stream().set_still(true);  // the marker is not repeated
  ASSERT_TRUE(until([&] { return field(replica, "position").starts_with("1:"); }));
  EXPECT_EQ(primary.replication().stats().sync_full, 1u);
}

TEST_F(StrictTest, AReplicaLeavesAPrimaryOfALowerEpoch) {
  auto &old = strict_node(), &replica = strict_node();
  elect(1, {&old, &replica});
  ASSERT_TRUE(settle(old, replica));
  order(replica, "FENCE 3 " + kLeader);
  old.told.clear();
  EXPECT_EQ(order(replica, fmt::format("127.0.0.1 {} 3", old.port())), "OK");
  EXPECT_TRUE(until([&] { return !old.told.empty(); })) << "the primary learns of the epoch, and calls the sentinels";
  EXPECT_FALSE(replica.role_machine().link_up());
  EXPECT_EQ(field(old, "promised"), "3");
}

TEST_F(StrictTest, APrimaryLearnsTheNewNameOfACopy) {
  auto &primary = strict_node(), &replica = strict_node();
  elect(1, {&primary, &replica});
  ASSERT_TRUE(settle(primary, replica));
  const std::string before = field(replica, "copy");
  for (const bool on : {false, true}) {  // the replica is free meanwhile, and then another copy
    primary.config.strict = on;
    primary.replication().configure(primary.config);
  }
  elect(2, {&primary});
  const auto counts = [&](const std::string& copy) { return field(primary, "record").find(copy) != std::string::npos; };
  EXPECT_TRUE(until([&] { return counts(field(replica, "copy")); }));
  EXPECT_NE(field(replica, "copy"), before);
  EXPECT_FALSE(counts(before));
}

TEST_F(StrictTest, ACopyAloneKeepsItsNameWhileItsDiskIsFull) {
  auto& primary = strict_node();
  primary.config.has_log = true;
  primary.replication().configure(primary.config);
  primary.logged = 1'000'000;
  elect(1, {&primary});
  const auto saved = [&] {
    std::stringstream text;
    text << std::ifstream(fmt::format("{}/node-{}.state", folder_, primary.port())).rdbuf();
    return text.str().contains(field(primary, "copy"));
  };
  ASSERT_TRUE(until(saved));
  primary.logged.reset();
  write(primary, "a", "1");
  primary.replication().aof_synced({});
  EXPECT_TRUE(saved()) << "else the group could never go on after a restart";
  EXPECT_NE(field(primary, "uncommitted_bytes"), "0");
  primary.config.has_log = false;  // the next process would not read what is on the disk
  primary.replication().configure(primary.config);
  primary.replication().aof_synced({});
  EXPECT_FALSE(saved());
}

// Else it would take the marker of the later epoch, which is in its payload, for that of the former.
TEST_F(StrictTest, AReplicaGreetsAnewAfterAFailover) {
  auto& primary = strict_node();
  elect(1, {&primary});
  const int fd = ::socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  address.sin_port = htons(primary.port());
  (void)::connect(fd, reinterpret_cast<const sockaddr*>(&address), sizeof address);
  const auto ask = [&](const std::string& line) {
    std::string reply;
    (void)until([&] { return ::send(fd, line.data(), line.size(), MSG_NOSIGNAL) > 0; });
    (void)until([&] {
      char bytes[256];
      const ssize_t count = ::recv(fd, bytes, sizeof bytes, 0);
      if (count > 0) reply.append(bytes, static_cast<size_t>(count));
      return reply.ends_with("\n");
    });
    return reply;
  };
  EXPECT_THAT(ask(fmt::format("REPLCONF voter {} epoch 0\r\n", std::string(RunId::kLength, 'b'))),
              StartsWith("+VOTER 1 "));
  elect(2, {&primary});
  EXPECT_THAT(ask("PSYNC ? -1\r\n"), StartsWith("-NOMASTERLINK"));
  ::close(fd);
}

TEST_F(StrictTest, OnlySentinelsChangeTheRoleOfACopyInARecord) {
  auto &primary = strict_node(), &replica = strict_node();
  elect(1, {&primary, &replica});
  EXPECT_THAT(replica.role_machine().replicaof_no_one().error().text, HasSubstr("SENTINEL FAILOVER"));
  EXPECT_THAT(replica.role_machine().replicaof("127.0.0.1", 1).error().text, HasSubstr("SENTINEL FAILOVER"));
  EXPECT_THAT(primary.role_machine().failover({}).error().text, HasSubstr("SENTINEL FAILOVER"));
}

TEST_F(StrictTest, ADrainHoldsWritesForAWhile) {
  auto &primary = strict_node(), &replica = strict_node();
  elect(1, {&primary, &replica});
  ASSERT_TRUE(settle(primary, replica));
  const std::string drain = "FENCE 2 " + kLeader + " DRAIN";
  EXPECT_EQ(order(primary, drain), "DRAINING " + field(primary, "position"));
  EXPECT_TRUE(primary.writes().held());
  bool proven = false;  // that this is still the primary, as WAIT tells
  primary.replication().acknowledgements().wait({.offset = 0, .replicas = 1}, std::nullopt,
                                                [&](auto) { proven = true; });
  EXPECT_TRUE(until([&] { return field(primary, "position") == field(replica, "position"); }));
  EXPECT_FALSE(proven) << "the replica has not been asked since";
  EXPECT_TRUE(until([&] { return primary.writes().accepted(); }));
  EXPECT_FALSE(primary.frozen);
  EXPECT_EQ(field(primary, "promised"), "1");
  EXPECT_TRUE(until([&] { return proven; }));
}

}  // namespace
}  // namespace holdfast::test
