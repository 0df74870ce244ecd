#include "node/persistence/seal.h"

#include <gtest/gtest.h>

#include "node/persistence/fingerprint.h"
#include "tests/support/faulty_file_system.h"

namespace holdfast::node {
namespace {

using Loaded = LoadedFiles::Kind;

Seal seal_of_rdb() {
  Seal seal;
  seal.rdb = "10:a";
  return seal;
}

Seal seal_of_closed_aof() {
  Seal seal;
  seal.aof = "10:a";
  seal.aof_end = {"20:b", "30:c"};
  return seal;
}

LoadedFiles aof_with(std::vector<std::string> increments) {
  return {.kind = Loaded::aof, .fingerprint = "10:a", .increments = std::move(increments)};
}

TEST(Seal, ReadsBack) {
  const Seal seal{"1:a", "2+3", "4:b", "5:c", "6:d", {"7:e", "0:f"}, true, "8:g", "1:a b 2"};
  EXPECT_EQ(parse_seal(text_of(seal)), seal);
  EXPECT_EQ(parse_seal(text_of(Seal()) + "later field\n\n"), Seal());
  EXPECT_EQ(parse_seal(""), std::nullopt);
}

TEST(Seal, GivesAPositionOnlyToTheFileThatItWasSetFor) {
  const RunId branch = RunId::parse(std::string(RunId::kLength, 'b')).value_or(RunId());
  Seal seal = seal_of_rdb();
  EXPECT_FALSE(seal.position_of("10:a"));
  seal.set_position("10:a", {branch, 7});
  EXPECT_FALSE(seal.position_of("11:b"));
  const HistoryPosition position = seal.position_of("10:a").value_or(HistoryPosition());
  EXPECT_EQ(position.id, branch);
  EXPECT_EQ(position.offset, 7);
}

TEST(Seal, KnowsTheRdbFileOnEitherSideOfARename) {
  Seal seal = seal_of_rdb();
  seal.rdb_saving = "5+6";
  seal.rdb_received = "12:c";
  EXPECT_EQ(origin_of({Loaded::rdb, "10:a", "1+2"}, seal, true), DataOrigin::own);
  EXPECT_EQ(origin_of({Loaded::rdb, "11:b", "5+6"}, seal, true), DataOrigin::own);
  EXPECT_EQ(origin_of({Loaded::rdb, "12:c", "7+8"}, seal, true), DataOrigin::own);
  EXPECT_EQ(origin_of({Loaded::rdb, "13:d", "7+8"}, seal, true), DataOrigin::planted);
  EXPECT_EQ(origin_of({Loaded::rdb, "13:d", ""}, seal_of_rdb(), true), DataOrigin::planted);
}

TEST(Seal, AnUnknownFileIsNoRestoreIfItHasAllWritesOrIsANeighbors) {
  EXPECT_EQ(origin_of({.kind = Loaded::rdb, .fingerprint = "11:b", .has_all_writes = true}, seal_of_rdb(), true),
            DataOrigin::own);
  EXPECT_EQ(origin_of({.kind = Loaded::rdb, .fingerprint = "11:b", .of_neighbor = true}, seal_of_rdb(), true),
            DataOrigin::damaged);
}

TEST(Seal, FilesWithoutAnyStateArePlantedButThoseOfAnOlderVersionAreNot) {
  EXPECT_EQ(origin_of({Loaded::rdb, "11:b"}, std::nullopt, false), DataOrigin::planted);
  EXPECT_EQ(origin_of({Loaded::rdb, "11:b"}, std::nullopt, true), DataOrigin::own);
}

TEST(Seal, TheLastRdbFileIsARestoreOnlyIfACleanlyClosedAofWasRemoved) {
  Seal seal = seal_of_closed_aof();
  seal.rdb = "11:b";
  LoadedFiles files{.kind = Loaded::rdb, .fingerprint = "11:b"};
  EXPECT_EQ(origin_of(files, seal, true), DataOrigin::own);
  files.instead_of_aof = true;
  EXPECT_EQ(origin_of(files, seal, true), DataOrigin::planted);
  seal.aof_end.clear();
  EXPECT_EQ(origin_of(files, seal, true), DataOrigin::own);
}

TEST(Seal, MissingFilesAreDamage) {
  EXPECT_EQ(origin_of({}, seal_of_rdb(), true), DataOrigin::damaged);
  EXPECT_EQ(origin_of({}, seal_of_closed_aof(), true), DataOrigin::damaged);
  EXPECT_EQ(origin_of({}, Seal(), true), DataOrigin::own);
  EXPECT_EQ(origin_of({}, std::nullopt, false), DataOrigin::own);
}

TEST(Seal, AnAofIsKnownByItsBaseAfterACrash) {
  Seal seal;
  seal.aof = "9:z";
  EXPECT_EQ(origin_of(aof_with({"1:x"}), seal, true), DataOrigin::planted);
  seal.aof_next = "10:a";
  EXPECT_EQ(origin_of(aof_with({"1:x"}), seal, true), DataOrigin::own);
  LoadedFiles files = aof_with({"1:x"});
  files.torn = true;
  EXPECT_EQ(origin_of(files, seal, true), DataOrigin::own);
  files.repair = AofRepair::fixed;
  EXPECT_EQ(origin_of(files, seal, true), DataOrigin::damaged);
  files.repair = AofRepair::rolled_back;
  EXPECT_EQ(origin_of(files, seal, true), DataOrigin::planted);
}

TEST(Seal, AnAofThatChangedAfterACleanShutdownWasEditedUnlessItLooksLikeAnAccident) {
  Seal seal = seal_of_closed_aof();
  EXPECT_EQ(origin_of(aof_with({"20:b", "30:c"}), seal, true), DataOrigin::own);
  EXPECT_EQ(origin_of(aof_with({"20:b", "30:c", "5:d"}), seal, true), DataOrigin::own);
  EXPECT_EQ(origin_of(aof_with({"20:b"}), seal, true), DataOrigin::planted);
  EXPECT_EQ(origin_of(aof_with({"20:b", "0:e"}), seal, true), DataOrigin::damaged);
  LoadedFiles shorter = aof_with({"20:b", "25:e"});
  EXPECT_EQ(origin_of(shorter, seal, true), DataOrigin::planted);
  shorter.torn = true;
  EXPECT_EQ(origin_of(shorter, seal, true), DataOrigin::damaged);
  seal.refused = true;  // and then redis-check-aof, which leaves no mark, has repaired it
  EXPECT_EQ(origin_of(aof_with({"20:b", "25:e"}), seal, true), DataOrigin::damaged);
}

TEST(Fingerprint, DependsOnTheSizeAndBothEndsOnly) {
  test::FaultyFileSystem fs;
  const std::string text(20'000, 'x');
  const auto of = [&](const std::string& content, uint64_t limit = UINT64_MAX) {
    fs.put("file", content);
    return fingerprint_of(fs, "file", limit);
  };
  EXPECT_EQ(size_in(of(text)), text.size());
  EXPECT_NE(of(text), of("y" + text.substr(1)));
  EXPECT_NE(of(text), of(text.substr(1) + "y"));
  EXPECT_NE(of(text), of(text + "x"));
  EXPECT_EQ(of(text), of(text + "appended", text.size()));
  EXPECT_NE(of(""), "");
  EXPECT_EQ(fingerprint_of(fs, "missing"), "");
}

}  // namespace
}  // namespace holdfast::node
