// Commands of a node in cluster mode, with the real core and no links.
#include "node/cluster/core/cluster.h"
#include "node/engine/blocking.h"
#include "node/engine/cluster_control.h"
#include "tests/unit/node/commands/node_fixture.h"

namespace holdfast::node {
namespace {

const std::string kMe(40, 'a'), kOther(40, 'b'), kReplica(40, 'c');

class FakeCluster final : public ClusterControl {
 public:
  // `nodes_conf`: what the node knows when it starts; empty: a new one.
  explicit FakeCluster(const std::string& nodes_conf)
      : core_(std::move(*cluster::Cluster::open(nodes_conf, {.port = 7000, .bus_port = 17000}, 1, around))) {
    core_->start(cluster::SlotSet(), around);
    around.now += Seconds(10);  // a primary does not serve at once
    core_->advance(around);
  }

  const cluster::Cluster& cluster() const override { return *core_; }
  bool joined() const override { return has_joined; }
  Result<std::string> order(const cluster::Order& order) override {
    auto outcome = core_->order(order, around);
    if (node != nullptr) {
      node->server().pubsub.end_shard_channels(
          [&](std::string_view channel) { return outcome.actions.closed_slots.has(cluster::slot_of(channel)); });
    }
    return outcome.result;
  }
  void publish(std::string_view channel, std::string_view message, bool to_shard) override {
    published.push_back(fmt::format("{} {}{}", channel, message, to_shard ? " to the shard" : ""));
  }
  std::vector<LinkRow> links() const override { return {}; }
  size_t link_bytes() const override { return 0; }
  uint64_t buffer_limit_exceeded() const override { return 0; }
  void drop_messages(int type) override { dropped = type; }
  void kill_links(const cluster::NodeId&, bool, bool) override {}

  cluster::Surroundings around{.now = Instant(Seconds(100)), .wall = from_unix_ms(1'700'000'000'000)};
  Node* node = nullptr;
  std::vector<std::string> published;
  int dropped = -1;
  bool has_joined = true;
  int looks = 0;

 private:
  void look() override { ++looks; }

  std::unique_ptr<cluster::Cluster> core_;
};

class ClusterTest : public testing::NodeTest {
 protected:
  explicit ClusterTest(const std::string& nodes_conf = "") : control(nodes_conf) { control.node = &member; }
  ~ClusterTest() override {
    for (auto& session : members_clients) member.closed(*session);
  }
  std::string ask(server::Session& session, std::string_view line) {
    const auto words = split_args(line).value();
    const std::vector<std::string_view> args(words.begin(), words.end());
    member.handle(session, args);
    return shown(std::exchange(session.reply().buffer(), {}));
  }
  std::string ask(std::string_view line) { return ask(me, line); }
  server::Session& another() {
    members_clients.push_back(std::make_unique<server::Session>(members_clients.size() + 500));
    return *members_clients.back();
  }

  FakeCluster control;
  Node member{16, config, all_commands(),
              Node::Parts{clock, random, replication, replication, replication, persistence, process, options, peers,
                          &control}};
  server::Server members_server{io, clock, member};
  struct Attach {
    Attach(Node& node, server::Server& server, testing::FakeSink& log) {
      node.attach(server);
      node.effects().add_sink(log, Effects::SinkKind::log);
    }
  } attached{member, members_server, log};
  std::vector<std::unique_ptr<server::Session>> members_clients;
  server::Session& me = another();
};

// --- A node on its own. The slots of a, b and c are 15495, 3300 and 7365.

TEST_F(ClusterTest, ANewNodeServesNothingUntilItHasAllSlots) {
  EXPECT_EQ(ask("GET a"), "-CLUSTERDOWN Hash slot not served|");
  EXPECT_EQ(ask("PING"), "+PONG|");
  EXPECT_EQ(ask("CLUSTER ADDSLOTSRANGE 0 9999"), "+OK|");
  EXPECT_EQ(ask("GET b"), "-CLUSTERDOWN The cluster is down|");
  EXPECT_EQ(ask("CLUSTER ADDSLOTSRANGE 10000 16383"), "+OK|");
  EXPECT_EQ(ask("SET b 1"), "+OK|");
  EXPECT_EQ(ask("GET b"), "$1|1|");
  EXPECT_EQ(ask("MGET a b"), "-CROSSSLOT Keys in request don't hash to the same slot|");
  EXPECT_EQ(ask("MSET {b}1 x {b}2 y b z"), "+OK|");
  EXPECT_EQ(ask("CLUSTER COUNTKEYSINSLOT 3300"), ":3|");
  EXPECT_EQ(ask("CLUSTER GETKEYSINSLOT 3300 0"), "*0|");
  EXPECT_TRUE(ask("CLUSTER GETKEYSINSLOT 3300 2").starts_with("*2|"));
  EXPECT_EQ(ask("CLUSTER KEYSLOT {b}x"), ":3300|");
  EXPECT_TRUE(ask("INFO").contains("cluster_enabled:1"));
  EXPECT_TRUE(ask("INFO").contains("redis_mode:cluster"));
  EXPECT_EQ(control.looks, 0);  // none was due
}

TEST_F(ClusterTest, SlotsAreGivenInTheWordsOfThePeer) {
  EXPECT_EQ(ask("CLUSTER ADDSLOTS 16384"), "-ERR Invalid or out of range slot|");
  EXPECT_EQ(ask("CLUSTER ADDSLOTS 1 1"), "-ERR Slot 1 specified multiple times|");
  EXPECT_EQ(ask("CLUSTER ADDSLOTSRANGE 5 3"), "-ERR start slot number 5 is greater than end slot number 3|");
  EXPECT_EQ(ask("CLUSTER ADDSLOTSRANGE 0 5 8"), "-ERR wrong number of arguments for 'cluster|addslotsrange' command|");
  EXPECT_EQ(ask("CLUSTER DELSLOTS 1"), "-ERR Slot 1 is already unassigned|");
  EXPECT_EQ(ask("CLUSTER ADDSLOTS 1 2"), "+OK|");
  EXPECT_EQ(ask("CLUSTER ADDSLOTS 2 3"), "-ERR Slot 2 is already busy|");
  EXPECT_EQ(ask("CLUSTER FLUSHSLOTS"), "+OK|");
  EXPECT_EQ(ask("CLUSTER SETSLOT 5 STABLE x"),
            "-ERR Invalid CLUSTER SETSLOT action or number of arguments. Try CLUSTER HELP|");
  EXPECT_EQ(ask("CLUSTER SETSLOT 5 IMPORTING xx"), "-ERR I don't know about node xx|");
  EXPECT_EQ(ask("CLUSTER SETSLOT 5 NODE xx"), "-ERR Unknown node xx|");
  EXPECT_EQ(ask("CLUSTER FORGET xx"), "-ERR Unknown node xx|");
  EXPECT_EQ(ask("CLUSTER MEET foo 1"), "-ERR Invalid node address specified: foo:1|");
  EXPECT_EQ(ask("CLUSTER MEET 127.0.0.1 x"), "-ERR Invalid TCP base port specified: x|");
  EXPECT_EQ(ask("CLUSTER MEET 127.0.0.1 1 x"), "-ERR Invalid TCP bus port specified: x|");
  EXPECT_EQ(ask("CLUSTER MEET 127.0.0.1 60000"), "-ERR Invalid node address specified: 127.0.0.1:60000|");
  EXPECT_EQ(ask("CLUSTER RESET x"), "-ERR syntax error|");
  EXPECT_EQ(run("CLUSTER MYID"), "-ERR This instance has cluster support disabled|");
}

TEST_F(ClusterTest, HasOneDatabaseAndLeavesRolesToTheCluster) {
  ask("CLUSTER ADDSLOTSRANGE 0 16383");
  EXPECT_EQ(ask("SELECT 0"), "+OK|");
  EXPECT_EQ(ask("SELECT 1"), "-ERR SELECT is not allowed in cluster mode|");
  EXPECT_EQ(ask("SWAPDB 0 1"), "-ERR SWAPDB is not allowed in cluster mode|");
  EXPECT_EQ(ask("MOVE a 1"), "-ERR MOVE is not allowed in cluster mode|");
  EXPECT_EQ(ask("COPY a {a}b DB 1"), "-ERR Copying to another database is not allowed in cluster mode|");
  EXPECT_EQ(ask("SORT a BY x*"), "-ERR BY option of SORT denied in Cluster mode.|");
  EXPECT_EQ(ask("SORT a BY nosort"), "*0|");
  EXPECT_EQ(ask("SORT a GET #"), "-ERR GET option of SORT denied in Cluster mode.|");
  EXPECT_EQ(ask("REPLICAOF NO ONE"), "-ERR REPLICAOF not allowed in cluster mode.|");
  EXPECT_EQ(ask("FAILOVER"), "-ERR FAILOVER not allowed in cluster mode. Use CLUSTER FAILOVER command instead.|");
}

TEST_F(ClusterTest, MessagesGoOutByTheBus) {
  ask("CLUSTER ADDSLOTSRANGE 0 16383");
  EXPECT_EQ(ask("PUBLISH ch x"), ":0|");
  EXPECT_EQ(ask("SPUBLISH ch y"), ":0|");
  EXPECT_EQ(control.published, (Lines{"ch x", "ch y to the shard"}));
  EXPECT_EQ(replication.stream.take(), Lines{});
}

TEST_F(ClusterTest, ChannelsEndWithTheirSlot) {
  ask("CLUSTER ADDSLOTSRANGE 0 16383");
  server::Session& listener = another();
  ask(listener, "SSUBSCRIBE b");
  ask(listener, "SSUBSCRIBE c");
  EXPECT_EQ(ask("CLUSTER DELSLOTS 3300"), "+OK|");
  EXPECT_EQ(shown(std::exchange(listener.reply().buffer(), {})), "*3|$12|sunsubscribe|$1|b|:1|");
}

TEST_F(ClusterTest, WaitingClientsLearnThatTheSlotHasGone) {
  ask("CLUSTER ADDSLOTSRANGE 0 16383");
  server::Session& waiting = another();
  EXPECT_EQ(ask(waiting, "BLPOP b 0"), "");
  member.tick();
  EXPECT_EQ(shown(waiting.reply().buffer()), "");
  ask("CLUSTER DELSLOTS 3300");
  member.tick();
  EXPECT_EQ(shown(waiting.reply().buffer()), "-CLUSTERDOWN Hash slot not served|");
}

// --- One of two primaries: b and c are here, but c is migrating; a is there; x (16287) is importing.

class OneOfTwo : public ClusterTest {
 protected:
  OneOfTwo()
      : ClusterTest(
            kMe + " 127.0.0.1:7000@17000 myself,master - 0 0 1 connected 0-8191 [7365->-" + kOther + "] [16287-<-" +
            kOther + "]\n" + kOther + " 127.0.0.2:7001@17001 master - 0 0 2 connected 8192-16383\n" + kReplica +
            " 127.0.0.3:7002@17002 slave " + kOther + " 0 0 2 connected\n" + "vars currentEpoch 2 lastVoteEpoch 0\n") {
    // Nobody answers here, and so a majority is missing.
    config.routing.reads_when_down = true;
    member.configure(config);
  }
};

TEST_F(OneOfTwo, ReportsTheSlots) {
  EXPECT_EQ(ask("CLUSTER SLOTS"), "*2|*3|:0|:8191|*4|$9|127.0.0.1|:7000|$40|" + kMe +
                                      "|*0|*3|:8192|:16383|*4|$9|127.0.0.2|:7001|$40|" + kOther + "|*0|");
  EXPECT_EQ(ask("CLUSTER SLOTS"), ask("CLUSTER SLOTS"));
  EXPECT_EQ(ask("CLUSTER DELSLOTSRANGE 1 8191"), "+OK|");
  EXPECT_TRUE(ask("CLUSTER SLOTS").starts_with("*2|*3|:0|:0|*4|$9|127.0.0.1|:7000|$40|" + kMe + "|*0|*3|:8192|"));
  ask("HELLO 3");
  EXPECT_TRUE(ask("CLUSTER SLOTS").starts_with("*2|*3|:0|:0|*4|$9|127.0.0.1|:7000|$40|" + kMe + "|%0|*3|:8192|"));
  EXPECT_EQ(ask("HELLO 2").substr(0, 1), "*");
  EXPECT_EQ(ask("CLUSTER REPLICAS " + kReplica), "-ERR The specified node is not a master|");
  EXPECT_TRUE(ask("CLUSTER REPLICAS " + kOther).starts_with("*1|"));
  EXPECT_TRUE(ask("CLUSTER SHARDS").contains("$4|role|$7|replica|$18|replication-offset|:0|$6|health|$7|loading|"));
}

TEST_F(OneOfTwo, RedirectsReads) {
  EXPECT_EQ(ask("GET a"), "-MOVED 15495 127.0.0.2:7001|");
  EXPECT_EQ(ask("GET b"), "$-1|");
  EXPECT_EQ(ask("GET c"), "-ASK 7365 127.0.0.2:7001|");
  EXPECT_EQ(ask("GET x"), "-MOVED 16287 127.0.0.2:7001|");
  EXPECT_EQ(ask("ASKING"), "+OK|");
  EXPECT_EQ(ask("GET x"), "$-1|");
  EXPECT_EQ(ask("GET x"), "-MOVED 16287 127.0.0.2:7001|") << "ASKING holds for one command";
  EXPECT_EQ(ask("SET b 1"), "-CLUSTERDOWN The cluster is down and only accepts read commands|");
}

TEST_F(OneOfTwo, AskingHoldsForOneTransaction) {
  ask("ASKING");
  ask("MULTI");
  EXPECT_EQ(ask("GET x"), "+QUEUED|");
  EXPECT_EQ(ask("GET x"), "+QUEUED|");
  EXPECT_EQ(ask("EXEC"), "*2|$-1|$-1|");
  EXPECT_EQ(ask("GET x"), "-MOVED 16287 127.0.0.2:7001|");
}

TEST_F(OneOfTwo, ATransactionIsRedirectedAsAWhole) {
  ask("MULTI");
  EXPECT_EQ(ask("GET a"), "-MOVED 15495 127.0.0.2:7001|");
  EXPECT_EQ(ask("EXEC"), "-EXECABORT Transaction discarded because of previous errors.|");
  ask("MULTI");
  EXPECT_EQ(ask("GET b"), "+QUEUED|");
  EXPECT_EQ(ask("CLUSTER SETSLOT 3300 NODE " + kOther), "+QUEUED|");
  server::Session& operators = another();
  EXPECT_EQ(ask(operators, "CLUSTER SETSLOT 3300 NODE " + kOther), "+OK|");
  EXPECT_EQ(ask("EXEC"), "-MOVED 3300 127.0.0.2:7001|");
  EXPECT_EQ(ask("EXEC"), "-ERR EXEC without MULTI|");
}

TEST_F(OneOfTwo, ScriptsStayAtOneSlotUnlessTheySayOtherwise) {
  EXPECT_EQ(ask("EVAL 'return 1' 1 a"), "-MOVED 15495 127.0.0.2:7001|");
  EXPECT_EQ(ask("EVAL 'return 1' 2 a b"), "-CROSSSLOT Keys in request don't hash to the same slot|");
  EXPECT_TRUE(ask("EVAL \"return redis.call('get','a')\" 0")
                  .starts_with("-ERR Script attempted to access a non local key in a cluster node"));
  EXPECT_EQ(ask("EVAL \"return redis.call('get','b')\" 1 hello"), "$-1|");
  EXPECT_TRUE(ask("EVAL \"#!lua flags=no-writes\\nreturn redis.call('get','b')\" 1 hello")
                  .contains("ERR Script attempted to access keys that do not hash to the same slot"));
  EXPECT_EQ(ask("EVAL \"#!lua flags=no-writes,allow-cross-slot-keys\\nreturn redis.call('get','b')\" 0"), "$-1|");
  EXPECT_EQ(ask("EVAL \"#!lua flags=no-writes,no-cluster\\nreturn 1\" 0"),
            "-ERR Can not run script on cluster, 'no-cluster' flag is set.|");
  EXPECT_TRUE(
      ask("EVAL \"return redis.call('set','b','1')\" 0")
          .starts_with("-ERR Script attempted to execute a write command while the cluster is down and readonly"));
}

TEST_F(OneOfTwo, AReplicaThatLoadsACopyStillAnswersOperators) {
  const std::string loading = "-LOADING Redis is loading the dataset in memory|";
  replication.replica = true;
  member.set_loading(LoadingState{});
  EXPECT_EQ(ask("CLUSTER MYID"), "$40|" + kMe + "|");
  EXPECT_TRUE(ask("CLUSTER NODES").contains(kOther));
  EXPECT_TRUE(ask("CLUSTER SLOTS").contains(kOther));
  EXPECT_EQ(ask("CLUSTER FORGET " + kReplica), "+OK|");
  EXPECT_EQ(ask("CLUSTER COUNTKEYSINSLOT 3300"), loading);
  EXPECT_EQ(ask("CLUSTER FAILOVER TAKEOVER"), loading);
  EXPECT_EQ(ask("DBSIZE"), loading);
  control.has_joined = false;  // it has only started, and knows what was
  EXPECT_EQ(ask("CLUSTER NODES"), loading);
}

TEST_F(OneOfTwo, ReadonlyIsShownAndEndsWithReset) {
  EXPECT_EQ(ask("READONLY"), "+OK|");
  EXPECT_EQ(member.client_flags(me), "r");
  EXPECT_EQ(ask("READWRITE"), "+OK|");
  EXPECT_EQ(member.client_flags(me), "");
}

}  // namespace
}  // namespace holdfast::node
