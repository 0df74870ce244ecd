#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "sentinel/cli/status_request.h"
#include "sentinel/cli/terminal_text.h"

namespace holdfast::sentinel::cli {
namespace {

using ::testing::HasSubstr;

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
  EXPECT_EQ(wrapped("one, two, three", 2, 2, 11), "  one, two,\n  three\n");
}

}  // namespace
}  // namespace holdfast::sentinel::cli
