#include "node/persistence/kept_data.h"

#include <gtest/gtest.h>

#include <atomic>
#include <cerrno>
#include <thread>

#include "tests/support/eventually.h"
#include "tests/support/faulty_file_system.h"

namespace holdfast::node {
namespace {

using test::FaultyFileSystem;
using Operation = FaultyFileSystem::Operation;

constexpr uint64_t kMegabyte = 1 << 20;

class KeptDataTest : public testing::Test {
 protected:
  KeptData::Piece piece(std::string_view kind = "tail") { return {kind, "log.aof", "a test cuts it off"}; }
  // Adds a file the way a caller does that writes it itself.
  Result<std::string> add(std::string_view bytes, const KeptData::Piece& what) {
    auto path = kept_.prepare(what, bytes.size());
    if (!path || path->empty()) return path;
    fs_.put(*path, std::string(bytes));
    kept_.added(*path, what);
    return path;
  }
  // Writes one piece a second, as names have that resolution.
  std::string write(std::string_view bytes, std::string_view kind = "tail") {
    clock_.advance(Seconds(1));
    const auto kept = add(bytes, piece(kind));
    return kept ? *kept : "failed: " + kept.error().text;
  }
  std::vector<std::string> contents() {
    std::vector<std::string> all;
    for (const std::string& name : kept_.names()) all.push_back(fs_.content("data/kept-data/" + name));
    return all;
  }
  using Texts = std::vector<std::string>;

  FaultyFileSystem fs_;
  ManualClock clock_;  // 2023-11-14 22:13:20 UTC
  std::string directory_ = "data";
  KeptDataOptions options_;
  KeptData kept_{fs_, clock_, directory_, options_};
};

TEST_F(KeptDataTest, NamesAFileForItsTimeAndKind) {
  EXPECT_EQ(write("cut"), "data/kept-data/20231114-221321-tail.log.aof");
  EXPECT_EQ(contents(), Texts{"cut"});
  EXPECT_EQ(kept_.facts().files, 1);
  EXPECT_EQ(kept_.facts().bytes, 3);
  EXPECT_EQ(kept_.facts().last, "20231114-221321-tail.log.aof");
}

TEST_F(KeptDataTest, KeepsTwoOfOneSecondApart) {
  ASSERT_TRUE(add("a", piece()));
  ASSERT_TRUE(add("b", piece()));
  EXPECT_EQ(contents(), (Texts{"a", "b"}));
}

TEST_F(KeptDataTest, KnowsWhatItHolds) {
  write("a");
  EXPECT_TRUE(kept_.holds(piece()));
  EXPECT_FALSE(kept_.holds({"tail", "log2.aof", ""}));
  EXPECT_FALSE(kept_.holds({"long-tail", "log.aof", ""}));
}

TEST_F(KeptDataTest, TakesAFileAsAWhole) {
  fs_.put("data/dump.rdb", "old data");
  ASSERT_TRUE(kept_.take("data/dump.rdb", piece()));
  EXPECT_FALSE(fs_.exists("data/dump.rdb"));
  EXPECT_EQ(contents(), Texts{"old data"});
}

TEST_F(KeptDataTest, SyncsAFileThatItTakesOnAnotherThread) {
  fs_.put("data/dump.rdb", "old data");
  std::atomic<bool> here{false};
  fs_.set_sync_hook([&here, caller = std::this_thread::get_id()](const std::string&) {
    if (std::this_thread::get_id() == caller) here = true;
  });
  ASSERT_TRUE(kept_.take("data/dump.rdb", piece()));
  EXPECT_TRUE(eventually([&] { return fs_.sync_count() > 0; }));
  EXPECT_FALSE(here);
}

TEST_F(KeptDataTest, CopiesAFileOfAnotherFileSystem) {
  fs_.put("log/1.aof", std::string(3 * kMegabyte, 'x'));
  fs_.fail_operation(Operation::rename, EXDEV);
  ASSERT_TRUE(kept_.take("log/1.aof", piece()));
  EXPECT_FALSE(fs_.exists("log/1.aof"));
  EXPECT_EQ(contents(), Texts{std::string(3 * kMegabyte, 'x')});
}

TEST_F(KeptDataTest, CopiesTheTailOfAFile) {
  fs_.put("log/1.aof", "whole torn");
  ASSERT_TRUE(kept_.copy_tail("log/1.aof", 6, piece()));
  EXPECT_EQ(fs_.content("log/1.aof"), "whole torn");
  EXPECT_EQ(contents(), Texts{"torn"});
}

TEST_F(KeptDataTest, KeptDataSurvivesAPowerCut) {
  fs_.put("log/0.aof", "a");
  ASSERT_TRUE(kept_.copy_tail("log/0.aof", 0, piece()));
  fs_.put("log/1.aof", "b");
  const uint64_t syncs = fs_.sync_count();
  ASSERT_TRUE(kept_.take("log/1.aof", piece()));
  ASSERT_TRUE(eventually([&] { return fs_.sync_count() > syncs; }));
  fs_.crash();
  EXPECT_EQ(contents(), (Texts{"a", "b"}));
}

TEST_F(KeptDataTest, RemovesTheOldestOfAKindBeyondItsCount) {
  options_.files_max = 2;
  write("dump", "replaced");
  for (const char* text : {"1", "2", "3"}) write(text);
  EXPECT_EQ(contents(), (Texts{"dump", "2", "3"}));
}

TEST_F(KeptDataTest, RemovesEarlierStatesOfTheSameData) {
  const auto keep = [&](const char* kind, const char* label, const char* text) {
    clock_.advance(Seconds(1));
    ASSERT_TRUE(add(text, {kind, label, "a test replaces it", std::string(label, 3)}));
  };
  keep("replaced", "aa-100.rdb", "1");
  keep("replaced", "ab-100.rdb", "2");
  keep("other", "aa-100.rdb", "3");
  EXPECT_EQ(kept_.facts().files, 3);
  keep("replaced", "aa-200.rdb", "4");
  EXPECT_EQ(contents(), (Texts{"2", "3", "4"}));
  keep("replaced", "aa-99.rdb", "5");
  EXPECT_EQ(contents(), (Texts{"2", "3", "4", "5"})) << "the node came back with older data";
}

TEST_F(KeptDataTest, RemovesTheOldestBeyondTheSizeButNotTheNewest) {
  options_.bytes_max = 10;
  for (const char* text : {"aaaa", "bbbb", "cccc"}) write(text);
  EXPECT_EQ(contents(), (Texts{"bbbb", "cccc"}));
  write(std::string(20, 'd'));
  EXPECT_EQ(contents(), Texts{std::string(20, 'd')});
  EXPECT_EQ(kept_.facts().bytes, 20);
}

TEST_F(KeptDataTest, RemovesWhatIsTooOld) {
  write("a");
  clock_.advance(std::chrono::hours(24 * 20));
  write("b");
  clock_.advance(std::chrono::hours(24 * 11));
  kept_.refresh();
  EXPECT_EQ(contents(), Texts{"b"});
  options_.days_max = 0;
  clock_.advance(std::chrono::hours(24 * 1000));
  kept_.refresh();
  EXPECT_EQ(kept_.facts().files, 1);
}

TEST_F(KeptDataTest, LeavesFilesOfOthersAlone) {
  options_.bytes_max = 1;
  for (const char* name : {"notes.txt", "20231114.rdb", "20231114-221321.rdb", "2023-11-14-keep-this.rdb"})
    fs_.put(std::string("data/kept-data/") + name, "mine");
  write("a");
  write("b");
  EXPECT_EQ(fs_.paths().size(), 5);
}

TEST_F(KeptDataTest, KeepsNothingIfAskedTo) {
  options_.files_max = 0;
  fs_.put("data/dump.rdb", "old data");
  EXPECT_EQ(kept_.take("data/dump.rdb", piece()).value(), "");
  EXPECT_EQ(kept_.copy_tail("data/dump.rdb", 0, piece()).value(), "");
  EXPECT_EQ(fs_.paths(), Texts{"data/dump.rdb"});
}

TEST_F(KeptDataTest, RemovesTheOldestForRoomOnTheDisk) {
  fs_.set_capacity(10 * kMegabyte);
  write(std::string(4 * kMegabyte, 'a'));
  write(std::string(4 * kMegabyte, 'b'));
  write(std::string(4 * kMegabyte, 'c'));
  EXPECT_EQ(contents(), (Texts{std::string(4 * kMegabyte, 'b'), std::string(4 * kMegabyte, 'c')}));
}

TEST_F(KeptDataTest, GivesWayToOtherFilesOldestFirst) {
  write("one");
  write("two", "dump");
  fs_.put("data/kept-data/notes.txt", "not a kept file");
  EXPECT_FALSE(kept_.give_way("data/kept-data/temp-1.rdb"));
  EXPECT_TRUE(kept_.give_way("data/temp-1.rdb"));
  EXPECT_EQ(contents(), Texts{"two"});
  kept_.report_given_way();
  EXPECT_EQ(kept_.facts().files, 1u);
  EXPECT_TRUE(kept_.give_way("data/temp-1.rdb"));
  EXPECT_FALSE(kept_.give_way("data/temp-1.rdb"));
}

TEST_F(KeptDataTest, RemovesNothingForWhatCannotFit) {
  fs_.set_capacity(10 * kMegabyte);
  write("a");
  EXPECT_TRUE(write(std::string(11 * kMegabyte, 'b')).starts_with("failed: ")) << "does not fit";
  EXPECT_EQ(contents(), Texts{"a"});
  EXPECT_EQ(kept_.facts().failures, 1);
  EXPECT_FALSE(kept_.facts().last_ok);
}

TEST_F(KeptDataTest, LeavesNothingBehindAfterAFailure) {
  fs_.put("data/dump.rdb", "old data");
  for (const auto operation :
       {Operation::make_directory, Operation::open, Operation::append, Operation::sync, Operation::rename}) {
    fs_.fail_operation(operation, EROFS, 0, 1, "kept-data");
    EXPECT_FALSE(kept_.copy_tail("data/dump.rdb", 0, piece()));
    fs_.clear_failures();
    EXPECT_EQ(fs_.paths(), Texts{"data/dump.rdb"});
  }
  EXPECT_EQ(kept_.facts().failures, 5);
}

TEST_F(KeptDataTest, RemovesWhatAnEarlierProcessLeftUnfinished) {
  fs_.put("data/kept-data/temp-2147483647.rdb", "half");
  kept_.refresh();
  EXPECT_EQ(fs_.paths(), Texts{});
}

}  // namespace
}  // namespace holdfast::node
