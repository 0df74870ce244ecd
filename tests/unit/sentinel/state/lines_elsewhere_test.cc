// Lines of included files and of the command line, which a sentinel reads again at each start and cannot change.
#include <gtest/gtest.h>

#include <set>

#include "common/config/directives.h"
#include "sentinel/state/overruled_lines.h"
#include "sentinel/state/state_store.h"
#include "tests/support/faulty_file_system.h"

namespace holdfast::sentinel {
namespace {

const char* const kConfFile = "etc/sentinel.conf";

class LinesElsewhere : public ::testing::Test {
 protected:
  // As the binary starts.
  PersistentState start(const std::string& given) {
    std::vector<SourcedLine> lines;
    std::vector<config::Directive> elsewhere;
    for (const auto& line :
         config::read_directives({files.content(kConfFile), given, ""}, registry, files).directives) {
      const bool own = line.origin == config::Origin::own;
      if (!own) elsewhere.push_back(line);
      if (!line.overruled) lines.push_back({line.words, own});
    }
    const auto overruled = overruled_lines(lines);
    std::vector<LineWords> read;
    for (size_t i = 0; i < lines.size(); ++i) {
      if (!overruled[i]) read.push_back(lines[i].words);
    }
    auto state = read_sentinel_lines(read);
    EXPECT_TRUE(state) << state.error().front().text;
    store.emplace(files, kConfFile);
    store->know_lines_elsewhere(std::move(elsewhere));
    return std::move(*state);
  }

  const config::Registry registry;  // knows no option: `sentinel` lines need none
  holdfast::test::FaultyFileSystem files;
  std::optional<ConfigFileStore> store;
};

TEST_F(LinesElsewhere, AnEditOfAnIncludedSettingAppliesAfterARewrite) {
  files.put("included.conf", "sentinel auth-pass m old\n");
  files.put(kConfFile, "sentinel monitor m 127.0.0.1 1 1\ninclude included.conf\n");
  const PersistentState state = start("");
  ASSERT_TRUE(store->save(state));
  files.put("included.conf", "sentinel auth-pass m new\n");
  EXPECT_EQ(start("").primaries.at(0).settings.auth_pass, "new");
}

TEST_F(LinesElsewhere, SettingsThatWereChangedSinceStay) {
  files.put("included.conf", "sentinel down-after-milliseconds m 5000\nsentinel auth-pass m old\n");
  files.put(kConfFile, "sentinel monitor m 127.0.0.1 1 1\ninclude included.conf\n");
  const std::string given = "sentinel failover-timeout m 7000\n";
  PersistentState state = start(given);
  Settings& settings = state.primaries.at(0).settings;
  EXPECT_EQ(settings.down_after, Millis(5000));
  ASSERT_TRUE(store->save(state));
  EXPECT_EQ(files.content(kConfFile).find("overrules"), std::string::npos) << "they still say the same";
  settings.down_after = Settings().down_after;  // a default, which needs no line of its own
  settings.auth_pass = "new";
  settings.failover_timeout = Millis(9000);
  for (int restart = 0; restart < 3; ++restart) {
    ASSERT_TRUE(store->save(state));
    EXPECT_EQ(start(given), state) << files.content(kConfFile);
  }
  EXPECT_EQ(start("sentinel failover-timeout m 8000\n").primaries.at(0).settings.failover_timeout, Millis(8000))
      << "whoever changes the command line means it";
}

TEST_F(LinesElsewhere, APasswordThatWasChangedSinceStaysUntilItsLineIsAnotherOne) {
  files.put(kConfFile, "sentinel monitor m 127.0.0.1 1 1\n");
  const std::string given = "sentinel auth-pass m old\nsentinel sentinel-pass old\n";
  PersistentState state = start(given);
  ASSERT_EQ(state.primaries.at(0).settings.auth_pass, "old");
  state.primaries.at(0).settings.auth_pass = "new";
  for (int restart = 0; restart < 3; ++restart) {
    ASSERT_TRUE(store->save(state));
    EXPECT_EQ(start(given), state) << files.content(kConfFile);
  }
  EXPECT_EQ(start("sentinel auth-pass m other\n").primaries.at(0).settings.auth_pass, "other");
}

// A whole digest would let a weak password be guessed.
TEST_F(LinesElsewhere, MarksTellFewOldPasswordsApart) {
  std::set<std::string> seen;
  for (int i = 0; i < 600; ++i) {
    files.put(kConfFile, "sentinel monitor m 127.0.0.1 1 1\n");
    PersistentState state = start(fmt::format("sentinel auth-pass m p{}\n", i));
    state.primaries.at(0).settings.auth_pass = "new";
    ASSERT_TRUE(store->save(state));
    seen.insert(files.content(kConfFile));
  }
  EXPECT_GT(seen.size(), 100u);
  EXPECT_LE(seen.size(), 256u);
}

TEST_F(LinesElsewhere, APrimaryThatWasRemovedStaysAway) {
  files.put("included.conf",
            "sentinel monitor m 127.0.0.1 1 1\nsentinel auth-pass m old\n"
            "sentinel rename-command m CONFIG hidden\n");
  files.put(kConfFile, "include included.conf\n");
  PersistentState state = start("");
  ASSERT_EQ(state.primaries.size(), 1u);
  state.primaries.clear();
  ASSERT_TRUE(store->save(state));
  EXPECT_EQ(start(""), state) << files.content(kConfFile);
}

}  // namespace
}  // namespace holdfast::sentinel
