// Runs the pacer in a model of an executor whose clients each wait for a reply and then for a while.
#include "common/server/turn_pacer.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <random>
#include <vector>

namespace holdfast::server {
namespace {

struct PacedExecutor {
  struct Client {
    Nanos away;  // the average time from a reply to the next request
    TurnPacer::ClientCount count;
    int requests = 0;
  };

  void add_clients(size_t count, Nanos away) {
    for (size_t i = 0; i < count; ++i) {
      arrivals.emplace(now + around(away), clients.size());
      clients.push_back({.away = away});
    }
  }

  void run(Nanos length) {
    turns = requests = 0;
    longest_pause = paused = Nanos(0);
    for (const Instant end = now + length; now < end;) turn();
  }

  void turn() {
    now = std::max(now, arrivals.begin()->first);
    const Instant began = now;
    now += handoff;
    use_shared_cpu(replica_work);
    while (arrivals.begin()->first <= began) {
      const size_t number = arrivals.extract(arrivals.begin()).mapped();
      Client& client = clients[number];
      pacer.count_read(pool.empty() ? client.count : pool[static_cast<size_t>(requests) % pool.size()]);
      now += request;
      arrivals.emplace(use_shared_cpu(client_work) + around(client.away), number);
      ++client.requests;
      ++requests;
    }
    ++turns;
    if (pacer.wants_handoffs()) pacer.count_handoff(handoff);
    const Nanos pause = pacer.end_turn(now, max_interval);
    longest_pause = std::max(longest_pause, pause);
    paused += pause;
    now += pause;
  }

  // Adds a crowd whose throughput is limited by a CPU that it shares with the replicas.
  void add_crowd_without_spare_cpu() {
    client_work = Micros(20);
    replica_work = Micros(30);
    add_clients(100, Micros(500));
  }

  // Returns when that work will be done.
  Instant use_shared_cpu(Nanos work) { return shared_cpu_free = std::max(shared_cpu_free, now) + work; }

  Nanos around(Nanos time) { return time * static_cast<int>(50 + random() % 101) / 100; }

  Nanos request = Micros(8), handoff = Micros(25), max_interval = Micros(250);
  Nanos client_work{0}, replica_work{0};  // on the shared CPU, for each request and each turn
  Instant shared_cpu_free{};
  TurnPacer pacer;
  Instant now{Seconds(1000)};
  std::minstd_rand random;
  std::vector<Client> clients;
  std::vector<TurnPacer::ClientCount> pool;  // If it has connections, the clients use them in turn.
  std::multimap<Instant, size_t> arrivals;   // of each client's next request
  int turns = 0, requests = 0;
  Nanos longest_pause{0}, paused{0};
};

TEST(TurnPacer, ManyWritersShareTheirHandoffsIfThatRaisesTheThroughput) {
  PacedExecutor paced, unpaced{.max_interval = Nanos(0)};
  for (PacedExecutor* executor : {&paced, &unpaced}) {
    executor->add_crowd_without_spare_cpu();
    executor->run(Seconds(1));
    executor->run(Seconds(1));
  }
  EXPECT_EQ(unpaced.longest_pause, Nanos(0));
  EXPECT_LT(paced.turns, unpaced.turns / 3);
  EXPECT_GT(paced.requests, unpaced.requests * 1.2);
}

TEST(TurnPacer, ALoadThatIsServedInFullWaitsOnlyDuringTrials) {
  PacedExecutor executor;
  executor.add_clients(500, Millis(15));
  executor.run(Seconds(10));
  EXPECT_GT(executor.paused, Nanos(0));
  EXPECT_LT(executor.paused, Millis(500));
}

TEST(TurnPacer, ClientsThatAreLimitedByTheirRoundTripsKeepTheirThroughput) {
  for (const size_t count : {25U, 50U, 100U}) {
    for (const Micros away : {Micros(500), Micros(1000), Micros(2000)}) {
      PacedExecutor paced, unpaced{.max_interval = Nanos(0)};
      for (PacedExecutor* executor : {&paced, &unpaced}) {
        executor->add_clients(count, away);
        executor->run(Seconds(1));
        executor->run(Seconds(1));
      }
      EXPECT_GT(paced.requests, unpaced.requests * 0.98) << count << " clients, " << away.count() << " µs";
    }
  }
}

TEST(TurnPacer, FewThreadsThatRotateThroughALargePoolKeepTheirThroughput) {
  for (const size_t threads : {1U, 2U, 4U, 8U}) {
    PacedExecutor paced, unpaced{.max_interval = Nanos(0)};
    for (PacedExecutor* executor : {&paced, &unpaced}) {
      executor->pool.resize(64);
      executor->add_clients(threads, Micros(20));
      executor->run(Seconds(2));
      executor->run(Seconds(2));
    }
    EXPECT_GT(paced.requests, unpaced.requests * 0.97) << threads << " threads";
  }
}

TEST(TurnPacer, FollowsTheLoadWhenItChanges) {
  PacedExecutor executor;
  executor.add_clients(40, Millis(1));
  executor.run(Seconds(1));
  executor.run(Seconds(1));
  EXPECT_LT(executor.requests, 3 * executor.turns);
  executor.arrivals.clear();
  executor.add_crowd_without_spare_cpu();
  executor.run(Seconds(2));
  executor.run(Seconds(1));
  EXPECT_GT(executor.requests, 5 * executor.turns);
  executor.arrivals.clear();
  executor.client_work = executor.replica_work = Nanos(0);
  executor.add_clients(500, Millis(15));
  executor.run(Seconds(5));
  executor.run(Seconds(1));
  EXPECT_LT(executor.requests, 3 * executor.turns);
}

TEST(TurnPacer, FewClientsNeverWait) {
  for (const size_t count : {1U, 2U, 8U, 15U}) {
    for (const Micros away : {Micros(20), Micros(300), Micros(5000)}) {
      PacedExecutor executor;
      executor.add_clients(count, away);
      executor.run(Seconds(1));
      EXPECT_EQ(executor.longest_pause, Nanos(0)) << count << " clients, " << away.count() << " µs";
      EXPECT_FALSE(executor.pacer.wants_handoffs());
    }
  }
}

TEST(TurnPacer, DoesNotPauseWhereItWouldSaveLittle) {
  PacedExecutor only_reads{.handoff = Micros(1)}, light_load, saturated;
  only_reads.add_clients(100, Millis(2));
  light_load.add_clients(100, Millis(20));
  saturated.add_clients(200, Micros(500));
  for (PacedExecutor* executor : {&only_reads, &light_load, &saturated}) {
    executor->run(Seconds(1));
    EXPECT_EQ(executor->longest_pause, Nanos(0));
  }
}

TEST(TurnPacer, AClientThatJoinsACrowdKeepsMostOfItsThroughput) {
  for (Micros away(10); away < Millis(6); away *= 2) {
    PacedExecutor paced, unpaced{.max_interval = Nanos(0)};
    for (PacedExecutor* executor : {&paced, &unpaced}) {
      executor->add_clients(500, Millis(15));
      executor->run(Millis(100));
      executor->add_clients(1, away);
      executor->run(Seconds(1));
    }
    EXPECT_GT(paced.clients.back().requests, unpaced.clients.back().requests * 0.95) << away.count() << " µs";
  }
}

TEST(TurnPacer, TheLimitHoldsAfterASlowDiskWriteAndAppliesAtOnce) {
  PacedExecutor executor;
  executor.add_crowd_without_spare_cpu();
  executor.run(Seconds(1));
  executor.pacer.count_handoff(Seconds(2));
  for (const Micros limit : {Micros(250), Micros(150), Micros(0)}) {
    executor.max_interval = limit;
    executor.run(Millis(55));
    EXPECT_LE(executor.longest_pause, limit);
    EXPECT_GE(executor.longest_pause, limit / 2);
  }
}

TEST(TurnPacer, StopsWhenTheCrowdHasLeft) {
  PacedExecutor executor;
  executor.add_crowd_without_spare_cpu();
  executor.run(Seconds(1));
  ASSERT_GT(executor.longest_pause, Nanos(0));
  EXPECT_EQ(executor.pacer.end_turn(executor.now, executor.max_interval), Nanos(0)) << "This turn has read nothing.";
  executor.arrivals.clear();
  executor.now += Millis(50);
  executor.add_clients(1, Micros(20));
  executor.run(Millis(100));
  EXPECT_EQ(executor.longest_pause, Nanos(0));
}

}  // namespace
}  // namespace holdfast::server
