#include "common/config/text_file.h"

#include <gtest/gtest.h>

#include "common/config/loader.h"
#include "common/config/server_options.h"
#include "common/config/tokenizer.h"
#include "tests/support/faulty_file_system.h"

namespace holdfast::config {
namespace {

using namespace std::string_literals;
using namespace std::string_view_literals;

// ASCII text in units of two or four bytes.
std::string widened(std::string_view text, size_t unit, bool little) {
  std::string wide;
  for (const char c : text) {
    std::string one(unit, '\0');
    one[little ? 0 : unit - 1] = c;
    wide += one;
  }
  return wide;
}

TEST(TextFile, EveryUsualWayToSaveATextIsRead) {
  const std::string text = "# cache\r\nmaxclients 70\r\n";
  EXPECT_EQ(plain_text(text), text);
  EXPECT_EQ(plain_text("\xEF\xBB\xBF" + text), text);
  EXPECT_EQ(plain_text("port 1\n\xEF\xBB\xBF" + text), "port 1\n" + text);  // put together with cat
  EXPECT_EQ(plain_text("\xFF\xFE" + widened(text, 2, true)), text);
  EXPECT_EQ(plain_text("\xFE\xFF" + widened(text, 2, false)), text);
  EXPECT_EQ(plain_text(widened(text, 2, true)), text);
  EXPECT_EQ(plain_text(widened(text, 2, false)), text);
  EXPECT_EQ(plain_text(std::string("\xFF\xFE\0\0", 4) + widened(text, 4, true)), text);
  EXPECT_EQ(plain_text(std::string("\0\0\xFE\xFF", 4) + widened(text, 4, false)), text);
  EXPECT_EQ(plain_text(text + std::string(4096, '\0')), text);  // after a crash of the machine
  EXPECT_EQ(plain_text("# a\rport 1\r"), "# a\nport 1\n");
  EXPECT_EQ(plain_text(""), "");
  EXPECT_EQ(plain_text("\xFF\xFE"), "");
  EXPECT_EQ(plain_text("\xFF\xFE\x3D\xD8\x00\xDE"s), "\xF0\x9F\x98\x80");  // a pair of surrogates
  EXPECT_EQ(plain_text("\xFF\xFE\x3D\xD8"s), "\xEF\xBF\xBD");              // half of one
}

TEST(TextFile, TypographicSpacesSeparateWords) {
  EXPECT_EQ(split_line("maxmemory\u00a0 64mb"), (Words{"maxmemory", "64mb"}));
  EXPECT_EQ(split_line("\u00a0save\u2003900\u202f1\u00a0"), (Words{"save", "900", "1"}));
  EXPECT_EQ(split_line("requirepass \"a\u00a0b\" 'c\u00a0d' \"\\\"\u00a0\""),
            (Words{"requirepass", "a\u00a0b", "c\u00a0d", "\"\u00a0"}));
  EXPECT_EQ(split_line("requirepass é"), (Words{"requirepass", "é"}));
  EXPECT_EQ(split_line("\u00a0# a comment \""), Words());
  EXPECT_EQ(split_line("  "), Words());
  EXPECT_EQ(split_line("a \"b"), std::nullopt);
}

class PeoplesFilesTest : public ::testing::Test {
 protected:
  PeoplesFilesTest() { add_server_rows(registry, options); }
  std::string first_error(std::string_view text) {
    const auto report = load(text, registry, fs);
    return report.ok() ? "none" : fatal_block(report.errors[0]) + check_report(report, "");
  }
  test::FaultyFileSystem fs;
  ServerOptions options;
  Registry registry;
};

TEST_F(PeoplesFilesTest, IncludedFilesAreReadTheSameWay) {
  fs.put("a.conf", "\xFF\xFE" + widened("port 7001\r\n", 2, true));
  EXPECT_EQ(first_error("include a.conf\n"), "none");
  EXPECT_EQ(options.port, 7001);
}

TEST_F(PeoplesFilesTest, ErrorsNameTheLikelyCause) {
  EXPECT_NE(first_error("client-query-buffer-limit 64mb # half").find("a comment needs a line of its own"),
            std::string::npos);
  EXPECT_NE(first_error("bind 127.0.0.1 # local").find("a comment needs a line of its own"), std::string::npos);
  EXPECT_NE(first_error("timeout 60s").find("without a unit"), std::string::npos);
  EXPECT_NE(first_error("port “7000”").find("quotation marks"), std::string::npos);
  EXPECT_NE(first_error("po\0rt 7000"sv).find("UTF-8"), std::string::npos);
}

TEST_F(PeoplesFilesTest, AWordProcessorsQuotesInAPasswordAreAWarning) {
  for (const char* line : {"requirepass “teapot”", "user a on >“teapot” ~*"}) {
    const auto report = load(line, registry, fs);
    ASSERT_TRUE(report.ok());
    const auto warnings = start_warnings(report);
    ASSERT_EQ(warnings.size(), 1u) << line;
    EXPECT_NE(warnings[0].find("typographic quotation mark"), std::string::npos);
    EXPECT_EQ(warnings[0].find("teapot"), std::string::npos);
  }
}

TEST_F(PeoplesFilesTest, OptionsOfLaterVersionsAreNamedInOneWarning) {
  const auto report = load(
      "max-new-connections-per-cycle 10\nhide-user-data-from-log no\ncommandlog-slow-execution-max-len 5\n"
      "locale-collate \"\"\n",
      registry, fs);
  ASSERT_TRUE(report.ok()) << check_report(report, "");
  EXPECT_EQ(options.slowlog_max_len, 5);
  EXPECT_EQ(start_warnings(report),
            (std::vector<std::string>{"WARNING: options of the configuration without effect here: "
                                      "max-new-connections-per-cycle, hide-user-data-from-log, locale-collate"}));
}

TEST_F(PeoplesFilesTest, NoErrorShowsWhatMayBeASecret) {
  for (const char* text :
       {"requirepas teapot", "requirepass tea teapot", "requirepass \"teapot", "masterauht \"teapot",
        "port 7000 requirepass teapot", "bind 127.0.0.1 requirepas teapot # x", "requirepass\nteapot",
        "user a on >tea teapot", "user a on >tea teapot +get", "rename-command CONFIG teapot x",
        "rename-command teapot", "hz 10 teapot", "\"requirepass teapot\""}) {
    const std::string error = first_error(text);
    EXPECT_NE(error, "none") << text;
    EXPECT_EQ(error.find("teapot"), std::string::npos) << error;
  }
}

}  // namespace
}  // namespace holdfast::config
