// The journal beside the append-only file: what it gives back after a power cut, and when it keeps its hands off.
#include "node/persistence/aof_journal.h"

#include <gtest/gtest.h>

#include <cerrno>
#include <chrono>

#include "common/base/random.h"
#include "node/persistence/aof_writer.h"
#include "tests/support/faulty_file_system.h"
#include "tests/unit/node/persistence/test_util.h"

namespace holdfast::node {
namespace {

using test::FaultyFileSystem;
using Operation = FaultyFileSystem::Operation;

constexpr uint64_t kSmall = 32 * 1024;  // halves of four records

class AofJournalTest : public testing::Test {
 protected:
  void start(uint64_t journal_bytes = kSmall) {
    fs_.put("aof/1.incr", "");
    writer_ = std::make_unique<AofWriter>(std::move(*fs_.open("aof/1.incr", FileSystem::Mode::append)), 0, clock_,
                                          AofWriter::Options{.policy = FsyncPolicy::always}, [] {});
    writer_->use_journal(fs_, "aof/journal", "1.incr", journal_bytes);
    ASSERT_TRUE(eventually([&] { return fs_.content("aof/journal").size() > journal_bytes; }));
  }
  void write(std::string_view value) {
    feed(*writer_, 0, {"SET", "key", value});
    writer_->flush();
  }
  bool all_durable() {
    return eventually([&] { return writer_->durable_offset() == writer_->appended_offset(); });
  }
  // Until a write has gone by the journal: it may be made, and not yet in use.
  void write_by_the_journal() {
    ASSERT_TRUE(eventually([&] {
      write("x");
      return all_durable() && fs_.content("aof/journal").find("SET") != std::string::npos;
    }));
  }
  Result<uint64_t> replay() { return replay_aof_journal(fs_, "aof/journal"); }

  FaultyFileSystem fs_;
  ManualClock clock_;
  std::unique_ptr<AofWriter> writer_;
};

TEST_F(AofJournalTest, GivesBackWhatAPowerCutTookFromTheFile) {
  start();
  write_by_the_journal();
  write("one");
  write("two");
  ASSERT_TRUE(all_durable());
  const std::string whole = fs_.content("aof/1.incr");
  fs_.crash();
  ASSERT_LT(fs_.content("aof/1.incr").size(), whole.size());
  ASSERT_TRUE(replay());
  EXPECT_EQ(fs_.content("aof/1.incr"), whole);
  EXPECT_EQ(replay().value_or(1), 0U) << "nothing is lacking any more";
  fs_.crash();
  EXPECT_EQ(fs_.content("aof/1.incr"), whole) << "and it is durable";
}

TEST_F(AofJournalTest, TheFileItselfIsSyncedOnceASecond) {
  start();
  write_by_the_journal();
  write("one");
  ASSERT_TRUE(all_durable());
  clock_.advance(Seconds(1));
  writer_->flush();
  const std::string whole = fs_.content("aof/1.incr");
  EXPECT_TRUE(eventually([&] {
    writer_->flush();
    return fs_.sync_count() > 0 && writer_->durable_offset() == whole.size();
  }));
  ASSERT_TRUE(writer_->close());
  fs_.crash();
  EXPECT_EQ(fs_.content("aof/1.incr"), whole);
}

TEST_F(AofJournalTest, GoesWithACleanEndAndStaysAfterAFailure) {
  start();
  write_by_the_journal();
  ASSERT_TRUE(writer_->close());
  EXPECT_FALSE(fs_.exists("aof/journal"));
  start();
  write_by_the_journal();
  fs_.fail_operation(Operation::sync, EIO, 0, 1, "1.incr");  // of the file: its end is only in the journal then
  EXPECT_FALSE(writer_->close());
  EXPECT_TRUE(fs_.exists("aof/journal"));
}

TEST_F(AofJournalTest, AFailedSyncOfItFailsTheLog) {
  start();
  write_by_the_journal();
  const uint64_t durable = writer_->durable_offset();
  fs_.fail_operation(Operation::sync, EIO, 0, 1, "journal");
  write("lost");
  EXPECT_TRUE(eventually([&] { return writer_->failed(); }));
  EXPECT_EQ(writer_->durable_offset(), durable);
}

TEST_F(AofJournalTest, WithoutRoomForItTheFileIsSynced) {
  fs_.set_capacity(kSmall / 2);
  fs_.put("aof/1.incr", "");
  writer_ = std::make_unique<AofWriter>(std::move(*fs_.open("aof/1.incr", FileSystem::Mode::append)), 0, clock_,
                                        AofWriter::Options{.policy = FsyncPolicy::always}, [] {});
  writer_->use_journal(fs_, "aof/journal", "1.incr", kSmall);
  write("one");
  ASSERT_TRUE(all_durable());
  const std::string whole = fs_.content("aof/1.incr");
  fs_.crash();
  EXPECT_EQ(fs_.content("aof/1.incr"), whole);
}

TEST_F(AofJournalTest, LeavesAFileAloneThatSomebodyElseHasWrittenTo) {
  start();
  write_by_the_journal();
  write("one");
  ASSERT_TRUE(all_durable());
  const std::string whole = fs_.content("aof/1.incr");
  fs_.crash();
  const std::string cut = fs_.content("aof/1.incr");
  const std::string other = cut + command({"SET", "redis", "was here"});
  fs_.put("aof/1.incr", other);
  EXPECT_EQ(replay().value_or(1), 0U);
  EXPECT_EQ(fs_.content("aof/1.incr"), other);
}

TEST_F(AofJournalTest, LeavesAFileAloneThatIsCutBeforeWhatTheJournalHas) {
  fs_.put("aof/1.incr", "0123456789");
  auto journal = AofJournal::create(fs_, "aof/journal", "1.incr", kSmall);
  ASSERT_TRUE(journal);
  ASSERT_TRUE((*journal)->add("abc", {.position = 10}));
  ASSERT_TRUE((*journal)->open_again()->sync());
  fs_.crash();
  fs_.put("aof/1.incr", "01234");
  EXPECT_EQ(replay().value_or(1), 0U);
  EXPECT_EQ(fs_.content("aof/1.incr"), "01234");
}

TEST_F(AofJournalTest, AFileThatIsMissingStaysMissing) {
  start();
  write_by_the_journal();
  ASSERT_TRUE(fs_.remove("aof/1.incr"));
  EXPECT_EQ(replay().value_or(1), 0U);
  EXPECT_FALSE(fs_.exists("aof/1.incr"));
}

TEST_F(AofJournalTest, WhatIsCutOffWhileTheSameKernelRunsStaysOff) {
  start();
  write_by_the_journal();
  write("FLUSHALL, say");
  ASSERT_TRUE(all_durable());
  fs_.restart();
  const std::string cut = fs_.content("aof/1.incr").substr(0, 30);
  ASSERT_TRUE((*fs_.open("aof/1.incr", FileSystem::Mode::append))->truncate(cut.size()));
  EXPECT_EQ(replay().value_or(1), 0U);
  EXPECT_EQ(fs_.content("aof/1.incr"), cut);
}

// After a failed sync the kernel goes on to show the bytes, and knows nothing of them any more.
TEST_F(AofJournalTest, ARestartAfterAFailedSyncMakesAllDurable) {
  start();
  write_by_the_journal();
  write("one");
  ASSERT_TRUE(all_durable());
  const std::string whole = fs_.content("aof/1.incr");
  fs_.fail_operation(Operation::sync, EIO, 0, 1, "1.incr");
  clock_.advance(Seconds(1));
  writer_->flush();
  ASSERT_TRUE(eventually([&] { return writer_->failed(); }));
  (void)writer_->close();
  fs_.restart();
  ASSERT_TRUE(replay());
  fs_.crash();
  EXPECT_EQ(fs_.content("aof/1.incr"), whole);
}

// Each sync of the file has another behind it: there would be no moment at which the file lacks nothing.
TEST_F(AofJournalTest, IsGoneBackToUnderLoad) {
  start();
  write(std::string(AofJournal::kMaxRecord, 'v'));  // goes without it
  std::string journal;
  EXPECT_TRUE(eventually([&] {
    for (int i = 0; i < 20; ++i) write("small");
    return fs_.content("aof/journal").find("small") != std::string::npos;
  }));
}

// Both halves are full before the file's first sync has ended.
TEST_F(AofJournalTest, IsGoneBackToAfterASlowSyncOfTheFile) {
  std::atomic<bool> slow{false};
  fs_.set_sync_hook([&](const std::string& path) {
    if (path.ends_with("incr")) (void)eventually([&] { return !slow; });
  });
  start();
  write_by_the_journal();
  slow = true;  // not sooner: what is written before the journal is in use waits for the file
  for (int i = 0; i < 30; ++i) {
    write("slow");
    if (i < 6) {
      ASSERT_TRUE(all_durable());
    }
  }
  slow = false;
  EXPECT_TRUE(eventually([&] {
    for (int i = 0; i < 20; ++i) write("quick");
    return fs_.content("aof/journal").find("quick") != std::string::npos;
  }));
  writer_.reset();  // while the hook can still be called
}

// Records whose loss nobody would notice yet are not written over: what a power cut leaves says from where on the file
// may lack bytes, and all from there is in the journal.
TEST_F(AofJournalTest, AHalfIsBegunAgainOnceADurableRecordSaysThatTheFileHasIt) {
  fs_.put("aof/1.incr", "");
  auto journal = AofJournal::create(fs_, "aof/journal", "1.incr", kSmall);
  ASSERT_TRUE(journal);
  std::string log;
  const auto add = [&](uint64_t file_durable) {
    const std::string bytes = std::to_string(log.size()) + "\r\n";
    EXPECT_TRUE((*journal)->add(bytes, {log.size(), log.size(), file_durable}));
    log += bytes;
  };
  for (int i = 0; i < 4; ++i) add(0);
  const uint64_t first_half = log.size();
  EXPECT_TRUE((*journal)->has_room(10, {log.size(), log.size(), 0}, 0)) << "the second half is empty";
  for (int i = 0; i < 3; ++i) add(0);
  add(first_half);
  const uint64_t end = log.size();
  EXPECT_FALSE((*journal)->has_room(10, {end, end, first_half}, first_half - 1));
  EXPECT_TRUE((*journal)->has_room(10, {end, end, first_half}, first_half));
  EXPECT_TRUE((*journal)->has_room(10, {end, end, end}, 0)) << "the file lacks nothing";
  auto synced = (*journal)->open_again();
  ASSERT_TRUE(synced->sync());
  fs_.put("aof/1.incr", log.substr(0, first_half));
  add(first_half);  // begins the first half again, and does not reach the disk whole
  EXPECT_TRUE((*journal)->began_half());
  fs_.crash();
  const std::string before = log.substr(0, log.size() - 4);
  EXPECT_EQ(replay().value_or(0), before.size() - first_half);
  EXPECT_EQ(fs_.content("aof/1.incr"), before);
}

// Random writes, changes of file, pauses of the disk and failures; then the power fails. What was reported durable is
// in the files afterwards, and nothing else than what was written.
TEST_F(AofJournalTest, WithItDurableOffsetsSurviveACrash) {
  uint64_t replayed = 0;
  for (uint64_t seed = 1; seed <= 100; ++seed) {
    SeededRandom random(seed);
    // A disk that takes its time; in some runs the file's syncs are overtaken by more than the journal holds.
    std::atomic<uint64_t> syncs{0};
    fs_.set_sync_hook([&](const std::string& path) {
      const uint64_t number = ++syncs;
      const bool slow = seed % 3 == 0 && path.ends_with("incr");
      // By the clock: on a busy machine a yield may take milliseconds.
      const auto end = std::chrono::steady_clock::now() + std::chrono::microseconds(slow ? 600 : (seed + number) % 7);
      while (syncs < number + 30 && std::chrono::steady_clock::now() < end) std::this_thread::yield();
    });
    start();
    std::string fed, earlier;
    bool rotated = false;
    if (random.chance(0.2)) {
      fs_.fail_operation(Operation::sync, EIO, static_cast<int>(random.below(20)), 1,
                         random.chance(0.5) ? "incr" : "journal");
    }
    const uint64_t turns = 1 + random.below(random.chance(0.3) ? 300 : 40);
    bool promised = true;
    for (uint64_t turn = 0; turn < turns; ++turn) {
      for (uint64_t i = random.below(3); i > 0; --i) {
        const std::string value(random.below(random.chance(0.1) ? 14000 : 200), 'v');
        feed(*writer_, 0, {"SET", "key", value});
        if (fed.empty()) fed = command({"SELECT", "0"});
        fed += command({"SET", "key", value});
      }
      writer_->flush();
      if (writer_->policy() == FsyncPolicy::always && random.chance(0.3)) {
        (void)eventually([&] { return writer_->failed() || writer_->durable_offset() == writer_->appended_offset(); });
      }
      if (random.chance(0.05)) clock_.advance(Seconds(1));
      if (random.chance(0.03)) {
        writer_->set_sync_paused(true);  // what is written counts as durable now
        promised = false;
      }
      if (random.chance(0.2)) writer_->set_sync_paused(false);
      if (random.chance(0.05)) writer_->set_policy(FsyncPolicy::everysec);
      if (random.chance(0.3)) writer_->set_policy(FsyncPolicy::always);
      if (!rotated && random.chance(0.05)) {
        fs_.put("aof/2.incr", "");
        writer_->rotate(std::move(*fs_.open("aof/2.incr", FileSystem::Mode::append)), {});
        if (writer_->policy() == FsyncPolicy::always) writer_->use_journal(fs_, "aof/journal", "2.incr", kSmall);
        earlier = std::exchange(fed, "");
        rotated = true;
      }
    }
    const uint64_t durable = writer_->durable_offset();
    fs_.crash(&random);
    fs_.clear_failures();
    const auto restored = replay();
    ASSERT_TRUE(restored) << "seed " << seed;
    replayed += *restored;
    std::string left = fs_.content("aof/1.incr");
    if (rotated) {
      const std::string next = fs_.content("aof/2.incr");
      if (!next.empty()) {
        ASSERT_EQ(left, earlier) << "seed " << seed;
      }
      left += next;
    }
    if (promised) {
      ASSERT_GE(left.size(), durable) << "seed " << seed;
    }
    ASSERT_EQ(left, (earlier + fed).substr(0, left.size())) << "seed " << seed;
    (void)writer_->close();
    writer_.reset();
    fs_.clear_failures();
    (void)fs_.remove("aof/journal");
    (void)fs_.remove("aof/2.incr");
    ASSERT_TRUE(fs_.sync_directory("aof"));
  }
  EXPECT_GT(replayed, 0U);
}

}  // namespace
}  // namespace holdfast::node
