// The store of a site over the real keyspace. The tests make the calls that a merge would make.
#include <map>
#include <set>

#include "node/commands/server/digest.h"
#include "node/sites/lists/list_positions.h"
#include "node/sites/metadata.h"
#include "node/sites/store/paced_sweep.h"
#include "node/sites/store/site_dataset.h"
#include "tests/simulation/sites/memory_store.h"
#include "tests/unit/node/commands/node_fixture.h"
#include "tests/unit/node/keyspace/test_movers.h"

namespace holdfast::node {
namespace {

using sites::CellType;
using sites::KeyStore;

class SiteStoreTest : public testing::NodeTest {
 protected:
  static constexpr sites::Key kMerged{0, "k"};

  SiteStoreTest() {
    dataset.positions().set_active(true);
    config.notify_events = kNotifyKeyspace | kNotifyAll | kNotifyNew;
    config.lazyfree_server_del = false;
    node.configure(config);
    run(listener, "SUBSCRIBE __keyspace@0__:k");
  }

  // Returns the events of the merge, and leaves only its effects in the sink.
  Lines merge(const std::function<void(KeyStore&)>& steps) {
    effects();
    listener.reply().buffer().clear();
    EXPECT_TRUE(dataset.begin_merge());
    steps(store.open(kMerged));
    dataset.end_merge();
    Lines events;
    const auto lines = split(listener.reply().buffer(), '\n');
    for (size_t i = 6; i < lines.size(); i += 7) events.emplace_back(trim(lines[i]));
    return events;
  }
  static std::map<sites::OwnedCell, std::string> content(KeyStore& key) {
    std::map<sites::OwnedCell, std::string> found;
    if (!key.type()) return found;
    for (const sites::OwnedCell& cell : key.cells()) found.emplace(cell, key.value(cell).value());
    return found;
  }
  void add_metadata(int keys, sites::Round round) {
    std::string header;
    sites::put_header(header, {.clear = sites::Clear{1, 0, round}});
    for (int i = 0; i < keys; ++i) store.open({0, fmt::format("{}:{}", round, i)}).set_header(header);
  }
  void settle(sites::Round round) {
    dataset.state().round = dataset.state().highest_round = round + sites::kRoundsKept;
  }

  server::Session& listener = connect();
  SiteDataset dataset{node};
  sites::SiteStore& store = dataset.store();
};

TEST_F(SiteStoreTest, RandomMergesMatchTheSimulatorsStoreAndReplayToTheSameValue) {
  simulation::sites::MemoryStore model;
  server::Session& replayer = connect();
  replayer.db = 1;
  const auto step = [&](KeyStore& real) {
    KeyStore& expected = model.open(kMerged);
    const bool exists = expected.type().has_value();
    const CellType type = expected.type().value_or(static_cast<CellType>(random.below(6)));
    const uint64_t action = exists ? random.below(12) : 0, index = random.below(4), number = random.below(3);
    std::string name = type <= CellType::json ? "" : std::string(1 + index * 30, 'n');
    if (type == CellType::list) name = sites::pushed_position(sites::ListEnd::tail, (index + 1) << 50, 1);
    const auto expiry = index == 3 ? std::nullopt : std::optional(from_unix_ms(int64_t{1'000'000'000'000} * index));
    for (KeyStore* key : {&real, &expected}) {
      if (action == 11 || action == 4) key->remove_key();
      if (action < 5) key->set_value({type, name}, type == CellType::set ? "" : std::to_string(number));
      if (action >= 5 && action < 9) key->remove_value({type, name});
      if (action == 9 || action == 10) key->set_expiry(expiry);
    }
  };
  const auto matches = [&](KeyStore& real) {
    KeyStore& expected = model.open(kMerged);
    return real.type() == expected.type() && real.expiry() == expected.expiry() && content(real) == content(expected);
  };
  for (int round = 0; round < 5000 && !HasFailure(); ++round) {
    merge([&](KeyStore& key) {
      for (uint64_t steps = random.below(8); steps > 0; --steps) step(key);
      EXPECT_TRUE(matches(key)) << round;
    });
    EXPECT_TRUE(matches(store.open(kMerged))) << round;
    for (const std::string& line : effects()) {
      const auto words = split(line, ' ');
      if (words[1] == "PING") continue;
      EXPECT_TRUE(node.execute_from_log(replayer, std::span(words).subspan(1))) << line;
    }
    EXPECT_EQ(value_digest(node.keys().find_raw(0, "k")), value_digest(node.keys().find_raw(1, "k"))) << round;
    EXPECT_EQ(store.open({1, "k"}).expiry(), model.open(kMerged).expiry()) << round;
  }
}

TEST_F(SiteStoreTest, AReadDoesNotContinueInAnotherListOrInAChangedOne) {
  config.encodings.list_node = 2;
  node.configure(config);
  run("RPUSH k a b c d e");
  run("RPUSH other v w x y z");
  const auto element = [&](sites::Key key, uint64_t index) {
    return store.open(key).value({CellType::list, sites::founding_position(index)});
  };
  EXPECT_EQ(element({0, "other"}, 1), "w");
  EXPECT_EQ(element(kMerged, 2), "c");
  merge([](KeyStore& key) { key.remove_value({CellType::list, sites::founding_position(1)}); });
  EXPECT_EQ(element(kMerged, 3), "d");
}

TEST_F(SiteStoreTest, OnlyTheNetResultIsPublished) {
  run("HSET k a 1 b 2");
  const auto clear_but_a = [](KeyStore& key) {
    key.remove_key();
    key.set_value({CellType::hash, "a"}, "1");
  };
  EXPECT_EQ(merge(clear_but_a), Lines{"hdel"});
  EXPECT_EQ(effects(), (Lines{"0: MULTI", "0: DEL k", "0: HSET k a 1", "-1: EXEC"}));
  const int64_t dirty = node.keys().dirty();
  EXPECT_EQ(merge(clear_but_a), Lines{});
  EXPECT_EQ(effects(), Lines{});
  EXPECT_EQ(node.keys().dirty(), dirty);
  EXPECT_EQ(merge([](KeyStore& key) { key.remove_value({CellType::hash, "a"}); }), (Lines{"hdel", "del"}));
  EXPECT_EQ(node.keys().dirty(), dirty + 1);
}

TEST_F(SiteStoreTest, ReplacingAnExpiredKeyReportsItsExpiry) {
  const auto set_expired = [](KeyStore& key) {
    key.set_value(sites::kStringCell, "old");
    key.set_expiry(from_unix_ms(5));
  };
  EXPECT_EQ(merge(set_expired), (Lines{"new", "set", "expire"}));
  EXPECT_EQ(effects(), Lines{"0: SET k old PXAT 5"});
  const auto replace = [](KeyStore& key) {
    key.remove_key();
    key.set_value({CellType::set, "m"}, "");
  };
  EXPECT_EQ(merge(replace), (Lines{"expired", "new", "sadd"}));
}

TEST_F(SiteStoreTest, ValuesThatDoNotParseAreNotStored) {
  EXPECT_FALSE(store.is_valid_json("{"));
  EXPECT_EQ(merge([](KeyStore& key) { key.set_value({CellType::json, ""}, "{"); }), Lines{});
  EXPECT_EQ(merge([](KeyStore& key) { key.set_value({CellType::zset, "m"}, "nan"); }), Lines{});
  EXPECT_EQ(store.key_count(), 0);
}

TEST_F(SiteStoreTest, RefusedTypesAreNoticedAndGiveWayToMergedValues) {
  for (const char* command : {"XADD k * f v", "BF.ADD k item", "HSETEX k EX 100 FIELDS 1 f v"}) {
    run("FLUSHALL");
    run(command);
    EXPECT_TRUE(store.has_refused_types()) << command;
    merge([](KeyStore& key) {
      EXPECT_EQ(key.value(sites::kStringCell), std::nullopt);
      if (key.type() != CellType::string) key.remove_key();
      key.set_value(sites::kStringCell, "v");
    });
    EXPECT_EQ(run("GET k"), "$1|v|");
    EXPECT_FALSE(store.has_refused_types()) << command;
  }
}

TEST_F(SiteStoreTest, NoMergeBeginsInATransactionOrAnEnvelopeOrWhileWritesAreRefused) {
  node.effects().hold();
  EXPECT_FALSE(dataset.begin_merge());
  node.effects().release();
  node.effects().open_envelope(0, Effects::Reach::all);
  EXPECT_FALSE(dataset.begin_merge());
  node.effects().close_envelope();
  replication.obstacles = WriteStatus().add(Obstacle::fenced);
  EXPECT_FALSE(dataset.begin_merge());
  replication.obstacles = WriteStatus().add(Obstacle::memory).add(Obstacle::site_limit).add(Obstacle::site_wait);
  ASSERT_TRUE(dataset.begin_merge());
  dataset.end_merge();
}

TEST_F(SiteStoreTest, RemovalsAndTheirRecordAreInExactlyOneTransaction) {
  const std::string_view deletion[] = {"DEL", "k"}, record[] = {"PING", "record"};
  const Lines expected{"0: MULTI", "0: DEL k", "-1: PING record", "-1: EXEC"};
  for (const auto envelope : {Effects::Reach::none, Effects::Reach::replicas, Effects::Reach::all}) {
    node.effects().open_envelope(0, envelope);
    node.effects().push({0, deletion});
    node.effects().push_record({Effect::kNoDb, record});
    node.pass_on_removals();
    node.effects().close_envelope();
    EXPECT_EQ(effects(), expected);
    EXPECT_EQ(replication.stream.take(), expected);
  }
}

TEST_F(SiteStoreTest, MetadataOfAllDatabasesIsCompactedScannedAndCountedDownToZero) {
  std::map<sites::OwnedKey, size_t> cell_counts;
  for (int i = 0; i < 3000; ++i) {
    cell_counts.emplace(sites::Key{3 + i % 3 * 6, std::to_string(i)}, i < 200 ? i : i % 2);
  }
  for (const auto& [name, cells] : cell_counts) {
    KeyStore& key = store.open(name);
    for (size_t i = 0; i < cells; ++i) key.set_cell_metadata({CellType::set, std::string(i, 'm')}, std::to_string(i));
    key.set_header(name.name);
  }
  testing::DiceMover mover(random, 100);
  CompactionCount compacted;
  while (!node.keys().compact(mover, compacted)) {
  }
  EXPECT_GT(compacted.moved_keys, cell_counts.size() / 2);
  const size_t counted = store.metadata_bytes();
  dataset.loaded({.dataset = 1});
  EXPECT_EQ(store.metadata_bytes(), counted);
  EXPECT_EQ(dataset.metadata_keys(), cell_counts.size());

  std::set<sites::OwnedKey> seen;
  uint64_t cursor = 0;
  do {
    cursor = store.scan_metadata(cursor, [&](sites::Key key, std::string_view header, bool has_cells) {
      EXPECT_EQ(header, key.name);
      EXPECT_EQ(has_cells, cell_counts.at(*seen.emplace(key).first) > 0);
    });
  } while (cursor != 0);
  EXPECT_EQ(seen.size(), cell_counts.size());

  for (const auto& [name, cells] : cell_counts) {
    KeyStore& key = store.open(name);
    EXPECT_EQ(key.cells_with_metadata().size(), cells);
    for (const sites::Cell cell : key.cells_with_metadata()) {
      EXPECT_EQ(key.cell_metadata(cell), std::to_string(cell.name.size()));
      key.set_cell_metadata(cell, {});
    }
    EXPECT_EQ(key.header(), name.name);
    EXPECT_GT(store.metadata_bytes(), 0);
    key.set_header({});
  }
  EXPECT_EQ(store.metadata_bytes(), 0);
}

TEST_F(SiteStoreTest, TheMetadataOfALargeKeyCountsTwiceTowardTheLimitButNotAsMemory) {
  const auto set_cells = [&](std::string_view bytes) {
    KeyStore& key = dataset.store().open({0, "large"});
    for (int i = 0; i < 4096; ++i) key.set_cell_metadata({sites::CellType::set, std::to_string(i)}, bytes);
  };
  set_cells(std::string(1000, 'x'));
  const size_t charged = dataset.metadata_bytes();
  EXPECT_NEAR(charged, 2 * dataset.uncounted_bytes() - (1 << 20), 100'000);
  dataset.loaded({.dataset = 1});
  EXPECT_EQ(dataset.metadata_bytes(), charged);
  set_cells("short");
  EXPECT_EQ(dataset.metadata_bytes(), dataset.uncounted_bytes());
}

TEST_F(SiteStoreTest, TheSweepKeepsUpWithWritesEvenIfItsSlicesHaveNoTime) {
  constexpr int kPerRound = 1000;
  dataset.loaded({.dataset = 1});
  for (sites::Round round = 1; round <= 100; ++round) {
    settle(round);
    add_metadata(kPerRound, dataset.state().round);
    if (dataset.wants_sweep()) dataset.sweep(clock.now());
    ASSERT_LT(dataset.metadata_keys(), 40 * kPerRound);
  }
}

TEST_F(SiteStoreTest, TheSweepRestsWhileRoundsAreStalledButDoesNotMissTheLastRound) {
  dataset.loaded({.dataset = 1});
  settle(10);
  add_metadata(10, 11);
  EXPECT_FALSE(dataset.sweep(Instant::max()));
  clock.advance(PacedSweep::kLongestPause);
  EXPECT_FALSE(dataset.wants_sweep());
  EXPECT_EQ(dataset.metadata_keys(), 10);
  settle(11);
  EXPECT_TRUE(dataset.wants_sweep());
  dataset.sweep(Instant::max());
  EXPECT_EQ(dataset.metadata_keys(), 0);
}

TEST_F(SiteStoreTest, ExpiredKeysStayWhileThereIsASiteStateButNoMachine) {
  run("SET k v PX 10");
  dataset.loaded({.dataset = 1});
  expire_actively();
  EXPECT_FALSE(store.has_expired_keys(dataset.now()));
  clock.advance(Seconds(1));
  expire_actively();
  EXPECT_TRUE(store.has_expired_keys(dataset.now()));
  dataset.state().settled_time = sites::to_hybrid(dataset.now());
  expire_actively();
  EXPECT_EQ(store.key_count(), 1);
  dataset.drop();
  expire_actively();
  EXPECT_EQ(store.key_count(), 0);
}

}  // namespace
}  // namespace holdfast::node
