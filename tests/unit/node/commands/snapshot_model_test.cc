// Snapshots against the data set they were taken of: random commands run while a cut is worked off in random slices, and
// what its records say must load as the data set of the instant at which it began, by DEBUG DIGEST.
//
// HOLDFAST_SNAPSHOT_ROUNDS (60) and HOLDFAST_SNAPSHOT_SEED (1) choose how much of it; a failure names its seed.
#include <gtest/gtest.h>

#include <cstdlib>

#include "common/resp/request_parser.h"
#include "node/commands/server/digest.h"
#include "node/formats/rdb/rdb_reader.h"
#include "node/keyspace/compression_cycle.h"
#include "node/snapshot/snapshot_cut.h"
#include "node/snapshot/snapshot_replay.h"
#include "tests/unit/node/commands/node_fixture.h"
#include "tests/unit/node/commands/workload.h"
#include "tests/unit/node/keyspace/test_movers.h"

namespace holdfast::node {
namespace {

using testing::NodeTest;
using testing::Workload;

uint64_t from_environment(const char* name, uint64_t otherwise) {
  const char* text = std::getenv(name);
  return text == nullptr ? otherwise : std::strtoull(text, nullptr, 10);
}

class FreeNow final : public Reclaimer {
 public:
  void reclaim(Garbage garbage, size_t) override { const Garbage gone = std::move(garbage); }
  uint64_t pending_objects() const override { return 0; }
  uint64_t pending_bytes() const override { return 0; }
  uint64_t freed_objects() const override { return 0; }
  void reset_freed_objects() override {}
};

// Time passes by being looked at.
class StepClock final : public Clock {
 public:
  Instant now() const override { return now_ += Micros(1); }
  WallTime wall_now() const override { return from_unix_ms(1'700'000'000'000); }

 private:
  mutable Instant now_{};
};

class SnapshotModel : public NodeTest {
 protected:
  SnapshotModel() {
    node.keys().set_reclaimer(&reclaimer_);
    compression_.set_enabled(true);
  }
  ~SnapshotModel() override { node.keys().set_reclaimer(nullptr); }

  // Nobody asks here what the fixture has written down: 8 GB in 10,000 rounds.
  void forget_effects() {
    (void)effects();
    (void)replication.stream.take();
  }

  void change(Workload& workload) {
    run(random_.below(25) == 0 ? workload.upheaval() : workload.command());
    if (random_.below(10) == 0) {
      clock.advance(Millis(random_.below(20)));
      expire_actively();
    }
    if (random_.below(60) == 0) flush_elsewhere(workload);
    if (random_.below(40) == 0) change_and_undo(workload);
    if (random_.below(10) == 0) compress_some();
    if (random_.below(40) == 0) {
      const Entry* entry = node.keys().random_key(0, random_);
      if (entry != nullptr) node.keys().evict(0, std::string(entry->key()), Keyspace::Free::lazily);
    }
  }

  void change_and_undo(Workload& workload) {
    run("MULTI");
    for (uint64_t i = random_.below(8); i > 0; --i)
      run(random_.below(25) == 0 ? workload.upheaval() : workload.command());
    run(Workload::kFindsNoMemory);
    EXPECT_TRUE(run("EXEC").starts_with("-EXECABORT Transaction discarded because of: OOM"));
  }

  void compress_some() {
    compression_time_.advance(CompressionCycle::kMinRest);
    if (compression_.take_training()) compression_.trained(nullptr);
    if (!compression_.tick(compression_time_.now())) return;
    for (uint64_t i = random_.below(100); i > 0 && compression_.slice(compression_time_, compression_time_.now());) --i;
  }

  // A value that is being written may move, and go with a database that has no cut.
  void flush_elsewhere(Workload& workload) {
    run("SELECT 0");
    for (int i = 0; i < 3; ++i) run(workload.fill("MOVE %a 5"));
    run("SELECT 5");
    run(random_.below(2) == 0 ? "FLUSHDB" : "FLUSHDB ASYNC");
    run("SELECT 0");
  }

  // Many strings, some of them long.
  void fill(const Workload& workload) {
    for (uint64_t i = 0; i < workload.strings() / 2; ++i) {
      run(fmt::format("SET s{} {}", i, random_.below(100) == 0 ? std::string(70'000, 'z') : std::to_string(i)));
    }
  }

  // The file that a cut of now gives, with commands in between; `abandon`: it is given up in the middle.
  std::string snapshot(Workload& workload, SnapshotRequest::Format format, bool abandon) {
    SnapshotRequest request;
    request.format = format;
    request.encoding.compression = random_.below(2) == 0;
    request.header.version = rdb_version_for(node.keys(), request.header.dialect);
    std::vector<SnapshotWriter::DatabaseSize> sizes;
    for (int db = 0; db < node.keys().database_count(); ++db) {
      sizes.push_back({db, node.keys().key_count(db), node.keys().expire_count(db)});
    }
    StringSink sink;
    const SnapshotReplay::Progress progress;
    const auto replay = SnapshotReplay::make(sink, request, sizes, progress);
    replay->begin();
    SnapshotCut cut(node.keys(),
                    format == SnapshotRequest::Format::rdb ? SnapshotFormat::rdb() : SnapshotFormat::commands());
    const uint64_t patience = random_.below(30);  // commands between two slices
    for (bool all = false; !all;) {
      for (uint64_t i = random_.below(patience + 1); i > 0; --i) change(workload);
      for (uint64_t i = cut.refers_to_values() ? 0 : compaction_dice_.below(4); i > 0; --i)
        node.keys().compact(mover_, compacted_);
      all = cut.step(time_, time_.now() + Micros(random_.below(30)), 1 + random_.below(3));
      while (cut.out().full_chunks() > 0 || (all && !cut.out().empty())) {
        Chunk chunk = cut.out().take();
        EXPECT_TRUE(replay->replay(chunk.text()));
        cut.out().give_back(std::move(chunk));
      }
      if (abandon && random_.below(8) == 0) return {};
    }
    EXPECT_TRUE(replay->finish());
    return sink.text();
  }

  FreeNow reclaimer_;
  SeededRandom compaction_dice_{1};
  testing::DiceMover mover_{compaction_dice_, 50};
  CompactionCount compacted_;
  StepClock time_;
  ManualClock compression_time_;
  CompressionCycle compression_{node.keys(), node.compression(), [] { return false; }};
  SeededRandom random_{1};
};

std::string loaded_digest(const std::string& file) {
  SeededRandom random(1);
  Keyspace keys(16, random);
  keys.begin(from_unix_ms(0), ExpiryMode::ignore);
  StringSource source(file);
  const auto loaded = load_rdb(source, keys, {});
  return loaded ? to_hex(data_set_digest(keys)) : loaded.error().text;
}

// The other node, which replays a file of commands.
class Follower : public NodeTest {
 public:
  void TestBody() override {}
  std::string digest_after(std::string_view commands, WallTime now) {
    clock.set_wall(now);
    resp::RequestParser parser;
    while (!commands.empty()) {
      if (parser.parse(commands, {}) != resp::RequestParser::Status::request) return "damaged";
      (void)node.handle(client, parser.args());
      const std::string reply = std::exchange(client.reply().buffer(), {});
      if (reply.starts_with("-")) return reply;
      commands.remove_prefix(parser.consumed());
    }
    return to_hex(data_set_digest(node.keys()));
  }
};

TEST_F(SnapshotModel, LoadsAsTheDataSetOfItsBeginning) {
  const uint64_t rounds = from_environment("HOLDFAST_SNAPSHOT_ROUNDS", 60);
  const uint64_t first = from_environment("HOLDFAST_SNAPSHOT_SEED", 1);
  for (uint64_t seed = first; seed < first + rounds; ++seed) {
    SCOPED_TRACE(fmt::format("HOLDFAST_SNAPSHOT_SEED={}", seed));
    random_ = SeededRandom(seed);
    Workload workload(random_);
    if (random_.below(3) == 0) fill(workload);
    for (uint64_t i = random_.below(400); i > 0; --i) change(workload);
    for (int broken = static_cast<int>(random_.below(3)); broken > 0; --broken) {
      snapshot(workload, SnapshotRequest::Format::rdb, true);
    }
    node.keys().begin(clock.wall_now(), ExpiryMode::remove);
    const std::string digest = to_hex(data_set_digest(node.keys()));
    const std::string file = snapshot(workload, SnapshotRequest::Format::rdb, false);
    ASSERT_EQ(loaded_digest(file), digest);
    forget_effects();
  }
}

TEST_F(SnapshotModel, ReplaysAsTheDataSetOfItsBeginning) {
  const uint64_t rounds = from_environment("HOLDFAST_SNAPSHOT_ROUNDS", 60) / 4;
  const uint64_t first = from_environment("HOLDFAST_SNAPSHOT_SEED", 1);
  for (uint64_t seed = first; seed < first + rounds; ++seed) {
    SCOPED_TRACE(fmt::format("HOLDFAST_SNAPSHOT_SEED={}", seed));
    random_ = SeededRandom(seed);
    Workload workload(random_);
    for (uint64_t i = random_.below(400); i > 0; --i) change(workload);
    node.keys().begin(clock.wall_now(), ExpiryMode::remove);
    for (int db = 0; db < 3; ++db) {  // what is over would not be replayed
      for (size_t left = node.keys().segment_count(db); left > 0;) node.keys().expire_some(db, left);
    }
    while (node.keys().expire_elements_some(64)) {
    }
    const WallTime earlier = clock.wall_now() - Millis(1000);  // a key that expires just now is still there
    const std::string digest = to_hex(data_set_digest(node.keys()));
    const std::string file = snapshot(workload, SnapshotRequest::Format::commands, false);
    Follower follower;
    ASSERT_EQ(follower.digest_after(file, earlier), digest);
    forget_effects();
  }
}

// Eviction leaves out what a snapshot holds: known too late, more and more keys would go.
TEST_F(NodeTest, ASnapshotTellsAtOnceWhatItHolds) {
  std::string fields;
  for (int i = 0; i < 3000; ++i) fields += fmt::format(" field:{} {}", i, std::string(100, 'x'));
  run("HSET deleted" + fields);
  const uint64_t each = node.keys().memory_bytes(0);
  run("HSET changed" + fields);
  const SnapshotCut cut(node.keys(), SnapshotFormat::rdb());
  run("DEL deleted");
  EXPECT_GT(cut.held_bytes(), each * 9 / 10);
  run("HSET changed" + fields);
  EXPECT_GT(cut.held_bytes(), each * 3 / 2);
}

TEST_F(NodeTest, ASnapshotTellsOfListsThatItSharesWhenTheyGo) {
  std::string elements;
  for (int i = 0; i < 10'000; ++i) elements += fmt::format(" {}", std::string(100, 'x'));
  for (const char* key : {"a", "b", "c"}) run(fmt::format("RPUSH {}{}", key, elements));
  const uint64_t bytes = node.keys().memory_bytes(0);
  SnapshotCut cut(node.keys(), SnapshotFormat::rdb());
  EXPECT_FALSE(cut.step(StepClock(), Instant::max(), 1));
  run("DEL a b c");
  EXPECT_GT(cut.held_bytes(), bytes * 9 / 10);
}

// Lists and streams share their blocks with the snapshot until they change or drop them.
TEST_F(NodeTest, ASnapshotTellsAtOnceWhatListsAndStreamsLeaveToIt) {
  constexpr int kElements = 3000;
  const std::string value(1000, 'x');
  constexpr size_t kEach = kElements * 1000;
  int last = 0;
  const auto pass_through = [&] {
    for (int i = 0; i < kElements; ++i) {
      run("RPUSH queue " + value);
      run(fmt::format("XADD stream MAXLEN ~ {} {}-0 field {}", kElements, ++last, value));
    }
    run(fmt::format("LTRIM queue -{} -1", kElements));
  };
  pass_through();
  for (int i = 0; i < kElements; ++i) run("RPUSH deleted " + value);
  SnapshotCut cut(node.keys(), SnapshotFormat::rdb());
  run("LSET queue 0 y");
  run("LSET deleted 0 y");
  EXPECT_LT(cut.held_bytes(), kEach / 10);
  pass_through();
  const size_t held = cut.held_bytes();
  EXPECT_GT(held, kEach * 19 / 10);
  EXPECT_LT(held, kEach * 24 / 10);
  pass_through();  // what was added since then is not shared
  EXPECT_LT(cut.held_bytes(), held + kEach / 10);
  run("DEL deleted");
  EXPECT_GT(cut.held_bytes(), held + kEach * 9 / 10);

  const StepClock clock;
  while (!cut.step(clock, clock.now() + Seconds(1), SIZE_MAX)) continue;
  EXPECT_EQ(cut.held_bytes(), cut.out().memory_bytes());
}

}  // namespace
}  // namespace holdfast::node
