#include "sentinel/view/change_log.h"

#include <gtest/gtest.h>

#include <algorithm>

namespace holdfast::sentinel {
namespace {

const NamedAddress kOld{"db1", {"10.0.0.1", 6379}}, kNew{"db2", {"10.0.0.2", 6379}};

bool any_group(const std::string&) { return true; }

TEST(ChangeLog, TheOrderOfArrivalDoesNotMatter) {
  std::vector<PrimaryChange> reports = {{.epoch = 4, .unix_ms = 1010, .from = kOld, .to = kNew, .cause = "unknown"},
                                        {.epoch = 4, .unix_ms = 9000, .from = kOld, .to = kNew, .cause = "unknown"},
                                        {.epoch = 6, .unix_ms = 9500, .from = kNew, .to = kOld, .cause = "unknown"},
                                        {.epoch = 6,
                                         .unix_ms = 9600,
                                         .from = kNew,
                                         .to = kOld,
                                         .cause = "crash",
                                         .unavailable_ms = 7,
                                         .by_leader = true}};
  const std::vector<PrimaryChange> expected = {reports[0], reports[3]};
  do {
    ChangeLog log, peer;
    for (const PrimaryChange& report : reports) log.add("g", report);
    EXPECT_TRUE(peer.merge(log.text(), any_group));
    EXPECT_EQ(peer.of("g"), expected);
    EXPECT_FALSE(peer.merge(log.text(), any_group));
  } while (std::ranges::next_permutation(reports).found);
}

TEST(ChangeLog, DroppedEntriesAreNoNewsWhenAPeerSendsThemAgain) {
  for (const size_t groups : {size_t{1}, 2 * ChangeLog::kKept}) {
    ChangeLog log, stale;
    stale.add("0", {.to = kNew});
    for (uint64_t i = 0; i < 2 * ChangeLog::kKept; ++i)
      EXPECT_TRUE(log.add(std::to_string(i % groups), {.epoch = i, .unix_ms = static_cast<int64_t>(i), .to = kNew}));
    EXPECT_FALSE(log.merge(stale.text(), any_group));
    EXPECT_EQ(log.of("0").size(), groups == 1 ? ChangeLog::kKeptOfOneGroup : 0);
  }
}

TEST(ChangeLog, SkipsUnwantedGroupsAndMalformedText) {
  ChangeLog log, peer;
  peer.add("other", {.epoch = 1, .to = kNew});
  EXPECT_FALSE(log.merge(peer.text(), [](const std::string& group) { return group == "g"; }));
  for (const char* text : {"", "[]", R"({"changes":1})", R"({"changes":[1,{},{"epoch":"x"}]})"})
    EXPECT_FALSE(log.merge(text, any_group));
  EXPECT_FALSE(log.merge(peer.text().substr(0, 40), any_group));
  EXPECT_TRUE(log.merge("\xEF\xBB\xBF" + peer.text() + " \r\n", any_group));
}

TEST(ChangeLog, ALostElectionIsNoChange) {
  EXPECT_FALSE(change_in({.result = "not_elected", .from = kOld.address}));
  EXPECT_EQ(change_in({.from = {"0.0.0.0", 0}, .to = kNew.address})->from, NamedAddress());
}

}  // namespace
}  // namespace holdfast::sentinel
