#include "common/config/environment.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "common/config/loader.h"
#include "common/config/rewriter.h"
#include "common/config/server_options.h"
#include "tests/support/faulty_file_system.h"

namespace holdfast::config {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;

// One start of a server.
struct StartWithVariables {
  StartWithVariables(const std::vector<std::string>& environment, const std::string& file = "",
                     const std::string& given = "")
      : sources{file, given, ""} {
    add_server_rows(registry, options);
    add_variables(sources, environment, {}, registry);
    report = load(sources, registry, fs);
  }
  std::string rewritten(RewriteScope scope = RewriteScope::changed) {
    const auto text = rewrite_config(sources, registry, fs, scope);
    EXPECT_TRUE(text) << text.error().text;
    return text.value_or("");
  }
  void set(const std::string& name, const std::string& value) {
    EXPECT_TRUE(registry.set(std::vector{std::pair{name, value}}, true));
  }

  test::FaultyFileSystem fs;
  ServerOptions options;
  Registry registry;
  Sources sources;
  LoadReport report;
};

TEST(Environment, OverridesTheFileAndYieldsToTheCommandLine) {
  const StartWithVariables start({"HOLDFAST_PORT=2", "HOLDFAST_HZ=20"}, "port 1\nhz 11\nmaxclients 7\n", "port 3\n");
  EXPECT_TRUE(start.report.ok());
  EXPECT_EQ(start.options.port, 3);
  EXPECT_EQ(start.options.hz, 20);
  EXPECT_EQ(start.options.maxclients, 7U);
}

TEST(Environment, TakesOneArgumentLiterallyAndSplitsSeveral) {
  const StartWithVariables start({"HOLDFAST_REQUIREPASS= a \"b\" #c\\\nport 1\r\n", "HOLDFAST_HZ=20 \r",
                                  "HOLDFAST_BIND=::1 127.0.0.1", "HOLDFAST_USER=a on\r\n\r\nb on '>x y'\r\n",
                                  "HOLDFAST_SYSLOG_IDENT=\"\"", "HOLDFAST_SERVER_CPULIST=0"});
  EXPECT_TRUE(start.report.ok()) << check_report(start.report, "");
  EXPECT_EQ(start.options.requirepass, " a \"b\" #c\\\nport 1");
  EXPECT_EQ(start.options.port, 6379);
  EXPECT_EQ(start.options.hz, 20);
  EXPECT_THAT(start.options.bind, ElementsAre("::1", "127.0.0.1"));
  EXPECT_EQ(start.options.users.lines().size(), 2U);
  EXPECT_EQ(start.options.syslog_ident, "");
  EXPECT_EQ(start.options.server_cpulist, "0");
}

TEST(Environment, PassesOverTheVariablesOfKubernetesAndOfScripts) {
  const StartWithVariables start(
      {"HOLDFAST_PORT=tcp://10.0.0.1:6379", "HOLDFAST_HTTP_PORT=tcp://[fd00::1]:80", "HOLDFAST_SERVICE_HOST=10.0.0.1",
       "HOLDFAST_SERVICE_PORT=6379", "HOLDFAST_PORT_6379_TCP_PORT=6379", "HOLDFAST_SEARCH_SERVICE_HOST=10.0.0.2",
       "HOLDFAST_SENTINEL_PORT=26379", "HOLDFAST_BIN=bin", "HOLDFAST_SLOW=4", "HOLDFAST_TEST_PORTS=1-2",
       "HOLDFAST_TLS=1", "HOLDFAST_=1", "HOLDFAST_PORT", "PORT=1"});
  EXPECT_THAT(start.sources.variables, IsEmpty());
  EXPECT_THAT(start_warnings(start.report), IsEmpty());
}

TEST(Environment, WarnsOfEmptyAndMisspeltVariables) {
  const StartWithVariables start({"HOLDFAST_REQUIREPASS=", "HOLDFAST_MAX_CLIENTS=5", "HOLDFAST_LOGLEVLE=debug"},
                                 "requirepass kept\n");
  EXPECT_TRUE(start.report.ok());
  EXPECT_EQ(start.options.requirepass, "kept");
  EXPECT_THAT(start_warnings(start.report),
              ElementsAre(HasSubstr("Did you mean HOLDFAST_LOGLEVEL?"), HasSubstr("Did you mean HOLDFAST_MAXCLIENTS?"),
                          HasSubstr("HOLDFAST_REQUIREPASS is empty")));
}

TEST(Environment, AnErrorNamesTheVariableAndShowsNoSecret) {
  const StartWithVariables start({"HOLDFAST_HZ=fast", "HOLDFAST_USER=a on \">secret"}, "port 1\n", "port x\n");
  ASSERT_EQ(start.report.errors.size(), 3U);
  EXPECT_THAT(fatal_block(start.report.errors[0]), HasSubstr("environment variable HOLDFAST_HZ\n>>> 'hz fast'"));
  const std::string report = check_report(start.report, "n.conf");
  EXPECT_THAT(report, HasSubstr("HOLDFAST_USER: error: Unbalanced quotes"));
  EXPECT_THAT(report, Not(HasSubstr("secret")));
  EXPECT_EQ(start.report.errors[2].line, StartWithVariables({}, "port 1\n", "port x\n").report.errors.at(0).line);
}

TEST(Environment, EachProgramHasItsOwnPrefix) {
  Registry registry;
  std::string port, group;
  registry.text("port", port, kMutable, "");
  registry.text("proxy-group", group, kMutable, "");
  const std::vector<std::string> environment{"HOLDFAST_PORT=1", "HOLDFAST_PROXY_PORT=2", "HOLDFAST_PROXY_GROUP=a",
                                             "HOLDFAST_PROXY_PROXY_GROUP=b", "HOLDFAST_PROXY_WATCH=c d"};
  Sources sources;
  add_variables(sources, environment, {"proxy", [](std::string_view word) { return word == "watch"; }}, registry);
  std::string lines;
  for (const Variable& variable : sources.variables) lines += variable.lines;
  EXPECT_EQ(lines, "proxy-group a\nport 2\nproxy-group b\nproxy watch c d\n");
}

TEST(Environment, ARewriteLeavesItsValuesOutOfTheFile) {
  StartWithVariables start({"HOLDFAST_REQUIREPASS=secret", "HOLDFAST_HZ=20"}, "hz 11\n");
  EXPECT_EQ(start.rewritten(), "hz 11\n");
  EXPECT_THAT(start.rewritten(RewriteScope::all), Not(HasSubstr("secret")));
}

TEST(Environment, ARewrittenValueOverrulesAVariableUntilThatIsEdited) {
  StartWithVariables first({"HOLDFAST_HZ=20"});
  first.set("hz", "30");
  const std::string file = first.rewritten();
  StartWithVariables second({"HOLDFAST_HZ=20"}, file);
  EXPECT_EQ(second.options.hz, 30);
  EXPECT_THAT(start_warnings(second.report), ElementsAre(HasSubstr("HOLDFAST_HZ: ignored")));
  EXPECT_EQ(second.rewritten(), file);
  EXPECT_EQ(StartWithVariables({"HOLDFAST_HZ=40"}, file).options.hz, 40);
  second.set("hz", "20");
  EXPECT_EQ(StartWithVariables({"HOLDFAST_HZ=20"}, second.rewritten()).options.hz, 20);
}

}  // namespace
}  // namespace holdfast::config
