#include <gtest/gtest.h>

#include "node/commands/all_commands.h"
#include "node/sites/writes/write_rules.h"

namespace holdfast::node {
namespace {

void expect_site_rule(const command::CommandInfo& info) {
  const WriteRule* rule = find_write_rule(info.name);
  EXPECT_EQ(rule != nullptr, info.spec->has(command::kWrite)) << info.name << ": see node/sites/writes/write_rules.cc";
  if (rule != nullptr) {
    EXPECT_EQ(rule->kind == WriteRule::Kind::refused, !rule->reason.empty()) << info.name;
  }
  for (const command::CommandInfo* subcommand : info.subcommands) expect_site_rule(*subcommand);
}

TEST(SiteWriteRules, EveryWriteCommandIsMergedOrRefusedWithAReason) {
  const CommandTable table = all_commands();
  for (const command::CommandInfo* info : table.commands()) expect_site_rule(*info);
}

}  // namespace
}  // namespace holdfast::node
