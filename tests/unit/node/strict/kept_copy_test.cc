#include "node/strict/kept_copy.h"

#include <gtest/gtest.h>

#include "tests/unit/node/strict/ids.h"

namespace holdfast::node {
namespace {

const KeptCopy kOnDisk{{id('1'), 9, id('a'), 7, 7}, {{6, 100}, {7, 500}}};

TEST(KeptCopy, SurvivesAsText) {
  EXPECT_EQ(parse_kept_copy(text_of(kOnDisk)), kOnDisk);
  for (const std::string& torn : {std::string(), text_of(kOnDisk).substr(0, 90), text_of(kOnDisk) + "x\n",
                                  "holdfast-copy-2" + text_of(kOnDisk).substr(15)}) {
    EXPECT_FALSE(parse_kept_copy(torn)) << torn;
  }
}

TEST(KeptCopy, KeepsTheGenerationAndTheLastRecords) {
  KeptCopy copy = kOnDisk;
  copy.promise.generation = 5;
  EXPECT_EQ(parse_kept_copy(text_of(copy)), copy);
  copy.promise.records = {{7, 0, {id('1')}, {id('a')}, 5}, {7, 1, {id('1'), id('2')}, {id('a')}, 5}};
  EXPECT_EQ(parse_kept_copy(text_of(copy)), copy);
}

TEST(KeptCopy, HasTheEpochThatItsDataReaches) {
  EXPECT_EQ(kOnDisk.at(500)->marked, 7u);
  EXPECT_EQ(kOnDisk.at(499)->marked, 6u);
  EXPECT_EQ(kOnDisk.at(499)->promised, 9u);
  EXPECT_FALSE(kOnDisk.at(99)) << "nobody knows what data this is";
}

TEST(KeptCopy, ForgetsOldMarks) {
  KeptCopy copy = kOnDisk;
  copy.mark({7, 700});
  EXPECT_EQ(copy, kOnDisk) << "a marker is repeated each second";
  for (uint64_t epoch = 8; epoch < 40; ++epoch) copy.mark({epoch, static_cast<int64_t>(100 * epoch)});
  EXPECT_EQ(copy.marks.size(), KeptCopy::kMaxMarks);
  EXPECT_EQ(copy.marks.back().epoch, 39u);
}

}  // namespace
}  // namespace holdfast::node
