// MEMORY ANALYZE, one step at a time, while the dataset and the callers change.
#include "node/engine/memory_analyses.h"
#include "tests/unit/node/commands/node_fixture.h"

namespace holdfast::node {
namespace {

class MemoryAnalysis : public testing::NodeTest {
 protected:
  void fill(std::string_view prefix, int first, int end) {
    for (int i = first; i < end; ++i) run(fmt::format("SET {}:{} value", prefix, i));
  }
  std::string start(server::Session& caller) { return std::string(split(run(caller, "MEMORY ANALYZE 0"), '|').at(2)); }
  std::string start() { return start(client); }
  bool step() { return node.memory_analyses().slice(clock.now()); }
  void step_until_it_has(const std::string& cursor, uint64_t keys) {
    while (node.memory_analyses().poll(std::stoull(cursor))->analysis->keys() < keys) step();
  }
  std::string report(server::Session& caller, const std::string& cursor) {
    while (step()) {
    }
    return run(caller, "MEMORY ANALYZE " + cursor);
  }
  std::string report(const std::string& cursor) { return report(client, cursor); }
  // Returns the number of keys in the first row with this prefix, or 0.
  static int keys_of(const std::string& report, std::string_view prefix) {
    const size_t row = report.find(fmt::format("|prefix|${}|{}|", prefix.size(), prefix));
    return row == std::string::npos ? 0 : std::stoi(report.substr(report.find("|keys|:", row) + 7));
  }
};

TEST_F(MemoryAnalysis, AStepReadsAFewKeysAndChangesNothing) {
  fill("session", 0, 2000);
  effects();
  const std::string cursor = start();
  step();
  const uint64_t read = node.memory_analyses().poll(std::stoull(cursor))->analysis->keys();
  EXPECT_TRUE(read > 0 && read < 100) << read;
  EXPECT_TRUE(run("MEMORY ANALYZE " + cursor).ends_with("|expected_keys|:2000|"));
  EXPECT_EQ(keys_of(report(cursor), "session:*"), 2000);
  EXPECT_FALSE(node.memory_analyses().any());
  EXPECT_TRUE(run("MEMORY ANALYZE " + cursor).starts_with("-TRYAGAIN No analysis"));
  EXPECT_EQ(run("MEMORY ANALYZE x"), "-ERR invalid cursor|");
  EXPECT_EQ(effects(), Lines());
  EXPECT_EQ(node.keys().stats().hits, 0U);
}

TEST_F(MemoryAnalysis, CountsEachKeyOnceWhileTheTableGrowsAndShrinks) {
  fill("stays", 0, 1000);
  const std::string cursor = start();
  for (int round = 0; step(); ++round) {
    if (round >= 16) continue;
    if (round % 2 == 0) fill("passes", 0, 1500);
    for (int i = 0; round % 2 == 1 && i < 1500; ++i) run(fmt::format("DEL passes:{}", i));
  }
  EXPECT_EQ(keys_of(report(cursor), "stays:*"), 1000);
}

TEST_F(MemoryAnalysis, StartsAgainAfterAFlushOrASwap) {
  for (const char* change : {"FLUSHALL", "FLUSHDB ASYNC", "SWAPDB 0 1"}) {
    run("FLUSHALL");
    fill("old", 0, 1000);
    const std::string cursor = start();
    step_until_it_has(cursor, 500);
    run(change);
    fill("new", 0, 700);
    const std::string text = report(cursor);
    EXPECT_EQ(keys_of(text, "old:*"), change[0] == 'S' ? 1000 : 0) << change;
    EXPECT_EQ(keys_of(text, "new:*"), 700) << change;
    EXPECT_TRUE(text.contains("|disturbed|:0|"));
  }
}

TEST_F(MemoryAnalysis, EndsAlthoughADatabaseIsFlushedAgainAndAgain) {
  fill("old", 0, 200);
  const std::string cursor = start();
  for (int round = 0; round <= MemoryAnalyses::kMaxRestarts; ++round) {
    step_until_it_has(cursor, 1);
    run("FLUSHDB");
    fill("old", 0, 200);
  }
  EXPECT_TRUE(report(cursor).contains("|disturbed|:1|"));
}

TEST_F(MemoryAnalysis, FollowsADatasetThatAFullSyncHasLoadedAside) {
  fill("old", 0, 1000);
  const std::string cursor = start();
  step_until_it_has(cursor, 500);
  Keyspace loaded(16, random);
  for (int i = 0; i < 300; ++i)
    ASSERT_TRUE(loaded.insert(0, fmt::format("new:{}", i), Value::borrowed_string("v"), {}));
  node.keys().flush(-1);
  node.keys().exchange(loaded);
  const std::string text = report(cursor);
  EXPECT_EQ(keys_of(text, "old:*"), 0);
  EXPECT_EQ(keys_of(text, "new:*"), 300);
}

TEST_F(MemoryAnalysis, EndsWhenTheNodeLoadsOrTheCallerIsGone) {
  fill("session", 0, 1000);
  start();
  node.set_loading(LoadingState{});
  EXPECT_FALSE(step());
  EXPECT_FALSE(node.memory_analyses().any());
  node.set_loading(std::nullopt);

  const std::string gone = start(), polled = start();
  for (int i = 0; i < 2; ++i) {
    clock.advance(MemoryAnalyses::kPatience - Seconds(1));
    run("MEMORY ANALYZE " + polled);
    step();
  }
  EXPECT_TRUE(report(gone).starts_with("-TRYAGAIN"));
  EXPECT_EQ(keys_of(report(polled), "session:*"), 1000);
}

TEST_F(MemoryAnalysis, SeveralCallersEachGetAReport) {
  fill("session", 0, 1000);
  std::vector<std::string> cursors;
  while (cursors.size() < MemoryAnalyses::kMaxRunning) {
    cursors.push_back(start(connect()));
    step();
  }
  EXPECT_TRUE(run("MEMORY ANALYZE 0").starts_with("-TRYAGAIN 4 analyses"));
  for (const std::string& cursor : cursors) EXPECT_EQ(keys_of(report(cursor), "session:*"), 1000);
}

TEST_F(MemoryAnalysis, ShowsOnlyWhatScanWouldShow) {
  fill("secret", 0, 10);
  run("SELECT 1");
  fill("own", 0, 10);
  server::Session& app = connect();
  run("ACL SETUSER app on nopass +@read +select db=1");
  run(app, "AUTH app x");
  run(app, "SELECT 1");
  const std::string text = report(app, start(app));
  EXPECT_EQ(keys_of(text, "own:*"), 10);
  EXPECT_FALSE(text.contains("secret"));
  EXPECT_EQ(report(app, start()), "-NOPERM No permissions to access database|");

  run("ACL SETUSER app +@all -scan");
  EXPECT_EQ(run(app, "MEMORY ANALYZE 0"), "-NOPERM this user has no permissions to run the 'scan' command|");
}

}  // namespace
}  // namespace holdfast::node
