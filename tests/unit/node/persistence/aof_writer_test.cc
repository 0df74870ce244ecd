// The log's writing end: what reaches the disk when, and what a failure leaves.
#include "node/persistence/aof_writer.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sched.h>
#include <sys/resource.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <condition_variable>
#include <filesystem>
#include <mutex>
#include <thread>

#include "common/base/random.h"
#include "common/memory/mutable_text.h"
#include "common/process/urgency.h"
#include "tests/support/faulty_file_system.h"
#include "tests/unit/node/persistence/test_util.h"

namespace holdfast::node {
namespace {

using test::FaultyFileSystem;
using Operation = FaultyFileSystem::Operation;

// Holds the syncs of files back until it is opened.
class Barrier {
 public:
  void wait() {
    std::unique_lock lock(mutex_);
    ++waiting_;
    changed_.notify_all();
    changed_.wait(lock, [this] { return open_; });
    --waiting_;
  }
  void await_waiters(size_t count) {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [&] { return waiting_ >= count; });
  }
  void await_waiter() { await_waiters(1); }
  void open() {
    const std::lock_guard lock(mutex_);
    open_ = true;
    changed_.notify_all();
  }

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  size_t waiting_ = 0;
  bool open_ = false;
};

class AofWriterTest : public testing::Test {
 protected:
  std::unique_ptr<File> file(const std::string& path) {
    fs_.put(path, "");
    auto opened = fs_.open(path, FileSystem::Mode::append);
    EXPECT_TRUE(opened);
    return std::move(*opened);
  }
  void start(FsyncPolicy policy, bool timestamps = false) {
    writer_ = std::make_unique<AofWriter>(file("log"), 0, clock_, AofWriter::Options{policy, timestamps},
                                          [this] { ++notices_; });
  }
  // It ends with disk_.open().
  void start_with_a_sync_that_hangs() {
    start(FsyncPolicy::everysec);
    fs_.set_sync_hook([this](const std::string&) { disk_.wait(); });
    feed(*writer_, 0, {"SET", "a", "1"});
    clock_.advance(Seconds(1));
    writer_->flush();
    disk_.await_waiter();
  }
  bool becomes_durable(uint64_t offset) {
    return eventually([&] { return writer_->durable_offset() >= offset; });
  }

  FaultyFileSystem fs_;
  ManualClock clock_;
  Barrier disk_;  // outlives the log, whose last sync may wait at it
  std::atomic<int> notices_{0};
  Nanos sync_takes_ = Millis(1);
  std::unique_ptr<AofWriter> writer_;
};

TEST_F(AofWriterTest, FreesALargeBufferASecondAfterTheLastLargeTurn) {
  start(FsyncPolicy::no);
  const std::string value(100'000, 'x');
  for (int i = 0; i < 50; ++i) feed(*writer_, 0, {"SET", "k", value});
  writer_->flush();
  clock_.advance(Millis(900));
  writer_->flush();
  EXPECT_GT(writer_->buffered_bytes(), 50 * value.size());
  clock_.advance(Millis(100));
  feed(*writer_, 0, {"SET", "k", "last"});
  writer_->flush();
  EXPECT_LT(writer_->buffered_bytes(), value.size());
  EXPECT_TRUE(fs_.content("log").ends_with("last\r\n"));
}

TEST_F(AofWriterTest, CountsAWrittenBufferUntilItIsFreed) {
  writer_ = std::make_unique<AofWriter>(file("log"), 0, clock_, AofWriter::Options{FsyncPolicy::always, false},
                                        [this] { disk_.wait(); });
  const std::string value(100'000, 'x');
  feed(*writer_, 0, {"SET", "k", value});
  writer_->flush();
  disk_.await_waiter();  // The thread notifies the executor before it frees the buffer.
  EXPECT_GT(writer_->buffered_bytes(), value.size());
  disk_.open();
  EXPECT_TRUE(eventually([&] { return writer_->buffered_bytes() < value.size(); }));
}

TEST_F(AofWriterTest, WaitsForASyncUnderEveryPolicyAndContinuesAfterIt) {
  for (const FsyncPolicy policy : {FsyncPolicy::no, FsyncPolicy::everysec, FsyncPolicy::always}) {
    start(policy);
    for (const std::string_view value : {"first", "second"}) {
      feed(*writer_, 0, {"SET", "k", value});
      ASSERT_TRUE(writer_->sync_and_wait());
      EXPECT_EQ(writer_->durable_offset(), writer_->appended_offset());
      EXPECT_TRUE(fs_.content("log").contains(value));
    }
    EXPECT_TRUE(writer_->close());
  }
}

TEST_F(AofWriterTest, AFailedSyncEndsTheWaitForIt) {
  start(FsyncPolicy::everysec);
  feed(*writer_, 0, {"SET", "k", "1"});
  fs_.fail_operation(Operation::sync, EIO);
  EXPECT_FALSE(writer_->sync_and_wait());
  EXPECT_EQ(writer_->durable_offset(), 0U);
}

TEST_F(AofWriterTest, WritesLongValuesFromWhereTheyLie) {
  for (const FsyncPolicy policy : {FsyncPolicy::no, FsyncPolicy::everysec, FsyncPolicy::always}) {
    start(policy);
    std::string expected;
    for (const char letter : {'a', 'b'}) {
      const memory::MutableText value(std::string(5 << 20, letter));
      const std::string_view words[] = {"SET", "k", std::as_const(value)}, next[] = {"GET", "k"};
      writer_->feed({Effect::kNoDb, words});
      writer_->feed({Effect::kNoDb, next});
      EXPECT_LT(writer_->buffered_bytes(), 1U << 20);
      aof::append_command(expected, words);
      aof::append_command(expected, next);
      writer_->flush();
    }
    EXPECT_EQ(writer_->appended_offset(), expected.size());
    EXPECT_TRUE(writer_->close());
    EXPECT_TRUE(fs_.content("log") == expected);
  }
}

TEST_F(AofWriterTest, NotesItsPlaceInTheStreamWhereBothGrowApart) {
  start(FsyncPolicy::no);
  std::string stream;
  const auto turn = [&](std::string_view value, size_t others) {
    const size_t before = fs_.content("log").size();
    stream.append(others, 'x');  // what the log does not have
    const std::string_view set[] = {"SET", "k", value};
    writer_->feed({Effect::kNoDb, set});
    aof::append_command(stream, set);
    EXPECT_TRUE(writer_->has_news());
    writer_->note_place({{static_cast<int64_t>(stream.size()), 0}});
    EXPECT_FALSE(writer_->has_news());
    writer_->flush();
    return fs_.content("log").substr(before);
  };
  const std::string set = "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\n";
  const auto place = [&] {
    const std::string text = fs_.content("log");
    return fmt::format("#AT:{} 0 {}\r\n", stream.size(), text.rfind('#'));
  };
  std::string written = turn("1", 7);
  EXPECT_EQ(written, "#AT:+27\r\n" + set + "1\r\n" + place());
  EXPECT_EQ(turn("2", 0), set + "2\r\n");
  written = turn("3", 14);
  EXPECT_EQ(written, "#AT:+27\r\n" + set + "3\r\n" + place());
  feed(*writer_, 0, {"SET", "k", "4"});
  writer_->note_place({});
  writer_->flush();
  EXPECT_TRUE(fs_.content("log").ends_with("4\r\n")) << "the line in front says that the place is not known";
}

TEST_F(AofWriterTest, WithoutAStreamNothingIsNoted) {
  start(FsyncPolicy::no);
  feed(*writer_, 0, {"SET", "k", "1"});
  writer_->note_place({});
  writer_->flush();
  EXPECT_TRUE(fs_.content("log").starts_with("*2\r\n")) << fs_.content("log");
}

TEST_F(AofWriterTest, SelectsTheDatabaseWhereItChanges) {
  start(FsyncPolicy::no);
  feed(*writer_, 0, {"SET", "a", "1"});
  feed(*writer_, 0, {"SET", "b", "1"});
  feed(*writer_, -1, {"MULTI"});
  feed(*writer_, 2, {"SET", "c", "1"});
  feed(*writer_, -1, {"EXEC"});
  writer_->flush();
  EXPECT_EQ(fs_.content("log"), command({"SELECT", "0"}) + command({"SET", "a", "1"}) + command({"SET", "b", "1"}) +
                                    command({"MULTI"}) + command({"SELECT", "2"}) + command({"SET", "c", "1"}) +
                                    command({"EXEC"}));
  EXPECT_EQ(writer_->appended_offset(), fs_.content("log").size());
  EXPECT_EQ(writer_->file_bytes(), fs_.content("log").size());
}

TEST_F(AofWriterTest, AnnotatesTimeOncePerSecondAndNeverInsideATransaction) {
  clock_.set_wall(from_unix_ms(1'700'000'000'000));
  start(FsyncPolicy::no, true);
  feed(*writer_, 0, {"SET", "a", "1"});
  feed(*writer_, 0, {"SET", "a", "2"});
  clock_.advance(Seconds(1));
  feed(*writer_, -1, {"MULTI"});
  clock_.advance(Seconds(1));
  feed(*writer_, 0, {"SET", "a", "3"});
  feed(*writer_, -1, {"EXEC"});
  writer_->flush();
  EXPECT_EQ(fs_.content("log"), "#TS:1700000000\r\n" + command({"SELECT", "0"}) + command({"SET", "a", "1"}) +
                                    command({"SET", "a", "2"}) + "#TS:1700000001\r\n" + command({"MULTI"}) +
                                    command({"SET", "a", "3"}) + command({"EXEC"}));
}

TEST_F(AofWriterTest, AlwaysReportsDurableOnlyWhatWasSynced) {
  start(FsyncPolicy::always);
  fs_.set_sync_hook([this](const std::string&) { disk_.wait(); });
  feed(*writer_, 0, {"SET", "a", "1"});
  writer_->flush();
  const uint64_t first = writer_->appended_offset();
  disk_.await_waiter();
  EXPECT_EQ(writer_->durable_offset(), 0U);
  EXPECT_EQ(notices_, 0);
  disk_.open();
  EXPECT_TRUE(becomes_durable(first));
  EXPECT_TRUE(eventually([&] { return notices_ == 1; }));
  fs_.crash();
  EXPECT_EQ(fs_.content("log").size(), first);
}

TEST_F(AofWriterTest, SyncsOverlapAndTurnsBeyondThemShareTheNextOne) {
  start(FsyncPolicy::always);
  fs_.set_sync_hook([this](const std::string&) { disk_.wait(); });
  for (size_t i = 1; i <= AofWriter::kSyncs; ++i) {
    feed(*writer_, 0, {"SET", "a", std::string(size_t{1} << i, 'x')});  // enough beside those before it
    writer_->flush();
    disk_.await_waiters(i);
    EXPECT_EQ(fs_.content("log").size(), writer_->appended_offset()) << "written while others are synced";
  }
  for (int i = 0; i < 100; ++i) {
    feed(*writer_, 0, {"INCR", "a"});
    writer_->flush();
  }
  EXPECT_GT(writer_->buffered_bytes(), 0U);
  disk_.open();
  EXPECT_TRUE(becomes_durable(writer_->appended_offset()));
  EXPECT_TRUE(eventually([&] { return fs_.sync_count() >= AofWriter::kSyncs + 1; }));
  EXPECT_EQ(fs_.sync_count(), AofWriter::kSyncs + 1);
}

TEST_F(AofWriterTest, ASmallWriteBesideALargeOneWaitsForMore) {
  start(FsyncPolicy::always);
  fs_.set_sync_hook([this](const std::string&) { disk_.wait(); });
  const std::string large(1000, 'x');
  feed(*writer_, 0, {"SET", "a", large});
  writer_->flush();
  disk_.await_waiters(1);
  const uint64_t synced = writer_->appended_offset();
  feed(*writer_, 0, {"SET", "a", "2"});
  writer_->flush();
  EXPECT_EQ(fs_.content("log").size(), synced);
  feed(*writer_, 0, {"SET", "a", large});
  writer_->flush();
  disk_.await_waiters(2);
  EXPECT_EQ(fs_.content("log").size(), writer_->appended_offset());
  disk_.open();
  EXPECT_TRUE(becomes_durable(writer_->appended_offset()));
}

TEST_F(AofWriterTest, QuickSyncsDoNotOverlap) {
  start(FsyncPolicy::always);
  feed(*writer_, 0, {"SET", "a", "1"});
  writer_->flush();
  ASSERT_TRUE(becomes_durable(writer_->appended_offset())) << "in no time, by the clock";
  fs_.set_sync_hook([this](const std::string&) { disk_.wait(); });
  feed(*writer_, 0, {"SET", "a", "2"});
  writer_->flush();
  disk_.await_waiters(1);
  const uint64_t synced = writer_->appended_offset();
  for (int i = 0; i < 100; ++i) {
    feed(*writer_, 0, {"INCR", "a"});
    writer_->flush();
  }
  EXPECT_EQ(fs_.content("log").size(), synced);
  disk_.open();
  EXPECT_TRUE(becomes_durable(writer_->appended_offset()));
  EXPECT_EQ(fs_.sync_count(), 3U);
}

TEST_F(AofWriterTest, ASyncThatOvertakesAnotherCountsForBoth) {
  start(FsyncPolicy::always);
  std::atomic<int> begun = 0;
  fs_.set_sync_hook([&](const std::string&) {
    if (++begun == 1) disk_.wait();
  });
  feed(*writer_, 0, {"SET", "a", "1"});
  writer_->flush();
  disk_.await_waiters(1);
  EXPECT_EQ(writer_->durable_offset(), 0U);
  feed(*writer_, 0, {"SET", "a", "2"});
  writer_->flush();
  EXPECT_TRUE(becomes_durable(writer_->appended_offset()));
  disk_.open();
  EXPECT_TRUE(writer_->close());
  EXPECT_EQ(writer_->durable_offset(), writer_->appended_offset());
  EXPECT_EQ(notices_, 1) << "the first one changes nothing any more";
}

// The kernel tells of a failed write-back once for each handle: none of the syncs under way may be taken for a success.
TEST_F(AofWriterTest, OneFailedSyncFailsThoseBesideIt) {
  start(FsyncPolicy::always);
  fs_.set_sync_hook([this](const std::string&) { disk_.wait(); });
  fs_.fail_operation(Operation::sync, EIO);
  for (size_t i = 1; i <= AofWriter::kSyncs; ++i) {
    feed(*writer_, 0, {"SET", "a", std::string(size_t{1} << i, 'x')});  // enough beside those before it
    writer_->flush();
    disk_.await_waiters(i);
  }
  disk_.open();
  EXPECT_FALSE(writer_->close());
  EXPECT_EQ(writer_->durable_offset(), 0U);
  EXPECT_EQ(notices_, 1);
}

TEST_F(AofWriterTest, EverySecondSyncsOnceASecond) {
  start(FsyncPolicy::everysec);
  feed(*writer_, 0, {"SET", "a", "1"});
  writer_->flush();
  EXPECT_EQ(fs_.content("log").size(), writer_->appended_offset()) << "written at the end of the turn";
  EXPECT_EQ(writer_->durable_offset(), 0U);
  clock_.advance(Seconds(1));
  writer_->flush();
  EXPECT_TRUE(becomes_durable(writer_->appended_offset()));
  clock_.advance(Seconds(1));
  writer_->flush();
  EXPECT_TRUE(writer_->close());
  EXPECT_EQ(fs_.sync_count(), 2U) << "nothing new: no sync but the one of close()";
}

TEST_F(AofWriterTest, ThreadsStayOnlyUnderAlways) {
  const auto threads = [] {
    const std::filesystem::directory_iterator tasks("/proc/self/task");
    return std::distance(begin(tasks), end(tasks));
  };
  std::string first;  // with the first one ThreadSanitizer starts its own
  std::thread([&] { first = fmt::format("/proc/self/task/{}", ::gettid()); }).join();
  ASSERT_TRUE(eventually([&] { return !std::filesystem::exists(first); }));
  const auto before = threads();
  start(FsyncPolicy::everysec);
  for (int round = 0; round < 3; ++round) {
    feed(*writer_, 0, {"SET", "a", "1"});
    writer_->sync_now();
    EXPECT_TRUE(becomes_durable(writer_->appended_offset()));
    EXPECT_TRUE(eventually([&] { return threads() == before; })) << "it has ended";
  }
  writer_->set_policy(FsyncPolicy::always);
  EXPECT_EQ(threads(), before + static_cast<long>(AofWriter::kSyncs));
  feed(*writer_, 0, {"SET", "a", "2"});
  writer_->flush();
  EXPECT_TRUE(becomes_durable(writer_->appended_offset()));
  writer_->set_policy(FsyncPolicy::everysec);
  EXPECT_TRUE(eventually([&] { return threads() == before; }));
  feed(*writer_, 0, {"SET", "a", "3"});
  EXPECT_TRUE(writer_->close());
  EXPECT_EQ(fs_.content("log").size(), writer_->appended_offset());
}

TEST_F(AofWriterTest, ASyncThatIsWaitedForComesBeforeTheSecondIsOver) {
  start(FsyncPolicy::everysec);
  feed(*writer_, 0, {"SET", "a", "1"});
  writer_->sync_now();
  EXPECT_TRUE(becomes_durable(writer_->appended_offset()));
  writer_->sync_now();
  EXPECT_EQ(fs_.sync_count(), 1U) << "nothing new";
  fs_.set_sync_hook([this](const std::string&) { disk_.wait(); });
  feed(*writer_, 0, {"SET", "a", "2"});
  writer_->sync_now();
  disk_.await_waiter();
  for (int i = 3; i < 10; ++i) {
    feed(*writer_, 0, {"SET", "a", std::to_string(i)});
    writer_->sync_now();
  }
  disk_.open();
  EXPECT_TRUE(becomes_durable(writer_->appended_offset()));
  EXPECT_EQ(fs_.sync_count(), 3U) << "turns that came while one ran share the next";
}

TEST_F(AofWriterTest, WithoutSyncsWaitingForOneAsksForNone) {
  start(FsyncPolicy::no);
  feed(*writer_, 0, {"SET", "a", "1"});
  writer_->sync_now();
  EXPECT_EQ(fs_.content("log").size(), writer_->appended_offset());
  EXPECT_EQ(fs_.sync_count(), 0U);
}

// A kill -9 takes nothing that flush() was given before.
TEST_F(AofWriterTest, WritesLeaveTheProcessDuringASlowSync) {
  start_with_a_sync_that_hangs();
  for (int i = 0; i < 100; ++i) {
    feed(*writer_, 0, {"SET", "a", std::to_string(i)});
    writer_->flush();
    EXPECT_TRUE(eventually([&] { return fs_.content("log").size() == writer_->appended_offset(); }));
  }
  EXPECT_EQ(writer_->durable_offset(), 0U);
  disk_.open();
  EXPECT_TRUE(writer_->close());
  EXPECT_EQ(writer_->durable_offset(), writer_->appended_offset());
}

TEST_F(AofWriterTest, CountsASyncAsDelayedAfterTwoSeconds) {
  start_with_a_sync_that_hangs();
  clock_.advance(Seconds(2));
  writer_->flush();
  EXPECT_EQ(writer_->delayed_syncs(), 0U);
  clock_.advance(Millis(1));
  writer_->flush();
  writer_->flush();
  EXPECT_EQ(writer_->delayed_syncs(), 1U);
  disk_.open();
}

// Some file systems let no write pass during a sync.
TEST_F(AofWriterTest, AWriteThatIsHeldBackMakesTheCallerWaitOnlyOnce) {
  start_with_a_sync_that_hangs();
  fs_.set_append_hook([this](const std::string&) { disk_.wait(); });
  const auto times_blocked = [] {
    rusage usage{};
    ::getrusage(RUSAGE_THREAD, &usage);
    return usage.ru_nvcsw;
  };
  const auto before = times_blocked();
  for (int i = 0; i < 1000; ++i) {
    feed(*writer_, 0, {"SET", "a", std::to_string(i)});
    writer_->flush();
  }
  EXPECT_LT(times_blocked() - before, 1000) << "a flush that waits blocks several times";
  disk_.open();
  EXPECT_TRUE(eventually([&] { return fs_.content("log").size() == writer_->appended_offset(); }));
}

// Like a thread that others keep from the processor, or one that copies a very long value, it never sleeps.
void be_slow_and_awake() {
  const auto end = std::chrono::steady_clock::now() + 5 * AofWriter::kPatience;
  while (std::chrono::steady_clock::now() < end) std::this_thread::yield();
}

TEST_F(AofWriterTest, AWriteThatOnlyNeedsTheProcessorIsWaitedFor) {
  start(FsyncPolicy::everysec);
  fs_.set_sync_hook([this](const std::string&) { disk_.wait(); });
  fs_.set_append_hook([](const std::string&) { be_slow_and_awake(); });
  const memory::MutableText value(std::string(5 << 20, 'a'));
  const std::string_view words[] = {"SET", "k", std::as_const(value)};
  writer_->feed({Effect::kNoDb, words});
  clock_.advance(Seconds(1));
  writer_->flush();
  EXPECT_EQ(fs_.content("log").size(), writer_->appended_offset()) << "a long value";
  disk_.await_waiter();
  feed(*writer_, 0, {"SET", "a", "1"});
  writer_->flush();
  EXPECT_EQ(fs_.content("log").size(), writer_->appended_offset()) << "during a sync";
  disk_.open();
}

TEST_F(AofWriterTest, WritesAreWaitedForAgainOnceTheDiskHasLetOnePass) {
  start_with_a_sync_that_hangs();
  std::atomic<int> writes{0};
  fs_.set_append_hook([&](const std::string&) { ++writes == 1 ? disk_.wait() : be_slow_and_awake(); });
  for (const char* value : {"held back", "behind it"}) {
    feed(*writer_, 0, {"SET", "a", value});
    writer_->flush();
    disk_.await_waiters(2);
  }
  disk_.open();
  EXPECT_TRUE(eventually([&] { return writes == 2; }));
  feed(*writer_, 0, {"SET", "a", "next"});
  writer_->flush();
  EXPECT_EQ(fs_.content("log").size(), writer_->appended_offset());
  EXPECT_TRUE(writer_->close());
}

TEST_F(AofWriterTest, ADiskThatHoldsBackEachWriteIsNotWaitedForEachTime) {
  start_with_a_sync_that_hangs();
  std::array<Barrier, 2> held;
  std::atomic<size_t> writes{0};
  std::atomic<bool> flushed{false};
  const auto end = std::chrono::steady_clock::now() + Seconds(10);
  fs_.set_append_hook([&](const std::string&) {
    if (const size_t number = writes++; number < held.size()) return held[number].wait();
    while (!flushed && std::chrono::steady_clock::now() < end) std::this_thread::yield();
  });
  const auto write = [&] {
    feed(*writer_, 0, {"SET", "a", "2"});
    writer_->flush();
  };
  for (Barrier& barrier : held) {
    write();
    barrier.await_waiter();
    write();
    barrier.open();
    const size_t next = static_cast<size_t>(&barrier - held.data()) + 2;
    EXPECT_TRUE(eventually([&] { return writes == next; }));
  }
  write();
  EXPECT_LT(fs_.content("log").size(), writer_->appended_offset());
  flushed = true;
  disk_.open();
  EXPECT_TRUE(writer_->close());
}

TEST_F(AofWriterTest, ARotationDuringASlowSyncGoesOnInTheNewFile) {
  start(FsyncPolicy::everysec);
  fs_.set_sync_hook([this](const std::string& path) {
    if (path == "log") disk_.wait();
  });
  feed(*writer_, 0, {"SET", "a", "1"});
  clock_.advance(Seconds(1));
  writer_->flush();
  disk_.await_waiter();
  feed(*writer_, 0, {"SET", "a", "2"});
  writer_->rotate(file("next"), {});
  const uint64_t old = writer_->appended_offset();
  feed(*writer_, 0, {"SET", "a", "3"});
  writer_->flush();
  EXPECT_TRUE(eventually([&] { return fs_.content("next") == command({"SELECT", "0"}) + command({"SET", "a", "3"}); }));
  EXPECT_EQ(fs_.content("log").size(), old);
  writer_->set_policy(FsyncPolicy::always);  // syncs the new file at once
  EXPECT_TRUE(eventually([&] { return fs_.sync_count() > 0; }));
  EXPECT_EQ(writer_->durable_offset(), 0U) << "the old file comes first";
  disk_.open();
  EXPECT_TRUE(becomes_durable(writer_->appended_offset()));
}

TEST_F(AofWriterTest, ThePolicyMayChangeWhileWritesWaitForASync) {
  start(FsyncPolicy::always);
  fs_.set_sync_hook([this](const std::string&) { disk_.wait(); });
  feed(*writer_, 0, {"SET", "a", std::string(1000, 'x')});
  writer_->flush();
  disk_.await_waiter();
  feed(*writer_, 0, {"SET", "a", "2"});
  writer_->flush();
  writer_->set_policy(FsyncPolicy::everysec);
  EXPECT_TRUE(eventually([&] { return fs_.content("log").size() == writer_->appended_offset(); }));
  disk_.open();
  EXPECT_TRUE(becomes_durable(writer_->appended_offset())) << "somebody may wait for it";
}

TEST_F(AofWriterTest, PolicyChangeToAlwaysMakesTheRestDurable) {
  start(FsyncPolicy::no);
  feed(*writer_, 0, {"SET", "a", "1"});
  writer_->flush();
  writer_->set_policy(FsyncPolicy::always);
  EXPECT_TRUE(becomes_durable(writer_->appended_offset()));
}

TEST_F(AofWriterTest, PausedSyncStillReleasesWhatIsWritten) {
  start(FsyncPolicy::always);
  writer_->set_sync_paused(true);
  feed(*writer_, 0, {"SET", "a", "1"});
  writer_->flush();
  EXPECT_TRUE(becomes_durable(writer_->appended_offset()));
  EXPECT_EQ(fs_.sync_count(), 0U);
  writer_->set_sync_paused(false);
  feed(*writer_, 0, {"SET", "a", "2"});
  writer_->flush();
  EXPECT_TRUE(becomes_durable(writer_->appended_offset()));
  EXPECT_EQ(fs_.sync_count(), 1U);
}

TEST_F(AofWriterTest, WhatIsNotSyncedCountsAfterTheSyncsUnderWay) {
  start(FsyncPolicy::always);
  fs_.set_sync_hook([this](const std::string&) { disk_.wait(); });
  feed(*writer_, 0, {"SET", "a", "1"});
  writer_->flush();
  const uint64_t synced = writer_->appended_offset();
  disk_.await_waiter();
  writer_->set_sync_paused(true);
  feed(*writer_, 0, {"SET", "a", "2"});
  writer_->flush();
  EXPECT_EQ(fs_.content("log").size(), synced) << "it waits, though others could write";
  EXPECT_EQ(writer_->durable_offset(), 0U);
  disk_.open();
  EXPECT_TRUE(becomes_durable(writer_->appended_offset()));
  EXPECT_EQ(fs_.sync_count(), 1U);
}

TEST_F(AofWriterTest, ARotationSelectsTheDatabaseAgain) {
  start(FsyncPolicy::no);
  feed(*writer_, 3, {"SET", "a", "1"});
  writer_->rotate(file("next"), "#head\r\n");
  feed(*writer_, 3, {"SET", "a", "2"});
  writer_->flush();
  EXPECT_EQ(writer_->file_bytes(),
            std::string("#head\r\n").size() + command({"SELECT", "3"}).size() + command({"SET", "a", "2"}).size());
  EXPECT_TRUE(writer_->close());
  EXPECT_EQ(fs_.content("log"), command({"SELECT", "3"}) + command({"SET", "a", "1"}));
  EXPECT_EQ(fs_.content("next"), "#head\r\n" + command({"SELECT", "3"}) + command({"SET", "a", "2"}));
  EXPECT_EQ(writer_->appended_offset(), fs_.content("log").size() + fs_.content("next").size());
}

TEST_F(AofWriterTest, UnderAlwaysACrashAfterARotationLeavesTheOldFileWhole) {
  start(FsyncPolicy::always);
  feed(*writer_, 3, {"SET", "a", "1"});
  writer_->flush();
  writer_->rotate(file("next"), {});
  EXPECT_TRUE(eventually([&] {
    feed(*writer_, 3, {"SET", "a", "2"});
    writer_->flush();
    return !fs_.content("next").empty();
  }));
  fs_.crash();
  EXPECT_EQ(fs_.content("log"), command({"SELECT", "3"}) + command({"SET", "a", "1"}));
}

TEST_F(AofWriterTest, AFailedSyncIsNeverRetried) {
  start(FsyncPolicy::always);
  fs_.fail_operation(Operation::sync, EIO);
  feed(*writer_, 0, {"SET", "a", "1"});
  writer_->flush();
  EXPECT_TRUE(eventually([&] { return writer_->failed(); }));
  EXPECT_EQ(aof_misconf_text(*writer_->last_error()), "MISCONF Errors writing to the AOF file: Input/output error");
  feed(*writer_, 0, {"SET", "a", "2"});
  writer_->flush();
  EXPECT_FALSE(writer_->close());
  EXPECT_EQ(writer_->durable_offset(), 0U);
  EXPECT_EQ(fs_.sync_count(), 1U);
  EXPECT_EQ(notices_, 1);
}

TEST_F(AofWriterTest, AShortWriteIsCutBackToTheLastWholeCommand) {
  for (const FsyncPolicy policy : {FsyncPolicy::no, FsyncPolicy::always}) {
    fs_.clear_failures();
    fs_.set_capacity(UINT64_MAX);
    start(policy);
    feed(*writer_, 0, {"SET", "a", "1"});
    writer_->flush();
    EXPECT_TRUE(eventually([&] { return fs_.content("log").size() == writer_->appended_offset(); }));
    feed(*writer_, 0, {"SET", "b", "1"});
    feed(*writer_, 0, {"SET", "c", "1"});
    const uint64_t whole = writer_->appended_offset();
    feed(*writer_, -1, {"MULTI"});
    feed(*writer_, 0, {"SET", "d", "1"});
    fs_.set_capacity(writer_->appended_offset() + 5);
    feed(*writer_, 0, {"SET", "e", std::string(100, 'e')});
    feed(*writer_, -1, {"EXEC"});
    writer_->flush();
    EXPECT_TRUE(eventually([&] { return writer_->failed(); }));
    EXPECT_EQ(aof_misconf_text(*writer_->last_error()),
              "MISCONF Errors writing to the AOF file: No space left on device");
    EXPECT_FALSE(writer_->close());
    EXPECT_EQ(fs_.content("log").size(), whole);
    writer_.reset();
  }
}

// Where the process may, as root can.
TEST_F(AofWriterTest, ThreadsGoBeforeOthersForShortWritesToASlowDisk) {
  std::atomic<int> policy{-1};
  const auto written_at = [&](std::string_view value) {
    fs_.set_sync_hook([&](const std::string&) {
      policy = ::sched_getscheduler(0);
      clock_.advance(sync_takes_);
    });
    feed(*writer_, 0, {"SET", "key", value});
    writer_->flush();
    EXPECT_TRUE(becomes_durable(writer_->appended_offset()));
    fs_.set_sync_hook({});
    return policy.load();
  };
  int urgent = -1;
  std::thread([&] {
    process::Urgency().set(true);
    urgent = ::sched_getscheduler(0);
  }).join();
  start(FsyncPolicy::always);
  for (int i = 0; i < 20; ++i) EXPECT_EQ(written_at("short"), urgent);
  EXPECT_EQ(written_at(std::string(100'000, 'v')), SCHED_OTHER);
  EXPECT_EQ(written_at("short"), urgent);
  sync_takes_ = AofWriter::kSlowSync / 10;
  EXPECT_TRUE(eventually([&] { return written_at("short") == SCHED_OTHER; })) << "each thread's next write but one";
}

// Under `always` every offset that was reported durable is there after a crash, whatever else is lost or kept.
TEST_F(AofWriterTest, DurableOffsetsSurviveACrash) {
  for (uint64_t seed = 1; seed <= 200; ++seed) {
    SeededRandom random(seed);
    start(FsyncPolicy::always);
    std::string fed = command({"SELECT", "0"});
    if (random.chance(0.3)) {
      fs_.fail_operation(Operation::sync, EIO, static_cast<int>(random.below(5)), 1, "log");
    } else if (random.chance(0.3)) {
      fs_.set_capacity(random.below(2000));
    }
    const uint64_t turns = 1 + random.below(30);
    for (uint64_t turn = 0; turn < turns; ++turn) {
      for (uint64_t i = random.below(4); i > 0; --i) {
        const std::string value(random.below(100), 'v');
        feed(*writer_, 0, {"SET", "key", value});
        fed += command({"SET", "key", value});
      }
      writer_->flush();
      if (random.chance(0.1)) std::this_thread::yield();
    }
    const uint64_t durable = writer_->durable_offset();  // what clients may have been told
    fs_.crash(&random);
    const std::string left = fs_.content("log");
    ASSERT_GE(left.size(), durable) << "seed " << seed;
    ASSERT_EQ(left, fed.substr(0, left.size())) << "seed " << seed;
    (void)writer_->close();
    fs_.clear_failures();
    fs_.set_capacity(UINT64_MAX);
  }
}

}  // namespace
}  // namespace holdfast::node
