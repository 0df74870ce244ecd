#include "sentinel/cli/backup_plan.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace holdfast::sentinel::cli {
namespace {

using testing::HasSubstr;

constexpr archive::Second kThirdOfJanuary = 1'798'965'660;  // 2027-01-03 08:41:00 UTC

Service archiver_with(std::string_view config) {
  return {.role = Role::archive, .directory = "/var/lib/a", .config = ConfigText(config)};
}

TEST(CliBackupPlan, TakesWhatIsNotGivenFromThisHostsArchiver) {
  const std::vector<Service> one = {archiver_with("archive-to store:shop\narchive-rclone-config r.conf\n")};
  const auto fields = [](const Result<ArchivePlace>& place) {
    return place ? fmt::format("{} {} {}", place->location, place->rclone_config, place->group) : place.error().text;
  };
  EXPECT_EQ(fields(archive_place(one, {})), "store:shop /var/lib/a/r.conf mymaster");
  EXPECT_EQ(fields(archive_place(one, {.location = "store:old"})), "store:old /var/lib/a/r.conf ");
  EXPECT_EQ(fields(archive_place(one, {.location = "other:shop"})), "other:shop  ");
  EXPECT_EQ(fields(archive_place(one, {.rclone_config = "mine"})), "store:shop mine mymaster");
  EXPECT_EQ(fields(archive_place(one, {.group = "cache"})), "store:shop /var/lib/a/r.conf cache");
  EXPECT_THAT(fields(archive_place({}, {})), HasSubstr("This host has no archiver. Name the archive's"));

  const std::vector<Service> two = {one[0], archiver_with("archive-to files\narchive-group cache\n")};
  EXPECT_THAT(fields(archive_place(two, {})), HasSubstr("--group: cache, mymaster"));
  EXPECT_EQ(fields(archive_place(two, {.group = "cache"})), "/var/lib/a/files  cache");
  EXPECT_TRUE(has_group(two, "cache"));
  EXPECT_FALSE(has_group(two, "shop"));
}

TEST(CliBackupPlan, TheVariablesOfAContainerConfigureItsArchiver) {
  std::vector<std::string_view> environment = {"HOLDFAST_ARCHIVE_GROUP=shop", "HOLDFAST_ARCHIVE_SENTINEL=a 1\nb 2",
                                               "HOLDFAST_MASTERAUTH=two words", "HOLDFAST_DIR="};
  std::vector<Service> services;
  apply_archiver_variables(services, environment, "/data");
  EXPECT_TRUE(services.empty());

  services = {archiver_with("archive-to /mnt\narchive-group old\ndir here\n")};
  apply_archiver_variables(services, environment, "/data");
  EXPECT_EQ(services.front().group(), "shop");
  EXPECT_THAT(listed_members(services.front().config), testing::ElementsAre("a", "b"));
  EXPECT_EQ(services.front().config.value("masterauth"), "two words");
  EXPECT_EQ(services.front().data_directory(), "/var/lib/a/here");

  services.clear();
  environment.emplace_back("HOLDFAST_ARCHIVE_TO=files");
  apply_archiver_variables(services, environment, "/data");
  EXPECT_EQ(archive_place(services, {}).value().location, "/data/files");
}

TEST(CliBackupPlan, AsksWhichOfSeveralArchivedGroupsIsMeant) {
  const auto file_of = [](const std::string& group) {
    return archive::StoredFile{
        archive::text_of(archive::PeriodName{group, kThirdOfJanuary, "0123456789abcdef", "01234567"}) + "/" +
        archive::text_of(archive::BaseName{.time = kThirdOfJanuary})};
  };
  const archive::Catalog one(std::vector{file_of("shop")}), two(std::vector{file_of("shop"), file_of("cache")});
  EXPECT_EQ(archived_group(one, {}).value(), "shop");
  EXPECT_EQ(archived_group(two, {.group = "cache"}).value(), "cache");
  EXPECT_THAT(archived_group(two, {}).error().text, HasSubstr("--group: cache, shop"));
  EXPECT_THAT(archived_group(one, {.group = "cache"}).error().text, HasSubstr("no archive of cache"));
}

}  // namespace
}  // namespace holdfast::sentinel::cli
