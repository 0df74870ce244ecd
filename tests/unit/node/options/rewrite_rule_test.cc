// The rule of CONFIG REWRITE over all options: what is in force is in force after a restart with the same command line
// and the same included files, whatever combination of them, of the file and of CONFIG SET it comes from.
#include <gtest/gtest.h>

#include <map>
#include <set>

#include "common/base/random.h"
#include "common/base/text.h"
#include "common/config/loader.h"
#include "common/config/rewriter.h"
#include "node/options/node_options.h"
#include "tests/support/faulty_file_system.h"

namespace holdfast::node {
namespace {

using config::Option;
using config::Sources;

constexpr const char* kFile = "/etc/n.conf";

// A server's configuration, as it is from one start to the next.
struct Started {
  Started() { add_node_rows(registry, options); }
  config::LoadReport start(const Sources& sources, FileSystem& fs) { return config::load(sources, registry, fs); }
  std::map<std::string, std::string> values() const {
    std::map<std::string, std::string> all;
    for (const auto& option : registry.options()) all[option->name()] = option->get();
    return all;
  }
  NodeOptions options;
  config::Registry registry;
};

class RewriteRule : public ::testing::Test {
 protected:
  RewriteRule() {
    for (const char* folder : {"/etc", "/data", "/more", "."}) EXPECT_TRUE(fs.make_directory(folder));
  }

  // Values that an option takes, found by asking it.
  std::vector<std::string> values_of(const Option& option) {
    if (option.has(config::kDirectory)) return {"/data", "/more"};
    std::vector<std::string> candidates = {"yes",
                                           "no",
                                           "0",
                                           "1",
                                           "2",
                                           "30",
                                           "700",
                                           "0.001",
                                           "0.2",
                                           "json bloom",
                                           "2mb",
                                           "3000000",
                                           "5%",
                                           "",
                                           "a \"b\" \\",
                                           "name",
                                           "KEA",
                                           "900 1",
                                           "60 5 30 2",
                                           "127.0.0.1 1",
                                           "10.0.0.1 2",
                                           "10.0.0.1",
                                           "fd00::1",
                                           "no one",
                                           "a h:1",
                                           "a h:2 [::1]:3 b h:4",
                                           "1 2 3",
                                           "0 5 9",
                                           "50 99.5",
                                           "/data",
                                           "/more",
                                           "nosave force",
                                           "normal 1 2 3",
                                           "replica 4mb 5mb 6 pubsub 7 8 9",
                                           "7.0.15",
                                           "7.2.4",
                                           "{title} {port}"};
    Started scratch;
    Option& asked = *scratch.registry.find(option.name());
    if (const auto refused = asked.set("\x01"); !refused) {
      const size_t list = refused.error().text.find("following: ");
      if (list != std::string::npos) {
        const std::string names = refused.error().text.substr(list + 11);
        for (const auto name : split(names, ',')) candidates.emplace_back(trim(name));
      }
    }
    std::vector<std::string> taken;
    for (const std::string& value : candidates) {
      if (asked.set(value)) taken.push_back(value);
    }
    return taken;
  }

  std::string line(const Option& option, const std::string& value) {
    const auto words = split_args(value);
    const bool several = option.has(config::kMultiArgument) && words && !words->empty();
    return option.name() + ' ' + (several ? config::write_line(*words) : config::write_word(value)) + '\n';
  }

  const std::string& one_of(const std::vector<std::string>& values) { return values[random.below(values.size())]; }

  test::FaultyFileSystem fs;
  SeededRandom random{20260101};
};

TEST_F(RewriteRule, HoldsForAnyOptionFromAnySource) {
  const Started all;
  std::vector<std::pair<const Option*, std::vector<std::string>>> options;
  for (const auto& option : all.registry.options()) {
    if (option->has(config::kNoCommand)) continue;
    auto values = values_of(*option);
    EXPECT_GE(values.size(), 2u) << option->name();
    options.emplace_back(option.get(), std::move(values));
  }
  for (int round = 0; round < 120; ++round) {
    std::string head, included, tail, given;
    for (const auto& [option, values] : options) {
      for (std::string* text : {&head, &included, &tail, &given}) {
        if (random.chance(0.08)) *text += line(*option, one_of(values));
      }
    }
    fs.put("/etc/more.conf", included);
    fs.put(kFile, "# mine\n" + head + "include more.conf\n" + tail);
    const Sources others{"", given, "/etc"};
    for (int restart = 0; restart < 3; ++restart) {
      Started run;
      const auto report = run.start({fs.content(kFile), given, "/etc"}, fs);
      ASSERT_TRUE(report.ok()) << config::check_report(report, kFile);
      for (const auto& [option, values] : options) {
        if (!random.chance(0.15)) continue;
        // REPLICAOF changes what CONFIG SET may not.
        if (option->has(config::kImmutable) && option->name() != "replicaof") continue;
        ASSERT_TRUE(run.registry.find(option->name())->set(one_of(values)));
      }
      const std::string before = fs.content(kFile);
      const auto scope = random.chance(0.1) ? config::RewriteScope::all : config::RewriteScope::changed;
      const auto done = config::rewrite_config_file(fs, kFile, run.registry, others, scope);
      ASSERT_TRUE(done) << done.error().text << "\nfile:\n"
                        << before << "\nincluded:\n"
                        << included << "\ngiven:\n"
                        << given;
      Started next;
      ASSERT_TRUE(next.start({fs.content(kFile), given, "/etc"}, fs).ok());
      ASSERT_EQ(next.values(), run.values()) << "file:\n"
                                             << before << "\nincluded:\n"
                                             << included << "\ngiven:\n"
                                             << given << "\nrewritten:\n"
                                             << fs.content(kFile);
      ASSERT_TRUE(fs.content(kFile).starts_with("# mine\n"));
      ASSERT_TRUE(config::rewrite_config_file(fs, kFile, next.registry, others));
      const std::string settled = fs.content(kFile);
      ASSERT_TRUE(config::rewrite_config_file(fs, kFile, next.registry, others));
      ASSERT_EQ(fs.content(kFile), settled) << "a rewrite of what has not changed";
    }
  }
}

TEST_F(RewriteRule, ACommandLineThatChangesCountsAgain) {
  fs.put(kFile, "port 7000\n");
  const Sources before{"port 7000\n", "maxmemory 100mb\nreplicaof 10.0.0.1 1\n", "/etc"};
  Started run;
  ASSERT_TRUE(run.start(before, fs).ok());
  ASSERT_TRUE(run.registry.find("maxmemory")->set("200mb"));
  run.options.replicaof.reset();
  ASSERT_TRUE(config::rewrite_config_file(fs, kFile, run.registry, before));
  Started same, other;
  ASSERT_TRUE(same.start({fs.content(kFile), before.given, "/etc"}, fs).ok());
  EXPECT_EQ(same.options.maxmemory.bytes, 200ULL << 20);
  EXPECT_FALSE(same.options.replicaof);
  ASSERT_TRUE(other.start({fs.content(kFile), "maxmemory 300mb\nreplicaof 10.0.0.2 1\n", "/etc"}, fs).ok());
  EXPECT_EQ(other.options.maxmemory.bytes, 300ULL << 20);
  EXPECT_EQ(other.options.replicaof, (Endpoint{"10.0.0.2", 1}));
}

TEST_F(RewriteRule, ASecretOfTheCommandLineThatChangesCountsAgain) {
  const std::string given = "requirepass old\nmasterauth old\n";
  fs.put(kFile, "port 7000\n");
  Started run;
  ASSERT_TRUE(run.start({"port 7000\n", given, "/etc"}, fs).ok());
  ASSERT_TRUE(run.registry.find("requirepass")->set("new"));
  ASSERT_TRUE(run.registry.find("masterauth")->set("new"));
  ASSERT_TRUE(config::rewrite_config_file(fs, kFile, run.registry, {"", given, "/etc"}));
  Started same, other;
  ASSERT_TRUE(same.start({fs.content(kFile), given, "/etc"}, fs).ok());
  EXPECT_EQ(same.options.requirepass, "new");
  EXPECT_EQ(same.options.replication.primary_password, "new");
  ASSERT_TRUE(other.start({fs.content(kFile), "requirepass other\nmasterauth old\n", "/etc"}, fs).ok());
  EXPECT_EQ(other.options.requirepass, "other");
  EXPECT_EQ(other.options.replication.primary_password, "new");
}

// A whole digest of it would let a weak password be guessed, and so would a few digits of another kind for each line.
TEST_F(RewriteRule, MarksTellFewOldPasswordsApart) {
  std::set<std::string> seen;
  for (int i = 0; i < 600; ++i) {
    const std::string given = fmt::format("requirepass p{}\nmasterauth p{}\ntls-key-file-pass p{}\n", i, i, i);
    fs.put(kFile, "");
    Started run;
    ASSERT_TRUE(run.start({"", given, "/etc"}, fs).ok());
    for (const char* name : {"requirepass", "masterauth", "tls-key-file-pass"}) {
      ASSERT_TRUE(run.registry.find(name)->set("new"));
    }
    ASSERT_TRUE(config::rewrite_config_file(fs, kFile, run.registry, {"", given, "/etc"}));
    seen.insert(fs.content(kFile));
  }
  EXPECT_GT(seen.size(), 100u);
  EXPECT_LE(seen.size(), 256u);
}

TEST_F(RewriteRule, WhatAnIncludedFileSaysStaysThere) {
  fs.put("/etc/more.conf", "maxmemory 5mb\nrequirepass secret\n");
  const std::string file = "include more.conf\nport 7000\n";
  fs.put(kFile, file);
  Started run;
  ASSERT_TRUE(run.start({file, "", "/etc"}, fs).ok());
  ASSERT_TRUE(config::rewrite_config_file(fs, kFile, run.registry, {"", "", "/etc"}));
  EXPECT_EQ(fs.content(kFile), file);
}

// A node whose included file is edited while it runs. The parameter says whether the command line includes the file.
class EditedInclude : public RewriteRule, public ::testing::WithParamInterface<bool> {
 protected:
  EditedInclude() { fs.put(kFile, GetParam() ? "" : "include more.conf\n"); }
  void edit(const std::string& text) { fs.put("/etc/more.conf", text); }
  void restart() {
    run.emplace();
    sources = {fs.content(kFile), GetParam() ? "include more.conf\n" : "", "/etc"};
    auto report = run->start(sources, fs);
    ASSERT_TRUE(report.ok()) << config::check_report(report, kFile);
    edits.emplace(sources, run->registry, fs);
    warnings = config::start_warnings(report);
  }
  void set(const char* name, const char* value) {
    ASSERT_TRUE(run->registry.find(name)->set(value));
    edits->supersede(kFile, {name});
  }
  std::string get(const char* name) const { return run->registry.find(name)->get(); }
  void rewrite(config::RewriteScope scope = config::RewriteScope::changed) {
    const auto done = config::rewrite_config_file(fs, kFile, run->registry, sources, scope, {}, &*edits);
    ASSERT_TRUE(done) << done.error().text;
  }

  std::optional<Started> run;
  Sources sources;
  std::optional<config::EditTracker> edits;
  std::vector<std::string> warnings;
};

TEST_P(EditedInclude, ChangedAddedAndRemovedLinesApplyAtTheNextStart) {
  edit("requirepass old\nmaxmemory 100\nhz 20\n");
  restart();
  edit("requirepass new\nmaxmemory 200\ntimeout 7\n");
  set("maxclients", "50");
  rewrite();
  restart();
  EXPECT_EQ(get("requirepass"), "new");
  EXPECT_EQ(get("maxmemory"), "200");
  EXPECT_EQ(get("timeout"), "7");
  EXPECT_EQ(get("hz"), "10");
  EXPECT_EQ(get("maxclients"), "50");
  EXPECT_TRUE(warnings.empty());
}

TEST_P(EditedInclude, AnEditWinsOverConfigSet) {
  edit("maxmemory 100\n");
  restart();
  set("maxmemory", "150");
  set("timeout", "5");
  edit("maxmemory 200\ntimeout 7\n");
  rewrite();
  restart();
  EXPECT_EQ(get("maxmemory"), "200");
  EXPECT_EQ(get("timeout"), "7");
}

TEST_P(EditedInclude, AnOverruledLineIsLoggedUntilItIsEdited) {
  edit("requirepass first\n");
  restart();
  set("requirepass", "second");
  for (int round = 0; round < 2; ++round) {
    rewrite();
    restart();
    EXPECT_EQ(get("requirepass"), "second");
    ASSERT_EQ(warnings.size(), 1u);
    EXPECT_TRUE(warnings[0].contains("line 1 of /etc/more.conf: ignored")) << warnings[0];
    EXPECT_FALSE(warnings[0].contains("first")) << warnings[0];
  }
  for (const std::string password : {"third", "fourth"}) {
    edit("requirepass " + password + "\n");
    rewrite();
    restart();
    EXPECT_EQ(get("requirepass"), password);
    EXPECT_TRUE(warnings.empty());
  }
}

TEST_P(EditedInclude, ALaterConfigSetWinsOverAnEdit) {
  edit("maxmemory 100\n");
  restart();
  edit("maxmemory 200\n");
  set("maxmemory", "100");
  rewrite();
  rewrite();
  restart();
  EXPECT_EQ(get("maxmemory"), "100");
}

TEST_P(EditedInclude, TheRoleWinsOverAnEdit) {
  edit("");
  restart();
  edit("slaveof 10.0.0.1 1\n");
  rewrite();
  restart();
  EXPECT_FALSE(run->options.replicaof);
}

TEST_P(EditedInclude, EditsOfTheMainFileOutlastRepeatedRewrites) {
  edit("");
  fs.put("/etc/old.conf", "maxclients 50\n");
  fs.put("/etc/new.conf", "databases 3\n");
  fs.put(kFile, "include old.conf\nrequirepass old\nhz 20\nsave 1 1\nslave-priority 5\n");
  restart();
  set("maxmemory", "150");
  rewrite();
  const std::string edited =
      "include new.conf\nrequirepass new\nsave 1 1\nsave 2 2\nreplica-priority 6\ntimeout typo\n";
  fs.put(kFile, edited);
  for (int round = 0; round < 3; ++round) {
    rewrite();
    EXPECT_EQ(fs.content(kFile), edited);
  }
  set("timeout", "9");
  rewrite();
  restart();
  EXPECT_EQ(get("timeout"), "9");
  EXPECT_EQ(get("requirepass"), "new");
}

TEST_P(EditedInclude, NoLineIsAddedThatTheEditedFileWouldRefuse) {
  edit("");
  restart();
  set("masterauth", "old");
  run->options.replicaof = Endpoint{"10.0.0.1", 1};
  const std::string edited = "cluster-enabled yes\nmasterauth-file /etc/password\n";
  fs.put(kFile, edited);
  rewrite();
  EXPECT_EQ(fs.content(kFile), edited);
}

TEST_P(EditedInclude, AMissingOrBlankFileIsWrittenAgain) {
  edit("");
  fs.put(kFile, "requirepass secret\n");
  restart();
  fs.put(kFile, "\n");
  rewrite();
  restart();
  ASSERT_TRUE(fs.remove(kFile));
  rewrite();
  restart();
  EXPECT_EQ(get("requirepass"), "secret");
}

INSTANTIATE_TEST_SUITE_P(ByFileOrCommandLine, EditedInclude, ::testing::Bool());

TEST_F(RewriteRule, AnOperatorsLineAfterAnIncludeAlwaysOverridesIt) {
  fs.put("/etc/more.conf", "maxmemory 100\n");
  fs.put(kFile, "include more.conf\nmaxmemory 150\n");
  Started run, next;
  ASSERT_TRUE(run.start({fs.content(kFile), "", "/etc"}, fs).ok());
  ASSERT_TRUE(run.registry.find("maxmemory")->set("160"));
  ASSERT_TRUE(config::rewrite_config_file(fs, kFile, run.registry, {"", "", "/etc"}));
  fs.put("/etc/more.conf", "maxmemory 200\n");
  EXPECT_TRUE(next.start({fs.content(kFile), "", "/etc"}, fs).warnings.empty());
  EXPECT_EQ(next.options.maxmemory.bytes, 160u);
}

}  // namespace
}  // namespace holdfast::node
