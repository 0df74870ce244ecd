#include "common/archive/io/retrieval.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>

#include "common/archive/aof_translator.h"
#include "common/archive/io/rclone.h"
#include "common/archive/segment_file.h"
#include "common/resp/writer.h"

namespace holdfast::archive {
namespace {

using namespace std::string_literals;
using testing::HasSubstr;

std::string encoded(std::initializer_list<std::string_view> argv) {
  std::string bytes;
  resp::Writer(bytes).command(std::span(argv.begin(), argv.size()));
  return bytes;
}

class RetrievalTest : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_NE(::mkdtemp(root_.data()), nullptr);
    root_ = std::filesystem::absolute(root_);
    std::filesystem::create_directories(in_period(""));
    std::filesystem::create_directories(root_ + "/aof");
    store_ = open_store({root_ + "/store"});
  }
  void TearDown() override { std::filesystem::remove_all(root_); }

  std::string in_period(const std::string& name) const { return root_ + "/store/" + text_of(period_) + "/" + name; }
  std::string base(const std::string& content) {
    Checksum checksum;
    checksum.add(content);
    const std::string path = in_period(text_of(BaseName{now_, RunId(), offset_, checksum.value()}));
    EXPECT_TRUE(atomic_replace(fs_, path, content));
    return path;
  }
  // Adds a segment of one second.
  std::string segment(const std::string& bytes, std::optional<Flush> flush = {}) {
    const auto file = fs_.open(in_period("new"), FileSystem::Mode::create).value();
    SegmentWriter writer(*file);
    EXPECT_TRUE(writer.add(bytes + "*3\r\n$3\r\nSET"));
    const SegmentName name{++number_, now_, now_ + 1, RunId(), offset_, offset_ + std::ssize(bytes), flush};
    now_ = name.end;
    offset_ = name.to;
    const std::string path = in_period(text_of(writer.finish(name, {{{now_, offset_}}}).value()));
    EXPECT_TRUE(fs_.rename(in_period("new"), path));
    return path;
  }
  Result<Retrieved> restore(const Moment& moment) {
    return retrieve(*store_, Catalog(store_->list().value()), moment, root_ + "/aof", root_, progress_);
  }
  std::string restored(const std::string& suffix) {
    return read_whole_file(fs_, root_ + "/aof/appendonly.aof.1." + suffix).value();
  }

  PosixFileSystem fs_;
  std::string root_ = "archive-XXXXXX";
  const PeriodName period_{"shop", 100, "0123456789abcdef", "dddddddd"};
  const std::string set_ = encoded({"SET", "k", std::string(700'000, 'v')});
  Progress progress_ = [](uint64_t, uint64_t) { return Result<>(); };
  std::unique_ptr<Store> store_;
  Second now_ = 100;
  int64_t offset_ = 0;
  uint64_t number_ = 0;
};

TEST(StreamDatabase, IsFoundAfterOtherFields) {
  EXPECT_EQ(stream_database("REDIS0011\xfa\x01k\xc3\x02\x30zz\xfa\x01t\xc2wxyz\xfa\x0erepl-stream-db\xc1\x01\x01"s),
            257);
  EXPECT_EQ(stream_database("VALKEY080\xfa\x0erepl-stream-db\x01"
                            "7"),
            7);
  EXPECT_EQ(stream_database("REDIS0011\xfa\x81\xff"), 0);
  EXPECT_EQ(stream_database(""), 0);
}

TEST_F(RetrievalTest, WritesTheBaseAndTheWritesUpToTheTime) {
  const std::string rdb = "REDIS0011\xfa\x0erepl-stream-db\xc0\x03";
  base(rdb);
  segment(encoded({"ping"}) + set_ + encoded({"PUBLISH", "c", "m"}) + encoded({"REPLCONF", "GETACK", "*"}));
  segment(encoded({"DEL", "k"}));
  ASSERT_TRUE(restore({101}));
  EXPECT_EQ(restored("base.rdb"), rdb);
  EXPECT_EQ(restored("incr.aof"), encoded({"SELECT", "3"}) + set_);
}

TEST_F(RetrievalTest, StopsBeforeAFlushAndNamesItsDatabase) {
  base("rdb");
  const std::string before = set_ + encoded({"SELECT", "5"});
  segment(before + encoded({"FLUSHDB"}), Flush{100, std::ssize(before)});
  EXPECT_EQ(restore({.before_flush = true}).value().flushed_databases, std::set{5});
  EXPECT_EQ(restored("incr.aof"), encoded({"SELECT", "0"}) + before);
  segment(encoded({"FLUSHDB"}) + encoded({"SELECT", "2"}) + encoded({"FLUSHDB"}), Flush{now_, offset_});
  EXPECT_EQ(restore({.before_flush = true}).value().flushed_databases, (std::set{2, 5}));
  segment(encoded({"FLUSHDB"}) + encoded({"FLUSHALL"}), Flush{now_, offset_});
  EXPECT_EQ(restore({.before_flush = true}).value().flushed_databases, std::set<int>());
}

TEST_F(RetrievalTest, AnOlderBaseMakesUpForADamagedOne) {
  base("old");
  segment(set_);
  std::filesystem::resize_file(base("new"), 1);
  segment(set_);
  EXPECT_EQ(restore({}).value().damaged.size(), 1U);
  EXPECT_EQ(restored("base.rdb"), "old");
}

TEST_F(RetrievalTest, ADamagedSegmentIsRefusedWithTheLastGoodTime) {
  base("rdb");
  segment(encoded({"FLUSHALL"}), Flush{now_, offset_});
  std::filesystem::resize_file(segment(set_), 20);
  segment(encoded({"FLUSHALL"}), Flush{now_, offset_});
  for (const bool before_flush : {false, true}) {
    EXPECT_THAT(restore({.before_flush = before_flush}).error().text,
                testing::AllOf(HasSubstr("checksum is wrong"), HasSubstr("'1970-01-01 00:01:41 UTC'")));
  }
  Catalog catalog(store_->list().value());
  EXPECT_EQ(verify(*store_, catalog, root_, progress_).value().size(), 1U);
  EXPECT_EQ(catalog.spans().at(0).last, 101);
}

TEST_F(RetrievalTest, AnInterruptionIsNotMistakenForDamage) {
  base("rdb");
  segment(set_);
  progress_ = [](uint64_t done, uint64_t) -> Result<> { return done == 0 ? Result<>() : fail("Interrupted"); };
  EXPECT_EQ(restore({}).error().text, "Interrupted");
}

// Puts a script in the place of rclone.
class RcloneTest : public RetrievalTest {
 protected:
  Result<std::string> run(const std::string& script, Seconds patience = Seconds(600)) {
    EXPECT_TRUE(atomic_replace(fs_, root_ + "/rclone", "#!/bin/sh\nPATH=/usr/bin:/bin\n" + script));
    std::filesystem::permissions(root_ + "/rclone", std::filesystem::perms::owner_all);
    const std::string path = std::getenv("PATH");
    ::setenv("PATH", root_.c_str(), 1);
    auto output = run_rclone({.location = "remote:", .patience = patience}, {}, "input");
    ::setenv("PATH", path.c_str(), 1);
    return output;
  }
};

TEST_F(RcloneTest, PassesInputAndOutput) { EXPECT_EQ(run("cat").value(), "input"); }

TEST_F(RcloneTest, AFailureHasTheLastMessageAsPlainText) {
  const auto result = run(R"(printf '%s\n' first '{"msg":"denied\u001b[2J"}' '{"msg":"0 B","stats":{}}' >&2; exit 3)");
  EXPECT_EQ(result.error().text, "rclone: denied [2J");
  EXPECT_EQ(result.error().code, ENOENT);
}

TEST_F(RcloneTest, AMessageMayHaveSeveralLines) {
  EXPECT_EQ(run(R"(printf 'first\nForbidden\n\tstatus code: 403\n' >&2; exit 1)").error().text,
            "rclone: Forbidden status code: 403");
}

TEST_F(RcloneTest, IsKilledWithoutProgress) {
  EXPECT_THAT(run("sleep 3600", Seconds(0)).error().text, HasSubstr("no progress"));
}

}  // namespace
}  // namespace holdfast::archive
