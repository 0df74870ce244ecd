#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/base/text.h"
#include "sentinel/status/status_request.h"
#include "sentinel/status/status_text.h"
#include "sentinel/status/terminal_text.h"

namespace holdfast::sentinel {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

Result<StatusRequest> parse(std::vector<std::string> words) { return parse_status_request(words, "from-environment"); }

TEST(StatusRequest, TakesAddressesAsPeopleTypeThem) {
  const std::pair<const char*, Endpoint> rows[] = {{"10.0.0.1:5000", {"10.0.0.1", 5000}},
                                                   {"10.0.0.1", {"10.0.0.1", 26379}},
                                                   {"5000", {"127.0.0.1", 5000}},
                                                   {":5000", {"127.0.0.1", 5000}},
                                                   {"[::1]:5000", {"::1", 5000}},
                                                   {"::1", {"::1", 26379}},
                                                   {"[::1]", {"::1", 26379}},
                                                   {"cache.local", {"cache.local", 26379}}};
  for (const auto& [text, address] : rows) {
    const auto request = parse({text, "--watch"});
    ASSERT_TRUE(request) << text;
    EXPECT_EQ(request->sentinel, address) << text;
    EXPECT_TRUE(request->watch);
  }
  EXPECT_EQ(parse({"-h", "a", "-p", "1"})->sentinel, (Endpoint{"a", 1}));
}

TEST(StatusRequest, AnOptionOverridesThePasswordOfTheEnvironment) {
  EXPECT_EQ(parse({})->password, "from-environment");
  EXPECT_EQ(parse({"--user", "u", "--pass", "p"})->password, "p");
  EXPECT_EQ(parse({"-a", "p"})->password, "p");
}

TEST(StatusRequest, MistakesAreNamed) {
  const std::pair<std::vector<std::string>, const char*> rows[] = {
      {{"--wach"}, "--status has no option '--wach'"},
      {{"a", "b"}, "--status has no option 'b'"},
      {{"--group"}, "--group needs a value"},
      {{"--tls"}, "--tls needs --cacert, --cert and --key"},
      {{"a:0"}, "'0' is not a port"},
      {{"a:65536"}, "'65536' is not a port"},
      {{"a:\x1b[2J"}, "'\\x1b[2J' is not a port"}};
  for (const auto& [words, reason] : rows) {
    const auto request = parse(words);
    ASSERT_FALSE(request) << reason;
    EXPECT_EQ(request.error().text, reason);
  }
}

TEST(TerminalText, NothingFromOutsideMovesTheCursor) {
  EXPECT_EQ(printable("shop \xc3\xbc"), "shop \xc3\xbc");
  EXPECT_EQ(printable("a\x1b[2J\r\n\x7f"), "a\\x1b[2J\\x0d\\x0a\\x7f");
  EXPECT_EQ(printable("\xc2\x9b\xe2\x80\xae\xff\xc0\xaf"), "\\x9b\\u202e\\xff\\xc0\\xaf");
}

TEST(TerminalText, ColumnsLineUpByCharacters) {
  Table table;
  table.add({{"\xc3\xbc\xc3\xbc"}, {"b", Tone::good}, {""}});
  table.add({{"aaa"}, {""}, {"c"}});
  EXPECT_EQ(table.text(false), "\xc3\xbc\xc3\xbc   b\naaa     c\n");
  EXPECT_THAT(table.text(true), HasSubstr("\x1b[32mb\x1b[0m\n"));
  EXPECT_EQ(shortened("\xc3\xbc\xc3\xbc\xc3\xbc\xc3\xbc\xc3\xbc", 4), "\xc3\xbc...");
  EXPECT_EQ(shortened("abcd", 4), "abcd");
  EXPECT_EQ(paragraph({"one", "two", "three"}, 2, 11), "  one, two,\n  three\n");
}

Json node(int port, const char* more) {
  Json json = Json::parse(R"({"ip":"10.0.0.1","up":true,"connected":true,"condition":{"loading":false,
      "memory":{"used_bytes":1048576},"disk":{"log_ok":true,"last_save_ok":true,"saving":true,"save_progress":0.5}}})");
  json["port"] = port;
  json.update(Json::parse(more));
  return json;
}

Json group(const char* name, const char* state) {
  Json json = Json::parse(R"({"ip":"10.0.0.1","port":1,"service":{"reason":"","since_unix_ms":1000},
      "quorum":{"usable_sentinels":2,"sentinels":3,"votes_needed":2,"spare":0,"reachable":true},
      "other_sentinels":[{"ip":"10.0.0.9","port":9,"up":true,
                          "sees":[{"ip":"10.0.0.1","port":1,"reaches":false},{"ip":"10.0.0.1","port":2,"reaches":null}]}],
      "would_promote":{"ip":"10.0.0.1","port":2},"failover":null,
      "candidates":[{"ip":"10.0.0.1","port":2,"verdict":"chosen"},{"ip":"10.0.0.1","port":3,"verdict":"down"}]})");
  json["name"] = name;
  json["service"]["state"] = state;
  json["node"] = node(1, "{}");
  json["replicas"] = {node(2, R"({"lag_bytes":2048,"link":{"up":true,"syncing":false}})"),
                      node(3, R"({"lag_bytes":9,"up":false,"link":null,"condition":null})")};
  return json;
}

FailoverRecord crash() {
  FailoverRecord record{.primary = "shop", .trigger = "crash", .result = "success", .from = {"10.0.0.1", 4}};
  record.to = Endpoint{"10.0.0.1", 1};
  record.unavailable = Millis(1030);
  record.phases = {
      {"sdown", Millis(-20)}, {"wait_start", Nanos(0)}, {"select_slave", Millis(5)}, {"reconf_slaves", Millis(40)}};
  record.candidates = {{.address = {"10.0.0.1", 3}, .verdict = "down"}};
  return record;
}

TEST(StatusText, AGroupIsToldInOneLook) {
  const Json history = {{"failovers", {json_of(crash())}}};
  const std::string text = group_text(group("shop", "writable"), history, {.now_unix_ms = 6000, .width = 80});
  for (const char* part :
       {"shop: writable for 5.00 s, at 10.0.0.1:1\n",
        "10.0.0.1:1  primary  up     -       -        1.0 MB  saving 50 %\n", "10.0.0.1:2  replica  up     2.0 KB",
        "10.0.0.1:3  replica  down", "If the primary failed now, 10.0.0.1:2 would take over.\n  10.0.0.1:3 is down\n",
        "10.0.0.9:9      up     not 10.0.0.1:1\n", "2 of 3 sentinels are up; a failover needs 2: none can be lost.\n",
        "10.0.0.1:4 -> 10.0.0.1:1  no writes for 1.03 s\n", "promotion 35 ms"}) {
    EXPECT_THAT(text, HasSubstr(part));
  }
  EXPECT_THAT(text, Not(HasSubstr("\x1b")));
  for (const std::string_view line : split(text, '\n')) EXPECT_LE(line.size(), 80u) << line;
  EXPECT_THAT(history_text(history, {}), HasSubstr("\n    10.0.0.1:3 is down\n"));
}

TEST(StatusText, HoldsAndUnconfirmedNodesAreShown) {
  Json shop = group("shop", "not_writable");
  shop["node"]["membership"] = "unconfirmed";
  shop["replicas"][0]["membership"] = "holding";
  const std::string text = group_text(shop, {{"failovers", Json::array()}}, {.now_unix_ms = 6000, .width = 80});
  EXPECT_THAT(text, HasSubstr("10.0.0.1:1  primary  unconfirmed"));
  EXPECT_THAT(text, HasSubstr("10.0.0.1:2  replica  holding its data"));
}

TEST(StatusText, ASilentPrimaryIsNotCalledUpAndItsSuccessorIsAnnounced) {
  Json shop = group("shop", "not_writable");
  shop["service"].update({{"reason", "it does not answer"}, {"failover_unix_ms", 6800}});
  shop["node"].update({{"answers", false}});
  shop["node"]["condition"]["version"] = "Holdfast 0.2.0";
  shop["replicas"][0]["condition"]["version"] = "Redis 7.0.15";
  const std::string text = group_text(shop, {{"failovers", Json::array()}}, {.now_unix_ms = 3000});
  for (const char* part :
       {"shop: NOT WRITABLE for 2.00 s, at 10.0.0.1:1 (it does not answer; a replica takes over in 3.80 s)\n",
        "10.0.0.1:1  primary  no reply  -       0.2.0         1.0 MB", "  Redis 7.0.15  "}) {
    EXPECT_THAT(text, HasSubstr(part));
  }
  EXPECT_FALSE(all_writable({{"masters", {group("shop", "unknown")}}}));
}

TEST(StatusText, WhoRefusesThisSentinelIsNotCalledDown) {
  Json shop = group("shop", "not_writable");
  shop["node"].update({{"up", false}, {"refusal", "wrong user or password"}});
  shop["replicas"][0].update({{"refusal", "NOPERM this user has no permissions to run the 'info' command"}});
  shop["other_sentinels"][0].update({{"up", false}, {"refusal", "it wants a password"}});
  const std::string text = group_text(shop, {{"failovers", Json::array()}}, {.now_unix_ms = 6000});
  for (const char* part : {"10.0.0.1:1  primary  no access  ", "10.0.0.1:2  replica  up ", "10.0.0.1:3  replica  down ",
                           "\nNo access to 10.0.0.1:1: wrong user or password\n",
                           "\nNo access to 10.0.0.1:2: NOPERM this user has no permissions to run the 'info' command\n",
                           "10.0.0.9:9      no access  ", "\nNo access to 10.0.0.9:9: it wants a password\n"}) {
    EXPECT_THAT(text, HasSubstr(part));
  }
}

TEST(StatusText, NewerDataThatIsWaitedForIsNamedWithItsPrice) {
  Json shop = group("shop", "not_writable");
  shop["would_promote"] = nullptr;
  shop["data_wait"] = Json::parse(R"({"holder":{"ip":"10.0.0.1","port":1},"next":{"ip":"10.0.0.1","port":2},
      "since_unix_ms":2000,"until_unix_ms":66000,"lacking_bytes":2048,"lacking_ms":5000,"keys":1,"newest_keys":9})");
  const auto text = [&] { return group_text(shop, {{"failovers", Json::array()}}, {.now_unix_ms = 6000}); };
  EXPECT_THAT(text(),
              HasSubstr("Waiting for 10.0.0.1:1, which has newer data, for 4.00 s.\n"
                        "  10.0.0.1:2 is missing 2.0 KB, written within 5.00 s; it has 1 key, while 10.0.0.1:1 had 9.\n"
                        "  It will be promoted in 60 s, or immediately by SENTINEL FAILOVER shop.\n"));
  shop["data_wait"]["until_unix_ms"] = nullptr;
  EXPECT_THAT(text(), HasSubstr("  It will be promoted only by SENTINEL FAILOVER shop.\n"));
}

TEST(StatusText, TroubleComesFirstAmongManyGroups) {
  Json topology = {{"masters", {group("a", "writable"), group("b", "failing_over"), group("c\x1b", "not_writable")}}};
  const std::string text = overview_text(topology, {.now_unix_ms = 4000});
  EXPECT_THAT(text, HasSubstr("3 groups: 1 NOT WRITABLE, 1 failing over, 1 writable\n"));
  EXPECT_THAT(text, HasSubstr("c\\x1b  NOT WRITABLE 3.00 s  10.0.0.1:1  1 of 2    2.0 KB  2 of 3\nb "));
  EXPECT_FALSE(all_writable(topology));
  EXPECT_EQ(doubts_text(topology), "");
  topology["ready"] = false;
  EXPECT_THAT(doubts_text(topology), HasSubstr("is starting"));
  EXPECT_TRUE(all_writable({{"masters", {group("a", "writable")}}}));
}

TEST(StatusText, WarningsAppearInBothViewsAsPlainText) {
  Json shop = group("shop", "writable");
  shop["replicas"][0]["warnings"].push_back("differs in \x1b[2J");
  const Json topology = {{"masters", Json::array({shop})}};
  EXPECT_THAT(group_text(shop, {{"failovers", Json::array()}}, {}), HasSubstr("\n10.0.0.1:2 differs in \\x1b[2J\n"));
  EXPECT_THAT(overview_text(topology, {}), HasSubstr("\nshop: 10.0.0.1:2 differs in \\x1b[2J\n"));
  EXPECT_TRUE(all_writable(topology));
}

}  // namespace
}  // namespace holdfast::sentinel
