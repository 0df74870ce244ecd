#include "common/config/loader.h"

#include <gtest/gtest.h>

#include <cerrno>

#include "common/config/listening.h"
#include "common/config/server_options.h"
#include "tests/support/faulty_file_system.h"

namespace holdfast::config {
namespace {

using test::FaultyFileSystem;

class LoaderTest : public ::testing::Test {
 protected:
  LoaderTest() { add_server_rows(registry, options); }
  LoadReport load_text(std::string_view text) { return load(text, registry, fs); }
  // The reason of the first mistake, with its line.
  std::string mistake(std::string_view text) {
    const auto report = load_text(text);
    return report.ok() ? "none" : fmt::format("{}: {}", report.errors[0].line, report.errors[0].reason);
  }

  FaultyFileSystem fs;
  ServerOptions options;
  Registry registry;
};

TEST_F(LoaderTest, ReadsDirectivesInAnyCaseAndTheLastWins) {
  EXPECT_TRUE(load_text("# comment\r\n\n  PORT 7000\r\nhz 20\n\thz\t30\n\"timeout\" '5'\n").ok());
  EXPECT_EQ(options.port, 7000);
  EXPECT_EQ(options.hz, 30);
  EXPECT_EQ(options.timeout, std::chrono::seconds(5));
}

TEST_F(LoaderTest, WarnsOfEachMissingModuleAndRefusesOthers) {
  const LoadReport report =
      load_text("loadmodule /usr/lib/redis/modules/redistimeseries.so\nloadmodule redisearch.so MAXEXPANSIONS 5\n");
  ASSERT_TRUE(report.ok()) << check_report(report, "");
  ASSERT_EQ(report.warnings.size(), 2u);
  EXPECT_TRUE(report.warnings[1].reason.contains("loads no modules"));
  EXPECT_FALSE(load_text("loadmodule /usr/lib/not-rejson.so").ok());
  EXPECT_FALSE(load_text("loadmodule").ok());
}

TEST_F(LoaderTest, WarnsOnlyOfWhatABuiltInModuleDoesNotHonour) {
  const auto warnings = [&](const std::string& text) {
    const LoadReport report = load_text(text);
    EXPECT_TRUE(report.ok()) << text;
    std::string reasons;
    for (const ConfigError& warning : report.warnings) reasons += warning.reason;
    return reasons;
  };
  for (const std::string file : {"rejson.so", "./librejson.so", "/usr/lib/valkey/libjson.so"}) {
    EXPECT_EQ(warnings("loadmodule " + file), "");
    EXPECT_TRUE(warnings("loadmodule " + file + " SOME 1").contains("arguments are ignored"));
  }
  EXPECT_TRUE(warnings("loadmodule redisbloom.so").ends_with("t-digests are not"));
  EXPECT_TRUE(warnings("loadmodule redisbloom.so ERROR_RATE 0.001").contains("ignored; set bf-error-rate"));
  EXPECT_TRUE(warnings("json.max-document-size 64mb").contains("ignores this limit"));
  EXPECT_TRUE(warnings("json.max-path-limit 10").contains("ignores this limit"));
  for (const char* line : {"json.max-document-size 0", "json.max-path-limit 128", "JSON.other-option yes"}) {
    EXPECT_EQ(warnings(line), "accepted, but without effect here");
  }
  EXPECT_FALSE(load_text("json-max-document-size 1").ok());
}

TEST_F(LoaderTest, AcceptsTheOptionsOfBundledModules) {
  const LoadReport report = load_text("search-on-timeout fail\nts-encoding COMPRESSED\n");
  ASSERT_TRUE(report.ok()) << check_report(report, "");
  EXPECT_EQ(start_warnings(report),
            std::vector<std::string>{"WARNING: options of the configuration without effect here: "
                                     "search-on-timeout, ts-encoding"});
  EXPECT_FALSE(load_text("ts-port 6380").ok());
}

TEST_F(LoaderTest, StatesTheConsequenceOfASafeguardThatDoesNotHold) {
  const LoadReport report = load_text("import-mode yes\n");
  ASSERT_TRUE(report.ok());
  EXPECT_TRUE(start_warnings(report).back().contains("keys still expire"));
  EXPECT_EQ(start_warnings(load_text("import-mode no\n")).size(), 1u);
}

TEST_F(LoaderTest, AcceptsTheNewestOptionsUnlessSafetyDependsOnThem) {
  const LoadReport report = load_text(
      "backupdirname \"backupdir\"\nhash-rdb-load-min-template-entries 0\nrepl-throttling-enabled no\n"
      "priority-subnets \"\"\ntls-expected-peer-name \"\"\ntls-alt-key-file-pass hunter2\n");
  ASSERT_TRUE(report.ok());
  EXPECT_TRUE(start_warnings(report).front().contains("backupdirname"));
  EXPECT_FALSE(check_report(report, "n.conf").contains("hunter2"));
  for (const char* line :
       {"preload-file rdb:/backup.rdb", "tls-expected-peer-name db.example", "role reader ~* +@read"})
    EXPECT_TRUE(mistake(line).contains("cannot safely ignore it")) << line;
}

TEST_F(LoaderTest, SaysThatAnUnknownOptionMayBeDeletedUnlessItLooksMisspelt) {
  EXPECT_TRUE(mistake("option-of-the-future 1").ends_with("delete the line"));
  EXPECT_FALSE(mistake("requirepas secret").contains("delete"));
}

TEST_F(LoaderTest, SaysToDeleteTheLineOfADeletedOption) {
  for (const char* line : {"proxy-trunks 0", "site-merge-version 1"})
    EXPECT_TRUE(mistake(line).ends_with("no longer has this option; delete the line")) << mistake(line);
}

TEST_F(LoaderTest, ShowsALineWithAWrongSignUnlessItHoldsASecret) {
  const LoadReport report = load_text("port=6379\nrequirepass=secret\nmasterauth: secret\n");
  ASSERT_EQ(report.errors.size(), 3u);
  EXPECT_EQ(report.errors[0].text, "port=6379");
  EXPECT_EQ(report.errors[1].text, "requirepass (value not shown)");
  EXPECT_FALSE(report.errors[2].text.contains("secret")) << report.errors[2].text;
}

TEST_F(LoaderTest, WarnsOfPlaceholdersThatNobodyReplaced) {
  for (const char* value : {"${REDIS_PASSWORD}", "$REDIS_PASSWORD", "\"{{ redis_password }}\"", "'<%= password %>'"}) {
    const LoadReport report = load_text(fmt::format("requirepass {}", value));
    ASSERT_EQ(report.warnings.size(), 1u) << value;
    EXPECT_TRUE(report.warnings[0].reason.contains("placeholder")) << report.warnings[0].reason;
    EXPECT_EQ(report.warnings[0].text, "requirepass (value not shown)");
  }
  for (const char* value : {"pa$$word", "$ecret", "{curly}", "a<%b"}) {
    EXPECT_TRUE(load_text(fmt::format("requirepass {}", value)).warnings.empty()) << value;
  }
}

TEST_F(LoaderTest, EachMistakeHasRedisReasonAndLine) {
  EXPECT_TRUE(mistake("port 1\nfoo bar").starts_with("2: Bad directive or wrong number of arguments"));
  EXPECT_EQ(mistake("\n\nport"), "3: wrong number of arguments");
  EXPECT_EQ(mistake("port 1 2"), "1: wrong number of arguments");
  EXPECT_EQ(mistake("port 1 # why"), "1: wrong number of arguments; a comment needs a line of its own");
  EXPECT_EQ(
      mistake("requirepass a #b"),
      "1: wrong number of arguments; a password with spaces or # needs \"quotes\" around it, and a comment a line of "
      "its own");
  const std::string unset = "1: wrong number of arguments; the option got no value: is a variable empty?";
  EXPECT_EQ(mistake("requirepass --appendonly yes"), unset);
  EXPECT_EQ(mistake("maxclients --appendonly yes"), unset);
  EXPECT_EQ(mistake("\"\" --port 5"), "1: an empty argument: is a variable empty?");
  EXPECT_EQ(mistake("hz 10;"),
            "1: argument couldn't be parsed into an integer; remove the characters after the number");
  EXPECT_EQ(mistake("port 65536"), "1: argument must be between 0 and 65535 inclusive");
  EXPECT_EQ(mistake("hz zz"), "1: argument couldn't be parsed into an integer");
  EXPECT_EQ(mistake("daemonize maybe"), "1: argument must be 'yes' or 'no'");
  EXPECT_EQ(mistake("unixsocketperm 888"), "1: argument couldn't be parsed as an octal number");
  EXPECT_EQ(mistake("unixsocketperm 1777"), "1: argument must be between 0 and 777 inclusive");
  EXPECT_EQ(mistake("hz \"1"), "1: Unbalanced quotes in configuration line");
  EXPECT_EQ(mistake("include a b"), "1: Bad directive or wrong number of arguments");
  EXPECT_EQ(mistake("rename-command a"), "1: Bad directive or wrong number of arguments");
  EXPECT_EQ(mistake("user"), "1: Bad directive or wrong number of arguments");
  for (const char* line :
       {"port=6379", "port: 6379", "port = 6379", "port =6379", "requirepass=secret", "requirepass = secret"}) {
    EXPECT_TRUE(mistake(line).ends_with("write only a space between the option and its value")) << mistake(line);
  }
  EXPECT_EQ(mistake("[redis]"), "1: a config file has no sections");
  EXPECT_EQ(mistake("; how much it may hold"), "1: a comment begins with #");
  EXPECT_EQ(mistake("requirepass {{ redis_password }}"),
            "1: wrong number of arguments; is that a placeholder that was never replaced?");
  EXPECT_EQ(mistake("loadmodule /x.so"), "1: loadmodule is not supported: Holdfast loads no modules");
}

TEST_F(LoaderTest, CollectsAllMistakesInOrder) {
  const auto report = load_text("porrt 1\nport x\nmaxclient 5\nhz y\n");
  ASSERT_EQ(report.errors.size(), 4u);
  for (int i = 0; i < 4; ++i) EXPECT_EQ(report.errors[i].line, i + 1);
  EXPECT_EQ(report.errors[2].suggestion, "maxclients");
  EXPECT_EQ(
      check_report(report, "/etc/n.conf"),
      "/etc/n.conf:1: error: Bad directive or wrong number of arguments ('porrt (value not shown)'); did you mean 'port'?"
      "\n/etc/n.conf:2: error: argument couldn't be parsed into an integer ('port x')\n"
      "/etc/n.conf:3: error: Bad directive or wrong number of arguments ('maxclient (value not shown)'); did "
      "you mean "
      "'maxclients'?\n"
      "/etc/n.conf:4: error: argument couldn't be parsed into an integer ('hz y')\n"
      "The configuration has 4 errors.\n");
}

TEST_F(LoaderTest, FatalBlockHasRedisShape) {
  EXPECT_EQ(
      fatal_block(load_text("port 1\n  foo bar \n").errors.at(0)),
      "\n*** FATAL CONFIG FILE ERROR (Redis 7.4.0) ***\n"
      "Reading the configuration file, at line 2\n"
      ">>> 'foo (value not shown)'\n"
      "Bad directive or wrong number of arguments; if this is an option of a newer Redis or Valkey that you do not "
      "rely on, delete the line\n");
}

TEST_F(LoaderTest, SensitiveValuesAreNotShown) {
  const auto report = load_text("requirepass secret1 secret2\nRequirepass \"secret3\ntls-key-file-pass a secret4");
  ASSERT_EQ(report.errors.size(), 3u);
  EXPECT_EQ((check_report(report, "x") + fatal_block(report.errors[0])).find("secret"), std::string::npos);
  const auto others = load_text(
      "requirepas secret1\nmasterauth secret2\nsentinel auth-pass nosuch secret3\nSentinel  sentinel-pass secret4 x");
  ASSERT_EQ(others.errors.size(), 4u);
  EXPECT_EQ(check_report(others, "x").find("secret"), std::string::npos);
  EXPECT_EQ(others.errors[2].text, "sentinel (value not shown)");
  const auto numbers = load_text(
      "port 6379 6380\nport 6379 secret5\nport 6379 12345678\n"
      "port --hz 5\nport --requirepass secret5\n");
  ASSERT_EQ(numbers.errors.size(), 5u);
  EXPECT_EQ(numbers.errors[0].text, "port 6379 6380");
  EXPECT_EQ(numbers.errors[1].text, "port (value not shown)");
  EXPECT_EQ(numbers.errors[2].text, "port (value not shown)");
  EXPECT_EQ(numbers.errors[3].text, "port --hz 5");
  EXPECT_EQ(numbers.errors[4].text, "port (value not shown)");
  ASSERT_TRUE(load_text("requirepass secret5").ok());
  EXPECT_EQ(options.requirepass, "secret5");
  EXPECT_EQ(print_config(registry).find("secret5"), std::string::npos);
}

TEST_F(LoaderTest, IncludesFilesWhereTheyStand) {
  fs.put("a.conf", "port 1\nhz 5\n");
  EXPECT_TRUE(load_text("port 9\ninclude a.conf\nhz 6\n").ok());
  EXPECT_EQ(options.port, 1);
  EXPECT_EQ(options.hz, 6);
}

TEST_F(LoaderTest, MistakesInIncludedFilesNameTheirOwnLine) {
  fs.put("a.conf", "port 1\nhz x\n");
  const auto report = load_text("include a.conf\n");
  ASSERT_EQ(report.errors.size(), 1u);
  EXPECT_EQ(report.errors[0].file, "a.conf");
  EXPECT_EQ(report.errors[0].line, 2);
}

TEST_F(LoaderTest, MissingLiteralIncludeIsFatal) {
  const auto report = load_text("include /nope.conf\n");
  ASSERT_EQ(report.errors.size(), 1u);
  EXPECT_EQ(fatal_block(report.errors[0]),
            "Fatal error, can't open config file '/nope.conf': No such file or directory\n");
}

TEST_F(LoaderTest, IncludeGlobTakesMatchesInOrderAndMayMatchNothing) {
  EXPECT_TRUE(load_text("include /nope/*.conf\n").ok());
  ASSERT_TRUE(fs.make_directory("/d"));
  fs.put("/d/2.conf", "port 2\n");
  fs.put("/d/1.conf", "port 1\n");
  fs.put("/d/3.txt", "port 3\n");
  EXPECT_TRUE(load_text("include /d/*.conf\n").ok());
  EXPECT_EQ(options.port, 2);
}

TEST_F(LoaderTest, AClosedFolderThatAPatternFindsIsPassedOver) {
  using Operation = FaultyFileSystem::Operation;
  ASSERT_TRUE(fs.make_directory("/d/a"));
  ASSERT_TRUE(fs.make_directory("/d/lost+found"));
  fs.put("/d/a/1.conf", "port 1\n");
  fs.fail_operation(Operation::list, EACCES, 0, 99, "/d/lost+found");
  fs.fail_operation(Operation::open, EACCES, 0, 99, "/d/lost+found/1.conf");
  for (const char* pattern : {"/d/*/1.conf", "/d/*/*.conf"}) {
    options.port = 0;
    EXPECT_TRUE(load_text(std::string("include ") + pattern + "\n").ok()) << pattern;
    EXPECT_EQ(options.port, 1);
  }
}

TEST_F(LoaderTest, AFolderThatMayNotBeReadIsNotTakenForAnEmptyOne) {
  using Operation = FaultyFileSystem::Operation;
  ASSERT_TRUE(fs.make_directory("/d/e"));
  const std::pair<std::string, std::string> closed[] = {{"/d/e/*.conf", "/d/e"}, {"/d/*/1.conf", "/d"}};
  for (const auto& [pattern, path] : closed) {
    fs.fail_operation(Operation::list, EACCES, 0, 99, path);
    fs.fail_operation(Operation::open, EACCES, 0, 99, path);
    const auto report = load_text("include " + pattern + "\n");
    ASSERT_EQ(report.errors.size(), 1u) << pattern;
    EXPECT_EQ(fatal_block(report.errors[0]), "Fatal error, can't open config file '" + path + "': Permission denied\n");
    fs.clear_failures();
  }
}

TEST_F(LoaderTest, IncludeOfItselfEnds) {
  fs.put("a.conf", "include a.conf\n");
  EXPECT_EQ(mistake("include a.conf\n"), "1: too many nested includes");
}

TEST_F(LoaderTest, IncludesRelativeToTheDirAboveThem) {
  fs.put("/tmp/a.conf", "port 1\n");
  fs.put("c.conf", "port 3\n");
  const auto port_after = [&](std::string_view text) {
    EXPECT_TRUE(load_text(text).ok()) << text;
    return options.port;
  };
  EXPECT_EQ(port_after("dir /tmp\ninclude a.conf\n"), 1);
  EXPECT_EQ(port_after("dir /tmp\ninclude *.conf\n"), 1);
  EXPECT_EQ(port_after("dir /tmp\ninclude c.conf\n"), 3);  // only the working directory has it
  EXPECT_FALSE(load_text("include a.conf\ndir /tmp\n").ok());
}

TEST_F(LoaderTest, MultipleWordsMayStandInOneQuotedWord) {
  EXPECT_TRUE(load_text("bind \"1.2.3.4 5.6.7.8\"\noom-score-adj-values \"0 1 2\"\n"
                        "client-output-buffer-limit \"normal 1 2 3\"\n")
                  .ok());
  EXPECT_EQ(options.bind, (std::vector<std::string>{"1.2.3.4", "5.6.7.8"}));
  EXPECT_EQ(options.oom_score_adj_values, (std::vector<int>{0, 1, 2}));
  EXPECT_EQ(options.output_buffer_limit(ClientClass::normal).hard_bytes, 1u);
}

TEST_F(LoaderTest, KeepsUsersAndRenamedCommands) {
  EXPECT_TRUE(load_text("user default on nopass ~* &* +@all\nuser app on \">x y\" ~app:* -@all +get\n"
                        "rename-command config \"\"\n")
                  .ok());
  ASSERT_EQ(options.users.lines().size(), 2u);
  EXPECT_EQ(options.users.lines()[1], (Words{"app", "on", ">x y", "~app:*", "-@all", "+get"}));
  EXPECT_EQ(options.renamed_commands, (std::vector<std::pair<std::string, std::string>>{{"config", ""}}));
}

TEST_F(LoaderTest, WorkingFolderMustExist) {
  EXPECT_EQ(mistake("port 1\ndir /nonexistent\n"), "2: No such file or directory");
  EXPECT_EQ(mistake("dir \"\"\n"), "1: No such file or directory");
  ASSERT_TRUE(fs.make_directory("/d"));
  EXPECT_TRUE(load_text("dir /nonexistent\ndir /d\n").ok());
  EXPECT_EQ(options.dir, "/d");
}

TEST_F(LoaderTest, WarnsOfOptionsWithoutEffect) {
  const auto report = load_text("always-show-logo yes\n");
  EXPECT_TRUE(report.ok());
  ASSERT_EQ(report.warnings.size(), 1u);
  EXPECT_EQ(report.warnings[0].line, 1);
}

TEST_F(LoaderTest, PrintedConfigLoadsToTheSameValues) {
  ASSERT_TRUE(load_text("port 7000\nbind 127.0.0.1 -::1\nclient-output-buffer-limit replica 1mb 2mb 3\n"
                        "proc-title-template \"a b\"\nhttp-port 9000\n")
                  .ok());
  ServerOptions again;
  Registry other;
  add_server_rows(other, again);
  ASSERT_TRUE(load(print_config(registry), other, fs).ok());
  for (const auto& option : registry.options()) {
    EXPECT_EQ(other.find(option->name())->get(), option->get()) << option->name();
  }
}

TEST_F(LoaderTest, RandomBytesAreMistakesNotCrashes) {
  uint32_t state = 12345;
  for (int round = 0; round < 2000; ++round) {
    std::string text;
    for (int i = 0; i < 200; ++i) {
      state = state * 1664525 + 1013904223;
      text += static_cast<char>(state >> 24);
    }
    // Every line that is not blank or a comment is a mistake: no directive is spelt by these bytes.
    for (const auto& error : load_text(text).errors) EXPECT_GE(error.line, 1);
  }
}

TEST_F(LoaderTest, FindsWhatAServerCannotListenOn) {
  fs.put("/here/file", "");
  const auto found = [&](std::string_view text) {
    ServerOptions fresh;
    Registry rows;
    add_server_rows(rows, fresh);
    EXPECT_TRUE(load(text, rows, fs).ok()) << text;
    const auto mistakes = check_listening(fresh, fs);
    return mistakes.empty() ? "" : mistakes[0].options[0] + ": " + mistakes[0].reason;
  };
  EXPECT_EQ(found(""), "");
  EXPECT_EQ(found("port 7000\nhttp-port 7000"), "http-port: 7000 is the port for clients: HTTP needs another one");
  EXPECT_EQ(found("port 0\ntls-port 7000\nhttp-port 7000\nhttp-bind 0.0.0.0"),
            "http-port: 7000 is the port for clients: HTTP needs another one");
  EXPECT_EQ(found("port 7000\nhttp-port 7000\nbind 10.0.0.1 -::1"), "") << "at another address";
  EXPECT_EQ(found("port 7000\ntls-port 7000"), "tls-port: port and tls-port are the same");
  EXPECT_EQ(found("bind"), "bind: the server would listen nowhere");
  EXPECT_EQ(found("bind 999.1.1.1"), "bind: invalid bind address '999.1.1.1'");
  EXPECT_EQ(found("bind 127.0.0.1 -::1 * ::* db1.example.com -999.1.1.1"), "");
  EXPECT_EQ(found("http-port 7000\nhttp-bind localhost"), "http-bind: 'localhost' is not an IP address");
  EXPECT_EQ(found("http-port 7000\nhttp-bind \"0.0.0.0 -::\""), "") << "IPv6 is optional";
  EXPECT_EQ(found("unixsocket /here"), "unixsocket: this is a directory");
  EXPECT_EQ(found("port 0"), "port: the server would listen nowhere");
  EXPECT_EQ(found("port 0\nunixsocket /here/socket"), "");
  EXPECT_EQ(found("unixsocket /missing/socket"), "unixsocket: /missing: No such file or directory");
  EXPECT_EQ(found("unixsocket /run/holdfast-6379/socket"), "") << "the unit makes that folder";
}

}  // namespace
}  // namespace holdfast::config
