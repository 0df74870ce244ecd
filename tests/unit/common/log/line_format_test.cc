#include "common/log/line_format.h"

#include <gtest/gtest.h>

#include <string>
#include <string_view>

namespace holdfast::log {
namespace {

// The time is 2024-03-01T01:02:03.004Z, which is still the leap day at this offset.
std::string formatted(Style style, std::string_view message) {
  Line line;
  append_entry(line, {7, 'S', 1'709'254'923'004, -12'600, Level::verbose, message}, style);
  return fmt::to_string(line);
}

TEST(LineFormatTest, WritesEachFormatAndTime) {
  EXPECT_EQ(formatted({}, "a"), "7:S 29 Feb 2024 21:32:03.004 - a\n");
  EXPECT_EQ(formatted({Format::logfmt, TimestampFormat::iso8601}, "\"a\"\n\\"),
            R"(pid=7 role=replica timestamp="2024-02-29T21:32:03.004-03:30" level=info message="'a' \\")"
            "\n");
  EXPECT_EQ(formatted({Format::json, TimestampFormat::milliseconds}, {"\"\0\xff\n", 4}),
            R"({"pid":7,"role":"replica","timestamp":"1709254923004","level":"info","message":"\"\u0000\\xff\n"})"
            "\n");
}

TEST(LineFormatTest, AShortMessageNeedsNoAllocation) {
  Line line;
  const char* const before = line.data();
  append_entry(line, {.message = std::string(kShortMessage, '\1')}, {Format::json, TimestampFormat::iso8601});
  EXPECT_EQ(line.data(), before);
}

}  // namespace
}  // namespace holdfast::log
