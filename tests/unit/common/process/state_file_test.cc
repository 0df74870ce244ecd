// The lock is tested on a real disk, and durability on a simulated one that fails and loses power.
#include "common/process/state_file.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <pthread.h>
#include <sys/file.h>
#include <unistd.h>

#include <array>
#include <cstdlib>
#include <filesystem>
#include <latch>
#include <vector>

#include "tests/support/faulty_file_system.h"

namespace holdfast::process {
namespace {

void ignore_result(const Result<>& /*result*/) {}

class LockedStateFileTest : public ::testing::Test {
 protected:
  LockedStateFileTest() { path_ = std::string(::mkdtemp(directory_.data())) + "/nodes.conf"; }
  ~LockedStateFileTest() override { std::filesystem::remove_all(directory_); }

  // Tries the lock the way redis-server does.
  bool is_locked() const {
    const int fd = ::open(path_.c_str(), O_WRONLY | O_CLOEXEC);
    const bool locked = ::flock(fd, LOCK_EX | LOCK_NB) != 0;
    ::close(fd);
    return locked;
  }

  std::string directory_ = "/tmp/holdfast-state-XXXXXX";
  std::string path_;
  PosixFileSystem files_;
};

TEST_F(LockedStateFileTest, StaysLockedWhileItIsReplaced) {
  {
    StateFile file(files_, path_);
    ASSERT_TRUE(file.lock().value());
    EXPECT_EQ(file.read().value(), "");
    EXPECT_TRUE(is_locked());
    ASSERT_TRUE(file.write("one"));
    EXPECT_TRUE(is_locked());
    file.write_in_background("two", ignore_result);
    ASSERT_TRUE(file.finish());
    EXPECT_TRUE(is_locked());
    EXPECT_FALSE(StateFile(files_, path_).lock().value());
  }
  EXPECT_FALSE(is_locked());
  StateFile next(files_, path_);
  EXPECT_TRUE(next.lock().value());
  EXPECT_EQ(next.read().value(), "two");
}

TEST_F(LockedStateFileTest, IsNotLockedUnlessAsked) {
  StateFile file(files_, path_);
  ASSERT_TRUE(file.write("one"));
  EXPECT_FALSE(is_locked());
}

TEST_F(LockedStateFileTest, AMissingDirectoryIsAnErrorAndNotAHeldLock) {
  EXPECT_EQ(StateFile(files_, directory_ + "/missing/nodes.conf").lock().error().code, ENOENT);
}

class StateFileTest : public ::testing::Test {
 protected:
  using Operation = test::FaultyFileSystem::Operation;

  StateFileTest() {
    files_.make_directory("/data").value();
    files_.put(path_, "old");
  }

  const std::string path_ = "/data/state";
  test::FaultyFileSystem files_;
  StateFile file_{files_, path_, "state-test"};
};

TEST_F(StateFileTest, AWriteRunsOnTheCallingThreadAndSurvivesAPowerCut) {
  std::thread::id syncing;
  files_.set_sync_hook([&](const std::string&) { syncing = std::this_thread::get_id(); });
  ASSERT_TRUE(file_.write("new"));
  EXPECT_EQ(syncing, std::this_thread::get_id());
  files_.crash();
  EXPECT_EQ(file_.read().value(), "new");
}

TEST_F(StateFileTest, APowerCutAtAnyStepLeavesTheOldOrTheNewContent) {
  for (uint64_t steps = 0;; ++steps) {
    files_.die_after(steps);
    const bool written = file_.write("new").has_value();
    files_.crash();
    const std::string content = files_.content(path_);
    ASSERT_TRUE(content == "new" || (content == "old" && !written)) << "after " << steps << " steps: " << content;
    if (written) break;
  }
}

TEST_F(StateFileTest, AFailedBackgroundWriteIsReportedAndLeavesTheOldContent) {
  files_.fail_operation(Operation::sync, EIO);
  Result<> reported;
  file_.write_in_background("new", [&](const Result<>& result) { reported = result; });
  EXPECT_FALSE(file_.finish());
  EXPECT_FALSE(reported);
  EXPECT_EQ(files_.content(path_), "old");

  file_.write_in_background("new", ignore_result);
  EXPECT_TRUE(file_.finish());
  files_.crash();
  EXPECT_EQ(files_.content(path_), "new");
}

TEST_F(StateFileTest, ABackgroundWriteReportsFromItsNamedThreadWithoutBeingAwaited) {
  std::array<char, 16> name{};
  std::latch reported(1);
  file_.write_in_background("new", [&](const Result<>&) {
    ::pthread_getname_np(::pthread_self(), name.data(), name.size());
    reported.count_down();
  });
  reported.wait();
  EXPECT_STREQ(name.data(), "state-test");
  EXPECT_TRUE(file_.finish());
}

TEST_F(StateFileTest, OnlyTheNewestQueuedContentIsWritten) {
  std::latch running(1);
  std::latch resume(1);
  std::vector<std::string> written;
  const auto note = [&](const Result<>&) { written.push_back(files_.content(path_)); };
  file_.write_in_background("first", [&](const Result<>& result) {
    note(result);
    running.count_down();
    resume.wait();
  });
  running.wait();
  file_.write_in_background("second", note);
  file_.write_in_background("third", note);
  resume.count_down();
  EXPECT_TRUE(file_.finish());
  EXPECT_EQ(written, (std::vector<std::string>{"first", "third"}));
}

TEST_F(StateFileTest, ABackgroundWriteDoesNotOvertakeALaterCall) {
  file_.write_in_background("first", ignore_result);
  ASSERT_TRUE(file_.write("second"));
  ASSERT_TRUE(file_.finish());
  EXPECT_EQ(files_.content(path_), "second");

  file_.write_in_background("third", ignore_result);
  ASSERT_TRUE(file_.remove());
  ASSERT_TRUE(file_.finish());
  EXPECT_FALSE(files_.exists(path_));
}

TEST_F(StateFileTest, TheDestructorWaitsForABackgroundWrite) {
  StateFile(files_, path_).write_in_background("new", ignore_result);
  EXPECT_EQ(files_.content(path_), "new");
}

TEST_F(StateFileTest, ARemovalSucceedsOnlyOnceItIsDurable) {
  files_.fail_operation(Operation::remove, EIO);
  EXPECT_FALSE(file_.remove());
  files_.fail_operation(Operation::sync_directory, EIO);
  EXPECT_FALSE(file_.remove());
  EXPECT_TRUE(file_.remove()) << "the name is already gone, but its directory still needs a sync";
  files_.crash();
  EXPECT_FALSE(files_.exists(path_));
}

}  // namespace
}  // namespace holdfast::process
