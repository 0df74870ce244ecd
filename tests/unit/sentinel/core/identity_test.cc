// Who is who, whatever others call them: spellings of one address, ids of any characters, names and their case; and how
// sentinels log in to each other.
#include <fmt/format.h>

#include "common/hello/hello.h"
#include "common/hello/sentinel_id.h"
#include "sentinel/model/host_names.h"
#include "tests/unit/sentinel/core/harness.h"

namespace holdfast::sentinel::test {
namespace {

using namespace std::chrono_literals;

const Endpoint kSix{"2001:db8::1", 6379}, kSixReplica{"2001:db8::2", 6379}, kSixPeer{"2001:db8::a", 26379};

PersistentState six_state() {
  PersistentState state = usual_state();
  PersistentPrimary& primary = state.primaries[0];
  primary.address = {"2001:DB8:0:0::0001", 6379};
  primary.replicas = {{"2001:db8:0::2", 6379}, {"2001:0db8::2", 6379}};
  primary.sentinels = {{{"2001:db8:0:0:0:0:0:A", 26379}, id('b')}};
  return state;
}

struct SixHarness : Harness {
  SixHarness() : Harness(six_state()) {
    server(kSix).is_primary = true;
    server(kSix).replicas = {{"2001:db8:0:0:0:0:0:2", 6379}};
    server(kSixReplica).follows = {"2001:DB8::1", 6379};
    start();
    run_for(3s);
  }
};

TEST(Identity, AnAddressIsOneHoweverItIsSpelled) {
  SixHarness harness;
  EXPECT_EQ(harness.core.primary_address("mymaster"), kSix);
  EXPECT_EQ(harness.core.replica_fields("mymaster", harness.now)->size(), 1u);
  harness.perform(harness.core.hello_published(
      "2001:db8::000A,26379," + std::string(40, 'b') + ",4,mymaster,2001:db8:0:0:0:0:0:1,6379,9", harness.now));
  EXPECT_FALSE(harness.noticed("+sentinel"));
  EXPECT_FALSE(harness.noticed("+switch-master"));
  harness.run_for(20s);
  EXPECT_FALSE(harness.noticed("+fix-slave-config"));
  EXPECT_FALSE(harness.noticed("+slave"));
  harness.kill(kSix);
  harness.run_for(1500ms);
  for (const char* spelled : {"2001:db8::1", "2001:DB8::1", "2001:db8:0:0:0:0:0:1"}) {
    EXPECT_TRUE(harness.ask({.address = {spelled, 6379}, .epoch = Epoch{}, .candidate = {}}).down) << spelled;
  }
  // Who compares texts is asked in its own words.
  EXPECT_EQ(harness.server(kSixPeer).last(Request::Kind::ask_master_down)->target.host, "2001:db8:0:0:0:0:0:1");
}

TEST(Identity, OperatorsMaySpellAddressesAsTheyLike) {
  UsualHarness harness;
  auto monitored = harness.core.monitor("short", "127.1", "6379", "2", harness.now);
  ASSERT_TRUE(monitored.result);
  harness.perform(std::move(monitored.actions));
  EXPECT_EQ(harness.core.primary_address("short"), (Endpoint{"127.0.0.1", 6379}));
  auto forgotten = harness.core.forget("mymaster", "::ffff:10.0.0.3", "6379", harness.now);
  EXPECT_TRUE(forgotten.result);
  EXPECT_EQ(harness.core.replica_fields("mymaster", harness.now)->size(), 1u);
  EXPECT_TRUE(harness.core.failover("mymaster", {.target = Endpoint{"10.0.0.02", 6379}}, harness.now).result);
}

TEST(Identity, ALinkLocalAddressKeepsItsZoneForOurselves) {
  PersistentState state = usual_state();
  state.primaries[0].address = {"FE80::1%eth0", 6379};
  state.primaries[0].replicas = {{"fe80::2", 6379}};
  Harness harness(state);
  harness.server({"fe80::1", 6379}).is_primary = true;
  harness.start();
  EXPECT_EQ(harness.core.primary_address("mymaster"), (Endpoint{"fe80::1", 6379}));
  for (const ConnectLink& connect : harness.connects) {
    EXPECT_EQ(connect.zone, connect.address.host.starts_with("fe80") ? "eth0" : "") << connect.address.host;
  }
  const PersistentState saved = harness.core.persistent_state();
  EXPECT_EQ(saved.primaries[0].address.host, "fe80::1%eth0");
  EXPECT_EQ(saved.primaries[0].replicas[0].host, "fe80::2%eth0");
}

TEST(Identity, SentinelsMayCallThemselvesByAnyFortyCharacters) {
  UsualHarness harness;
  const std::string name = "Sentinel-in-room_7/left:rack#12!abcdefgh";
  ASSERT_EQ(name.size(), 40u);
  harness.perform(harness.core.hello_published("10.0.1.3,26379," + name + ",4,mymaster,10.0.0.1,6379,0", harness.now));
  EXPECT_TRUE(harness.noticed("+sentinel sentinel " + name + " 10.0.1.3 26379"));
  const BallotAnswer answer = harness.ask({kPrimary, Epoch{50}, parse_sentinel_id(name)});
  ASSERT_TRUE(answer.leader);
  EXPECT_EQ(answer.leader->view(), name);
  EXPECT_FALSE(parse_sentinel_id(name.substr(1)));
  EXPECT_FALSE(parse_sentinel_id(name.substr(1) + ","));
  EXPECT_FALSE(parse_sentinel_id(name.substr(1) + " "));
}

TEST(Identity, TheCaseOfAHostNameMeansNothing) {
  HostNames names;
  Globals globals;
  globals.resolve_hostnames = globals.announce_hostnames = true;
  EXPECT_EQ(names.known({"Db1.Example", 1}, globals), (Endpoint{"Db1.Example", 1}));
  EXPECT_EQ(names.known({"db1.example", 1}, globals), (Endpoint{"Db1.Example", 1}));
  EXPECT_EQ(names.take_due(Instant{1h}), std::vector<std::string>{"Db1.Example"});
  EXPECT_EQ(names.answered("Db1.Example", {"0:0::1"}, Instant{1h}), "::1");
  EXPECT_EQ(names.known({"DB1.EXAMPLE", 1}, globals), (Endpoint{"::1", 1}));
  EXPECT_EQ(names.shown({"::1", 1}, globals), (Endpoint{"Db1.Example", 1}));
}

// A container's published port, a virtual IP: the primary lists itself as its replica.
TEST(Identity, APrimaryAtASecondAddressIsNoReplica) {
  const Endpoint second{"10.0.0.100", 7000};
  UsualHarness harness;
  FakeServer& primary = harness.server(kPrimary);
  primary.run_id = id('1').str();
  harness.server(second) = primary;
  primary.replicas.push_back(second);
  harness.run_for(60s);
  EXPECT_EQ(harness.core.replica_fields("mymaster", harness.now)->size(), 2u);
  EXPECT_FALSE(harness.noticed("+slave slave 10.0.0.100:7000"));
  EXPECT_FALSE(harness.noticed("+convert-to-slave"));
  EXPECT_EQ(harness.server(second).count(Request::Kind::change_role), 0u);
  EXPECT_EQ(harness.server(second).count(Request::Kind::close_clients), 0u);
  harness.server(second).run_id = id('2').str();  // the address leads to a replica now
  harness.server(second).is_primary = false;
  harness.server(second).follows = kPrimary;
  primary.run_id = id('3').str();
  harness.disconnect(kPrimary);
  harness.run_for(20s);
  EXPECT_TRUE(harness.noticed("+slave slave 10.0.0.100:7000"));
}

TEST(Identity, AReplicaWithTwoAddressesIsOne) {
  const Endpoint second{"10.0.0.100", 7000};
  PersistentState state = usual_state();
  state.primaries[0].replicas.push_back(second);
  Harness harness(std::move(state));
  script_usual(harness);
  harness.server(kReplica1).run_id = id('1').str();
  harness.server(second) = harness.server(kReplica1);
  harness.start();
  harness.run_for(30s);
  EXPECT_EQ(harness.core.replica_fields("mymaster", harness.now)->size(), 2u);
  EXPECT_TRUE(harness.noticed("-slave slave 10.0.0.100:7000"));
}

// A replica that moves to TLS serves both ports for a while, and the old one is closed afterwards.
TEST(Identity, AReplicaIsKnownAtTheAddressThatThePrimaryNowLists) {
  const Endpoint moved{kReplica1.host, 6380};
  PersistentState state = usual_state();
  state.primaries[0].replicas.push_back(moved);
  Harness harness(std::move(state));
  script_usual(harness);
  harness.server(kReplica1).run_id = id('1').str();
  harness.server(moved) = harness.server(kReplica1);
  harness.start();
  harness.run_for(30s);
  const std::string old_forgotten = "-slave slave " + kReplica1.host + ":6379";
  ASSERT_TRUE(harness.noticed("-slave slave " + moved.host + ":6380"));
  ASSERT_FALSE(harness.noticed(old_forgotten));

  std::ranges::replace(harness.server(kPrimary).replicas, kReplica1, moved);
  harness.run_for(15s);
  EXPECT_TRUE(harness.noticed(old_forgotten));
  EXPECT_EQ(harness.core.replica_fields("mymaster", harness.now)->size(), 2u);
  const size_t requests = harness.server(kReplica1).count(Request::Kind::info);
  harness.run_for(60s);
  EXPECT_EQ(harness.server(kReplica1).count(Request::Kind::info), requests);
}

// It disconnects the node's clients each time, and us with them.
TEST(Identity, AnOrderThatDoesNotHelpIsRepeatedLessAndLess) {
  UsualHarness harness;
  FakeServer& node = harness.server(kReplica1);
  node.is_primary = node.refuses_role = true;
  for (const Endpoint& peer : {kPeer1, kPeer2}) harness.server(peer).configured = {kPrimary};
  size_t orders = 0;
  for (int i = 0; i < 600; ++i) {
    harness.run_for(100ms);
    if (node.count(Request::Kind::change_role) == orders) continue;
    ++orders;
    harness.disconnect(kReplica1);
  }
  EXPECT_GE(orders, 2u);
  EXPECT_LE(orders, 4u);
}

// A template's `sentinel announce-ip 0.0.0.0`, which is the address to listen at.
TEST(Identity, TheAddressThatMeansAllIsNobodys) {
  PersistentState state = usual_state();
  state.globals.announce_ip = "0.0.0.0";
  UsualHarness harness(std::move(state));
  EXPECT_TRUE(harness.server(kPrimary).last(Request::Kind::publish_hello)->text.starts_with("10.9.9.9,26379,"));
  harness.perform(
      harness.core.hello_published("0.0.0.0,26379," + id('9').str() + ",4,mymaster,10.0.0.1,6379,0", harness.now));
  EXPECT_FALSE(harness.noticed("+sentinel "));
  harness.server(kPrimary).replicas.push_back({"0.0.0.0", 6381});
  harness.server({"10.0.0.1", 6381}).follows = kPrimary;
  harness.run_for(12s);
  EXPECT_TRUE(harness.noticed("+slave slave 10.0.0.1:6381")) << "what a node calls so is on its host";
}

// What its replicas are called there is all that a primary knows of them.
TEST(Identity, APrimaryIsToldToHandOverToWhomItCallsThat) {
  PersistentState state = usual_state();
  state.globals.resolve_hostnames = true;
  Harness harness(state);
  script_usual(harness);
  harness.server(kPrimary).replicas = {{"db2", 6379}, {"::ffff:10.0.0.3", 6379}};
  harness.server(kReplica1).offset = 900;
  harness.start();
  harness.perform(harness.core.resolved("db2", {"10.0.0.2"}, harness.now));
  harness.run_for(12s);
  EXPECT_EQ(harness.core.replica_fields("mymaster", harness.now)->size(), 2u);
  for (const auto& [chosen, called] :
       {std::pair{kReplica1, std::string("db2")}, std::pair{kReplica2, std::string("::ffff:10.0.0.3")}}) {
    harness.server(kPrimary).on_failover = FakeServer::OnFailover::refuses;
    auto outcome = harness.core.failover("mymaster", {.target = chosen, .coordinated = true}, harness.now);
    ASSERT_TRUE(outcome.result) << outcome.result.error().text;
    harness.perform(std::move(outcome.actions));
    harness.run_for(1s);
    EXPECT_EQ(harness.server(kPrimary).last(Request::Kind::hand_over)->target.host, called);
  }
}

TEST(Identity, ASentinelWithACopyOfTheConfFileIsReportedOnce) {
  UsualHarness harness;
  const std::string own = harness.server(kPrimary).last(Request::Kind::publish_hello)->text;
  const std::string copy = fmt::format("10.0.1.9,26379,{},4,mymaster,10.0.0.1,6379,0", id('a').view());
  for (int i = 0; i < 3; ++i) {
    for (const std::string& hello : {own, copy}) harness.perform(harness.core.hello_published(hello, harness.now));
    EXPECT_EQ(harness.times_noticed("+duplicate-myid"), i == 0 ? 0u : 1u);
    harness.run_for(2s);
  }
  EXPECT_TRUE(harness.noticed(
      fmt::format("+duplicate-myid sentinel {} 10.0.1.9 26379 @ mymaster 10.0.0.1 6379 #", id('a').view())));
  EXPECT_EQ(harness.core.sentinel_fields("mymaster", harness.now)->size(), 2u);
}

// Tried on the reference, with a server that writes down how it logs in.
TEST(PeerLogin, IsTheOwnPasswordUnlessAnotherIsSet) {
  struct Case {
    std::string own, user, pass, expected_user, expected_pass;
  };
  for (const Case& c : {Case{"", "", "", "", ""}, Case{"word", "", "", "", "word"}, Case{"", "", "other", "", "other"},
                        Case{"word", "", "other", "", "other"}, Case{"word", "me", "", "", "word"},
                        Case{"", "me", "other", "me", "other"}, Case{"", "me", "", "", ""}}) {
    PersistentState state = usual_state();
    state.globals.sentinel_user = c.user;
    state.globals.sentinel_pass = c.pass;
    Harness harness(state, {}, c.own);
    harness.start();
    for (const ConnectLink& connect : harness.connects) {
      const bool peer = connect.address == kPeer1 || connect.address == kPeer2;
      EXPECT_EQ(connect.auth_user, peer ? c.expected_user : "") << connect.address.host;
      EXPECT_EQ(connect.auth_pass, peer ? c.expected_pass : "") << connect.address.host;
    }
  }
}

}  // namespace
}  // namespace holdfast::sentinel::test
