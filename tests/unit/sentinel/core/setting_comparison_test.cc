// Warnings about a replica whose users or settings differ from its primary's.
#include "sentinel/core/rules/info_parser.h"
#include "tests/unit/sentinel/core/harness.h"

namespace holdfast::sentinel::test {
namespace {

using namespace std::chrono_literals;

std::string differing_names(std::string_view replica, std::string_view primary) {
  return setting_names(differences_between(parse_info(replica).settings, parse_info(primary).settings));
}

TEST(NodeSettings, OnlyWhatBothNodesReportIsCompared) {
  EXPECT_EQ(differing_names("aof_enabled:0\nmaxmemory_policy:a", "aof_enabled:1\nmaxmemory_policy:b\nconfig_save:1 1"),
            "maxmemory-policy,appendonly");
  EXPECT_EQ(differing_names("config_save:", "config_save:1 1"), "save");
  EXPECT_EQ(differing_names("aof_enabled:1\nconfig_save:", "aof_enabled:1\nconfig_save:1 1"), "");
  EXPECT_EQ(differing_names("config_hide_types:", "config_hide_types:json"), "hide-types");
  EXPECT_EQ(differing_names("config_replicate_settings:no", "config_replicate_settings:yes"), "replicate-settings");
  EXPECT_EQ(differing_names("settings_edited:maxmemory", "settings_edited:"), "edited-files");
  EXPECT_EQ(differing_names("settings_edited:", "settings_edited:maxmemory"), "");
  EXPECT_EQ(differing_names("config_bf_error_rate:0.1\nconfig_bf_initial_size:1\nconfig_bf_expansion_factor:1",
                            "config_bf_error_rate:0.2\nconfig_bf_initial_size:2\nconfig_bf_expansion_factor:2"),
            "bf-error-rate,bf-initial-size,bf-expansion-factor");
  EXPECT_EQ(differing_names("maxmemory_policy:\x1b[2J", "maxmemory_policy:b"), "");
}

TEST(NodeSettings, EquivalentValuesAreEqual) {
  EXPECT_EQ(differing_names("config_save:1 2 3 4", "config_save:3 4 1 2"), "");
  EXPECT_EQ(differing_names("config_save:1 2 3 4", "config_save:1 4 3 2"), "save");
  EXPECT_EQ(differing_names("maxmemory:960", "maxmemory:1000"), "");
  EXPECT_EQ(differing_names("maxmemory:940", "maxmemory:1000"), "maxmemory");
  EXPECT_EQ(differing_names("maxmemory:0", "maxmemory:1"), "maxmemory");
  EXPECT_EQ(differing_names("config_appendfsync:no", "aof_enabled:0\nconfig_appendfsync:always"), "");
  EXPECT_EQ(differing_names("config_appendfsync:no", "aof_enabled:1\nconfig_appendfsync:always"), "appendfsync");
}

TEST(NodeSettings, RulesAreComparedOnlyWithinAVersion) {
  const std::string_view primary = "holdfast_version:1\nacl_rules_digest:x1\nacl_names_digest:x1";
  EXPECT_EQ(differing_names("holdfast_version:1\nacl_rules_digest:x2", primary), "acl-rules");
  EXPECT_EQ(differing_names("holdfast_version:2\nacl_rules_digest:x2\nacl_names_digest:x2", primary), "acl-users");
}

struct ComparedGroup : UsualHarness {
  ComparedGroup() {
    for (const Endpoint& node : {kPrimary, kReplica1, kReplica2}) limit(node, 100);
  }
  void limit(const Endpoint& node, int bytes) { server(node).more = "maxmemory:" + std::to_string(bytes) + "\r\n"; }
};

TEST(SettingComparison, ALastingDifferenceIsReportedOnceAndSoIsItsEnd) {
  ComparedGroup group;
  group.limit(kReplica1, 200);
  group.run_for(59s);
  EXPECT_FALSE(group.noticed("+config-differs"));
  group.run_for(200s);
  ASSERT_EQ(group.times_noticed("+config-differs"), 1U);
  EXPECT_TRUE(group.notices[group.index_of("+config-differs")].contains(R"(maxmemory ("200" instead of "100"))"));
  EXPECT_EQ(group.core.view("mymaster", group.now)->service.state, WriteService::State::writable);
  group.limit(kReplica1, 100);
  group.run_for(11s);
  EXPECT_EQ(group.times_noticed("-config-differs"), 1U);
}

// One replica is a Redis without the modules. The other is an old Holdfast, which never receives such writes.
TEST(SettingComparison, AReplicaThatHasSkippedWritesIsReportedUntilItRestarts) {
  ComparedGroup group;
  group.server(kReplica1).run_id = std::string(40, '1');
  group.server(kReplica2).more = "holdfast_version:0.4.0\r\n";
  group.run_for(11s);
  group.server(kPrimary).more = "repl_required_modules:json\r\n";
  group.run_for(11s);
  group.server(kPrimary).more = "repl_required_modules:\r\n";
  group.run_for(100s);
  EXPECT_EQ(group.times_noticed("+config-differs"), 1U);
  EXPECT_FALSE(group.noticed("-config-differs"));
  group.server(kReplica1).run_id = std::string(40, '2');
  group.run_for(11s);
  EXPECT_TRUE(group.noticed("-config-differs"));
}

TEST(SettingComparison, StrictModeIsComparedBetweenHoldfastNodes) {
  const std::string plain = "holdfast_version:1\r\n", strict = plain + "strict_state:following\r\n";
  ComparedGroup group;
  group.server(kPrimary).more = group.server(kReplica2).more = plain;
  group.server(kReplica1).more = strict;
  group.run_for(100s);
  ASSERT_EQ(group.times_noticed("+config-differs"), 1U);
  EXPECT_TRUE(group.notices[group.index_of("+config-differs")].contains(R"(strict-mode ("yes" instead of "no"))"));
}

TEST(SettingComparison, RollingChangesAreNotReported) {
  ComparedGroup group;
  for (const int bytes : {200, 300, 400}) {
    for (const Endpoint& node : {kReplica1, kReplica2, kPrimary}) {
      group.limit(node, bytes);
      group.run_for(25s);
    }
  }
  EXPECT_FALSE(group.noticed("+config-differs"));
}

TEST(SettingComparison, AReplicaThatIsNeverPromotedMayDiffer) {
  ComparedGroup group;
  group.limit(kPrimary, 200);
  group.server(kReplica1).priority = 0;
  group.run_for(100s);
  EXPECT_EQ(group.times_noticed("+config-differs"), 1U);
  group.server(kReplica2).priority = 0;
  group.run_for(11s);
  EXPECT_EQ(group.times_noticed("-config-differs"), 1U);
}

TEST(SettingComparison, AnOutageNeitherEndsNorRepeatsAWarning) {
  ComparedGroup group;
  group.limit(kReplica1, 200);
  group.run_for(100s);
  group.kill(kReplica1);
  group.run_for(100s);
  group.server(kReplica1).refuses = false;
  group.run_for(100s);
  EXPECT_EQ(group.times_noticed("+config-differs"), 1U);
  EXPECT_FALSE(group.noticed("-config-differs"));
}

TEST(SettingComparison, ADifferingReplicaIsStillPromotedAndBecomesTheReference) {
  ComparedGroup group;
  group.limit(kPrimary, 200);
  group.run_for(100s);
  EXPECT_EQ(group.times_noticed("+config-differs"), 2U);
  group.kill(kPrimary);
  group.run_for(100s);
  EXPECT_TRUE(group.noticed("+switch-master"));
  EXPECT_EQ(group.times_noticed("-config-differs"), 2U);
  EXPECT_EQ(group.times_noticed("+config-differs"), 2U);
}

}  // namespace
}  // namespace holdfast::sentinel::test
