#include "sentinel/page/pages.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/unit/sentinel/view/sample_group.h"

namespace holdfast::sentinel {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;
using ::testing::Not;

const Endpoint kPrimary{"10.0.0.1", 6379}, kReplica{"10.0.0.2", 6379}, kPeer{"10.0.1.1", 26379};

MonitoredPrimaryFacts group(std::string name) {
  MonitoredPrimaryFacts facts;
  facts.name = std::move(name);
  facts.address = kPrimary;
  facts.quorum = facts.votes_needed = facts.sentinels = facts.ok_sentinels = 2;
  facts.replicas = facts.ok_replicas = 1;
  facts.quorum_reachable = true;
  auto condition = std::make_shared<metrics::NodeCondition>();
  condition->link_up = true;
  facts.instances = {{.kind = InstanceFacts::Kind::primary, .address = kPrimary, .up = true, .connected = true},
                     {.kind = InstanceFacts::Kind::replica, .address = kReplica, .up = true, .connected = true},
                     {.kind = InstanceFacts::Kind::sentinel, .address = kPeer, .up = true, .connected = true}};
  for (InstanceFacts& instance : facts.instances) instance.condition = condition;
  facts.instances[1].lag_bytes = 0;
  facts.instances[2].sees = {{kPrimary, true}, {kReplica, true}};
  facts.instances[2].sees_this = true;
  facts.candidates = {{kReplica, "r", 100, 5, "chosen"}};
  const auto live = [](const Endpoint& address, Contact::Kind kind) {
    return Contact{.address = address,
                   .kind = kind,
                   .connected = true,
                   .replies = true,
                   .identified = true,
                   .follows_primary = true};
  };
  facts.report.nodes = {live(kPrimary, Contact::Kind::primary), live(kReplica, Contact::Kind::member)};
  facts.report.sentinels = {live(kPeer, Contact::Kind::member)};
  facts.addresses = {{kPrimary, {condition}}, {kReplica, {condition}}};
  return facts;
}

http::Response ask(const SentinelFacts& facts, std::string_view target) {
  http::Snapshot snapshot;
  add_pages(snapshot, std::make_shared<const SentinelFacts>(facts));
  return snapshot.answer(*http::parse_target(target));
}

TEST(GroupPage, TellsTheFactsWithoutTheScript) {
  SentinelFacts facts;
  facts.primaries = {group("shop")};
  FailoverRecord record{.primary = "shop", .trigger = "crash", .result = "success", .from = kReplica, .to = kPrimary};
  record.unavailable = 740ms;
  record.phases = {
      {"sdown", -20ms}, {"wait_start", 0ms}, {"select_slave", 3ms}, {"reconf_slaves", 10ms}, {"end", 60ms}};
  facts.history = std::make_shared<const std::vector<FailoverRecord>>(1, record);
  const std::string page = ask(facts, "/").body;
  for (const char* fact : {"<span>shop</span> <strong>healthy</strong>", "<b>10.0.0.2:6379</b> would take over",
                           "<b>none</b> can be lost", "Writes paused for <b>0.74 s</b>", "detection <b>0.71 s</b>",
                           "election <b>3.0 ms</b>", "All connections are up"}) {
    EXPECT_THAT(page, HasSubstr(fact));
  }
}

TEST(GroupPage, WarnsWhereNobodyCouldTakeOver) {
  SentinelFacts facts;
  facts.primaries = {group("shop")};
  const std::string warning = "No failover is possible now";
  EXPECT_THAT(ask(facts, "/").body, Not(HasSubstr(warning)));
  facts.primaries[0].candidates[0].verdict = "down";
  EXPECT_THAT(ask(facts, "/").body, HasSubstr(warning));
  EXPECT_THAT(ask(facts, "/").body, HasSubstr("<b>10.0.0.2:6379</b> is down"));
}

TEST(GroupPage, SaysWhoseDataIsWaitedFor) {
  SentinelFacts facts;
  facts.primaries = {group("shop")};
  facts.primaries[0].service = {.state = "not_writable"};
  facts.primaries[0].candidates[0].verdict = "lacks-data";
  facts.primaries[0].awaited = AwaitedFacts{.holder = kPrimary,
                                            .next = kReplica,
                                            .until_unix_ms = 5000,
                                            .bytes = 2048,
                                            .time = 3s,
                                            .keys = 1,
                                            .newest_keys = 9};
  const std::string page = ask(facts, "/").body;
  for (const char* fact :
       {"waiting for <b>10.0.0.1:6379</b>, which has newer data",
        "10.0.0.2:6379 is missing 2.0 KB, written within 3.00 s; it has 1 key, while 10.0.0.1:6379 had 9",
        "To promote it now, run <code>SENTINEL FAILOVER shop</code>"}) {
    EXPECT_THAT(page, HasSubstr(fact));
  }
}

TEST(GroupPage, ShowsAFailoverThatIsUnderWay) {
  SentinelFacts facts;
  facts.primaries = {group("shop")};
  facts.primaries[0].service = {.state = "failing_over"};
  facts.primaries[0].failover = FailoverRecord{
      .primary = "shop", .trigger = "crash", .from = kPrimary, .phases = {{"sdown", -5ms}, {"wait_start", 0ms}}};
  const std::string page = ask(facts, "/").body;
  EXPECT_THAT(page, HasSubstr("<strong>down</strong>"));
  EXPECT_THAT(page, HasSubstr("asking the other sentinels for their votes"));
  EXPECT_THAT(page, HasSubstr("10.0.0.1:6379 is being replaced.</b>"));
  EXPECT_THAT(page, HasSubstr("Cause: the primary was down. Now: "));
}

TEST(GroupPage, EventsAreSentencesAboutAnAddress) {
  SentinelFacts facts;
  facts.primaries = {group("shop")};
  facts.events = std::make_shared<const std::vector<ToldEvent>>(
      std::vector<ToldEvent>{{1, "+sdown", "master shop 10.0.0.1 6379", 5, "shop"},
                             {2, "+switch-master", "shop 10.0.0.1 6379 10.0.0.2 6379", 6, "shop"},
                             {3, "+tilt-free", "7", 7, ""},
                             {4, "+sdown", "master other 10.9.9.9 6379", 8, "other"}});
  const std::string page = ask(facts, "/").body;
  EXPECT_THAT(page, HasSubstr("<b>10.0.0.1:6379</b> seems down to this sentinel"));
  EXPECT_THAT(page, HasSubstr("<b>10.0.0.2:6379</b> is now announced to clients as the primary"));
  EXPECT_THAT(page, HasSubstr("<span>7</span><code title=\"7\">+tilt-free</code>"));
  EXPECT_THAT(page, Not(HasSubstr("10.9.9.9")));
}

TEST(GroupPage, SaysWhoDoesNotReachWhom) {
  SentinelFacts facts;
  facts.primaries = {group("shop")};
  const auto lines = [&] {
    const std::string page = ask(facts, "/").body;
    size_t count = 0;
    for (size_t at = 0; (at = page.find("<line class=\"link\"", at)) != std::string::npos; ++at) ++count;
    return count;
  };
  EXPECT_EQ(lines(), 4u);
  facts.primaries[0].instances[2].sees[0].reaches = false;
  EXPECT_EQ(lines(), 3u);
  EXPECT_THAT(ask(facts, "/").body, HasSubstr("<li>10.0.1.1:26379 cannot reach 10.0.0.1:6379.</li>"));
}

TEST(GroupPage, SaysWhoRefusesThisSentinel) {
  SentinelFacts facts;
  facts.primaries = {group("shop")};
  EXPECT_THAT(ask(facts, "/").body, Not(HasSubstr("no access")));
  for (InstanceFacts& instance : facts.primaries[0].instances) {
    instance.up = false;
    instance.refusal = "wrong <password>";
  }
  facts.primaries[0].report.nodes[0].error = facts.primaries[0].report.sentinels[0].error = "ERR wrong <password>";
  const std::string page = ask(facts, "/").body;
  EXPECT_THAT(page, HasSubstr(">no access</text>"));
  EXPECT_THAT(page, HasSubstr("10.0.0.1 replies with an error on port 6379: ERR wrong &lt;password&gt;."));
  EXPECT_THAT(page, HasSubstr("10.0.1.1 replies with an error on port 26379: ERR wrong &lt;password&gt;."));
  EXPECT_THAT(page, Not(HasSubstr("not respond")));
}

TEST(GroupPage, ANameWithMarkupStaysText) {
  SentinelFacts facts;
  facts.primaries = {group("<script>alert(1)</script>"), group("\" onload=\"x")};
  facts.events = std::make_shared<const std::vector<ToldEvent>>(
      std::vector<ToldEvent>{{1, "+sdown", "master <img src=x> 10.0.0.1 6379", 5, "\" onload=\"x"}});
  for (const char* path : {"/", "/?group=%3Cscript%3Ealert(1)%3C%2Fscript%3E", "/?group=%22%20onload%3D%22x",
                           "/?group=%3Cscript%3Enone"}) {
    const std::string page = ask(facts, path).body;
    EXPECT_THAT(page, Not(HasSubstr("<script>")));
    EXPECT_THAT(page, Not(HasSubstr("<img")));
    EXPECT_THAT(page, Not(HasSubstr("\" onload")));
  }
  EXPECT_EQ(ask(facts, "/?group=none").status, 404u);
}

TEST(GroupPage, TheNamesOfMembersAndProxiesStayText) {
  test::SampleGroup joined;
  joined.report.listed[0].name.host = "\"><img src=x>";
  joined.condition(1).http_port = 9379;
  joined.proxies = {{"<img src=y>", 0}};
  joined.changes = {{.to = {"<img src=z>", joined.address}}};
  SentinelFacts facts;
  facts.primaries = {joined};
  const std::string page = ask(facts, "/").body;
  EXPECT_THAT(page, HasSubstr("<a href=\"http://&quot;&gt;&lt;img src=x&gt;:9379/\">"));
  EXPECT_THAT(page, Not(HasSubstr("<img")));
}

TEST(GroupPage, ShowsNoPlaceholderForAMissingPrimary) {
  test::SampleGroup joined;
  joined.forget_primary("the search for the primary is not over");
  joined.failover = FailoverRecord{.primary = "shop", .from = no_primary()};
  SentinelFacts facts;
  facts.primaries = {joined};
  facts.events = std::make_shared<const std::vector<ToldEvent>>(
      std::vector<ToldEvent>{{1, "+monitor", "master shop 0.0.0.0 0 quorum 2", 5, "shop"},
                             {2, "+join-wait", "master shop 0.0.0.0 0 #2 of 3", 6, "shop"}});
  for (const char* path : {"/", "/?all"}) EXPECT_THAT(ask(facts, path).body, Not(HasSubstr("0.0.0.0")));
}

TEST(GroupPage, AnOutageIsAGapInTheCharts) {
  SentinelFacts facts;
  facts.primaries = {group("shop")};
  facts.primaries[0].samples = std::make_shared<const std::vector<LoadSample>>(
      std::vector<LoadSample>{{0, 50.0}, {15'000, 100.0}, {30'000}, {60'000, 0.0}});
  const std::string page = ask(facts, "/").body;
  for (const char* part : {"d=\"M0.0 31.5L75.0 3.0h0\"", "d=\"M300.0 60.0h0\"", "Requests/s <b>0</b>", "Peak: 100.",
                           "Free disk space <b>unknown</b>"}) {
    EXPECT_THAT(page, HasSubstr(part));
  }
}

TEST(Overview, ManyGroupsAreLinksAndTroubleComesFirst) {
  SentinelFacts facts;
  for (int i = 0; i < 100; ++i) facts.primaries.push_back(group("group" + std::to_string(i)));
  EXPECT_THAT(ask(facts, "/").body, HasSubstr("<span>All 100 groups</span> <strong>healthy</strong>"));
  facts.primaries[70].service.state = "not_writable";
  const std::string page = ask(facts, "/").body;
  EXPECT_THAT(page, HasSubstr("<span>1 of 100 groups</span> <strong>down</strong>"));
  EXPECT_LT(page.find("?group=group70"), page.find("?group=group0\""));
}

TEST(Live, AnUnchangedGroupChangesNoPart) {
  SentinelFacts facts;
  facts.primaries = {group("shop")};
  const auto parts = [&] {
    http::Snapshot snapshot;
    add_pages(snapshot, std::make_shared<const SentinelFacts>(facts));
    const auto found = snapshot.parts(*http::parse_target("/live?group=shop"));
    std::vector<std::string> texts;
    for (const http::Part& part : *found) texts.push_back(part.html);
    return texts;
  };
  const auto before = parts();
  facts.primaries[0].instances[0].offset += 100;  // hellos pass through the primary's stream
  facts.primaries[0].instances[1].lag_bytes = 90;
  facts.primaries[0].instances[0].probe_rtt = 3ms;
  EXPECT_EQ(parts(), before);
}

TEST(GroupPage, TellsBusySickAndDifferingNodesFromDeadOnes) {
  SentinelFacts facts;
  facts.primaries = {group("shop")};
  auto& nodes = facts.primaries[0].instances;
  nodes[0].answers = false;
  nodes[0].troubles.busy = NodeTroubles::Busy{4200ms, "EVAL", "10.0.0.7"};
  nodes[1].troubles.sick = NodeTroubles::Sick{5s, {.since = {}, .wait = 900ms}};
  nodes[1].troubles.differences = {{"save", "<i>", ""}};
  const std::string page = ask(facts, "/").body;
  for (const char* fact : {"primary, busy", "busy for 4 s with EVAL from 10.0.0.7", "replica, sick",
                           "sick for 5 s: writes wait 900 ms for the disk", "&lt;i&gt;", "CONFIG SET"}) {
    EXPECT_THAT(page, HasSubstr(fact));
  }
  EXPECT_THAT(page, Not(HasSubstr("cannot reach")));
  EXPECT_THAT(ask(facts, "/?all").body, HasSubstr("10.0.0.2:6379 have problems"));
}

}  // namespace
}  // namespace holdfast::sentinel
