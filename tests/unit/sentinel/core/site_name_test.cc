// A replica without the primary's site-name would take its group out of the dataset that the sites share.
#include <gtest/gtest.h>

#include "sentinel/core/rules/info_parser.h"
#include "sentinel/core/rules/replica_selection.h"
#include "tests/unit/sentinel/core/strict_harness.h"

namespace holdfast::sentinel {
namespace {

NodeSettings settings_at_site(const std::string& site) {
  const Identity identity{.run = *RunId::parse(std::string(RunId::kLength, 'a')), .site = site};
  return parse_info("role_state:replica\r\nidentity:" + text_of(identity)).settings;
}

TEST(SiteName, ItIsComparedWithThePrimarys) {
  const NodeSettings paris = settings_at_site("paris"), none = settings_at_site("");
  EXPECT_EQ(differences_between(none, paris), (std::vector<SettingDifference>{{"site-name", "", "paris"}}));
  EXPECT_TRUE(differences_between(none, none).empty());
  EXPECT_FALSE(is_outside_site(paris, paris));
  EXPECT_FALSE(is_outside_site(paris, {}));
  EXPECT_TRUE(is_outside_site(none, paris));
  EXPECT_TRUE(is_outside_site({}, paris));
  EXPECT_TRUE(is_outside_site(settings_at_site("pairs"), paris));
}

TEST(SiteName, AReplicaWithoutItIsTheLastResort) {
  const Instant now{};
  const SelectionLimits limits{};
  std::vector<ReplicaCandidate> replicas{
      {.connected = true, .last_ok = now, .info_at = now, .priority = 1, .offset = 9, .outside_site = true},
      {.connected = true, .last_ok = now, .info_at = now}};
  EXPECT_EQ(select_replica(replicas, limits, now), 1u);
  EXPECT_EQ(verdict_of(replicas[0], &replicas[1], limits, now), "other-site-name");
  replicas[1].down = true;
  EXPECT_EQ(select_replica(replicas, limits, now), 0u);
}

// Both replicas have the same data. The first has a slow disk, and the second is missing the site's name.
struct SiteWithSlowReplica : test::StrictHarness {
  SiteWithSlowReplica() {
    nodes[test::kPrimary].identity = nodes[test::kReplica1].identity = "site_name:paris\r\n";
    nodes[test::kReplica2].identity = "site_name:\r\n";
    tell();
    begin();
    nodes[test::kReplica1].identity += "write_wait_disk_ms:1200\r\nwrite_slow_for_ms:1200\r\n";
    tell();
    run_for(Millis(1100));
  }
};

TEST(SiteName, ItCountsForMoreThanTheDiskInStrictModeToo) {
  SiteWithSlowReplica group;
  const auto verdicts = group.core.candidates("mymaster", group.now);
  ASSERT_TRUE(verdicts && verdicts->size() == 2);
  EXPECT_EQ(verdicts->front().verdict, "chosen");
  EXPECT_EQ(verdicts->back().verdict, "other-site-name");
  group.kill_primary();
  ASSERT_TRUE(group.run_until([&] { return group.current() != test::kPrimary; }, Seconds(5)));
  EXPECT_EQ(group.current(), test::kReplica1);
}

}  // namespace
}  // namespace holdfast::sentinel
