#include "node/archive/recorder.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/resp/writer.h"
#include "tests/support/faulty_file_system.h"

namespace holdfast::node {
namespace {

using archive::Second;
using testing::ElementsAre;

std::string streamed(std::initializer_list<std::string_view> argv) {
  std::string bytes;
  resp::Writer(bytes).command(std::span(argv.begin(), argv.size()));
  return bytes;
}

TEST(TransactionScanner, FindsTheSameEndsHoweverTheBytesArrive) {
  const std::string first = streamed({"SET", "flushall", "*1\r\n$4\r\nEXEC\r\n"});
  const std::string stream = first + streamed({"multi"}) + streamed({"FlushDB", ""}) + streamed({"EXEC"});
  for (size_t split = 0; split < stream.size(); ++split) {
    TransactionScanner scanner(0);
    EXPECT_FALSE(scanner.scan(stream.substr(0, split)).value().flush);
    EXPECT_EQ(scanner.complete(), split < first.size() ? 0 : std::ssize(first));
    EXPECT_EQ(scanner.scan(stream.substr(split)).value().flush, std::ssize(first));
    EXPECT_EQ(scanner.complete(), std::ssize(stream));
  }
}

TEST(TransactionScanner, RefusesWhatIsNotACommand) {
  for (const char* bytes : {"PING\r\n", "*1\r\n:1\r\n", "*-1\r\n", "*1\r\n$99999999999999999999\r\n"}) {
    EXPECT_FALSE(TransactionScanner(0).scan(bytes)) << bytes;
  }
}

class RecorderTest : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(spool_.open());
    ASSERT_TRUE(spool_.add_to_base("rdb"));
    ASSERT_TRUE(recorder_.begin_period({"shop", 999, "0123456789abcdef", "dddddddd"}, {old_id_, 500}, 999));
    ASSERT_THAT(ends_, ElementsAre(1000));
    ends_.clear();
  }
  void run_until(Second end, const std::string& each_second = "") {
    while (now_ < end) ASSERT_TRUE(recorder_.feed(each_second, ++now_));
  }

  const RunId old_id_ = RunId::parse(std::string(40, 'a')).value(),
              new_id_ = RunId::parse(std::string(40, 'b')).value();
  const std::string write_ = streamed({"INCR", "n"});
  test::FaultyFileSystem fs_;
  std::vector<Second> ends_;
  Spool spool_{fs_, "spool", [this](const SpooledFile& file) {
                 if (file.end) ends_.push_back(*file.end);
               }};
  Recorder recorder_{spool_, {.base_age = 1000, .bytes_after_base = 10'000}};
  Second now_ = 1000;
};

TEST_F(RecorderTest, WritesEndASegmentAfterTenSeconds) {
  run_until(1025, write_);
  EXPECT_THAT(ends_, ElementsAre(1010, 1020));
}

TEST_F(RecorderTest, PingsAndMessagesEndOneAfterFiveMinutes) {
  run_until(1400, streamed({"PING"}) + streamed({"PUBLISH", "__sentinel__:hello", "x"}));
  EXPECT_THAT(ends_, ElementsAre(1300));
}

TEST_F(RecorderTest, AFlushEndsOneWithItsSecond) {
  run_until(1001, streamed({"FLUSHALL"}));
  run_until(1025);
  EXPECT_THAT(ends_, ElementsAre(1002, 1012, 1022));
  run_until(4800);
  EXPECT_EQ(ends_.back(), 4592);
}

TEST_F(RecorderTest, ASegmentWaitsForTheEndOfAHugeCommand) {
  const std::string huge = streamed({"SET", "k", std::string(2 << 20, 'v')});
  run_until(1001, write_ + huge.substr(0, huge.size() - 1));
  run_until(1020);
  EXPECT_THAT(ends_, ElementsAre());
  run_until(1021, "\n");
  EXPECT_THAT(ends_, ElementsAre(1021));
}

TEST_F(RecorderTest, ABaseIsDueByAgeAndBySize) {
  EXPECT_FALSE(recorder_.wants_base(1998));
  EXPECT_TRUE(recorder_.wants_base(1999));
  run_until(1001, streamed({"SET", "k", std::string(10'000, 'v')}));
  EXPECT_TRUE(recorder_.wants_base(now_));
  ASSERT_TRUE(spool_.add_to_base("rdb"));
  ASSERT_TRUE(recorder_.add_base(recorder_.position(now_).value(), now_));
  EXPECT_FALSE(recorder_.wants_base(now_));
}

TEST_F(RecorderTest, AnIdleGroupSoonGetsASegmentThatBeginsAfterANewBase) {
  run_until(1001, streamed({"PING"}));
  ASSERT_TRUE(spool_.add_to_base("rdb"));
  ASSERT_TRUE(recorder_.add_base(recorder_.position(now_).value(), now_));
  run_until(1100, streamed({"PING"}));
  EXPECT_THAT(ends_, ElementsAre(1010, 1020));
}

TEST_F(RecorderTest, ABaseIsDueWhenAFailoverAbandonsTheLastOne) {
  ASSERT_TRUE(recorder_.disconnect(now_));
  recorder_.resume({new_id_, 499}, now_);
  EXPECT_TRUE(recorder_.wants_base(now_));
}

TEST_F(RecorderTest, AClockThatIsSetBackBeginsAnotherPeriod) {
  EXPECT_TRUE(recorder_.tick(995));
  EXPECT_FALSE(recorder_.tick(900));
  EXPECT_FALSE(recorder_.position(900));
}

TEST_F(RecorderTest, APausedProcessDoesNotClaimTheTimeThatItMissed) {
  EXPECT_TRUE(recorder_.tick(1025));
  EXPECT_THAT(ends_, ElementsAre(1001));
  now_ = 1025;
  run_until(1036);
  EXPECT_THAT(ends_, ElementsAre(1001, 1035));
}

TEST_F(RecorderTest, AnArchiverThatIsBehindStoresTheTimesOfTheWrites) {
  for (Second second = 1; second <= 100; ++second)
    recorder_.observe({old_id_, 500 + second * std::ssize(write_)}, 1000 + second);
  ASSERT_TRUE(recorder_.tick(1100));
  EXPECT_THAT(ends_, ElementsAre());
  std::string writes;
  for (int i = 0; i < 25; ++i) writes += write_;
  ASSERT_TRUE(recorder_.feed(writes, 1100));
  EXPECT_EQ(recorder_.lag(1100), 74);
  ASSERT_TRUE(recorder_.disconnect(1100));
  EXPECT_THAT(ends_, ElementsAre(1010, 1020, 1027));
}

TEST_F(RecorderTest, ABaseLeavesHalfOfTheRoomOnTheDisk) {
  fs_.set_capacity(100 << 20);
  const std::string megabyte(1 << 20, 'x');
  int accepted = 0;
  while (spool_.add_to_base(megabyte)) ++accepted;
  EXPECT_THAT(accepted, testing::AllOf(testing::Gt(40), testing::Le(50)));
}

}  // namespace
}  // namespace holdfast::node
