// Clients that are read together, on the executor or on I/O threads.
#include <boost/asio/post.hpp>

#include "common/server/activity.h"
#include "tests/unit/common/server/server_fixture.h"

namespace holdfast::server {
namespace {

// All have sent by the time the loop looks, so they are read together.
TEST_P(ServerTest, ClientsReadTogetherWithALongCommandAreAnsweredMeanwhile) {
  constexpr size_t kClients = 40;
  std::vector<int> clients;
  for (size_t i = 0; i < kClients; ++i) clients.push_back(connect());
  settle(clients[0]);
  std::vector<std::string> meanwhile(kClients);
  handler_.nest = [&] {
    for (size_t i = 0; i < kClients; ++i) meanwhile[i] = settle_meanwhile(clients[i]);
    send(clients[0], "PING early\r\n");
    send(clients[7], "PING again\r\n");
    EXPECT_EQ(settle_meanwhile(clients[7]), "$5\r\nagain\r\n");
  };
  for (size_t i = 0; i < kClients; ++i) {
    send(clients[i], i == 3 ? "PING a\r\nNEST\r\nPING b\r\n" : i % 2 == 0 ? "PING\r\n" : "PING\r\nPING c\r\n");
  }
  const std::string late = settle(clients[3]);
  EXPECT_EQ(meanwhile[3] + late, "$1\r\na\r\n+OK\r\n$1\r\nb\r\n");
  meanwhile[3] = "+PONG\r\n$1\r\nc\r\n";
  for (size_t i = 0; i < kClients; ++i) EXPECT_EQ(meanwhile[i], i % 2 == 0 ? "+PONG\r\n" : meanwhile[3]) << i;
  EXPECT_EQ(settle(clients[0]), "$5\r\nearly\r\n");
}

TEST_P(ServerTest, RepliesOfATurnDoNotWaitForItsLastLongCommand) {
  const int first = connect(), last = connect();
  settle(first);
  std::string meanwhile;
  handler_.nest = [&] { meanwhile = settle_meanwhile(first); };
  send(first, "PING\r\n");
  send(last, "NEST\r\n");
  EXPECT_EQ(settle(last), "+OK\r\n");
  EXPECT_EQ(meanwhile, "+PONG\r\n");
}

TEST_P(ServerTest, PausesOnlyBetweenTurnsWithExpensiveHandoffsForManyClients) {
  std::vector<int> clients(32);
  for (int& client : clients) client = connect();
  settle(clients[0]);
  const auto pauses = [&](size_t senders, Micros handoff, Micros limit) {
    server_.settings.max_turn_interval = limit;
    bool executed = false;
    handler_.nest = [&] { executed = true; };
    server_.on_turn_end([&] { clock_.advance(std::exchange(executed, false) ? handoff : Micros(0)); });
    clock_.advance(Seconds(1));
    server_.stats.turn_pauses = 0;
    for (size_t i = 0; i < 4400; ++i) {  // This is long enough to include one of the pacer's trials.
      clock_.advance(Micros(50) - handoff);
      send(clients[i % senders], "NEST\r\n");
      run();
      std::array<char, 8> reply{};
      EXPECT_EQ(::read(clients[i % senders], reply.data(), reply.size()), 5);
    }
    server_.on_turn_end({});
    return server_.stats.turn_pauses;
  };
  EXPECT_GT(pauses(clients.size(), Micros(30), Micros(250)), 0U);
  EXPECT_EQ(pauses(clients.size(), Micros(30), Micros(0)), 0U);
  EXPECT_EQ(pauses(clients.size(), Micros(1), Micros(250)), 0U);
  EXPECT_EQ(pauses(4, Micros(30), Micros(250)), 0U);
}

TEST_P(ServerTest, ACommandStaysVisibleUntilItsTurnHasEnded) {
  const int client = connect();
  Activity activity;
  bool visible = false;
  server_.report_to(activity);
  server_.on_turn_end([&] { visible |= activity.running().has_value(); });
  handler_.nest = [&] {
    activity.begin(*handler_.table.find("ping"));
    server_.request_turn_end();
    server_.serve_meanwhile();
    visible = false;
  };
  send(client, "NEST\r\n");
  EXPECT_EQ(settle(client), "+OK\r\n");
  EXPECT_TRUE(visible);
  EXPECT_FALSE(activity.running());
}

TEST_P(ServerTest, OtherWorkGetsAnExtraStepAfterALongTurn) {
  const int client = connect();
  settle(client);
  const auto steps_after_a_turn_of = [&](Nanos duration) {
    int turns = 0, steps = 0;
    std::function<void()> step = [&] {
      if (turns < 2 && ++steps < 100) boost::asio::post(io_, step);
    };
    handler_.nest = [&] {
      clock_.advance(duration);
      if (++turns == 2) return;
      boost::asio::post(io_, [&] {
        send(client, "NEST\r\n");
        step();
      });
    };
    send(client, "NEST\r\n");
    EXPECT_EQ(settle(client), "+OK\r\n+OK\r\n");
    return steps;
  };
  const int after_a_short_turn = steps_after_a_turn_of(Micros(10));
  EXPECT_EQ(steps_after_a_turn_of(Millis(2)), after_a_short_turn + 1);
}

// What it saved has nothing of them, and what they are answered would be taken for kept.
TEST_P(ServerTest, NothingIsExecutedAfterACommandThatStopsTheLoop) {
  std::vector<int> clients;
  for (int i = 0; i < 40; ++i) clients.push_back(connect());
  settle(clients[0]);
  handler_.nest = [&] { io_.stop(); };
  send(clients[0], "NEST\r\n");
  for (size_t i = 1; i < clients.size(); ++i) send(clients[i], "WRITE\r\n");
  run();
  EXPECT_TRUE(io_.stopped());
  EXPECT_EQ(handler_.offset, 0u);
}

// It is resumed in a turn that brings more of its bytes: these are not for the command that it executes then.
TEST_P(ServerTest, ALongCommandOfAResumedClientIsExecutedOnce) {
  const int held = connect(), other = connect();
  settle(held);
  server_.pause(Server::Pause::writes, clock_.now() + Seconds(100));
  send(held, "WRITE\r\nNEST\r\n");
  EXPECT_EQ(settle(held), "");
  int executed = 0;
  handler_.nest = [&] {
    if (++executed == 1) {
      server_.unpause();
      send(held, "PING\r\n");
    } else {
      EXPECT_EQ(settle_meanwhile(other), "+OK\r\n");
    }
  };
  send(other, "NEST\r\n");
  const std::string received = settle(held);
  EXPECT_EQ(executed, 2);
  server_.release_gate(1);
  EXPECT_EQ(received + settle(held), "+OK\r\n+OK\r\n+PONG\r\n");
}

TEST_P(ServerTest, AClientKilledByOneThatIsReadWithItExecutesNothing) {
  const int killer = connect(), victim = connect(), other = connect();
  send(victim, "CLIENT ID\r\n");
  const std::string id = settle(victim).substr(1);
  send(killer, "CLIENT KILL ID " + id);
  send(victim, "WRITE\r\n");
  send(other, "PING\r\n");
  EXPECT_EQ(settle(killer), ":1\r\n");
  EXPECT_TRUE(closed_by_server(victim));
  EXPECT_EQ(settle(other), "+PONG\r\n");
  EXPECT_EQ(handler_.offset, 0u);
}

TEST_P(ServerTest, AnswersEachClientInOrder) {
  constexpr int kClients = 40;
  std::vector<int> clients;
  for (int i = 0; i < kClients; ++i) clients.push_back(connect());
  std::vector<std::string> received(kClients), expected(kClients);
  for (int round = 0; round < 50; ++round) {
    for (int i = 0; i < kClients; ++i) {
      const std::string word =
          std::to_string(round) + "/" + std::to_string(i) + std::string(static_cast<size_t>(round * 40), 'x');
      const std::string bulk = "$" + std::to_string(word.size()) + "\r\n" + word + "\r\n";
      send(clients[i], "*2\r\n$4\r\nECHO\r\n" + bulk + "PING\r\n*2\r\n$4\r\nECHO\r\n$3\r\nab");
      expected[i] += bulk + "+PONG\r\n$3\r\nabc\r\n";
    }
    for (int i = 0; i < kClients; ++i) received[i] += settle(clients[i]);
    for (int i = 0; i < kClients; ++i) send(clients[i], "c\r\n");
    for (int i = 0; i < kClients; ++i) received[i] += settle(clients[i]);
  }
  EXPECT_EQ(received, expected);
  EXPECT_EQ(server_.stats.threaded_writes > 0, has_threads());
  EXPECT_EQ(server_.stats.threaded_reads > 0, has_threads());
}

// There are more clients than one batch of sends takes.
TEST_P(ServerTest, RepliesThatAreSentTogetherEndAtTheGate) {
  std::vector<int> clients(70);
  for (int& client : clients) client = connect();
  settle(clients[0]);
  for (const int client : clients) send(client, "WRITE\r\n");
  run();
  const uint64_t first_writes = handler_.offset;
  for (const int client : clients) send(client, "WRITE\r\n");
  for (const int client : clients) EXPECT_EQ(settle(client), "");
  for (const uint64_t offset : {first_writes, handler_.offset}) {
    server_.release_gate(offset);
    for (const int client : clients) EXPECT_EQ(settle(client), "+OK\r\n");
  }
}

TEST_P(ServerTest, ClosesAndRefusesManyClientsAtOnce) {
  std::vector<int> clients;
  for (int i = 0; i < 30; ++i) clients.push_back(connect());
  for (size_t i = 0; i < clients.size(); ++i) {
    if (i % 3 == 0) send(clients[i], "*1\r\n$x\r\n");
    if (i % 3 == 1) send(clients[i], "PING\r\nQUIT\r\nPING\r\n");
    if (i % 3 == 2) {
      ASSERT_EQ(::shutdown(clients[i], SHUT_RDWR), 0);
    }
  }
  for (size_t i = 0; i < clients.size(); ++i) {
    const std::string received = settle(clients[i]);
    EXPECT_EQ(received, i % 3 == 0   ? "-ERR Protocol error: invalid bulk length\r\n"
                        : i % 3 == 1 ? "+PONG\r\n+OK\r\n"
                                     : "");
    EXPECT_TRUE(closed_by_server(clients[i])) << i;
  }
  EXPECT_TRUE(server_.connections().empty());
}

INSTANTIATE_TEST_SUITE_P(IoThreads, ServerTest, ServerTest::with_and_without_threads());

}  // namespace
}  // namespace holdfast::server
