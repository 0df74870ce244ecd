#include "node/io/persistence/foreign_rdb.h"

#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>

#include "common/base/random.h"
#include "node/snapshot/snapshot.h"

namespace holdfast::node {
namespace {

class ForeignRdbTest : public ::testing::Test {
 protected:
  ForeignRdbTest() {
    const std::string made = ::mkdtemp(directory_.data());
    rdb_ = made + "/dump.rdb";
    aof_ = made + "/1.incr.aof";
  }
  ~ForeignRdbTest() override { std::filesystem::remove_all(directory_); }

  // Sets the modification time explicitly, because files written in quick succession may get the same one.
  static void make_newest(const std::string& path) {
    std::filesystem::last_write_time(path, std::filesystem::last_write_time(path) + std::chrono::hours(1));
  }
  // Saves the empty dataset, with a header that says it was created this long after the last write to the AOF.
  void save_rdb_after_aof(std::chrono::minutes later) {
    ASSERT_TRUE(atomic_replace(files_, aof_, ""));
    SnapshotRequest request;
    request.path = rdb_;
    request.header.created = SystemClock().wall_now() + later;
    ASSERT_TRUE(write_snapshot(files_, keys_, request));
    make_newest(rdb_);
  }
  bool check() { return foreign_.check_beside_aof(files_, rdb_, {aof_}, keys_); }

  std::string directory_ = "/tmp/holdfast-foreign-XXXXXX";
  std::string rdb_, aof_;
  PosixFileSystem files_;
  SeededRandom random_{1};
  Keyspace keys_{1, random_, false};
  ForeignRdb foreign_;
};

TEST_F(ForeignRdbTest, AFileThatReplacesTheRememberedOneIsForeign) {
  ASSERT_TRUE(atomic_replace(files_, rdb_, "ours"));
  foreign_.remember(rdb_);
  EXPECT_FALSE(foreign_.is_at(rdb_));
  ASSERT_TRUE(atomic_replace(files_, rdb_, "a backup"));
  EXPECT_TRUE(foreign_.is_at(rdb_));
  foreign_.clear(rdb_);
  EXPECT_FALSE(foreign_.is_at(rdb_));
  ASSERT_TRUE(files_.remove(rdb_));
  EXPECT_FALSE(foreign_.is_at(rdb_)) << "a missing file needs no protection";
}

TEST_F(ForeignRdbTest, AnExpectedReplacementIsNotForeign) {
  foreign_.remember(rdb_);
  foreign_.forget();
  ASSERT_TRUE(atomic_replace(files_, rdb_, "the payload of a full sync"));
  EXPECT_FALSE(foreign_.is_at(rdb_));
}

TEST_F(ForeignRdbTest, AnOldBackupPutBesideTheAofStaysForeignUntilItIsCleared) {
  save_rdb_after_aof(std::chrono::minutes(-30));
  EXPECT_TRUE(check());
  foreign_.remember(rdb_);
  EXPECT_TRUE(foreign_.is_at(rdb_));
  foreign_.clear(rdb_);
  EXPECT_FALSE(foreign_.beside_aof());
  EXPECT_FALSE(foreign_.is_at(rdb_));
}

TEST_F(ForeignRdbTest, ASaveOfTheSameDataAfterTheLastWriteIsNotForeign) {
  save_rdb_after_aof(std::chrono::minutes(30));
  EXPECT_FALSE(check());
}

TEST_F(ForeignRdbTest, AFileThatIsOlderThanTheAofIsNotForeign) {
  ASSERT_TRUE(atomic_replace(files_, rdb_, "unreadable"));
  ASSERT_TRUE(atomic_replace(files_, aof_, ""));
  make_newest(aof_);
  EXPECT_FALSE(check());
}

}  // namespace
}  // namespace holdfast::node
