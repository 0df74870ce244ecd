// Compares a primary's and a replica's list with a map from positions to values.
#include "node/sites/lists/list_positions.h"

#include "node/collections/opened.h"
#include "node/engine/debug_switches.h"
#include "node/keyspace/site_tables.h"
#include "node/proxy/stream_record.h"
#include "node/sites/lists/position_record.h"
#include "tests/unit/node/commands/node_fixture.h"
#include "tests/unit/node/sites/test_site.h"

namespace holdfast::node::testing {
namespace {

// As a sink, it applies another node's effects.
struct PositionsNode final : NodeTest, EffectSink {
  PositionsNode() {
    positions.set_active(true);
    log.deaf = replication.stream.deaf = true;
  }
  void TestBody() override {}
  using NodeTest::clock, NodeTest::config, NodeTest::node, NodeTest::run;

  void feed(const Effect& effect) override {
    if (effect.argv[0] == "MULTI" || effect.argv[0] == "EXEC") return;
    for (const std::string_view word : effect.argv) received_bytes += word.size();
    ++received[std::string(effect.argv[0])];
    if (effect.argv[0] == "PING") {
      EXPECT_TRUE(positions.apply(StreamRecord::parse(effect.argv[1])->body));
    } else {
      node.handle(client, effect.argv);
      EXPECT_NE(std::exchange(client.reply().buffer(), {}).front(), '-');
    }
  }
  Keyspace& tables() { return *node.keys().open_site_tables(); }

  ListPositions positions{node};
  size_t received_bytes = 0;
  std::map<std::string, size_t> received;
};

class ListPositionsTest : public ::testing::Test {
 protected:
  static constexpr sites::Key kList = sites::kKey;

  ListPositionsTest() { primary.node.effects().add_sink(replica, Effects::SinkKind::stream); }

  std::string any_value() {
    return std::string(random.chance(0.05) ? 300 : random.below(2), 'v') + std::to_string(random.below(20));
  }
  void found(size_t size) {
    primary.run("DEL key");
    model.clear();
    std::string command = "RPUSH key";
    for (size_t i = 0; i < size; ++i) command += " " + (model[sites::founding_position(i)] = any_value());
    if (size > 0) primary.run(command);
  }
  void write(const ListWrite& change, const std::string& command) {
    site.store.reset_metadata();
    sites::KeyEditor editor = site.edit();
    primary.positions.record(editor, kList, change);
    primary.run(command);
  }
  std::vector<std::string> written() {
    std::vector<std::string> positions;
    for (const auto& cell : site.store.open(kList).cells_with_metadata()) positions.emplace_back(cell.name);
    return positions;
  }
  void push(bool at_head) {
    const std::string first = any_value(), second = any_value();
    write({.pushed = 2, .at_head = at_head}, fmt::format("{}PUSH key {} {}", at_head ? 'L' : 'R', first, second));
    model[written().at(0)] = at_head ? second : first;
    model[written().at(1)] = at_head ? first : second;
  }
  void remove_where(const std::string& command, const std::function<bool(size_t, const std::string&)>& removes) {
    std::vector<ListRange> ranges;
    std::vector<std::string> positions;
    for (size_t index = 0; const auto& [position, value] : model) {
      if (!removes(index++, value)) continue;
      ranges.push_back({index - 1, 1});
      positions.push_back(position);
    }
    write({.removed = ranges}, command);
    EXPECT_EQ(written(), positions);
    for (const std::string& position : positions) model.erase(position);
  }
  void merge(const std::string& position, const std::optional<std::string>& value) {
    arrived[position] = value;
    model.erase(position);
    if (value) model[position] = *value;
  }
  std::vector<std::string_view> commit() {
    std::vector<ListPositions::Change> changes;
    for (const auto& [position, value] : arrived) changes.push_back({position, value});
    auto events = primary.positions.merge(kList, changes);
    arrived.clear();
    primary.node.effects().flush();
    return events;
  }
  std::string any_position() {
    if (!model.empty() && random.chance(0.5)) return std::next(model.begin(), random.below(model.size()))->first;
    if (random.chance(0.3)) return sites::founding_position(random.below(300));
    return remote(random.below(50), random.below(9), random.chance(0.5) ? sites::ListEnd::head : sites::ListEnd::tail);
  }
  static std::string remote(uint64_t time, sites::WriterId writer, sites::ListEnd end = sites::ListEnd::tail) {
    return sites::pushed_position(end, time + 1, writer);
  }
  void merge_randomly() {
    const double kept = static_cast<double>(random.below(3)) / 2;
    for (size_t left = 1 + random.below(1 << random.below(9)); left > 0; --left) {
      merge(any_position(), random.chance(kept) ? std::optional(any_value()) : std::nullopt);
    }
  }

  void check_cells(ListPositions& positions) {
    std::map<std::string, std::string> cells;
    ListPositions::Bookmark bookmark;
    for (const auto& cell : positions.cells(kList))
      cells[cell.name] = positions.value(kList, cell.name, bookmark).value_or("?");
    ASSERT_EQ(cells, model);
    const std::string position = any_position();
    ASSERT_EQ(positions.value(kList, position, bookmark).has_value(), model.contains(position));
  }
  void check() {
    std::string range = fmt::format("*{}|", model.size());
    for (const auto& [position, value] : model) range += fmt::format("${}|{}|", value.size(), value);
    for (PositionsNode* each : {&primary, &replica}) {
      ASSERT_EQ(each->run("LRANGE key 0 -1"), range);
      ASSERT_LE(each->tables().key_count(positions_table(0)), model.size());
      check_cells(each->positions);
    }
  }

  SeededRandom random{1};
  PositionsNode replica, primary;
  sites::TestSite site{9};
  std::map<std::string, std::string> model;
  std::map<std::string, std::optional<std::string>> arrived;
};

TEST_F(ListPositionsTest, RandomWritesAndMergesMatchTheModel) {
  for (int step = 0; step < 3000 && !HasFailure(); ++step) {
    SCOPED_TRACE(step);
    if (step % 20 == 0) {
      primary.config.encodings.list_node = random.chance(0.3) ? -1 : static_cast<int>(1 + random.below(20));
      primary.node.configure(primary.config);
      primary.node.debug().packed_threshold = random.chance(0.5) ? 100 : 1000;
      found(random.below(1 << random.below(11)));
    }
    const size_t choice = random.below(6), head = random.below(3), tail = random.below(3);
    if (choice == 0) {
      push(random.chance(0.5));
    } else if (choice == 1) {
      remove_where(fmt::format("LTRIM key {} -{}", head, tail + 1),
                   [&](size_t index, const std::string&) { return index < head || index + tail >= model.size(); });
    } else if (choice == 2) {
      const std::string removed = any_value();
      remove_where("LREM key 0 " + removed, [&](size_t, const std::string& value) { return value == removed; });
    } else {
      merge_randomly();
      commit();
    }
    check();
  }
  EXPECT_GT(replica.received["LINSERT"], 100U);
}

TEST_F(ListPositionsTest, PushesAndPopsDoNotStoreThePositionsOfAnOldList) {
  found(20'000);
  push(true);
  remove_where("RPOP key", [&](size_t index, const std::string&) { return index + 1 == model.size(); });
  merge(sites::founding_position(3), std::nullopt);
  merge(sites::founding_position(10'000), "replaced");
  commit();
  check();
  for (PositionsNode* each : {&primary, &replica}) {
    EXPECT_LT(each->tables().memory_bytes(positions_table(0)) - each->tables().index_bytes(positions_table(0)), 1000U);
  }
}

TEST_F(ListPositionsTest, ReplicasGetCommandsInProportionToTheChange) {
  for (const sites::WriterId writer : {1, 2}) {
    for (uint64_t time = 0; time < 10'000; ++time) merge(remote(time, writer), "job");
    commit();
  }
  EXPECT_EQ(replica.received["LINSERT"], 0U);
  EXPECT_LT(replica.received["RPUSH"], 40U);

  replica.received_bytes = 0;
  merge(remote(4000, 3), "late");
  merge(remote(6000, 1), std::nullopt);
  EXPECT_EQ(commit(), (std::vector<std::string_view>{"rpush", "lrem"}));
  EXPECT_LT(replica.received_bytes, 500U);
  check();
}

TEST_F(ListPositionsTest, ABookmarkAllowsAnyOrderAndSavesAscendingReadsTheSearch) {
  constexpr uint64_t kCount = 5000;
  for (uint64_t time = 0; time < kCount; ++time) merge(remote(time, 1), std::to_string(time));
  commit();
  ListPositions::Bookmark bookmark;
  const auto read = [&](uint64_t time) {
    for (int i = 0; i < 2; ++i)
      ASSERT_EQ(primary.positions.value(kList, remote(time, 1), bookmark), std::to_string(time));
    ASSERT_FALSE(primary.positions.value(kList, remote(time, 2), bookmark));
  };
  for (uint64_t time = 0; time < kCount; ++time) read(time);
  EXPECT_LT(bookmark.positions.searches() + bookmark.values.searches(), 10U);
  for (int i = 0; i < 2000; ++i) read(random.below(kCount));
}

TEST_F(ListPositionsTest, ARunThatIsMergedIntoTheMiddleDoesNotFragmentTheReplicasList) {
  replica.config.encodings.list_node = 100;
  replica.node.configure(replica.config);
  for (uint64_t time = 0; time < 6000; ++time) merge(remote(time, 1), "job");
  commit();
  for (sites::WriterId writer = 2; writer < 302; ++writer) merge(remote(2997, writer), "late");
  commit();
  check();
  EXPECT_EQ(replica.received["LINSERT"], 300U);
  EXPECT_LT(Opened<ListObject>(*replica.node.keys().find_raw(0, "key"))->node_count(), 70U);
}

TEST_F(ListPositionsTest, ReplacingAllElementsKeepsTheExpiry) {
  found(1);
  primary.run("EXPIRE key 100");
  merge(sites::founding_position(0), std::nullopt);
  merge(remote(1, 1), "a");
  merge(remote(2, 1), "b");
  commit();
  check();
  for (PositionsNode* each : {&primary, &replica}) EXPECT_EQ(each->run("TTL key"), ":100|");
}

TEST_F(ListPositionsTest, AWholeListGetsNewPositions) {
  push(true);
  primary.run("RPUSH other a b");
  primary.run("RENAME other key");
  site.store.reset_metadata();
  sites::KeyEditor editor = site.edit();
  primary.positions.record_whole(editor, kList);
  primary.node.effects().flush();
  model = {{written().at(0), "a"}, {written().at(1), "b"}};
  check();
}

TEST_F(ListPositionsTest, PositionsGoWithTheirList) {
  for (const char* command : {"DEL key", "SET key text", "RENAME key other", "MOVE key 1", "PEXPIRE key 1"}) {
    found(0);
    push(false);
    ASSERT_EQ(replica.tables().key_count(positions_table(0)), 1U);
    primary.run(command);
    primary.clock.advance(Millis(2));
    primary.run("EXISTS key");
    for (PositionsNode* each : {&primary, &replica})
      EXPECT_EQ(each->tables().key_count(positions_table(0)), 0U) << command;
  }
  push(false);
  primary.node.keys().evict(0, "key");
  EXPECT_EQ(primary.tables().key_count(positions_table(0)), 0U);
}

TEST_F(ListPositionsTest, InvalidStreamRecordsChangeNothing) {
  found(3);
  const std::string position = remote(1, 1);
  const sites::PositionRecord invalid[] = {
      {{16, "key"}, false, 3, {{0, 1}}},
      {kList, false, size_t{1} << 50, {{size_t{1} << 49, 1}}},
      {kList, false, 3, {{2, 2}}},
      {kList, false, 3, {{0, 2}, {1, 1}}},
      {kList, false, 3, {{0, 0, {"short"}}}},
      {kList, true, 3, {{0, 0, {position}}}},
  };
  for (const sites::PositionRecord& record : invalid) {
    std::string body;
    put_position_record(body, record);
    EXPECT_FALSE(replica.positions.apply(body));
  }
  std::string body;
  put_position_record(body, sites::PositionRecord{kList, false, 3, {{3, 0, {position}}}});
  for (size_t size = 0; size < body.size(); ++size) EXPECT_FALSE(replica.positions.apply(body.substr(0, size)));
  check();
  EXPECT_TRUE(replica.positions.apply(body));
  // The push never follows, so the entry does not describe the list.
  check();
}

TEST_F(ListPositionsTest, DamagedPositionsNeverSeparateAReplicaFromItsPrimary) {
  for (int trial = 0; trial < 300 && !HasFailure(); ++trial) {
    found(12);
    auto entry = std::make_unique<ListObject>();
    std::string header;
    for (const uint64_t word : {uint64_t{0}, random.below(14), random.next(), random.below(3)})
      link::put_word(header, word);
    entry->push(ListObject::End::tail, header, {});
    while (entry->size() < 12)
      entry->push(ListObject::End::tail, random.chance(0.2) ? any_value() : any_position(), {3});
    primary.tables().set(positions_table(0), "key", Value::object(std::move(entry)));
    for (const auto& cell : primary.positions.cells(kList)) EXPECT_TRUE(is_valid(cell));
    merge_randomly();
    commit();
    EXPECT_EQ(replica.run("LRANGE key 0 -1"), primary.run("LRANGE key 0 -1"));
  }
}

}  // namespace
}  // namespace holdfast::node::testing
