#include <gtest/gtest.h>

#include "sentinel/core/rules/info_parser.h"
#include "sentinel/core/rules/replica_selection.h"

namespace holdfast::sentinel {
namespace {

TEST(MissingModules, AReplicaNeedsOnlyTheModulesThatTheDatasetUses) {
  const auto differences = [](std::string_view replica, const std::string& required) {
    return differences_between(parse_info(replica).settings, parse_info("repl_required_modules:" + required).settings);
  };
  EXPECT_TRUE(differences("", "").empty());
  EXPECT_TRUE(differences("repl_required_modules:", "json,bloom").empty());
  EXPECT_TRUE(differences("module:name=ReJSON,ver=80800\r\nmodule:name=bf,ver=80800", "json,bloom").empty());
  EXPECT_TRUE(differences("module:name=json,ver=10002", "json").empty());
  EXPECT_EQ(differences("module:name=json,ver=10002", "json,bloom"),
            (std::vector<SettingDifference>{{"modules", "json", "json,bloom"}}));
  EXPECT_EQ(differences("holdfast_version:0.4.0", "json").size(), 1u);
}

TEST(MissingModules, OnlyAnOperatorPromotesSuchAReplica) {
  const Instant now{};
  const SelectionLimits limits{.takes_old_links = true, .takes_lacking = true, .takes_empty = true};
  ReplicaCandidate replica{.connected = true, .last_ok = now, .info_at = now, .missing_modules = true};
  EXPECT_EQ(verdict_of(replica, nullptr, limits, now), "missing-modules");
  replica.promoted_by_hand = true;
  EXPECT_EQ(why_unsuitable(replica, limits, now), Unsuitable::none);
}

}  // namespace
}  // namespace holdfast::sentinel
