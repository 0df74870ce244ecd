// With state-dir, what was learned comes from the state file, and all settings come from the configuration.
#include "sentinel/state/state_dir_store.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cerrno>
#include <memory>
#include <string>
#include <vector>

#include "common/config/directives.h"
#include "common/config/tokenizer.h"
#include "tests/support/faulty_file_system.h"

namespace holdfast::sentinel {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;

class StateDir : public testing::Test {
 protected:
  static constexpr const char* kState = "data/sentinel.state";
  static constexpr const char* kMonitor = "monitor m 10.0.0.1 6379 2\n";

  // Restarts after a power cut, with these `sentinel` lines.
  Result<PersistentState> try_start(const std::string& configuration) {
    store_.reset();
    files_.crash();
    warnings_.clear();
    store_ = std::make_unique<StateDirStore>(files_, "data", [this](const auto& text) { warnings_.push_back(text); });
    std::vector<LineWords> lines;
    for (const auto line : config::split_lines(configuration))
      lines.push_back(config::split_line(line).value_or(LineWords()));
    return store_->open(read_sentinel_lines(lines).value());
  }
  PersistentState start(const std::string& configuration) { return try_start(configuration).value(); }

  // Starts, and learns an ID and the members of the group.
  PersistentState discover(const std::string& configuration = kMonitor) {
    PersistentState state = start(configuration);
    state.run_id = id_;
    state.primaries[0].replicas = {{"10.0.0.2", 6379}};
    state.primaries[0].sentinels = {{{"10.0.0.2", 26379}, RunId::parse(std::string(40, 'b')).value_or(RunId())}};
    EXPECT_TRUE(store_->save(state));
    return state;
  }
  // This goes to the journal.
  PersistentState fail_over(PersistentState state) {
    PersistentPrimary& group = state.primaries[0];
    std::swap(group.address, group.replicas[0]);
    state.current_epoch = group.config_epoch = group.leader_epoch = Epoch{5};
    EXPECT_TRUE(store_->save(state));
    return state;
  }

  const RunId id_ = RunId::parse(std::string(40, 'a')).value_or(RunId());
  holdfast::test::FaultyFileSystem files_;
  std::unique_ptr<StateDirStore> store_;
  std::vector<std::string> warnings_;
};

TEST_F(StateDir, KeepsWhatWasLearnedThroughAPowerCut) {
  const PersistentState state = fail_over(discover());
  EXPECT_FALSE(store_->settled());
  EXPECT_EQ(start(kMonitor), state);
  EXPECT_THAT(warnings_, IsEmpty());
}

TEST_F(StateDir, TakesSettingsFromTheConfigurationAndSavesNoSecret) {
  PersistentState state = fail_over(
      discover(std::string(kMonitor) + "auth-pass m secret\nsentinel-pass secret\nrename-command m CONFIG secret\n"));
  EXPECT_THAT(warnings_, IsEmpty());
  state.primaries[0].settings.auth_pass = "secret2";
  state.primaries[0].settings.parallel_syncs = 9;
  ASSERT_TRUE(store_->save(state));
  ASSERT_TRUE(store_->save(state));
  EXPECT_THAT(warnings_, ElementsAre(HasSubstr("lasts until the sentinel restarts")));
  for (const std::string& path : files_.paths()) EXPECT_THAT(files_.content(path), Not(HasSubstr("secret")));
  state = start("monitor m 10.0.0.1 6379 3\ndown-after-milliseconds m 700\n");
  EXPECT_EQ(state.primaries[0].settings, (Settings{.quorum = 3, .down_after = Millis(700)}));
  EXPECT_EQ(state.primaries[0].address.host, "10.0.0.2");
}

TEST_F(StateDir, AnEditedAddressAppliesOnlyBeforeTheFirstFailover) {
  discover();
  const PersistentPrimary corrected = start("monitor m 10.0.0.9 6379 2\n").primaries[0];
  EXPECT_EQ(corrected.address.host, "10.0.0.9");
  EXPECT_THAT(corrected.replicas, IsEmpty());
  fail_over(discover());
  EXPECT_EQ(start("monitor m 10.0.0.9 6379 2\n").primaries[0].address.host, "10.0.0.2");
  EXPECT_THAT(warnings_, ElementsAre(HasSubstr("SENTINEL REMOVE m")));
}

TEST_F(StateDir, APrimaryThatIsConfiguredByNameKeepsItsReplicas) {
  discover();
  const PersistentPrimary group = start("resolve-hostnames yes\nmonitor m db 6379 2\n").primaries[0];
  EXPECT_EQ(group.address.host, "db");
  EXPECT_EQ(group.replicas.size(), 1U);
}

TEST_F(StateDir, RefusesALearnedNameThatItMayNotResolve) {
  PersistentState state = discover(std::string(kMonitor) + "resolve-hostnames yes\n");
  state.primaries[0].replicas[0].host = "db2";
  fail_over(state);
  const auto refused = try_start(kMonitor);
  ASSERT_FALSE(refused);
  EXPECT_THAT(refused.error().text, HasSubstr("resolve-hostnames yes"));
}

TEST_F(StateDir, TheLaterEpochWinsAgainstARewrittenConfigFile) {
  fail_over(discover());
  const std::string rewritten = "monitor m 10.0.0.1 6379 2\nknown-replica m 10.0.0.7 6379\n";
  EXPECT_EQ(start(rewritten + "config-epoch m 4\n").primaries[0].address.host, "10.0.0.2");
  const PersistentState state = start(rewritten + "config-epoch m 6\n");
  EXPECT_EQ(state.primaries[0].address.host, "10.0.0.1");
  EXPECT_EQ(state.primaries[0].leader_epoch, Epoch{5});
}

TEST_F(StateDir, AJoinedGroupKeepsItsPrimaryAndItsRecord) {
  const std::string joined = "monitor m 0.0.0.0 0 majority\n";
  PersistentState state = discover(joined);
  EXPECT_EQ(start(kMonitor).primaries[0].address.host, "10.0.0.1");
  EXPECT_EQ(start(joined), state);
  state.primaries[0].address = {"10.0.0.3", 6379};
  state.primaries[0].record = GroupRecord{.epoch = 1, .version = 2, .voters = {id_}, .keepers = {id_}};
  ASSERT_TRUE(store_->save(state));
  EXPECT_EQ(start(joined), state);
}

TEST_F(StateDir, AGroupThatReturnsToTheConfigurationGetsNoSecondVote) {
  fail_over(discover());
  const PersistentState without = start("monitor other 10.0.0.5 6379 2\n");
  EXPECT_EQ(without.primaries.size(), 1U);
  EXPECT_THAT(warnings_, ElementsAre(HasSubstr("The group m is not in the configuration")));
  ASSERT_TRUE(store_->save(without));
  EXPECT_EQ(start(kMonitor).primaries[0].leader_epoch, Epoch{5});
}

TEST_F(StateDir, ATruncatedFileCountsAsLost) {
  discover();
  const std::string text = files_.content(kState);
  for (size_t size = 0; size + 1 < text.size(); ++size) {
    files_.put(kState, text.substr(0, size));
    EXPECT_TRUE(start(kMonitor).run_id.is_zero()) << size;
    EXPECT_THAT(warnings_, ElementsAre(HasSubstr("is damaged")));
  }
}

TEST_F(StateDir, ReadsAFileThatAnEditorHasSaved) {
  const PersistentState state = discover();
  const std::string saved = files_.content(kState);
  std::string text = "\xEF\xBB\xBF";
  for (const auto line : config::split_lines(saved)) text += std::string(line) + " \r\n";
  files_.put(kState, text);
  EXPECT_EQ(start(kMonitor), state);
}

TEST_F(StateDir, AnUnreadableFileIsAnError) {
  discover();
  files_.fail_operation(holdfast::test::FaultyFileSystem::Operation::read, EIO);
  EXPECT_FALSE(StateDirStore(files_, "data", [](const auto&) {}).open({}));
}

}  // namespace
}  // namespace holdfast::sentinel
