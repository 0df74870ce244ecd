// A replica without the primary's site-name would take its group out of the dataset that the sites share.
#include <gtest/gtest.h>

#include "sentinel/core/rules/info_parser.h"
#include "sentinel/core/rules/replica_selection.h"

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

}  // namespace
}  // namespace holdfast::sentinel
