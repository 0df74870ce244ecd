#include "sentinel/io/data_file.h"

#include <gtest/gtest.h>

#include "tests/support/faulty_file_system.h"

namespace holdfast::sentinel {
namespace {

const char* const kPath = "etc/sentinel.conf.data";

KnownData group(const Clock& clock, const std::string& name, uint64_t offset) {
  const RunId history = *RunId::parse(std::string(40, 'a'));
  return {.primary = name,
          .marks = {{.history = history, .offset = 1, .keys = 2, .seen_at = clock.now() - Millis(5000)},
                    {.history = history, .offset = offset, .keys = 3, .seen_at = clock.now(), .same_data = true}},
          .in_step = {{{"10.0.0.2", 6379}, clock.now()}},
          .writes = {.process = history, .changes = 4, .last_save = 5}};
}

struct DataFileTest : testing::Test {
  ManualClock clock;
  test::FaultyFileSystem files;
  DataFileTest() {
    files.put("etc/sentinel.conf", "");
    clock.advance(std::chrono::hours(5));
  }
};

TEST_F(DataFileTest, TheNextProcessKnowsTheLastOfEachGroup) {
  DataFile file(files, clock, kPath);
  const KnownData last = group(clock, "a", 900);
  file.keep({group(clock, "a", 10), group(clock, "b", 20)});
  file.keep({last, {.primary = "b", .marks = {}, .in_step = {}}});
  const auto known = DataFile(files, clock, kPath).load();
  ASSERT_EQ(known.size(), 2u);
  EXPECT_EQ(known[0], last);
  EXPECT_TRUE(known[1].marks.empty());
}

TEST_F(DataFileTest, KeepsTheGroupIdOfAGroupWithoutMarks) {
  const KnownData named{.primary = "a",
                        .group_id = RunId::parse(std::string(40, '9')),
                        .group_primary = {"10.0.0.1", 6379},
                        .is_cache = true};
  DataFile file(files, clock, kPath);
  file.keep({named});
  for (uint64_t i = 1; i <= 100; ++i) file.keep({group(clock, "b", i)});  // the file is rewritten meanwhile
  EXPECT_EQ(DataFile(files, clock, kPath).load().at(0), named);
}

TEST_F(DataFileTest, StaysSmall) {
  DataFile file(files, clock, kPath);
  for (uint64_t i = 1; i <= 1000; ++i) file.keep({group(clock, "a", i)});
  EXPECT_LT(read_whole_file(files, kPath)->size(), 20000u);
  EXPECT_EQ(DataFile(files, clock, kPath).load().at(0).marks.back().offset, 1000u);
}

TEST_F(DataFileTest, APowerCutLeavesAllButTheLastLines) {
  DataFile file(files, clock, kPath);
  for (uint64_t i = 1; i <= 30; ++i) file.keep({group(clock, "a", i)});
  files.crash();
  const auto known = DataFile(files, clock, kPath).load();
  ASSERT_EQ(known.size(), 1u);
  EXPECT_GE(known[0].marks.back().offset, 20u);
}

TEST_F(DataFileTest, DamagedLinesArePassedOver) {
  DataFile(files, clock, kPath).keep({group(clock, "a", 7)});
  const std::string line = *read_whole_file(files, kPath);
  files.put(kPath, "{}\n[1]\n{\"master\":5}\n" + line + line.substr(0, line.size() / 2) + std::string(100, '\0'));
  const auto known = DataFile(files, clock, kPath).load();
  ASSERT_EQ(known.size(), 1u);
  EXPECT_EQ(known[0].marks.back().offset, 7u);
}

}  // namespace
}  // namespace holdfast::sentinel
