// An operator edits the config file of a running sentinel.
#include <gtest/gtest.h>

#include "sentinel/state/state_store.h"
#include "tests/support/faulty_file_system.h"

namespace holdfast::sentinel {
namespace {

class EditedSentinelFile : public testing::Test {
 protected:
  static constexpr const char* kEdited = "etc/sentinel.conf";
  const std::string monitor = "sentinel monitor m 10.0.0.1 6379 2\n";

  void start(const std::string& text, const std::string& joined = "") {
    edit(text);
    store.keep_edits({text, "", ""}, registry, joined);
    state = store.load().value();
  }
  void edit(const std::string& text) { files.put(kEdited, text); }
  void rewrite() {
    for (int round = 0; round < 3; ++round) ASSERT_TRUE(store.save(state) && store.settle());
  }
  PersistentState restarted() {
    rewrite();
    return ConfigFileStore(files, kEdited).load().value();
  }
  void fail_over() {
    group().replicas = {std::exchange(group().address, {"10.0.0.2", 6379})};
    state.current_epoch = group().config_epoch = group().leader_epoch = Epoch{4};
  }
  PersistentPrimary& group() { return state.primaries.at(0); }

  const config::Registry registry;
  holdfast::test::FaultyFileSystem files;
  ConfigFileStore store{files, kEdited};
  PersistentState state;
};

TEST_F(EditedSentinelFile, ATemplateChangesTheSettingsButNotTheElectedPrimary) {
  start(monitor + "sentinel auth-pass m old\nsentinel parallel-syncs m 5\n");
  fail_over();
  rewrite();
  edit("sentinel monitor m 10.0.0.1 6379 3\nsentinel auth-pass m new\nsentinel announce-port 7\n");
  const PersistentState next = restarted();
  group().settings.quorum = 3;
  group().settings.auth_pass = "new";
  group().settings.parallel_syncs = Settings().parallel_syncs;
  state.globals.announce_port = 7;
  EXPECT_EQ(next, state) << files.content(kEdited);
}

TEST_F(EditedSentinelFile, ALaterCommandWinsOverAnEdit) {
  start(monitor);
  edit(monitor + "sentinel auth-pass m edited\nsentinel auth-user m edited\n");
  group().settings.auth_pass = "set";
  EXPECT_EQ(restarted().primaries.at(0).settings.auth_pass, "set");
  EXPECT_EQ(restarted().primaries.at(0).settings.auth_user, "edited");
  state.primaries.clear();
  EXPECT_TRUE(restarted().primaries.empty());
}

TEST_F(EditedSentinelFile, GroupsStayAddedAndRemovedUntilFlushconfig) {
  start(monitor + "sentinel auth-pass m secret\n");
  edit("sentinel monitor other 10.0.1.1 6379 2\nsentinel config-epoch other 2\n");
  fail_over();
  ASSERT_EQ(restarted().primaries.size(), 1u);
  EXPECT_EQ(restarted().primaries[0].config_epoch, Epoch{2});
  store.restore_groups();
  ASSERT_EQ(restarted().primaries.size(), 2u);
  EXPECT_EQ(restarted().primaries[0], group());
}

TEST_F(EditedSentinelFile, AGroupThatIsMovedToOtherNodesKeepsOnlyItsVote) {
  start(monitor);
  edit("sentinel monitor m 10.0.9.9 6379 2\n");
  state.current_epoch = group().leader_epoch = Epoch{4};
  const PersistentPrimary next = restarted().primaries.at(0);
  EXPECT_EQ(next.address.host, "10.0.9.9");
  EXPECT_EQ(next.config_epoch, Epoch{});
  EXPECT_EQ(next.leader_epoch, Epoch{4});
  EXPECT_TRUE(next.replicas.empty());
}

TEST_F(EditedSentinelFile, ATemplateDoesNotBringBackARetiredPrimary) {
  start(monitor);
  fail_over();
  group().replicas.clear();
  rewrite();
  edit(monitor);
  EXPECT_EQ(restarted(), state);
}

TEST_F(EditedSentinelFile, FlushconfigSavesASettingThatATemplateHasRemoved) {
  start(monitor);
  group().settings.auth_pass = "set";
  rewrite();
  edit(monitor);
  store.restore_groups();
  EXPECT_EQ(restarted(), state);
}

TEST_F(EditedSentinelFile, AJoinedGroupNeedsNoMonitorLine) {
  start(monitor, "m");
  edit("sentinel auth-pass m new\n");
  fail_over();
  const PersistentState next = restarted();
  group().settings.auth_pass = "new";
  EXPECT_EQ(next, state);
}

TEST_F(EditedSentinelFile, NeitherAMistakeNorABlankFileLosesAVote) {
  start(monitor);
  edit(monitor + "sentinel parallel-syncs m many\n");
  fail_over();
  rewrite();
  EXPECT_TRUE(files.content(kEdited).contains("m many\n"));
  EXPECT_TRUE(files.content(kEdited).contains("leader-epoch m 4\n"));
  edit("");
  EXPECT_EQ(restarted(), state);
}

}  // namespace
}  // namespace holdfast::sentinel
