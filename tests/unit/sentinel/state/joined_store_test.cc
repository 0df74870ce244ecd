// A joined sentinel keeps its promises when its config file is replaced, and never continues with outdated ones.
#include "sentinel/state/joined_store.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cerrno>
#include <memory>
#include <string>
#include <vector>

#include "tests/support/faulty_file_system.h"

namespace holdfast::sentinel {
namespace {

class Promises : public testing::Test {
 protected:
  using Operation = holdfast::test::FaultyFileSystem::Operation;
  static constexpr const char* kConfig = "etc/s.conf";
  static constexpr const char* kTemplate = "sentinel monitor m 0.0.0.0 0 majority\n";

  void SetUp() override {
    replace_config();
    state_ = start();
    state_.run_id = RunId::parse(std::string(40, 'a')).value_or(RunId());
    state_.primaries[0].address = {"10.0.0.1", 6379};
    state_.primaries[0].record = GroupRecord{.epoch = 1, .voters = {state_.run_id}, .keepers = {state_.run_id}};
    state_.primaries[0].config_epoch = Epoch{1};
    vote(*store_);
  }

  void replace_config(const std::string& more = "") { files_.put(kConfig, kTemplate + more); }

  // Restarts after a power cut.
  PersistentState start(const std::string& directory = "var") {
    store_.reset();
    files_.crash();
    auto config = std::make_unique<ConfigFileStore>(files_, kConfig);
    config->sign_journal();
    PersistentState state = config->load().value();
    const auto in_turn = [](const JoinedStore::Task& first, const JoinedStore::Task& second) { first(), second(); };
    const auto warn = [this](const std::string& text) { warnings_.push_back(text); };
    store_ =
        std::make_unique<JoinedStore>(files_, std::move(config), JoinedStore::Options{directory, "m", warn, in_turn});
    state = store_->open(std::move(state));
    EXPECT_TRUE(store_->settle());
    return state;
  }

  void vote(StateStore& store) {
    state_.current_epoch = state_.primaries[0].leader_epoch = Epoch{state_.current_epoch.value + 1};
    EXPECT_TRUE(store.save(state_));
  }

  // Runs as release 0.5.0 does, which knows only the config file.
  void vote_after_rollback(bool stops_cleanly) {
    store_.reset();
    ConfigFileStore old(files_, kConfig);
    EXPECT_EQ(old.load().value(), state_);
    EXPECT_TRUE(old.settle());
    vote(old);
    if (!stops_cleanly) return;
    EXPECT_TRUE(old.settle());
    old.close();
  }

  holdfast::test::FaultyFileSystem files_;
  std::unique_ptr<JoinedStore> store_;
  PersistentState state_;
  std::vector<std::string> warnings_;
};

TEST_F(Promises, SurviveAReplacedConfigFileAndAPowerCutRightAfterAVote) {
  for (const std::string& more : {std::string(), "sentinel myid " + state_.run_id.str() + "\n"}) {
    vote(*store_);
    replace_config(more);
    EXPECT_EQ(start(), state_);
  }
}

TEST_F(Promises, SurviveACleanStopAndTheLossOfTheConfigDirectory) {
  ASSERT_TRUE(store_->settle());
  store_->close();
  replace_config();
  EXPECT_EQ(start(), state_);
  vote(*store_);
  for (const std::string& name : files_.list("etc").value_or(std::vector<std::string>()))
    ASSERT_TRUE(files_.remove("etc/" + name));
  replace_config();
  EXPECT_EQ(start(), state_);
}

TEST_F(Promises, SurviveARestoredBackupOfTheConfigFile) {
  const std::string backup = read_whole_file(files_, kConfig).value();
  state_.primaries[0].record =
      GroupRecord{.epoch = 1, .version = 1, .voters = {state_.run_id}, .keepers = {state_.run_id}};
  ASSERT_TRUE(store_->save(state_) && store_->settle());
  files_.put(kConfig, backup);
  EXPECT_EQ(start(), state_);
}

TEST_F(Promises, SettingsComeFromTheNewConfigFile) {
  replace_config("sentinel down-after-milliseconds m 1234\n");
  state_.primaries[0].settings.down_after = Millis(1234);
  EXPECT_EQ(start(), state_);
}

TEST_F(Promises, ARollbackFindsThemAndItsVotesCountAfterTheNextUpgrade) {
  replace_config();
  start();
  vote_after_rollback(false);
  EXPECT_EQ(start(), state_);
  replace_config();
  EXPECT_EQ(start(), state_);
}

TEST_F(Promises, AreNotUsedIfARollbackMayHaveVoted) {
  for (const bool stops_cleanly : {false, true}) {
    vote_after_rollback(stops_cleanly);
    replace_config();
    EXPECT_TRUE(start().run_id.is_zero());
    EXPECT_TRUE(start().run_id.is_zero());
    vote(*store_);
  }
}

TEST_F(Promises, AreNotUsedAfterVotesWithAnotherDirectory) {
  EXPECT_EQ(start("other"), state_);
  vote(*store_);
  replace_config();
  EXPECT_TRUE(start().run_id.is_zero());
}

TEST_F(Promises, AnOperatorCanStillDeleteTheId) {
  replace_config("sentinel current-epoch 1\n");
  EXPECT_TRUE(start().run_id.is_zero());
}

TEST_F(Promises, AFailingDirectoryCostsThePromiseFileButNoVote) {
  for (const Operation operation : {Operation::append, Operation::write_at, Operation::remove})
    files_.fail_operation(operation, EROFS, 0, 1000, store_->promise_path());
  vote(*store_);
  vote(*store_);
  EXPECT_THAT(warnings_, testing::ElementsAre(testing::HasSubstr("Cannot write the promise file")));
  files_.clear_failures();
  replace_config();
  EXPECT_TRUE(start().run_id.is_zero());
}

}  // namespace
}  // namespace holdfast::sentinel
