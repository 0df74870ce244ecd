// nodes.conf with its lock, on a real disk and on one that fails.
#include "node/io/cluster/cluster_file.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/file.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>

#include "common/net/socket.h"
#include "tests/support/faulty_file_system.h"

namespace holdfast::node {
namespace {

class ClusterFileTest : public ::testing::Test {
 protected:
  ClusterFileTest() { path_ = std::string(::mkdtemp(folder_)) + "/nodes.conf"; }
  ~ClusterFileTest() override { std::filesystem::remove_all(folder_); }

  static Result<> save(ClusterFile& file, const std::string& text) {
    Result<> result = fail("not done");
    file.save(std::make_shared<const std::string>(text), [&](const Result<>& done) { result = done; });
    EXPECT_TRUE(file.saving());
    file.finish();
    EXPECT_FALSE(file.saving());
    return result;
  }
  // As redis-server asks for its file.
  bool is_locked() const {
    const int fd = ::open(path_.c_str(), O_WRONLY | O_CLOEXEC);
    const bool locked = ::flock(fd, LOCK_EX | LOCK_NB) != 0;
    ::close(fd);
    return locked;
  }

  char folder_[32] = "/tmp/holdfast-cluster-XXXXXX";
  std::string path_;
  SystemClock clock_;
  boost::asio::io_context io_{net::kOneThread};
  PosixFileSystem fs_;
};

TEST_F(ClusterFileTest, StaysLockedWhileItIsReplaced) {
  {
    ClusterFile file(io_, fs_, clock_);
    EXPECT_EQ(file.open(path_).value(), "");
    EXPECT_TRUE(is_locked());
    for (const char* text : {"one", "two"}) {
      ASSERT_TRUE(save(file, text));
      EXPECT_EQ(read_whole_file(fs_, path_).value(), text);
      EXPECT_TRUE(is_locked());
    }
    ClusterFile second(io_, fs_, clock_);
    EXPECT_NE(second.open(path_).error().text.find("another node"), std::string::npos);
  }
  EXPECT_FALSE(is_locked());
  EXPECT_EQ(ClusterFile(io_, fs_, clock_).open(path_).value(), "two");
}

TEST_F(ClusterFileTest, TheEventLoopHearsOfASave) {
  ClusterFile file(io_, fs_, clock_);
  ASSERT_TRUE(file.open(path_));
  bool done = false;
  file.save(std::make_shared<const std::string>("text"), [&](const Result<>& result) { done = result.has_value(); });
  const auto work = boost::asio::make_work_guard(io_);
  while (!done) io_.run_one_for(std::chrono::seconds(20));
  EXPECT_FALSE(file.saving());
}

TEST_F(ClusterFileTest, AFailedSaveLeavesTheOldContent) {
  test::FaultyFileSystem files;
  files.make_directory("/data").value();
  files.put("/data/nodes.conf", "old");
  ClusterFile file(io_, files, clock_);
  ASSERT_EQ(file.open("/data/nodes.conf").value(), "old");
  files.fail_operation(test::FaultyFileSystem::Operation::sync, EIO);
  EXPECT_FALSE(save(file, "new"));
  EXPECT_EQ(files.content("/data/nodes.conf"), "old");
  EXPECT_TRUE(save(file, "new"));
  files.crash();
  EXPECT_EQ(files.content("/data/nodes.conf"), "new");
}

}  // namespace
}  // namespace holdfast::node
