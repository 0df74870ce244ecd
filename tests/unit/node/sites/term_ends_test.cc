#include "node/sites/term_ends.h"

#include <gtest/gtest.h>

#include <initializer_list>

namespace holdfast::node::sites {
namespace {

// Three ends of term 10, and an end of the term that followed kIdleEnd.
constexpr TermEnd kRepeatingEnd{.time = 1, .id = 11, .term = 10, .repeats_writes = true};
constexpr TermEnd kWrittenEnd{.time = 2, .id = 12, .term = 10, .has_writes = true};
constexpr TermEnd kIdleEnd{.time = 3, .id = 13, .term = 10, .repeats_writes = true};
constexpr TermEnd kLaterWrittenEnd{.time = 4, .id = 14, .term = 13, .has_writes = true};

bool ends_conflict(std::initializer_list<TermEnd> first, std::initializer_list<TermEnd> second) {
  TermEnds one, other;
  for (const TermEnd& end : first) one.add(end);
  for (const TermEnd& end : second) other.add(end);
  EXPECT_EQ(one.conflict_with(other), other.conflict_with(one));
  return one.conflict_with(other);
}

// Ends travel ahead of the writes, so a dataset that has both ends may still be missing one continuation's writes.
TEST(SiteTermEnds, ATermsOwnWritesConflictUntilBothDatasetsHaveBothEnds) {
  EXPECT_TRUE(ends_conflict({kRepeatingEnd}, {kWrittenEnd}));
  EXPECT_TRUE(ends_conflict({kRepeatingEnd}, {kRepeatingEnd, kWrittenEnd}));
  EXPECT_TRUE(ends_conflict({kRepeatingEnd, kWrittenEnd}, {kWrittenEnd}));
  EXPECT_FALSE(ends_conflict({kRepeatingEnd, kWrittenEnd}, {kRepeatingEnd, kWrittenEnd}));
}

// A third site that has only one of two harmless ends must not diverge because of the next failover.
TEST(SiteTermEnds, LaterWritesConflictUntilOneDatasetHasBothEnds) {
  EXPECT_FALSE(ends_conflict({kRepeatingEnd}, {kIdleEnd}));
  EXPECT_TRUE(ends_conflict({kRepeatingEnd}, {kIdleEnd, kLaterWrittenEnd}));
  EXPECT_FALSE(ends_conflict({kRepeatingEnd}, {kRepeatingEnd, kIdleEnd, kLaterWrittenEnd}));
  EXPECT_FALSE(ends_conflict({kRepeatingEnd, kIdleEnd}, {kIdleEnd, kLaterWrittenEnd}));
}

TEST(SiteTermEnds, ContinuationsThatRepeatNothingMerge) {
  EXPECT_FALSE(ends_conflict({kWrittenEnd}, {{.time = 5, .id = 15, .term = 10, .has_writes = true}}));
}

}  // namespace
}  // namespace holdfast::node::sites
