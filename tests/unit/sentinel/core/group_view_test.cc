// What the HTTP API tells of a group: whether it takes writes, and who sees whom.
#include "tests/unit/sentinel/core/harness.h"

namespace holdfast::sentinel::test {
namespace {

using namespace std::chrono_literals;
using State = WriteService::State;

struct View : UsualHarness {
  WriteService service() const { return core.view("mymaster", now)->service; }
  // Each second a hello of each of these sentinels, and our own, come back from the primary.
  void hear_from(const std::vector<char>& sentinels, int seconds) {
    for (int second = 0; second < seconds; ++second) {
      run_for(1s);
      for (const char digit : sentinels) {
        const std::string place = digit == 'a' ? "10.9.9.9" : digit == 'b' ? kPeer1.host : kPeer2.host;
        const std::string hello = place + ",26379," + id(digit).str() + ",4,mymaster,10.0.0.1,6379,0";
        perform(core.hello_on_link(pubsub_of_primary(), hello, now));
      }
    }
  }
  std::optional<bool> reaches_primary(char digit) const {
    const auto view = core.view("mymaster", now);
    for (const Sighting& sighting : view->sightings) {
      if (sighting.sentinel == id(digit) && sighting.instance == kPrimary) return sighting.reaches;
    }
    return std::nullopt;
  }
  LinkId pubsub_of_primary() const {
    for (const auto& [link, target] : links) {
      if (target == std::pair(kPrimary, LinkKind::pubsub)) return link;
    }
    return 0;
  }
};

TEST(GroupView, ADeadPrimaryIsNotWritableSinceItsLastAnswerUntilItIsReplaced) {
  View group;
  EXPECT_EQ(group.service().state, State::writable);
  std::optional<State> during_election;
  group.server(kPeer1).answer = [&, vote = group.server(kPeer1).answer](const Request& request) {
    if (request.candidate) during_election = group.service().state;
    return vote(request);
  };
  const Instant killed = group.now;
  group.kill(kPrimary);
  ASSERT_TRUE(group.run_until([&] { return group.service().state == State::not_writable; }, 200ms));
  EXPECT_EQ(group.service().reason, "nothing listens at its port");
  EXPECT_LE(*group.service().since, killed);
  EXPECT_GE(*group.service().since, killed - 200ms);
  ASSERT_TRUE(group.run_until([&] { return group.noticed("+switch-master"); }, 2s));
  EXPECT_EQ(during_election, State::failing_over);
  EXPECT_EQ(group.service().state, State::writable);
}

TEST(GroupView, APrimaryThatHangsIsNotWritableBeforeItCountsAsDown) {
  View group;
  group.server(kPrimary).silent = true;
  group.run_for(800ms);
  EXPECT_FALSE(group.noticed("+sdown"));
  EXPECT_EQ(group.service().reason, "it does not respond");
  group.server(kPrimary).silent = false;
  group.server(kPrimary).ping = Reply::error("MISCONF Errors writing to the AOF file");
  group.disconnect(kPrimary);
  group.run_for(500ms);
  EXPECT_EQ(group.service().reason, "it refuses writes: it has disk errors");
}

TEST(GroupView, TellsWhenTheSentinelsWillActOnASilentPrimary) {
  View group;
  EXPECT_FALSE(group.service().failover_at);
  const Instant killed = group.now;
  group.kill(kPrimary);
  ASSERT_TRUE(group.run_until([&] { return group.service().state == State::not_writable; }, 200ms));
  EXPECT_EQ(group.core.view("mymaster", group.now)->silent, std::vector<Endpoint>{kPrimary});
  const auto expected = group.service().failover_at;
  ASSERT_TRUE(expected);
  EXPECT_LE(*expected, killed + 1s);
  ASSERT_TRUE(group.run_until([&] { return group.noticed("+sdown master"); }, 2s));
  EXPECT_LE(group.now - *expected, 1ms);
}

TEST(GroupView, WithoutAMajorityNobodyVouchesForThePrimary) {
  View group;
  group.kill(kPeer1);
  group.run_for(3s);
  EXPECT_EQ(group.service().state, State::writable);
  group.kill(kPeer2);
  group.run_for(3s);
  EXPECT_EQ(group.service().state, State::unknown);
  group.kill(kPrimary);
  group.run_for(500ms);
  EXPECT_EQ(group.service().state, State::not_writable) << "that is certain";
  EXPECT_FALSE(group.service().failover_at) << "nobody can be elected";
}

TEST(GroupView, WhoRefusesThisSentinelIsNotCalledSilent) {
  const std::string wrong = "WRONGPASS invalid username-password pair or user is disabled.";
  const std::string denied = "NOPERM this user has no permissions to run the 'ping' command";
  const std::string stranger = "its certificate is refused: self-signed certificate";
  struct Case {
    std::string login, ping, handshake, reason;
  };
  for (const Case& one : std::vector<Case>{{wrong, "NOAUTH Authentication required.", "", "wrong user or password"},
                                           {"", "NOAUTH Authentication required.", "", "it requires a password"},
                                           {"", denied, "", denied},
                                           {"", "", stranger, stranger}}) {
    for (const bool from_start : {true, false}) {
      PersistentState state = usual_state();
      state.primaries[0].sentinels.clear();  // nobody to fail over with
      Harness group(state);
      script_usual(group);
      const auto refuse = [&] {
        FakeServer& primary = group.server(kPrimary);
        primary.login_error = one.login;
        primary.handshake_error = one.handshake;
        if (!one.ping.empty()) primary.ping = Reply::error(one.ping);
      };
      if (from_start) refuse();
      group.start();
      group.run_for(3s);
      if (!from_start) refuse();
      group.disconnect(kPrimary);
      group.run_for(3s);
      EXPECT_EQ(group.core.view("mymaster", group.now)->service.reason, "no access: " + one.reason);
      EXPECT_EQ(group.core.instance_summaries("mymaster")->at(0).refusal, one.reason);

      group.kill(kPrimary);
      group.run_for(3s);
      EXPECT_EQ(group.core.instance_summaries("mymaster")->at(0).refusal, "");
      group.server(kPrimary) = {.is_primary = true, .replicas = {kReplica1, kReplica2}};
      group.run_for(3s);
      EXPECT_EQ(group.core.view("mymaster", group.now)->service.reason, "");
    }
  }
}

TEST(GroupView, AConnectionThatAnExitingProcessResetsIsNoAccessProblem) {
  UsualHarness group;
  group.start();
  group.run_for(3s);
  group.connects.clear();
  group.server(kPrimary).handshake_error = "it closes every connection without replying";
  group.disconnect(kPrimary);
  group.run_for(200ms);
  ASSERT_FALSE(group.connects.empty());
  EXPECT_EQ(group.core.instance_summaries("mymaster")->at(0).refusal, "");
}

TEST(GroupView, APortThatAnswersNoTlsHandshakeIsNotCalledSilent) {
  UsualHarness group;
  const auto refusal = [&] { return group.core.instance_summaries("mymaster")->at(1).refusal; };
  group.server(kReplica1).no_handshake = true;
  group.disconnect(kReplica1);
  group.run_for(5s);
  EXPECT_EQ(refusal(), "no response to the TLS handshake: the port may not use TLS");
  group.server(kReplica1).no_handshake = false;
  group.run_for(5s);
  EXPECT_EQ(refusal(), "");
}

TEST(GroupView, EachAbandonedTlsHandshakeGetsMoreTime) {
  UsualHarness group;
  const auto attempts_in = [&](Seconds time) {
    group.connects.clear();
    group.run_for(time);
    return std::ranges::count_if(group.connects, [](const ConnectLink& connect) {
      return connect.address == kReplica1 && connect.kind == LinkKind::command;
    });
  };
  group.server(kReplica1).no_handshake = true;
  group.disconnect(kReplica1);
  const auto first = attempts_in(4s);
  EXPECT_LT(attempts_in(16s), 2 * first);
}

TEST(GroupView, TellsWhatANodeThatIsUpRefuses) {
  UsualHarness group;
  const auto refusal = [&](size_t at) { return group.core.instance_summaries("mymaster")->at(at).refusal; };
  EXPECT_EQ(refusal(0), "");
  group.server(kPrimary).denies_subscribe = true;
  group.server(kReplica1).refuses_info = true;
  group.server(kReplica2).refuses_hellos = true;
  group.server(kPeer1).ping = Reply::error("NOAUTH Authentication required.");
  group.disconnect(kPrimary);
  group.run_for(20s);
  EXPECT_EQ(refusal(0), "NOPERM this user has no permissions to access the channel");
  EXPECT_EQ(refusal(1), "NOPERM this user has no permissions to run this command");
  EXPECT_EQ(refusal(2), "NOPERM this user has no permissions to run this command");
  EXPECT_EQ(refusal(3), "it requires a password");
  for (auto& [address, server] : group.servers) {
    server.denies_subscribe = server.refuses_info = server.refuses_hellos = false;
    server.ping = Reply::status("PONG");
  }
  group.run_for(20s);
  for (size_t i = 0; i < 5; ++i) EXPECT_EQ(refusal(i), "") << i;
}

TEST(GroupView, ASentinelThatIsHeardNoMoreThroughANodeDoesNotReachIt) {
  View group;
  group.hear_from({'a', 'b', 'c'}, 8);
  EXPECT_EQ(group.reaches_primary('b'), true);
  EXPECT_EQ(group.reaches_primary('c'), true);
  group.hear_from({'a', 'b'}, 8);
  EXPECT_EQ(group.reaches_primary('b'), true);
  EXPECT_EQ(group.reaches_primary('c'), false);
  group.kill(kPeer2);  // a dead sentinel reaches nobody, and is cut off from nobody
  group.hear_from({'a', 'b'}, 2);
  EXPECT_EQ(group.reaches_primary('c'), std::nullopt);
  group.kill(kPrimary);  // whoever still reaches it cannot be heard there
  EXPECT_EQ(group.reaches_primary('b'), std::nullopt);
}

}  // namespace
}  // namespace holdfast::sentinel::test
