#include "node/strict/voter_state_file.h"

#include <gtest/gtest.h>

#include "tests/support/faulty_file_system.h"
#include "tests/support/memory_state_store.h"

namespace holdfast::node {
namespace {

const RunId kCopyId = *RunId::parse(std::string(RunId::kLength, '1'));

class VoterStateFileTest : public testing::Test {
 protected:
  // Starts another process on the same files.
  std::optional<EpochPromise::Kept> found(const Result<int64_t>& offset) {
    MemberFile next(store, config);
    next.load();
    return VoterStateFile(next, files, config).take_over(offset).value_or(std::nullopt);
  }
  void keep_at(int64_t marker) {
    ASSERT_TRUE(keeper.marked(promise, marker));
    ASSERT_TRUE(keeper.keep(promise));
  }

  test::FaultyFileSystem files;
  test::MemoryStateStore store;
  ReplicationConfig config;
  MemberFile member_file{store, config};
  VoterStateFile keeper{member_file, files, config};
  EpochPromise::Kept promise{kCopyId, 7, {}, 0, 7};
};

TEST_F(VoterStateFileTest, TheNextProcessIsTheSameCopyIfItsDataIs) {
  EXPECT_FALSE(keeper.keep(promise)) << "nobody could tell which epochs the data has";
  ASSERT_TRUE(keeper.marked(promise, 500));
  EXPECT_FALSE(found(500)) << "it is not kept so far";
  ASSERT_TRUE(keeper.keep(promise));
  promise.promised = 8;
  ASSERT_TRUE(keeper.save(promise));
  EXPECT_EQ(found(500), promise);
  EXPECT_FALSE(found(499));
  EXPECT_FALSE(found(500)) << "another copy has begun";
}

TEST_F(VoterStateFileTest, DataAtAnUnknownPlaceIsANewCopy) {
  keep_at(500);
  EXPECT_FALSE(found(fail("unknown")));
}

TEST_F(VoterStateFileTest, DataThatEndsBeforeTheSyncedOffsetIsANewVoter) {
  keep_at(500);
  keeper.synced(900);
  ASSERT_TRUE(keeper.save(promise));
  EXPECT_EQ(found(900), promise);
  EXPECT_FALSE(found(899));
}

// Else the next process would not know what this one has promised.
TEST_F(VoterStateFileTest, APromiseThatWasNotWrittenIsWrittenWhenItIsGivenAgain) {
  keep_at(500);
  promise.promised = 8;
  for (const bool marks : {false, true}) {
    store.full = true;
    if (marks) promise.marked = 8;
    EXPECT_FALSE(marks ? keeper.marked(promise, 600) : keeper.save(promise));
    EXPECT_FALSE(marks ? keeper.marked(promise, 700) : keeper.save(promise));
    store.full = false;
    ASSERT_TRUE(marks ? keeper.marked(promise, 800) : keeper.save(promise));
    EXPECT_EQ(found(800), promise);
  }
  EXPECT_EQ(found(799)->marked, 7u) << "the marker came later";
  EXPECT_EQ(found(900)->marked, 7u) << "that marker never reached the disk, so this is other data";
}

TEST_F(VoterStateFileTest, NothingIsLeftOfACopyThatIsForgottenEvenOnAFullDisk) {
  for (const bool full : {false, true}) {
    keep_at(500);
    store.full = full;
    EXPECT_TRUE(keeper.forget());
    ++promise.promised;
    ASSERT_TRUE(keeper.save(promise));
    EXPECT_FALSE(found(500));
  }
}

// Version 0.3.0 wrote this text.
constexpr std::string_view kOldVoterFile =
    "holdfast-copy-1 fd6200fb0ad839e7a39a75935b205422b19c6362 2 aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa 2 1:1 2:211\n";

TEST_F(VoterStateFileTest, TheFileOfAnEarlierVersionIsImportedAndOverrulesTheSection) {
  keep_at(10);
  const std::string path = join_path(config.directory, "strict-6379.copy");
  files.put(path, std::string(kOldVoterFile));
  const auto old = parse_kept_copy(kOldVoterFile);
  ASSERT_TRUE(old);
  store.full = true;
  EXPECT_EQ(found(5000), old->promise);
  EXPECT_TRUE(files.exists(path)) << "it is the only place that has the promises";
  store.full = false;
  EXPECT_EQ(found(5000), old->promise);
  EXPECT_FALSE(files.exists(path));
  EXPECT_EQ(found(5000), old->promise);
}

}  // namespace
}  // namespace holdfast::node
