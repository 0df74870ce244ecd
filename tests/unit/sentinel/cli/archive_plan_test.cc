#include "sentinel/cli/archive_plan.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "sentinel/cli/rclone_config.h"

namespace holdfast::sentinel::cli {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;

constexpr const char* kRootsRemotes =
    "[store]\ntype = s3\nsecret_access_key = one\n\n"
    "[ore]\ntype = sftp\npass = private\n\n"
    "[sealed]\r\ntype = crypt\r\nremote = store:bucket\r\n";

class CliArchivePlan : public testing::Test {
 protected:
  Result<ArchivePlan> attempt(const std::string& location) {
    facts.location = location;
    return plan_archive(request, facts, "", archiver);
  }
  ArchivePlan plan(const std::string& location) { return attempt(location).value(); }
  std::string refusal(const std::string& location) {
    const auto planned = attempt(location);
    return planned ? "" : planned.error().text;
  }

  Request request;
  ArchiveFacts facts{.has_rclone = true, .given_rclone_config = kRootsRemotes, .mounted = {"/", "/mnt/disk"}};
  Service archiver = installed_service(Role::archive, "mymaster");
};

TEST_F(CliArchivePlan, TheUnitWantsItsMountButDoesNotFailWithIt) {
  facts.mounted.insert("/mnt/nas-1/my disk.b");
  const std::string drop_in = plan("/mnt/nas-1/my disk.b/shop").drop_in.value();
  const std::string unit = R"(mnt-nas\x2d1-my\x20disk.b.mount)";
  EXPECT_THAT(drop_in, testing::EndsWith("\n[Unit]\nWants=" + unit + "\nAfter=" + unit + "\n"));
  EXPECT_THAT(drop_in, testing::Not(HasSubstr("Requires")));
}

TEST_F(CliArchivePlan, TheUnitMayWriteToTheDirectoryOnlyWhileItsDiskIsMounted) {
  EXPECT_THAT(plan("/mnt/disk2").drop_in.value(), testing::EndsWith("\nReadWritePaths=\"/mnt/disk2\"\n"));
  facts.drop_in = plan("/mnt/disk/my shop").drop_in.value();
  EXPECT_THAT(facts.drop_in, HasSubstr("\nExecStartPre=+mountpoint \"/mnt/disk\"\n"));
  EXPECT_EQ(plan("/mnt/disk/my shop").drop_in, std::nullopt);
  EXPECT_EQ(plan("store:bucket").drop_in, "");

  facts.mounted = {"/"};
  EXPECT_THAT(plan("/mnt/disk/my shop").concerns, ElementsAre(HasSubstr("/mnt/disk is no longer mounted")));
  facts.in_fstab = {"/", "/mnt/disk"};
  EXPECT_THAT(refusal("/mnt/disk/my shop"), HasSubstr("Run: mount /mnt/disk"));
}

TEST_F(CliArchivePlan, RefusesDirectoriesThatTheUnitCannotUse) {
  for (const char* path : {"/", "/tmp/a", "/home", "/etc/holdfast", "/var/lib/holdfast/a", "/a\nb", "/a\"b", "/100%"}) {
    EXPECT_THAT(refusal(path), Not(IsEmpty())) << path;
  }
  EXPECT_THAT(refusal("/homework/a:b"), IsEmpty());
}

TEST_F(CliArchivePlan, SaysIfTheArchiveSharesTheMembersDisk) {
  EXPECT_THAT(plan("/srv/a").advice, IsEmpty());
  facts.is_on_member = true;
  EXPECT_THAT(plan("/srv/a").advice, ElementsAre(HasSubstr("lost with this host")));
  EXPECT_THAT(plan("/mnt/disk").advice, IsEmpty());
}

TEST_F(CliArchivePlan, CopiesOnlyTheRemotesThatTheLocationNeeds) {
  facts.installed_rclone_config = "# ours\n[other]\ntype = b2\n";
  const RcloneConfig written(plan("sealed:shop").rclone_config.value());
  EXPECT_TRUE(written.has("sealed") && written.has("store") && written.has("other"));
  EXPECT_THAT(written.text(), Not(HasSubstr("private")));
  EXPECT_EQ(archiver.config.value("archive-rclone-config"), kRcloneConfigFile);
}

TEST_F(CliArchivePlan, AnInstalledRemoteChangesOnlyOnRequest) {
  facts.installed_rclone_config = "[store]\nsecret_access_key=two\ntype=s3\n";
  EXPECT_EQ(plan("store:b").rclone_config, std::nullopt);
  facts.rclone_config_is_exposed = true;
  EXPECT_EQ(plan("store:b").rclone_config, facts.installed_rclone_config);
  request.rclone_config = "new.conf";
  const ArchivePlan replaced = plan("store:b");
  EXPECT_THAT(replaced.concerns, ElementsAre(HasSubstr("'store'")));
  EXPECT_EQ(replaced.rclone_config, "[store]\ntype = s3\nsecret_access_key = one\n\n");
}

TEST_F(CliArchivePlan, ExplainsAMissingRemote) {
  EXPECT_THAT(refusal("stoer:b"), HasSubstr("no remote 'stoer'"));
  EXPECT_EQ(plan(":s3,env_auth:b").rclone_config, std::nullopt);
  EXPECT_FALSE(archiver.config.has("archive-rclone-config"));
  facts.given_rclone_config = "RCLONE_ENCRYPT_V0:\nabc";
  EXPECT_THAT(refusal("store:b"), HasSubstr("encrypted"));
  facts.has_rclone = false;
  EXPECT_THAT(refusal("store:b"), HasSubstr("apt install rclone"));
}

TEST_F(CliArchivePlan, ARemoteMayLeadToADirectoryOrToItself) {
  facts.given_rclone_config =
      "[a]\nremote = b:/mnt/disk/x\n[b]\ntype = local\n[c]\nremote = /srv/y\n[d]\nremote = d:\n";
  EXPECT_EQ(plan("a:shop").directory, "/mnt/disk/x");
  EXPECT_EQ(plan("c:shop").directory, "/srv/y");
  EXPECT_EQ(plan("d:shop").directory, "");
}

TEST_F(CliArchivePlan, AsksIfTheSentinelsDoNotKnowTheGroup) {
  facts.sentinels = {{.fault = Fault::rejected, .detail = "ERR No such master with that name"}};
  EXPECT_THAT(plan("/srv/a").concerns, ElementsAre(HasSubstr("--group")));
}

}  // namespace
}  // namespace holdfast::sentinel::cli
