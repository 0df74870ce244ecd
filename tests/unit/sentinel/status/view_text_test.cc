#include "sentinel/status/view_text.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/base/text.h"
#include "sentinel/view/status_api.h"
#include "tests/unit/sentinel/view/sample_group.h"

namespace holdfast::sentinel::test {
namespace {

using ::testing::HasSubstr;

Json document_of(const std::vector<SampleGroup>& groups) {
  StatusDocument document;
  for (const SampleGroup& group : groups) document.add(group, 0);
  return Json::parse(document.text(0));
}

TEST(ViewText, ShowsTheHeadlineTheMembersAndTheirProblems) {
  SampleGroup group;
  group.lose_node(3, true);
  group.proxies = {{"10.0.0.9", 0}};
  const Json status = document_of({group});
  const std::string text = view_text(status, {});
  EXPECT_THAT(text, ::testing::StartsWith("shop is degraded.\ndb1 is the primary and accepts writes, but db3 has"));
  for (const char* part : {"Next step: Start the node on db3.", "Do not stop a host now.", "up (this one)",
                           "db3: db3 (10.0.0.3) refuses connections to port 6379.", "Proxies: 10.0.0.9"}) {
    EXPECT_THAT(text, HasSubstr(part));
  }
  EXPECT_THAT(problems_text(status["groups"][0], {}), HasSubstr("6379.\n  Start the node on db3."));
  EXPECT_EQ(problems_text(document_of({SampleGroup()})["groups"][0], {}), "");
  const std::string narrow = view_text(status, {.width = 80});
  for (const std::string_view line : split(narrow, '\n')) EXPECT_LE(line.size(), 80u) << line;
}

TEST(ViewText, ShowsTheArchiveOnlyIfThereIsOne) {
  SampleGroup group;
  EXPECT_THAT(view_text(document_of({group}), {}), ::testing::Not(HasSubstr("archive")));
  group.condition(1).archived_until_unix_ms = 0;
  EXPECT_THAT(view_text(document_of({group}), {}), HasSubstr("\nWarning: The archiver has stored nothing yet"));
  group.condition(1).archived_until_unix_ms = 1;
  EXPECT_THAT(view_text(document_of({group}), {}), HasSubstr("\nThe newest archived second is 0 s old.\n"));
}

TEST(ViewText, NamesCannotControlTheTerminal) {
  SampleGroup group;
  group.name = group.report.listed[0].name.host = "\x1b[2J";
  group.node(2).error = "ERR \x1b[H";
  group.proxies = {{"\x1b[K", 0}};
  group.changes = {{.to = {"\x1b[J", group.address}}};
  EXPECT_EQ(view_text(document_of({group}), {}).find('\x1b'), std::string::npos);
  EXPECT_EQ(view_text(document_of({group, group}), {}).find('\x1b'), std::string::npos);
}

TEST(ViewText, ManyGroupsHaveALineEachWithTheWorstFirst) {
  SampleGroup broken;
  broken.name = "broken";
  broken.lose_node(1);
  const Json status = document_of({SampleGroup(), broken});
  EXPECT_EQ(status["health"], "down");
  const std::string text = view_text(status, {});
  EXPECT_THAT(text, HasSubstr("2 groups: 1 down, 1 healthy."));
  EXPECT_LT(text.find("broken"), text.find("shop"));
  EXPECT_THAT(view_text(document_of({}), {}), HasSubstr("no groups"));
}

}  // namespace
}  // namespace holdfast::sentinel::test
