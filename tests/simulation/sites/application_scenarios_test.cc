// What applications see when a site deletes their keys, is away for long, or is upgraded.
#include <gtest/gtest.h>

#include "tests/simulation/sites/scenario.h"

namespace holdfast::simulation::sites {
namespace {

constexpr Key kBuffer{0, "buffer"};

void push_event(Scenario& s, int site, const std::string& event) {
  Command command(s.at(site), kBuffer);
  command.open(CellType::list);
  command.push(ListEnd::tail, event);
}

// One request to a queue, a rate limiter with a sliding window, one with a fixed window, and a page cache.
void serve_request(Scenario& s, int site, int number) {
  const std::string name = std::to_string(number), page = "page" + name, hits = "hits" + name;
  push_event(s, site, name);
  if (size_at(s, site, kBuffer) > 2) {
    const std::string oldest = s.at(site).data.store.find(kBuffer)->cells.begin()->first;
    Command(s.at(site), kBuffer).put({CellType::list, oldest}, std::nullopt);
  }
  set_field(s, site, name);
  if (size_at(s, site, kCart) > 2) Command(s.at(site), kCart).put({CellType::hash, std::to_string(number - 2)}, {});
  for (const std::string& key : {page, hits}) {
    Command command(s.at(site), {0, key});
    command.open(CellType::string);
    key == page ? command.put(kStringCell, name) : void(command.add(kStringCell, {1}));
    command.expire(Millis(500));
  }
}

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

TEST(SitesScenario, APeerThatMissesAnUrgentlyPrunedRemovalIsAskedForItsMetadata) {
  play_linked({.faults = Faults::network, .window = 4}, [](Scenario& s) {
    s.paths[b][a] = Path::blocked;
    increment(s.at(a));
    s.pass(Seconds(3));
    push_event(s, a, "read");
    s.run_until([&] { return size_at(s, b, kBuffer) == 1; });
    s.paths[a][b] = Path::blocked;
    for (size_t packet = 0; packet < s.settings.window; ++packet) {
      increment(s.at(a));
      s.turn();
    }
    Command(s.at(a), kBuffer).remove();
    s.configure([](SiteOptions& options) { options.metadata_limit = 60; });
    s.pass(Seconds(2));
    s.expect(s.at(a).data.store.open(kBuffer).header().empty() && s.both_are(PeerState::linked));
    s.settle();
    s.expect(size_at(s, b, kBuffer) == 0);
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

TEST(SitesScenario, TheMetadataOfSurvivorsDoesNotGrowWithTheirTraffic) {
  for (const int sites : {2, 3}) {
    play_linked({.sites = sites, .faults = Faults::network}, [&](Scenario& s) {
      isolate(s, sites - 1);
      increment(s.at(a));
      s.pass(Seconds(13));
      std::vector<size_t> bytes;
      for (int request = 0; request < 120; ++request) {
        serve_request(s, request % (sites - 1), request);
        s.turn();
        if (request % 60 != 59) continue;
        s.pass(Seconds(3));
        bytes.push_back(s.at(a).data.store.metadata_bytes() + s.at(a).replica.store.metadata_bytes());
      }
      s.expect(bytes[0] < 1000 && bytes[1] < bytes[0] + 100);
    });
  }
}

TEST(SitesScenario, SurvivorsPruneManyCountersOfOneHash) {
  play_linked({.sites = 3, .faults = Faults::network}, [](Scenario& s) {
    isolate(s, c);
    increment(s.at(a));
    s.pass(Seconds(13));
    for (int field = 0; field < 300; ++field) {
      Command command(s.at(a), kCart);
      command.open(CellType::hash);
      command.add({CellType::hash, std::to_string(field)}, {1});
    }
    Command(s.at(a), kCart).remove();
    s.pass(Seconds(3));
    s.expect(s.at(a).data.store.metadata_bytes() < 100 && s.at(b).data.store.metadata_bytes() < 100);
  });
}

TEST(SitesScenario, APeerThatIsLinkedButCannotWriteDoesNotStopTheOthers) {
  play_linked({.faults = Faults::network, .window = 4}, [](Scenario& s) {
    s.configure([](SiteOptions& options) { options.metadata_limit = 8000; });
    s.at(b).disk_full = true;
    for (int request = 0; request < 110 && !s.failed(); ++request) {
      s.expect(s.at(a).accepts_writes());
      serve_request(s, a, request);
      s.turn(Millis(200));
    }
  });
}

TEST(SitesScenario, ASlowPeerDoesNotStopTheOthers) {
  for (const int sites : {2, 3}) {
    play_linked({.sites = sites, .faults = Faults::network}, [&](Scenario& s) {
      // The slow site prunes nothing, so it would send far more than the limit if it were asked for its metadata.
      s.configure([&](SiteOptions& options) {
        if (options.name != site_name(sites - 1)) options.metadata_limit = 12'000;
      });
      for (int request = 0; request < 100 && !s.failed(); ++request) {
        if (request % 10 == 9) s.heal();
        s.expect(s.at(a).accepts_writes());
        serve_request(s, a, request);
        s.turn();
        isolate(s, sites - 1);
        s.pass(Millis(300));
      }
    });
  }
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

// The removal is on its way to the other survivor when their site link fails, and is pruned at its own site.
TEST(SitesScenario, APrunedRemovalIsRepeatedForASiteThatMissedIt) {
  play_linked({.sites = 3, .faults = Faults::network}, [](Scenario& s) {
    isolate(s, c);
    increment(s.at(a));
    s.pass(Seconds(13));
    push_event(s, a, "read");
    {
      Command command(s.at(a), kCart);
      command.open(CellType::hash);
      command.add({CellType::hash, "hits"}, {5});
    }
    s.pass(Seconds(1));
    s.partition(a, b);
    for (const Key key : {kBuffer, kCart}) Command(s.at(a), key).remove();
    s.pass(Seconds(15));
    s.expect(s.at(a).data.store.open(kBuffer).header().empty() && s.at(a).data.store.open(kCart).header().empty());
    s.expect(size_at(s, b, kBuffer) == 1 && size_at(s, b, kCart) == 1);
    s.settle();
    s.expect(size_at(s, c, kBuffer) == 0 && size_at(s, c, kCart) == 0);
  });
}

// The second site has the hash, and misses its deletion. The absent third site lets the first one prune it.
void prune_a_hash_that_a_peer_has(Scenario& s, bool counts = false) {
  isolate(s, c);
  increment(s.at(a));
  s.pass(Seconds(13));
  set_field(s, a, "tea");
  if (counts) Command(s.at(a), kCart).add({CellType::hash, "hits"}, {5});
  s.pass(Seconds(1));
  s.partition(a, b);
  Command(s.at(a), kCart).remove();
  s.pass(Seconds(15));
  s.expect(s.at(a).data.store.open(kCart).header().empty() && s.get(b, kCart) != "missing");
}

TEST(SitesScenario, APrunedValueDoesNotWinAgainstTheTypeThatItsWriterHasGivenTheKeySince) {
  for (const bool counts : {false, true}) {
    play_linked({.sites = 3, .faults = Faults::network}, [&](Scenario& s) {
      prune_a_hash_that_a_peer_has(s, counts);
      s.set(a, "new", kCart);
      s.settle();
      s.expect(s.get(b, kCart) == "new");
    });
  }
}

TEST(SitesScenario, APrunedRemovalOutlastsAFailoverAndKeepsALaterValueWithItsExpiry) {
  play_linked({.sites = 3}, [](Scenario& s) {
    prune_a_hash_that_a_peer_has(s);
    s.promote_replica(a, Takeover::incomplete);
    s.run_until([&] { return s.at(a).accepts_writes(); });
    Command(s.at(b), kCart).expire(Seconds(3600));
    s.pass(Seconds(1));
    set_field(s, a, "milk", "new");
    s.settle();
    s.expect(s.oracle.doubts.lost.none() && size_at(s, b, kCart) == 1 && s.get(b, kCart) == "new");
    s.expect(!s.at(b).data.store.find(kCart)->expiry);
  });
}

// Returns whether the oracle objects to this change of a site's data.
bool is_noticed(Scenario& s, int site, const std::function<void(MemoryStore&)>& damage) {
  MemoryStore store = s.at(site).data.store;
  damage(store);
  return !s.oracle.check(store, s.at(site).data.writes, s.machine(site).now());
}

TEST(SitesScenario, TheOracleExcusesOnlyTheWritesThatWerePruned) {
  play_linked({.sites = 3}, [](Scenario& s) {
    constexpr Cell kTea{CellType::hash, "tea"};
    const auto returns = [&](MemoryStore& store) { store.open(kCart).set_value(kTea, "1"); };
    s.set(a, "unrelated");
    s.settle();
    prune_a_hash_that_a_peer_has(s);
    s.expect(!is_noticed(s, a, returns));
    s.expect(is_noticed(s, a, [](MemoryStore& store) { store.open(kKey).remove_key(); }));
    s.settle();
    s.expect(is_noticed(s, a, returns));
    set_field(s, a, "tea", "2");
    Command(s.at(a), kCart).expire(Seconds(3600));
    s.expect(is_noticed(s, a, [](MemoryStore& store) { store.open(kCart).remove_key(); }));
    s.expect(is_noticed(s, a, [](MemoryStore& store) { store.open(kCart).set_expiry(std::nullopt); }));
  });
}

TEST(SitesScenario, AnInvalidationReachesWhatAnAbsentSiteHasCachedMeanwhile) {
  play_linked({.faults = Faults::network}, [](Scenario& s) {
    s.partition(a, b);
    increment(s.at(a));
    s.pass(Seconds(13));
    for (const int site : {a, b}) s.set(site, "old price");
    s.pass(Seconds(1));
    Command(s.at(a), kKey).remove();
    s.pass(Seconds(10));
    s.settle();
    s.expect(s.get(b) == "missing");
  });
}

TEST(SitesScenario, LocksDoNotDisplaceInvalidations) {
  play_linked({.faults = Faults::network}, [](Scenario& s) {
    s.configure([](SiteOptions& options) { options.metadata_limit = 16'000; });
    s.partition(a, b);
    increment(s.at(a));
    s.pass(Seconds(13));
    for (int key = 0; key < 20; ++key) s.set(b, "old", {0, "price" + std::to_string(key)});
    s.pass(Seconds(1));
    for (int key = 0; key < 20; ++key) Command(s.at(a), {0, "price" + std::to_string(key)}).remove();
    for (int key = 0; key < 100; ++key) {
      const std::string lock = "lock" + std::to_string(key);
      s.set(a, "taken", {0, lock});
      Command(s.at(a), {0, lock}).remove();
    }
    s.pass(Seconds(3));
    s.expect(s.at(a).data.store.metadata_bytes() < 2000);
    s.settle();
    s.expect(s.at(b).data.store.values.size() == 1);
  });
}

TEST(SitesScenario, InvalidationsBeyondTheirShareAreDroppedWithOneWarning) {
  play_linked({.faults = Faults::network}, [](Scenario& s) {
    s.configure([](SiteOptions& options) { options.metadata_limit = 16'000; });
    s.partition(a, b);
    increment(s.at(a));
    s.pass(Seconds(30));
    const auto log_lines = s.at(a).log_lines;
    for (int key = 0; key < 200; ++key) {
      Command(s.at(a), {0, "price" + std::to_string(key)}).remove();
      s.turn(Millis(20));
    }
    s.pass(Seconds(1));
    s.expect(s.at(a).data.store.metadata_bytes() < 3000 && s.at(a).log_lines == log_lines + 1);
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
