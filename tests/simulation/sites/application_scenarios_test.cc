// What applications see when a site deletes their keys, is away for long, or is upgraded.
#include <gtest/gtest.h>

#include "tests/simulation/sites/scenario.h"

namespace holdfast::simulation::sites {
namespace {

TEST(SitesScenario, AWorkerThatDrainsABufferReadsEveryEvent) {
  play_linked({.faults = Faults::network}, [](Scenario& s) {
    size_t read = 0;
    for (int event = 0; event < 40; ++event) {
      if (event == 20) s.partition(a, b);
      push_event(s, b, "event");
      read += size_at(s, a, kBuffer);
      Command(s.at(a), kBuffer).remove();
      s.turn();
    }
    s.settle();
    s.expect(read + size_at(s, a, kBuffer) == 40);
  });
}

TEST(SitesScenario, SurvivorsFreeExpiredKeysAndGetAnExtendedOneBack) {
  play_linked({.sites = 3, .faults = Faults::network}, [](Scenario& s) {
    for (const char* field : {"owner", "tea"}) set_field(s, a, field);
    Command(s.at(a), kCart).expire(Seconds(15));
    s.pass(Millis(200));
    isolate(s, c);
    Command(s.at(c), kCart).expire(Seconds(3600));
    s.pass(Seconds(30));
    s.expect(s.at(a).data.store.values.empty() && s.at(b).data.store.values.empty());
    s.settle();
    s.expect(size_at(s, a, kCart) == 2);
  });
}

TEST(SitesScenario, ABulkLoadOverASlowSiteLinkDoesNotHoldBackTheRounds) {
  play_linked({.faults = Faults::network}, [](Scenario& s) {
    s.configure([](SiteOptions& options) { options.metadata_limit = 8000; });
    s.partition(a, b);
    for (int key = 0; s.at(a).data.store.metadata_bytes() < 7000; ++key) {
      s.set(a, "loaded", {0, std::to_string(key)});
      s.turn(Millis(20));
    }
    s.pass(Seconds(3));
    s.heal();
    s.pass(Seconds(4));
    s.expect(s.at(a).data.store.metadata_bytes() == 0);
  });
}

TEST(SitesScenario, ASecondPartitionKeepsARefreshedSessionEvenIfLiveDataFillsHalfOfTheLimit) {
  play_linked({.sites = 3, .faults = Faults::network}, [](Scenario& s) {
    isolate(s, c);
    for (int key = 0; key < 100; ++key) s.set(a, "live", {0, std::to_string(key)});
    s.pass(Seconds(13));
    const size_t bytes = s.at(a).data.store.metadata_bytes();
    s.configure([&](SiteOptions& options) { options.metadata_limit = bytes * 3 / 2; });
    for (const char* field : {"owner", "tea"}) set_field(s, a, field);
    Command(s.at(a), kCart).expire(Seconds(5));
    s.pass(Seconds(1));
    s.partition(a, b);
    Command(s.at(b), kCart).expire(Seconds(3600));
    s.pass(Seconds(20));
    s.settle();
    s.expect(size_at(s, a, kCart) == 2);
  });
}

TEST(SitesScenario, ASiteThatNeverEvictsRestoresWhatAPeerHasEvictedMeanwhile) {
  play_linked({.faults = Faults::network}, [](Scenario& s) {
    s.configure([](SiteOptions& options) { options.never_evicts = true; });
    set_field(s, a, "order");
    s.settle();
    s.partition(a, b);
    s.pass(Seconds(11));
    Command(s.at(b), kCart).evict();
    s.settle();
    s.expect(size_at(s, b, kCart) == 1);
  });
}

TEST(SitesScenario, WritesAreRelayedOnlyWhileASiteLinkHasFailed) {
  play_linked({.sites = 3, .faults = Faults::network}, [](Scenario& s) {
    s.advance_to(s.state(a).round + 6);
    s.expect(!s.machine(a).relays() && !s.machine(b).relays() && !s.machine(c).relays());
    s.partition(a, c);
    s.set(a, "around");
    s.pass(Seconds(1));
    s.expect(s.get(b) == "around" && s.get(c) == "missing");
    s.pass(Mesh::kLongestSilence);
    s.expect(s.get(c) == "around");
    s.settle();
    s.advance_to(s.state(a).round + 6);
    s.expect(!s.machine(b).relays());
  });
}

TEST(SitesScenario, AWriteWaitsForOneThatItHadSeenOnASlowerSiteLink) {
  play_linked({.sites = 3, .faults = Faults::network}, [](Scenario& s) {
    s.advance_to(s.state(a).round + 6);
    s.paths[a][c] = Path::blocked;
    s.set(a, "question");
    s.run_until([&] { return s.get(b) == "question"; });
    s.set(b, "answer", kCart);
    s.pass(Millis(500));
    s.expect(s.get(c, kCart) == "missing");
    s.heal();
    s.pass(Millis(200));
    s.expect(s.get(c) == "question" && s.get(c, kCart) == "answer");
  });
}

// Only the third site has noticed yet that the first one misses a peer.
TEST(SitesScenario, AWriteWaitsForOneThatItHadSeenThroughARelayingSite) {
  constexpr int d = 3;
  play_linked({.sites = 4, .faults = Faults::network}, [](Scenario& s) {
    s.advance_to(s.state(a).round + 6);
    s.paths[b][a] = Path::blocked;
    s.run_until([&] {
      if (s.machine(a).relays()) return true;
      s.paths[a][b] = s.paths[a][d] = Path::fast;
      s.transmit(false);
      s.paths[a][b] = s.paths[a][d] = Path::blocked;
      return false;
    });
    s.paths[c][d] = Path::blocked;
    s.set(a, "question");
    s.run_until([&] { return s.get(b) == "question"; });
    s.expect(!s.machine(b).relays());
    s.set(b, "answer", kCart);
    s.pass(Millis(300));
    s.expect(s.get(d, kCart) == "missing");
  });
}

// The waiting site is a round behind the write that it has merged, and does not relay it.
TEST(SitesScenario, SiteWaitCoversTheWritesThatWereMergedBeforeIt) {
  play_linked({.sites = 3, .faults = Faults::network}, [](Scenario& s) {
    s.advance_to(s.state(a).round + 6);
    increment(s.at(a));
    s.paths[c][a] = Path::blocked;
    s.pass(Millis(500));
    s.paths[b][c] = Path::blocked;
    s.set(b, "merged");
    s.run_until([&] { return s.get(a) == "merged"; });
    s.at(a).begin_wait();
    s.paths[c][a] = Path::fast;
    s.pass(Seconds(1));
    s.expect(s.outcome.waits == 0);
    s.heal();
    s.run_until([&] { return s.outcome.waits == 1; });
  });
}

// The third site learns of the DEL from a later write, and gets the DEL itself only after the deleted field's put has settled.
TEST(SitesScenario, ADeletionThatIsOvertakenStillRemovesAnOldElement) {
  for (Round age = kRoundsKept - 4; age <= kRoundsKept; ++age) {
    play_linked({.sites = 3, .faults = Faults::network}, [&](Scenario& s) {
      s.advance_to(s.state(a).round + 6);
      set_field(s, a, "old");
      s.advance_to(s.state(a).round + age);
      s.paths[c][a] = s.paths[c][b] = Path::blocked;  // This delays the next round until that later write has arrived.
      s.pass(Millis(300));
      s.paths[a][c] = Path::blocked;
      Command(s.at(a), kCart).remove();
      s.turn();
      set_field(s, b, "new");
      s.pass(Millis(1300));
      s.paths[c][a] = s.paths[c][b] = Path::fast;
      s.pass(Millis(400));
      s.settle();
      s.expect(size_at(s, c, kCart) == 1);
    });
  }
}

}  // namespace
}  // namespace holdfast::simulation::sites
