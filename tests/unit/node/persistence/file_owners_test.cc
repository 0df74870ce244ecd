#include "node/persistence/file_owners.h"

#include <gtest/gtest.h>

namespace holdfast::node {
namespace {

FileOwner owner_at(uint16_t port, const std::string& config_file, const std::string& rdb = "") {
  return {.port = port,
          .config_file = config_file,
          .directory = "/data",
          .names = {rdb, "", ""},
          .config_file_exists = !config_file.empty()};
}

std::optional<size_t> entry_for(const FileOwners& owners, uint16_t port, const std::string& config_file,
                                std::optional<uint16_t> local_primary = {}) {
  return find_own_entry(owners, owner_at(port, config_file), local_primary);
}

TEST(FileOwners, ANodeIsRecognizedByItsPortOrItsConfigFile) {
  const FileOwners owners{owner_at(1, "a"), owner_at(2, "b")};
  EXPECT_EQ(entry_for(owners, 2, "b"), 1U);
  EXPECT_EQ(entry_for(owners, 3, "b"), 1U);
  EXPECT_EQ(entry_for(owners, 2, "c"), 1U);
  EXPECT_EQ(entry_for(owners, 3, "c"), std::nullopt);
}

TEST(FileOwners, NodesThatExchangeTheirPortsFollowTheirConfigFiles) {
  EXPECT_EQ(entry_for({owner_at(1, "a"), owner_at(2, "b")}, 1, "b", 2), 1U);
}

TEST(FileOwners, AConfigFileOfSeveralNodesIdentifiesNone) {
  const FileOwners owners{owner_at(1, "a"), owner_at(2, "a")};
  EXPECT_EQ(entry_for(owners, 2, "a"), 1U);
  EXPECT_EQ(entry_for(owners, 3, "a"), std::nullopt);
}

TEST(FileOwners, ARunningNodeAndTheOwnPrimaryAreNeighbors) {
  for (const char* config_file : {"a", ""}) {
    FileOwners owners{owner_at(1, config_file)};
    EXPECT_EQ(entry_for(owners, 2, config_file), 0U);
    EXPECT_EQ(entry_for(owners, 2, config_file, 1), std::nullopt);
    owners[0].running = true;
    EXPECT_EQ(entry_for(owners, 2, config_file), std::nullopt);
    EXPECT_EQ(entry_for(owners, 1, "b"), 0U);  // It is started twice, and the lock will refuse it.
  }
}

TEST(FileOwners, TheOnlyNodeMayChangeBothIfItsConfigFileOrItsDirectoryHasMoved) {
  FileOwners renamed{owner_at(1, "a")}, copied = renamed;
  EXPECT_EQ(entry_for(renamed, 2, "b"), std::nullopt);
  renamed[0].config_file_exists = false;
  EXPECT_EQ(entry_for(renamed, 2, "b"), 0U);
  copied[0].directory = "/original";
  EXPECT_EQ(entry_for(copied, 2, "b"), 0U);
}

TEST(FileOwners, ANameIsKeptOrElseDiffersFromAllOthers) {
  const auto name = [](const FileOwner& self, const FileOwners& others) {
    return own_file_name(self, others, FileOwner::rdb, "dump.rdb");
  };
  EXPECT_EQ(name(owner_at(2, "b"), {owner_at(1, "a")}), "dump.rdb");
  EXPECT_EQ(name(owner_at(2, "b"), {owner_at(1, "a", "dump.rdb")}), "dump-2.rdb");
  EXPECT_EQ(name(owner_at(3, "b", "dump-2.rdb"), {}), "dump-2.rdb");
  EXPECT_EQ(name(owner_at(2, "c"), {owner_at(1, "a", "dump.rdb"), owner_at(3, "b", "dump-2.rdb")}), "dump-2-2.rdb");
}

}  // namespace
}  // namespace holdfast::node
