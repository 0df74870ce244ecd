#include "sentinel/page/pages.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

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
  facts.instances[2].sees = {{kPrimary, true}, {kReplica, true}};
  facts.instances[2].sees_this = true;
  facts.candidates = {{kReplica, "r", 100, 5, "chosen"}};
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
  for (const char* fact : {"<span>shop</span> <strong>writable</strong>", "<b>10.0.0.2:6379</b> would take over",
                           "<b>none</b> can be lost", "no writes for <b>0.74 s</b>", "detection <b>0.71 s</b>",
                           "election <b>3.0 ms</b>", "All connections are up"}) {
    EXPECT_THAT(page, HasSubstr(fact));
  }
}

TEST(GroupPage, WarnsWhereNobodyCouldTakeOver) {
  SentinelFacts facts;
  facts.primaries = {group("shop")};
  const std::string warning = "but no failover is possible now";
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
  EXPECT_THAT(page, HasSubstr("<strong>failing over</strong>"));
  EXPECT_THAT(page, HasSubstr("asking the other sentinels for their votes"));
  EXPECT_THAT(page, HasSubstr("10.0.0.1:6379 is being replaced</b>"));
  EXPECT_THAT(page, HasSubstr("the primary was down; under way"));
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
  const std::string page = ask(facts, "/").body;
  EXPECT_THAT(page, HasSubstr(">no access</text>"));
  EXPECT_THAT(page, HasSubstr("<li>No access to 10.0.0.1:6379: wrong &lt;password&gt;.</li>"));
  EXPECT_THAT(page, HasSubstr("<li>No access to 10.0.1.1:26379: wrong &lt;password&gt;.</li>"));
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

TEST(Overview, ManyGroupsAreLinksAndTroubleComesFirst) {
  SentinelFacts facts;
  for (int i = 0; i < 100; ++i) facts.primaries.push_back(group("group" + std::to_string(i)));
  EXPECT_THAT(ask(facts, "/").body, HasSubstr("<span>All 100 groups</span> <strong>writable</strong>"));
  facts.primaries[70].service.state = "not_writable";
  const std::string page = ask(facts, "/").body;
  EXPECT_THAT(page, HasSubstr("<span>1 of 100 groups</span> <strong>NOT WRITABLE</strong>"));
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
  EXPECT_THAT(ask(facts, "/?all").body, HasSubstr("10.0.0.2:6379 has other settings"));
}

}  // namespace
}  // namespace holdfast::sentinel
