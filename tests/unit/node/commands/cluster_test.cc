// Commands of a node in cluster mode, with the real core and no links.
#include "node/cluster/core/cluster.h"
#include "node/engine/blocking.h"
#include "node/engine/cluster_control.h"
#include "node/engine/dataset_parts.h"
#include "node/engine/foreign_migrations.h"
#include "node/engine/libraries.h"
#include "node/engine/lost_slots.h"
#include "node/formats/aof/aof_command_writer.h"
#include "node/formats/rdb/rdb_reader.h"
#include "node/tracking/invalidations.h"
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
    if (outcome.actions.open_slots && stream_offset != nullptr) *stream_offset += 100;
    return outcome.result;
  }
  void key_migrated(unsigned slot) override { core_->key_migrated(slot, around.now); }
  void copy_open_slots(const cluster::SlotStates& states) override { copied += cluster::slot_states_text(states); }
  void publish(std::string_view channel, std::string_view message, bool to_shard) override {
    published.push_back(fmt::format("{} {}{}", channel, message, to_shard ? " to the shard" : ""));
  }
  std::vector<LinkRow> links() const override { return {}; }
  size_t link_bytes() const override { return 0; }
  size_t unsent_bytes() const override { return unsent; }
  uint64_t buffer_limit_exceeded() const override { return 0; }
  void drop_messages(int type) override { dropped = type; }
  void kill_links(const cluster::NodeId&, bool, bool) override {}

  cluster::Surroundings around{.now = Instant(Seconds(100)), .wall = from_unix_ms(1'700'000'000'000)};
  Node* node = nullptr;
  std::vector<std::string> published;
  size_t unsent = 0;
  int64_t* stream_offset = nullptr;
  std::string copied;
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
  EXPECT_EQ(ask("CLUSTER MEET a/b 1"), "-ERR Invalid node address specified: a/b:1|");
  EXPECT_EQ(ask("CLUSTER MEET 10.0.0.300 1"), "-ERR Invalid node address specified: 10.0.0.300:1|");
  EXPECT_EQ(ask("CLUSTER MEET node-1.example 1"), "+OK|");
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
  EXPECT_TRUE(ask("SORT a BY x*").starts_with("-ERR BY option of SORT denied in Cluster mode"));
  EXPECT_EQ(ask("SORT a BY nosort"), "*0|");
  EXPECT_TRUE(ask("SORT a GET x").starts_with("-ERR GET option of SORT denied in Cluster mode"));
  EXPECT_EQ(ask("REPLICAOF NO ONE"), "-ERR REPLICAOF not allowed in cluster mode.|");
  EXPECT_EQ(ask("FAILOVER"), "-ERR FAILOVER not allowed in cluster mode. Use CLUSTER FAILOVER command instead.|");
}

TEST_F(ClusterTest, SortTakesPatternsThatStayInTheSlot) {
  ask("CLUSTER ADDSLOTSRANGE 0 16383");
  ask("RPUSH a x y");
  ask("MSET {a}x 2 {a}y 1");
  EXPECT_EQ(ask("SORT a BY {a}* GET # GET {a}*"), "*4|$1|y|$1|1|$1|x|$1|2|");
  for (const std::string pattern : {"{b}*", "*{a}", "{a*}", "{}{a}*", "a*"}) {
    EXPECT_TRUE(ask("SORT a BY " + pattern).starts_with("-ERR BY option of SORT denied")) << pattern;
  }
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

TEST_F(ClusterTest, MigrateBlocksForHalfTheNodeTimeoutAtMost) {
  ask("CLUSTER ADDSLOTSRANGE 0 16383");
  ask("SET b 1");
  ask("MIGRATE there 7001 b 0 60000 COPY");
  EXPECT_EQ(peers.asked, "there:7001 db 0 1 keys 7500 ms []");
  ask("MIGRATE there 7001 b 0 200 COPY");
  EXPECT_EQ(peers.asked, "there:7001 db 0 1 keys 200 ms []");
}

TEST_F(ClusterTest, MessagesThatWaitOnTheBusEvictNoKeys) {
  ask("CLUSTER ADDSLOTSRANGE 0 16383");
  ask("SET a 1");
  process.measure = [] { return uint64_t{5'000'000}; };
  config.max_memory_bytes = 1'000'000;
  config.eviction_policy = EvictionPolicy::allkeys_lru;
  member.configure(config);
  control.unsent = 4'500'000;
  EXPECT_EQ(ask("DBSIZE"), ":1|");
  control.unsent = 0;
  EXPECT_EQ(ask("DBSIZE"), ":0|");
}

TEST_F(ClusterTest, ClientsForgetWhatTheyHaveCachedFromASlotThatMoves) {
  ask("CLUSTER ADDSLOTSRANGE 0 16383");
  server::Session &reader = another(), &other = another(), &with_prefixes = another();
  for (server::Session* session : {&reader, &other, &with_prefixes}) session->set_protocol(3);
  ask(with_prefixes, "CLIENT TRACKING ON BCAST");
  ask(other, "CLIENT TRACKING ON");
  ask(other, "GET c");
  ask(reader, "CLIENT TRACKING ON");
  constexpr size_t kMissing = 3000;
  for (size_t i = 0; i < kMissing; ++i) ask(reader, fmt::format("GET {{b}}{}", i));
  cluster::SlotSet moved;
  moved.add(3300);
  Invalidations& invalidations = member.invalidations();
  invalidations.forget_slots(moved);
  EXPECT_TRUE(invalidations.must_tidy()) << "many keys take several slices";
  while (invalidations.tidy(clock, clock.now())) {
  }
  EXPECT_EQ(static_cast<size_t>(std::ranges::count(reader.reply().buffer(), '>')), kMissing);
  EXPECT_EQ(shown(with_prefixes.reply().buffer()), ">2|$10|invalidate|_|");
  EXPECT_EQ(other.reply().buffer(), "");
  EXPECT_EQ(invalidations.tracked_keys(), 1U);
}

// --- The records of atomic slot migrations. This shard has the slots of b and c, and the other one that of a.

class MigrationRecords : public ClusterTest {
 protected:
  static constexpr std::string_view kValkeyImport =
      "CLUSTER SYNCSLOTS ESTABLISH SOURCE s NAME n SLOTSRANGE 15000 16000";
  static constexpr std::string_view kRedisImport =
      "CLUSTER SYNCSLOTS CONF ASM-TASK n:s:t:import:connecting:15000-16000";

  MigrationRecords()
      : ClusterTest(
            kMe + " 127.0.0.1:7000@17000 myself,master - 0 0 1 connected 0-8191\n" + kOther +
            " 127.0.0.2:7001@17001 master - 0 0 2 connected 8192-16383\nvars currentEpoch 2 lastVoteEpoch 0\n") {
    replication.replica = true;
    stream({"SET b 1"});
    effects();
  }
  void stream(std::initializer_list<std::string_view> lines) {
    for (const std::string_view line : lines) {
      const auto words = split_args(line).value();
      member.execute_from_primary(primary, std::vector<std::string_view>(words.begin(), words.end()));
    }
  }
  void delete_in_slices() {
    while (member.lost_slots().slice(clock.now())) {
    }
  }
  size_t stored() { return member.keys().key_count(0); }

  server::Session& primary = another();
  ForeignMigrations& migrations = member.foreign_migrations();
};

TEST_F(MigrationRecords, AreRefusedFromClientsAndIfMalformed) {
  replication.replica = false;
  for (const std::string_view line :
       {"TRIMSLOTS RANGES 1 0 16383", "CLUSTER FLUSHSLOT 3300 SYNC", "CLUSTER SYNCSLOTS ACK"}) {
    EXPECT_TRUE(ask(line).contains("accepted only from this node's primary")) << line;
  }
  stream({"TRIMSLOTS RANGES 1 0 16384"});
  EXPECT_EQ(replication.not_applied, Lines{"TRIMSLOTS"});
  EXPECT_EQ(ask("DBSIZE"), ":1|");
}

TEST_F(MigrationRecords, ATrimHidesItsKeysAndDeletesThemInSlices) {
  stream({"SET {a}1 x", "SET {a}2 x"});
  effects();
  stream({"TRIMSLOTS RANGES 1 15000 16000"});
  EXPECT_EQ(stored(), 3U);
  EXPECT_EQ(ask("KEYS *"), "*1|$1|b|");
  delete_in_slices();
  EXPECT_EQ(stored(), 1U);
  EXPECT_EQ(effects(), Lines{"0: TRIMSLOTS RANGES 1 15000 16000"});
  EXPECT_TRUE(migrations.records().empty());
}

TEST_F(MigrationRecords, WritesAfterATrimFindAnEmptySlotAndSurvive) {
  stream({"RPUSH {a}1 old", "SET {a}2 old", "TRIMSLOTS RANGES 1 15000 16000", "SET {a}1 new NX"});
  stream({"SET c old", "MULTI", "TRIMSLOTS RANGES 1 7365 7365", "SET {c}1 new", "EXEC"});
  delete_in_slices();
  EXPECT_EQ(stored(), 3U);
  EXPECT_EQ(member.keys().find_raw(0, "{a}1")->type(), ValueType::string);
  EXPECT_NE(member.keys().find_raw(0, "{c}1"), nullptr);
}

TEST_F(MigrationRecords, APromotedReplicaFinishesATrimAndPropagatesIt) {
  stream({"SET a x", "TRIMSLOTS RANGES 1 15000 16000"});
  effects();
  replication.replica = false;
  delete_in_slices();
  EXPECT_EQ(effects(), Lines{"0: UNLINK a"});
}

TEST_F(MigrationRecords, FlushslotAndTheAofDeleteImmediately) {
  stream({"SET a x", "CLUSTER FLUSHSLOT 3300 ASYNC"});
  EXPECT_EQ(stored(), 1U);
  const std::vector<std::string_view> trim{"TRIMSLOTS", "RANGES", "1", "15495", "15495"};
  EXPECT_TRUE(member.execute_from_log(primary, trim));
  EXPECT_EQ(stored(), 0U);
  replication.replica = false;
  run("MSET a 1 b 2");
  EXPECT_TRUE(node.execute_from_log(client, trim)) << "outside cluster mode";
  EXPECT_EQ(run("KEYS *"), "*1|$1|b|");
}

TEST_F(MigrationRecords, AnImportIsHiddenUntilItEnds) {
  config.notify_events = kNotifyKeyevent | kNotifyString;
  member.configure(config);
  server::Session& listener = another();
  ask(listener, "SUBSCRIBE __keyevent@0__:set");
  stream({kValkeyImport, "CLUSTER SYNCSLOTS ACK"});
  EXPECT_EQ(effects(), Lines{fmt::format("0: {}", kValkeyImport)});
  for (int i = 0; i < 500; ++i) stream({fmt::format("SET {{a}}{} x EX 100", i)});
  EXPECT_EQ(listener.reply().buffer(), "");
  EXPECT_EQ(ask("DBSIZE"), ":1|");
  EXPECT_EQ(ask("KEYS *"), "*1|$1|b|");
  EXPECT_EQ(ask("SCAN 0 COUNT 100000"), "*2|$1|0|*1|$1|b|");
  EXPECT_EQ(ask("RANDOMKEY"), "$1|b|");
  EXPECT_EQ(ask("CLUSTER COUNTKEYSINSLOT 15495"), ":0|");
  EXPECT_EQ(ask("CLUSTER GETKEYSINSLOT 15495 1"), "*0|");
  EXPECT_TRUE(ask("INFO keyspace").contains("db0:keys=1,expires=0,"));
  stream({"DEL b"});
  EXPECT_EQ(ask("RANDOMKEY"), "$-1|");
  stream({"CLUSTER SYNCSLOTS FINISH STATE SUCCESS NAME n MESSAGE ''"});
  EXPECT_EQ(ask("DBSIZE"), ":500|");
  EXPECT_EQ(replication.not_applied, Lines{});
}

TEST_F(MigrationRecords, ANewPrimaryDeletesAnUnfinishedImportBeforeItEndsIt) {
  stream({kRedisImport, "SET a x"});
  effects();
  migrations.abort_imports();
  EXPECT_FALSE(member.lost_slots().waiting()) << "a replica waits for its primary";
  replication.replica = false;
  migrations.abort_imports();
  EXPECT_EQ(effects(), Lines{});
  delete_in_slices();
  migrations.abort_imports();
  EXPECT_EQ(effects(), (Lines{"0: UNLINK a", "0: CLUSTER SYNCSLOTS CONF ASM-TASK n:s:t:import:failed:15000-16000"}));
  EXPECT_FALSE(migrations.importing());
}

TEST_F(MigrationRecords, AnAbortKeepsTheSlotsThatTheShardHasTakenOver) {
  stream({"CLUSTER SYNCSLOTS ESTABLISH SOURCE s NAME n SLOTSRANGE 3000 4000"});
  EXPECT_EQ(ask("DBSIZE"), ":1|");
  effects();
  replication.replica = false;
  migrations.abort_imports();
  EXPECT_EQ(effects(), Lines{"0: CLUSTER SYNCSLOTS FINISH STATE SUCCESS NAME n MESSAGE "});
  EXPECT_EQ(stored(), 1U);
}

TEST_F(MigrationRecords, AnAbortKeepsTheSlotsThatHaveNoOwner) {
  stream({kValkeyImport, "SET a x"});
  replication.replica = false;
  ASSERT_EQ(ask("CLUSTER DELSLOTS 15495"), "+OK|");
  migrations.abort_imports();
  delete_in_slices();
  EXPECT_EQ(ask("DBSIZE"), ":2|");
}

TEST_F(MigrationRecords, AnImportReplacesAnEarlierOneOfItsSlots) {
  stream({kRedisImport, "CLUSTER SYNCSLOTS ESTABLISH SOURCE s NAME later SLOTSRANGE 16000 16001"});
  EXPECT_EQ(migrations.records().size(), 1U);
  EXPECT_FALSE(migrations.hides(15000));
  EXPECT_TRUE(migrations.hides(16000));
}

TEST_F(MigrationRecords, SnapshotsStoreImportsAndTrims) {
  stream({kRedisImport, "SET a x", "SET x x", "TRIMSLOTS RANGES 1 16287 16287"});
  RdbHeader header;
  header.parts.slot_records = migrations.records();
  StringSink commands, file;
  ASSERT_TRUE(save_commands(member.keys(), commands, header));
  EXPECT_TRUE(shown(commands.text()).ends_with("$9|TRIMSLOTS|$6|RANGES|$1|1|$5|16287|$5|16287|"));
  ASSERT_TRUE(save_rdb(member.keys(), file, header, {}));
  member.keys().flush(-1);
  migrations.clear();
  EXPECT_TRUE(migrations.records().empty());
  StringSource source(file.text());
  migrations.load(load_rdb(source, member.keys(), {}).value().parts.slot_records);
  EXPECT_EQ(stored(), 2U);
  EXPECT_EQ(ask("KEYS *"), "*1|$1|b|");
}

// --- This node has a library and an unfinished import.

class DatasetParts : public MigrationRecords {
 protected:
  DatasetParts() { fill(); }
  void fill() {
    member.libraries().replace({library("old")});
    stream({kRedisImport});
  }
  static std::string library(std::string_view name) {
    return fmt::format("#!lua name={0}\nredis.register_function('{0}', function() end)", name);
  }

  const SavedParts incoming{.libraries = {library("new")},
                            .slot_records = {{"CLUSTER", "SYNCSLOTS", "ESTABLISH", "SOURCE", "s", "NAME", "new",
                                              "SLOTSRANGE", "9000", "9000"}},
                            .link_record = std::make_shared<const std::string>("receipts"),
                            .open_slots = cluster::slot_states_text(
                                {.slots = {{7, cluster::SetSlot::To::migrating, *RunId::parse(kOther)}}})};
};

TEST_F(DatasetParts, PassThroughAnRdbFile) {
  StringSink file;
  ASSERT_TRUE(save_rdb(member.keys(), file, {.parts = incoming}, {}));
  member.keys().flush(-1);
  StringSource source(file.text());
  const SavedParts loaded = load_rdb(source, member.keys(), {}).value().parts;
  EXPECT_EQ(loaded.libraries, incoming.libraries);
  EXPECT_EQ(loaded.slot_records, incoming.slot_records);
  EXPECT_EQ(loaded.open_slots, incoming.open_slots);
  ASSERT_NE(loaded.link_record, nullptr);
  EXPECT_EQ(*loaded.link_record, "receipts");
}

TEST_F(DatasetParts, IncludeOpenSlotsOnlyInAFullSync) {
  ASSERT_TRUE(control.order(cluster::parse_slot_states(incoming.open_slots).slots.at(0)));
  for (const SaveKind kind : {SaveKind::own_file, SaveKind::full_sync}) {
    const SavedParts saved = save_parts(member, kind);
    EXPECT_EQ(saved.libraries, Lines{library("old")});
    EXPECT_EQ(saved.slot_records.size(), 1U);
    EXPECT_EQ(saved.open_slots, kind == SaveKind::full_sync ? incoming.open_slots : "");
  }
}

TEST_F(DatasetParts, FollowTheKindOfLoad) {
  using enum LoadKind;
  for (const LoadKind kind : {rdb_file, aof, full_sync, restore, merge, append}) {
    SCOPED_TRACE(static_cast<int>(kind));
    fill();
    prepare_parts(member, kind);
    EXPECT_EQ(member.libraries().codes().empty(), kind == aof);
    EXPECT_EQ(migrations.importing(), kind == merge || kind == append);
    load_parts(member, incoming, kind);
    EXPECT_EQ(member.libraries().find("new") == nullptr, kind == append);
    EXPECT_EQ(member.libraries().find("old") != nullptr, kind == merge || kind == append);
    EXPECT_EQ(migrations.hides(9000), kind != restore);
    EXPECT_EQ(std::exchange(control.copied, {}).contains(kOther), kind == full_sync);
  }
}

TEST_F(DatasetParts, AreClearedExceptForOpenSlots) {
  clear_parts(member);
  EXPECT_TRUE(member.libraries().codes().empty());
  EXPECT_FALSE(migrations.importing());
  EXPECT_EQ(control.copied, "");
}

// --- This node has replaced `kOther`, which has failed and which `kReplica` still names as its primary.

class ASuccessor : public ClusterTest {
 protected:
  static std::string line(const std::string& id, const std::string& rest) {
    return id + " 127.0.0.1:7000@17000,,shard-id=" + std::string(40, '5') + " " + rest + "\n";
  }
  ASuccessor()
      : ClusterTest(line(kMe, "myself,master - 0 0 2 connected 0-16383") +
                    line(kOther, "master,fail - 0 0 1 connected") +
                    line(kReplica, "slave " + kOther + " 0 0 1 connected") + "vars currentEpoch 2 lastVoteEpoch 0\n") {}
};

TEST_F(ASuccessor, ListsItsFailedPrimaryInItsShard) {
  EXPECT_EQ(ask("CLUSTER MYSHARDID"), "$40|" + std::string(40, '5') + "|");
  const std::string shards = ask("CLUSTER SHARDS");
  EXPECT_TRUE(shards.starts_with("*1|*4|$5|slots|*2|:0|:16383|$5|nodes|*3|*14|$2|id|$40|" + kMe)) << shards;
}

// --- A primary with a replica.

class WithAReplica : public ClusterTest {
 protected:
  WithAReplica()
      : ClusterTest(kMe + " 127.0.0.1:7000@17000 myself,master - 0 0 1 connected 0-16383\n" + kOther +
                    " 127.0.0.2:7001@17001 master - 0 0 2 connected\n" + kReplica + " 127.0.0.3:7002@17002 slave " +
                    kMe + " 0 0 1 connected\nvars currentEpoch 2 lastVoteEpoch 0\n") {
    control.stream_offset = &replication.current_offset;
    replication.acknowledged = 2;  // one is no member of the cluster
  }
  std::string late_reply() { return shown(std::exchange(me.reply().buffer(), {})); }
};

TEST_F(WithAReplica, EachStepOfAMoveWaitsForTheReplicaEvenIfItIsRepeated) {
  const std::string opening = "CLUSTER SETSLOT 5 MIGRATING " + kOther;
  for (const std::string& step : {opening, opening, std::string("CLUSTER GETKEYSINSLOT 5 10")}) {
    EXPECT_EQ(ask(step), "");
    EXPECT_EQ(std::exchange(replication.waited, {}), "100 1 15000");
    EXPECT_TRUE(member.unblock(me, false));
    EXPECT_TRUE(late_reply().starts_with("-UNBLOCKED"));
  }
  EXPECT_EQ(ask("CLUSTER GETKEYSINSLOT 6 10"), "*0|") << "that slot is not migrating";
}

TEST_F(WithAReplica, SetslotWaitsForTheReplicaIfItHasClosedASlot) {
  ASSERT_TRUE(control.order(cluster::SetSlot{5, cluster::SetSlot::To::migrating, *RunId::parse(kOther)}));
  EXPECT_EQ(ask("CLUSTER SETSLOT 5 STABLE"), "");
  EXPECT_EQ(replication.waited, "200 1 2000");
  EXPECT_TRUE(member.unblock(me, false));
  EXPECT_EQ(late_reply(), "+OK|");
  EXPECT_EQ(ask("CLUSTER SETSLOT 6 STABLE"), "+OK|") << "nothing has changed";
  EXPECT_EQ(log.take(), Lines{});
}

TEST_F(WithAReplica, SetslotDoesNotWaitInATransactionOrForAStalledReplica) {
  ask("MULTI");
  ask("CLUSTER SETSLOT 5 MIGRATING " + kOther);
  EXPECT_EQ(ask("EXEC"), "*1|+OK|");
  replication.acknowledged = 0;
  EXPECT_EQ(ask("CLUSTER SETSLOT 5 STABLE"), "+OK|");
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

TEST_F(OneOfTwo, SetslotFromAPrimaryOnlyOpensAndClosesSlots) {
  server::Session& primary = another();
  member.execute_from_primary(primary, std::vector<std::string_view>{"CLUSTER", "SETSLOT", "5", "MIGRATING", kOther});
  member.execute_from_primary(primary,
                              std::vector<std::string_view>{"CLUSTER", "SETSLOT", "5", "STABLE", "TIMEOUT", "300"});
  EXPECT_EQ(control.copied, "5>" + kOther + ",5,");
  EXPECT_TRUE(replication.not_applied.empty());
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
