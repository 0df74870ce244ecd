#include "node/sites/key_editor.h"

#include <gtest/gtest.h>

#include "node/sites/metadata_sweep.h"
#include "tests/unit/node/sites/test_site.h"

namespace holdfast::node::sites {
namespace {

constexpr Cell kX{CellType::hash, "x"}, kY{CellType::hash, "y"};

class SiteMerging : public ::testing::Test {
 protected:
  // Exchanges all changes, and returns the values on which the sites agree.
  std::string merged() {
    while (!early.outbox.empty() || !late.outbox.empty()) {
      early.send_to(late);
      late.send_to(early);
    }
    EXPECT_TRUE(early.store.values == late.store.values);
    return early.values();
  }
  void fill_hash(int fields) {
    for (int i = 0; i < fields; ++i) early.set({CellType::hash, std::to_string(i)}, "value");
  }
  uint64_t take_visits() {
    return std::exchange(early.store.cells_visited, 0) + std::exchange(late.store.cells_visited, 0);
  }

  TestSite early{1}, late{1000};  // Their clocks differ by a second.
};

TEST_F(SiteMerging, TheLaterWriteWinsUnlessTheOtherHasSeenIt) {
  late.set(kStringCell, "late");
  early.set(kStringCell, "early");
  EXPECT_EQ(merged(), "late");
  early.set(kStringCell, "seen");
  EXPECT_EQ(merged(), "seen");
}

TEST_F(SiteMerging, APutCancelsOnlyTheIncrementsThatItHasSeen) {
  early.add(kX, {1});
  late.add(kX, {2});
  EXPECT_EQ(merged(), "3");
  early.add(kX, {4});
  late.set(kX, "100");
  EXPECT_EQ(merged(), "104");
}

TEST_F(SiteMerging, ARemovalTakesOnlyWhatItsSiteHadSeen) {
  early.set(kX, "seen");
  merged();
  early.set(kY, "unseen");
  late.edit().clear();
  late.store.open(kKey).remove_key();
  EXPECT_EQ(merged(), "unseen");
  early.set(kY, "again");
  late.remove(kY);
  EXPECT_EQ(merged(), "again");
}

TEST_F(SiteMerging, TheDeletionOfAStringAlsoRemovesEarlierOnesThatHaveNotArrived) {
  early.set(kStringCell, "stale");
  late.edit().clear();
  EXPECT_EQ(merged(), "");
}

TEST_F(SiteMerging, AConcurrentWriteCancelsAnEviction) {
  early.set(kX, "x");
  early.add(kY, {5});
  merged();
  late.edit().evict();
  late.store.open(kKey).remove_key();
  early.add(kY, {1});
  EXPECT_EQ(merged(), "x6");
  late.edit().evict();
  late.store.open(kKey).remove_key();
  EXPECT_EQ(merged(), "");
}

TEST_F(SiteMerging, AStoredDeletionOfMergeVersion1RemovesWhatIsEarlierByTheClock) {
  early.set(kX, "unseen");
  std::string header;
  put_header(header, {.clear = Clear{late.state.clock.issue(late.wall), 0, late.state.round}});
  late.store.open(kKey).set_header(header);
  late.outbox.restart();
  early.wall += Seconds(2);
  early.set(kY, "later");
  EXPECT_EQ(merged(), "later");
}

TEST_F(SiteMerging, AStoredRemovalOfMergeVersion1ReplacesAnEarlierPutThatItHasNotSeen) {
  early.set(kY, "kept");
  merged();
  early.set(kX, "unseen");
  const Stamp stamp{late.state.clock.issue(late.wall), late.context.writer, late.state.round};
  std::string metadata;
  put_metadata(metadata, {.put = Put{stamp}, .floor = stamp});
  late.store.open(kKey).set_cell_metadata(kX, metadata);
  late.outbox.restart();
  EXPECT_EQ(merged(), "kept");
  early.set(kX, "again ");
  EXPECT_EQ(merged(), "again kept");
}

TEST_F(SiteMerging, ListsKeepAllPushesAroundTheirFoundingElements) {
  for (TestSite* site : {&early, &late}) site->store.open(kKey).set_value({CellType::list, founding_position(0)}, "c");
  late.push(ListEnd::head, "a");
  late.push(ListEnd::tail, "e");
  early.push(ListEnd::head, "b");
  early.push(ListEnd::tail, "d");
  EXPECT_EQ(merged(), "abcde");
}

TEST_F(SiteMerging, TheLosingTypeDoesNotReturn) {
  early.set(kX, "field");
  late.set({CellType::json}, "{}");
  EXPECT_EQ(merged(), "field");
  early.remove(kX);
  EXPECT_EQ(merged(), "");
}

TEST_F(SiteMerging, MergingAgainChangesNothing) {
  early.set(kX, "1");
  early.add(kY, {0, 0.5});
  const std::string keys = early.take();
  late.merge(keys);
  late.record.finish(late.state);
  late.store.changed.clear();
  late.merge(keys);
  EXPECT_TRUE(late.record.empty() && late.store.changed.empty());
}

TEST_F(SiteMerging, ANewStringWithAnExpiryHasAShortHeader) {
  {
    KeyEditor editor = early.edit();
    editor.create(CellType::string);
    editor.put(kStringCell);
    editor.set_expiry(early.wall + Seconds(60));
  }
  EXPECT_EQ(early.store.metadata_bytes(), 31);
  EXPECT_FALSE(early.store.open(kKey).has_cell_metadata());
}

TEST_F(SiteMerging, AWriteToALargeKeyTouchesOnlyItsCell) {
  fill_hash(10'000);
  merged();
  take_visits();
  early.record.finish(early.state);
  early.set(kX, "new");
  EXPECT_LT(early.record.finish(early.state).size(), 100);
  merged();
  EXPECT_LE(take_visits(), 4);
}

TEST_F(SiteMerging, AQueueThatKeepsRunningEmptyCostsTheSameForEachJob) {
  for (int job = 0; job < 1000; ++job) {
    early.remove({CellType::list, early.push(ListEnd::tail, "job")});
    merged();
    ASSERT_LE(take_visits(), 10);
  }
}

TEST_F(SiteMerging, ADeletionDoesNotVisitTheIncrementsThatEarlierOnesHaveCancelled) {
  for (int field = 0; field < 1000; ++field) {
    early.add({CellType::hash, std::to_string(field)}, {1});
    ASSERT_EQ(merged(), "1");
    early.edit().clear();
    early.store.open(kKey).remove_key();
    ASSERT_EQ(merged(), "");
    ASSERT_LE(take_visits(), field < 100 ? 1000 : 20);
  }
  late.add({CellType::hash, "0"}, {5});
  early.edit().clear();
  EXPECT_EQ(merged(), "5");
  early.edit().clear();
  early.store.open(kKey).remove_key();
  EXPECT_EQ(merged(), "");
}

TEST_F(SiteMerging, ManyChangedCellsAreDividedIntoPackets) {
  early.set(kX, "");
  merged();
  fill_hash(1000);
  while (!early.outbox.empty()) {
    const std::string keys = early.take(1000);
    EXPECT_LT(keys.size(), 1050);
    late.merge(keys);
  }
  EXPECT_EQ(merged().size(), 5000);
}

TEST_F(SiteMerging, TheSweepFreesOnlySettledMetadataInSmallSteps) {
  fill_hash(1000);
  const size_t bytes = early.store.metadata_bytes();
  take_visits();
  MetadataSweep sweep;
  while (sweep.step(early.store, TestSite::kFirstRound - 1)) ASSERT_LE(take_visits(), 3);
  EXPECT_EQ(early.store.metadata_bytes(), bytes);
  while (sweep.step(early.store, TestSite::kFirstRound)) ASSERT_LE(take_visits(), 3);
  EXPECT_EQ(early.store.metadata_bytes(), 0);
  EXPECT_EQ(early.values().size(), 5000);
}

}  // namespace
}  // namespace holdfast::node::sites
