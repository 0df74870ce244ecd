#include "node/strict/voter_state_file.h"

#include <gtest/gtest.h>

#include "tests/support/faulty_file_system.h"

namespace holdfast::node {
namespace {

const RunId kCopyId = *RunId::parse(std::string(RunId::kLength, '1'));

class VoterStateFileTest : public testing::Test {
 protected:
  std::optional<EpochPromise::Kept> found(std::optional<int64_t> offset) {
    return VoterStateFile(files, config).take_over(offset);
  }
  test::FaultyFileSystem files;
  ReplicationConfig config;
  VoterStateFile keeper{files, config};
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
  ASSERT_TRUE(keeper.marked(promise, 500));
  ASSERT_TRUE(keeper.keep(promise));
  EXPECT_FALSE(found(std::nullopt));
}

// Else the next process would not know what this one has promised.
TEST_F(VoterStateFileTest, APromiseThatWasNotWrittenIsWrittenWhenItIsGivenAgain) {
  ASSERT_TRUE(keeper.marked(promise, 500));
  ASSERT_TRUE(keeper.keep(promise));
  promise.promised = 8;
  for (const bool marks : {false, true}) {
    files.set_capacity(0);
    if (marks) promise.marked = 8;
    EXPECT_FALSE(marks ? keeper.marked(promise, 600) : keeper.save(promise));
    EXPECT_FALSE(marks ? keeper.marked(promise, 700) : keeper.save(promise));
    files.set_capacity(1'000'000);
    ASSERT_TRUE(marks ? keeper.marked(promise, 800) : keeper.save(promise));
    EXPECT_EQ(VoterStateFile(files, config).take_over(800), promise);
  }
  EXPECT_EQ(found(799)->marked, 7u) << "the marker came later";
}

TEST_F(VoterStateFileTest, NothingIsLeftOfACopyThatIsForgotten) {
  ASSERT_TRUE(keeper.marked(promise, 500));
  ASSERT_TRUE(keeper.keep(promise));
  EXPECT_TRUE(keeper.forget());
  promise.promised = 9;
  ASSERT_TRUE(keeper.save(promise));
  EXPECT_FALSE(found(500));
}

}  // namespace
}  // namespace holdfast::node
