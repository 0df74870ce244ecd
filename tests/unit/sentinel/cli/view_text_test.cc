#include "sentinel/cli/view_text.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/base/text.h"
#include "sentinel/view/status_api.h"
#include "tests/unit/sentinel/view/sample_group.h"

namespace holdfast::sentinel::cli {
namespace {

using test::SampleGroup;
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

std::string text_of(const SampleGroup& group) { return view_text(document_of({group}), {}); }

TEST(ViewText, SaysWhichReplicaWouldTakeOverAndWhatTheSentinelsReach) {
  SampleGroup group;
  group.strict->copies_of_write = 2;
  std::ranges::reverse(group.candidates);
  group.instance(group.sentinel_at(2)).sees = {{group.node_at(1), true}, {group.node_at(3), false}};
  EXPECT_THAT(text_of(group), HasSubstr("\nEvery acknowledged write is on 2 nodes.\n"
                                        "If the primary failed now, db2 would take over.\n"
                                        "db3 is eligible, but is further behind.\n"
                                        "3 of 3 sentinels are up, and a failover needs 2, so 1 can be lost.\n"
                                        "The sentinel db2 does not reach db3.\n"));
  group.lose_sentinel(2);
  EXPECT_THAT(text_of(group), HasSubstr("a failover needs 2, so none can be lost."));
  group.lose_sentinel(3);
  EXPECT_THAT(text_of(group), HasSubstr("\ndb2 is eligible, but no failover is possible now.\n"));
  Json of_previous_release = document_of({group});
  of_previous_release["groups"][0].erase("details");
  EXPECT_THAT(view_text(of_previous_release, {}), HasSubstr("\ndb1 "));
}

TEST(ViewText, SaysHowLongAnOutageHasLastedAndWhenItEnds) {
  SampleGroup group;
  group.lose_node(1);
  group.service.since_unix_ms = -2000;
  group.service.failover_unix_ms = 3800;
  EXPECT_THAT(text_of(group), HasSubstr("no writable primary for 2.00 s.\nA replica takes over in 3.80 s.\n"));
  group.failover = FailoverRecord{.phases = {{"select_slave", Nanos(0)}}};
  EXPECT_THAT(text_of(group), HasSubstr("\nA failover is in progress: choosing a replica.\n"));
}

TEST(ViewText, NamesThePriceAndTheCommandOfNotWaitingForNewerData) {
  SampleGroup group;
  group.strict.reset();
  group.lose_node(1);
  group.awaited = AwaitedFacts{group.node_at(1), group.node_at(2), 0, 60'000, 2048, Seconds(5), 1, 9};
  for (const char* part :
       {"when db1 is back with the newest data, or in 60 s without it.",
        "10.0.0.2:6379 is missing 2.0 KB, written within 5.00 s; it has 1 key, while 10.0.0.1:6379 had 9.",
        ": SENTINEL FAILOVER shop\n"}) {
    EXPECT_THAT(text_of(group), HasSubstr(part));
  }
}

TEST(ViewText, KeepsTheAdviceOfStrictModeThatTheHeadlineLeavesOut) {
  SampleGroup group;
  group.lose_host(1);
  group.lose_host(3);
  group.strict->missing = "1 of 3 voters can be reached. Start the missing members";
  const std::string text = text_of(group);
  EXPECT_THAT(text, HasSubstr("\nStrict mode is waiting: 1 of 3 voters can be reached.\nStart the missing members.\n"));
}

TEST(ViewText, SaysWhyASickPrimaryStaysEvenIfItsDiskFails) {
  SampleGroup group;
  group.instance(group.node_at(1)).troubles.sick.emplace(NodeTroubles::Sick{}).sickness.no_handover =
      "no replica is healthier";
  EXPECT_THAT(text_of(group), HasSubstr(" It remains the primary because no replica is healthier.\n"));
  group.condition(1).log_ok = false;
  EXPECT_THAT(text_of(group), HasSubstr("cannot write its data files. It has been sick for "));
  EXPECT_THAT(text_of(group), HasSubstr(" It remains the primary because no replica is healthier.\n"));
}

TEST(ViewText, TheHistoryHasThePhasesAndTheVerdicts) {
  FailoverRecord record{.primary = "shop\x1b", .trigger = "crash", .result = "success", .from = {"10.0.0.1", 4}};
  record.to = Endpoint{"10.0.0.1", 1};
  record.unavailable = Millis(1030);
  record.phases = {
      {"sdown", Millis(-20)}, {"wait_start", Nanos(0)}, {"select_slave", Millis(5)}, {"reconf_slaves", Millis(40)}};
  record.candidates = {{.address = {"10.0.0.1", 3}, .verdict = "down"}};
  const std::string text = history_text({{"failovers", Json::array({json_of(record)})}}, {});
  for (const char* part : {"  shop\\x1b  10.0.0.1:4 -> 10.0.0.1:1  no writes for 1.03 s\n    the primary was down, ",
                           "promotion 35 ms", "\n    10.0.0.1:3 is down\n"}) {
    EXPECT_THAT(text, HasSubstr(part));
  }
  EXPECT_EQ(history_text({{"failovers", Json::array()}}, {}), "No failovers so far.\n");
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
  broken.instance(broken.node_at(2)).lag_bytes = 2048;
  const Json status = document_of({SampleGroup(), broken});
  EXPECT_EQ(status["health"], "down");
  const std::string text = view_text(status, {});
  EXPECT_THAT(text, HasSubstr("2 groups: 1 down, 1 healthy."));
  EXPECT_THAT(text, HasSubstr("\nbroken  down     db1      2.0 KB\nshop    healthy  db1      -\n"));
  EXPECT_THAT(text,
              HasSubstr("\nbroken: The primary db1 takes no writes: it does not respond.\n  db1 (10.0.0.1) does not"));
  EXPECT_THAT(text, HasSubstr("does not reply on port 6379. Check that db1 is the right host"));
  EXPECT_THAT(view_text(document_of({}), {}), HasSubstr("no groups"));
}

}  // namespace
}  // namespace holdfast::sentinel::cli
