#include "node/io/persistence/snapshot_runner.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/unit/node/persistence/test_util.h"

namespace holdfast::node {
namespace {

using Events = std::vector<std::string>;

class SnapshotRunnerTest : public testing::Test {
 protected:
  SnapshotRunnerTest() {
    keys_.begin(clock_.wall_now(), ExpiryMode::remove);
    for (int i = 0; i < 1000; ++i) keys_.set(0, "key" + std::to_string(i), Value::string("value"));
    snapshots_.on_idle([this] { events_.emplace_back("idle"); });
  }
  SnapshotRequest request(SnapshotPurpose purpose) const {
    SnapshotRequest request;
    request.purpose = purpose;
    request.path = folder_.path() + "/dump.rdb";
    return request;
  }
  SnapshotSaver::OnFinished note() {
    return [this](const SnapshotResult& result) {
      events_.emplace_back(result.cancelled ? "cancelled" : result.outcome ? "saved" : "failed");
    };
  }
  bool run_until_idle() {
    return test::eventually([this] {
      io_.restart();
      io_.poll();
      snapshots_.tick();
      return !events_.empty() && events_.back() == "idle";
    });
  }

  TemporaryFolder folder_;
  boost::asio::io_context io_{1};
  PosixFileSystem files_;
  SystemClock clock_;
  SeededRandom random_{1};
  Keyspace keys_{16, random_};
  BackgroundDriver background_{io_, clock_};
  std::chrono::microseconds no_delay_{0};
  SnapshotRunner snapshots_{{io_, files_, clock_, keys_, background_, no_delay_}};
  Events events_;
};

TEST_F(SnapshotRunnerTest, ReportsTheResultAndThenThatNoneRuns) {
  ASSERT_TRUE(snapshots_.start(request(SnapshotPurpose::rdb_file), note()));
  EXPECT_EQ(snapshots_.running(), SnapshotPurpose::rdb_file);
  EXPECT_EQ(snapshots_.keys_done().total, 1000U);
  ASSERT_TRUE(run_until_idle());
  EXPECT_EQ(events_, (Events{"saved", "idle"}));
  EXPECT_FALSE(snapshots_.running());
  EXPECT_EQ(snapshots_.keys_done().total, 0U);
}

TEST_F(SnapshotRunnerTest, IsNotIdleIfTheResultStartsTheNext) {
  ASSERT_TRUE(snapshots_.start(request(SnapshotPurpose::rdb_file), [this](const SnapshotResult& result) {
    note()(result);
    EXPECT_TRUE(snapshots_.start(request(SnapshotPurpose::transfer), note()));
  }));
  ASSERT_TRUE(run_until_idle());
  EXPECT_EQ(events_, (Events{"saved", "saved", "idle"}));
}

TEST_F(SnapshotRunnerTest, EndsADumpAtOnceAndAFullResyncAfterTheTurn) {
  ASSERT_TRUE(snapshots_.start(request(SnapshotPurpose::rdb_file), note()));
  snapshots_.end_now();
  EXPECT_EQ(events_, Events{"cancelled"});
  EXPECT_FALSE(snapshots_.running());
  ASSERT_TRUE(run_until_idle());

  events_.clear();
  ASSERT_TRUE(snapshots_.start(request(SnapshotPurpose::transfer), note()));
  snapshots_.end_now();
  EXPECT_EQ(events_, Events{});
  EXPECT_FALSE(snapshots_.running());
  ASSERT_TRUE(run_until_idle());
  EXPECT_EQ(events_, (Events{"cancelled", "idle"}));
}

}  // namespace
}  // namespace holdfast::node
