// What sites prune while a member is absent, and what they must keep.
#include <gtest/gtest.h>

#include "tests/simulation/sites/scenario.h"

namespace holdfast::simulation::sites {
namespace {

// This is enough for each step of pruning: confirming a removal, resetting its tallies, and confirming that.
constexpr Seconds kUntilPruned{8};

void lose_site(Scenario& s, int site) {
  isolate(s, site);
  increment(s.at(a));
  s.pass(Seconds(13));
}

bool has_metadata(Scenario& s, int site, Key key) { return !s.at(site).data.store.open(key).header().empty(); }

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

TEST(SitesScenario, TheMetadataOfSurvivorsDoesNotGrowWithTheirTraffic) {
  for (const int sites : {2, 3}) {
    play_linked({.sites = sites, .faults = Faults::network}, [&](Scenario& s) {
      lose_site(s, sites - 1);
      std::vector<size_t> bytes;
      for (int request = 0; request < 120; ++request) {
        serve_request(s, request % (sites - 1), request);
        s.turn();
        if (request % 60 != 59) continue;
        s.pass(kUntilPruned);
        bytes.push_back(s.at(a).data.store.metadata_bytes() + s.at(a).replica.store.metadata_bytes());
      }
      s.expect(bytes[0] < 1000 && bytes[1] < bytes[0] + 100);
    });
  }
}

TEST(SitesScenario, SurvivorsPruneManyCountersOfOneHash) {
  play_linked({.sites = 3, .faults = Faults::network}, [](Scenario& s) {
    lose_site(s, c);
    for (int field = 0; field < 300; ++field) {
      Command command(s.at(a), kCart);
      command.open(CellType::hash);
      command.add({CellType::hash, std::to_string(field)}, {1});
    }
    Command(s.at(a), kCart).remove();
    s.pass(kUntilPruned);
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

TEST(SitesScenario, AnInvalidationReachesWhatAnAbsentSiteHasCachedMeanwhile) {
  play_linked({.faults = Faults::network}, [](Scenario& s) {
    lose_site(s, b);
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
    lose_site(s, b);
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

TEST(SitesScenario, InvalidationsAreKeptUpToTheLimit) {
  play_linked({.faults = Faults::network}, [](Scenario& s) {
    s.configure([](SiteOptions& options) { options.metadata_limit = 8000; });
    lose_site(s, b);
    for (int key = 0; key < 500; key += 10) s.set(b, "old", {0, "price" + std::to_string(key)});
    s.pass(Seconds(1));
    int deleted = 0;
    for (; deleted < 500 && s.at(a).accepts_writes(); ++deleted) {
      Command(s.at(a), {0, "price" + std::to_string(deleted)}).remove();
      s.turn(Millis(20));
    }
    s.pass(kUntilPruned);
    s.settle();
    s.expect(deleted > 100);
    for (int key = 0; key < deleted; ++key) s.expect(s.get(b, {0, "price" + std::to_string(key)}) == "missing");
  });
}

TEST(SitesScenario, DeletionsOfNewStringsBeyondTheirShareAreDroppedWithOneWarning) {
  play_linked({.faults = Faults::network}, [](Scenario& s) {
    s.configure([](SiteOptions& options) { options.metadata_limit = 16'000; });
    lose_site(s, b);
    s.pass(Seconds(17));
    const auto log_lines = s.at(a).log_lines;
    for (int key = 0; key < 200; ++key) {
      const std::string lock = "lock" + std::to_string(key);
      s.set(a, "taken", {0, lock});
      Command(s.at(a), {0, lock}).remove();
      s.turn(Millis(20));
    }
    s.pass(Seconds(2));
    s.expect(s.at(a).data.store.metadata_bytes() < 1000 && s.at(a).log_lines == log_lines + 1);
  });
}

TEST(SitesScenario, DeletionsOfNewStringsGetNoNewShareWhenSurvivorsReconnect) {
  play_linked({.sites = 3, .faults = Faults::network}, [](Scenario& s) {
    s.configure([](SiteOptions& options) { options.metadata_limit = 32'000; });
    lose_site(s, c);
    std::vector<size_t> bytes;
    for (int connection = 0; connection < 4; ++connection) {
      for (int key = 0; key < 40; ++key) {
        const std::string lock = fmt::format("lock{}-{}", connection, key);
        s.set(a, "taken", {0, lock});
        Command(s.at(a), {0, lock}).remove();
      }
      s.pass(kUntilPruned);
      bytes.push_back(s.at(a).data.store.metadata_bytes());
      s.partition(a, b);
      s.pass(Seconds(13));
      s.paths[a][b] = s.paths[b][a] = Path::fast;
      s.pass(Seconds(13));
    }
    s.expect(bytes.back() < bytes.front() + 100);
  });
}

TEST(SitesScenario, NoRemovalFromAnEvictedKeyIsPruned) {
  play_linked({.faults = Faults::network}, [](Scenario& s) {
    s.configure([](SiteOptions& options) { options.metadata_limit = 16'000; });
    for (int field = 0; field <= 30; ++field) set_field(s, a, std::to_string(field));
    s.settle();
    s.partition(a, b);
    Command(s.at(a), kCart).evict();
    Command(s.at(b), kCart).expire(Seconds(3600));
    s.pass(Seconds(13));
    set_field(s, a, "new");
    for (int field = 0; field < 30; ++field) {
      set_field(s, a, std::to_string(field));
      Command(s.at(a), kCart).put({CellType::hash, std::to_string(field)}, std::nullopt);
    }
    s.pass(kUntilPruned);
    s.settle();
    s.expect(size_at(s, a, kCart) == 2);
  });
}

// The first site deletes the hash that another one has written, and replaces it with a string.
void replace_hash(Scenario& s, Millis after = kUntilPruned) {
  s.expect(size_at(s, a, kCart) == 1);
  Command(s.at(a), kCart).remove();
  s.pass(after);
  s.set(a, "new", kCart);
}

TEST(SitesScenario, ARemovalIsKeptForAPeerThatMissesIt) {
  play_linked({.sites = 3, .faults = Faults::network}, [](Scenario& s) {
    lose_site(s, c);
    set_field(s, b, "tea");
    s.pass(Seconds(1));
    s.partition(a, b);
    replace_hash(s, Seconds(15));
    s.settle();
    s.expect(s.get(b, kCart) == "new");
  });
}

TEST(SitesScenario, ARemovalIsKeptUntilThePeersReplicaHasIt) {
  play_linked({.sites = 3, .faults = Faults::failovers}, [](Scenario& s) {
    lose_site(s, c);
    set_field(s, b, "tea");
    s.pass(Seconds(1));
    s.at(b).replica_absent = true;
    replace_hash(s);
    s.promote_replica(b, Takeover::incomplete);
    s.settle();
    s.expect(s.get(b, kCart) == "new");
  });
}

// The fourth site keeps the rounds stalled. The third one is linked only with the second, and only for a moment.
TEST(SitesScenario, ARemovalIsKeptIfAPeerHasPassedTheValueOn) {
  constexpr int d = 3;
  play_linked({.sites = 4, .faults = Faults::network}, [](Scenario& s) {
    isolate(s, d);
    lose_site(s, c);
    set_field(s, b, "tea");
    s.pass(Seconds(1));
    s.paths[b][c] = s.paths[c][b] = Path::fast;
    s.run_until([&] { return size_at(s, c, kCart) == 1; });
    s.partition(b, c);
    s.pass(Seconds(13));
    replace_hash(s);
    s.paths[a][c] = s.paths[c][a] = Path::fast;
    s.pass(Seconds(13));
    s.settle();
    s.expect(s.get(c, kCart) == "new");
  });
}

TEST(SitesScenario, ARemovalIsKeptForASiteThatHasSyncedTheValue) {
  play_linked({}, [](Scenario& s) {
    lose_site(s, b);
    set_field(s, a, "tea");
    s.restart(b, {});
    s.heal();
    s.run_until([&] { return size_at(s, b, kCart) == 1; });
    s.partition(a, b);
    Command(s.at(a), kCart).remove();
    s.pass(Seconds(20));
    s.expect(has_metadata(s, a, kCart));
  });
}

TEST(SitesScenario, ASlowPeerKeepsASessionThatItHasRefreshedEvenAtTheLimit) {
  play_linked({.faults = Faults::network, .window = 4}, [](Scenario& s) {
    s.paths[b][a] = Path::blocked;
    increment(s.at(a));
    s.pass(Seconds(3));
    for (const char* field : {"owner", "tea"}) set_field(s, a, field);
    Command(s.at(a), kCart).expire(Seconds(2));
    s.run_until([&] { return size_at(s, b, kCart) == 2; });
    Command(s.at(b), kCart).expire(Seconds(3600));
    s.paths[a][b] = Path::blocked;
    for (size_t packet = 0; packet < s.settings.window; ++packet) {
      increment(s.at(a));
      s.turn();
    }
    s.configure([](SiteOptions& options) { options.metadata_limit = 60; });
    s.pass(Seconds(5));
    s.expect(size_at(s, a, kCart) == 0 && s.both_are(PeerState::linked));
    s.settle();
    s.expect(size_at(s, a, kCart) == 2);
  });
}

TEST(SitesScenario, ASiteThatIsLinkedWithThePreviousReleasePrunesNothing) {
  play({.sites = 3, .faults = Faults::network}, [](Scenario& s) {
    s.sites[b].options.protocol_version = kOldestProtocolVersion;
    s.configure([](SiteOptions&) {});
    s.settle();
    lose_site(s, c);
    set_field(s, a, "tea");
    Command(s.at(a), kCart).remove();
    s.pass(kUntilPruned);
    s.expect(has_metadata(s, a, kCart));
    s.settle();
  });
}

TEST(SitesScenario, ASiteOfThePreviousReleaseCanAskForAllMetadata) {
  play_linked({.sites = 3, .faults = Faults::network}, [](Scenario& s) {
    lose_site(s, c);
    set_field(s, a, "tea");
    s.pass(Seconds(1));
    s.paths[a][b] = Path::blocked;
    const Round round = s.state(b).round;
    const Packet request{.round = round, .highest_round = round, .routing = {.wants_scan = true}};
    s.at(b).send(s.connection_for_data(b, a).id, encode_message(request));
    s.pass(Seconds(1));
    const auto has_cart = [](const Connection::Gated& message) { return message.bytes.contains(kCart.name); };
    s.expect(std::ranges::any_of(s.connection_for_data(a, b).gate, has_cart));
  });
}

// Both survivors prune a hash, and the second one then restarts from a backup that still has it.
void restore_a_pruned_hash(Scenario& s, int writer, bool counts = false) {
  lose_site(s, c);
  set_field(s, writer, "tea");
  if (counts) Command(s.at(writer), kCart).add({CellType::hash, "hits"}, {5});
  s.pass(Seconds(1));
  const Dataset backup = s.at(b).replica;
  Command(s.at(a), kCart).remove();
  s.pass(kUntilPruned);
  s.partition(a, b);
  s.restart(b, backup);
  s.expect(!has_metadata(s, a, kCart) && s.get(b, kCart) != "missing");
}

TEST(SitesScenario, APrunedRemovalIsRepeatedForASiteWithOldFiles) {
  play_linked({.sites = 3}, [](Scenario& s) {
    restore_a_pruned_hash(s, a, true);
    s.settle();
    s.expect(size_at(s, b, kCart) == 0 && size_at(s, c, kCart) == 0);
  });
}

TEST(SitesScenario, APrunedValueFromOldFilesDoesNotWinAgainstTheNewTypeOfItsKey) {
  for (const auto& [writer, counts] : {std::pair(a, false), {a, true}, {b, false}, {b, true}}) {
    play_linked({.sites = 3}, [&](Scenario& s) {
      restore_a_pruned_hash(s, writer, counts);
      s.set(a, "new", kCart);
      s.paths[a][b] = s.paths[b][a] = Path::fast;
      s.pass(Seconds(13));
      s.settle();
      s.expect(s.get(b, kCart) == "new");
    });
  }
}

// The new value comes through a third site, which has never had the old one.
TEST(SitesScenario, APrunedValueDoesNotWinAgainstTheTypeThatItsWriterHasGivenTheKeySince) {
  play_linked({.sites = 3}, [](Scenario& s) {
    restore_a_pruned_hash(s, a);
    s.set(a, "new", kCart);
    s.paths[a][c] = s.paths[c][a] = Path::fast;
    s.run_until([&] { return s.get(c, kCart) == "new"; });
    s.paths[b][c] = s.paths[c][b] = Path::fast;
    s.pass(Seconds(13));
    s.settle();
    s.expect(s.get(b, kCart) == "new");
  });
}

TEST(SitesScenario, APrunedRemovalOutlastsAFailoverAndKeepsALaterValueWithItsExpiry) {
  play_linked({.sites = 3}, [](Scenario& s) {
    restore_a_pruned_hash(s, a);
    s.promote_replica(a, Takeover::incomplete);
    s.run_until([&] { return s.at(a).accepts_writes() && s.at(b).accepts_writes(); });
    Command(s.at(b), kCart).expire(Seconds(3600));
    s.pass(Seconds(1));
    set_field(s, a, "milk", "new");
    s.settle();
    s.expect(size_at(s, b, kCart) == 1 && s.get(b, kCart) == "new" && !s.at(b).data.store.find(kCart)->expiry);
  });
}

// Returns whether the oracle objects to this change of a site's data.
bool is_noticed(Scenario& s, int site, const std::function<void(MemoryStore&)>& damage) {
  MemoryStore store = s.at(site).data.store;
  damage(store);
  return !s.oracle.check(store, s.at(site).data.writes, s.machine(site).now());
}

TEST(SitesScenario, TheOracleExcusesOnlyThePrunedWritesThatHaveReturned) {
  play_linked({.sites = 3}, [](Scenario& s) {
    const auto returns = [](Key key) {
      return [key](MemoryStore& store) { store.open(key).set_value({CellType::hash, "tea"}, "1"); };
    };
    constexpr Key kOther{0, "other"};
    s.set(a, "unrelated");
    s.settle();
    lose_site(s, c);
    set_field(s, a, "tea", "1", kOther);
    Command(s.at(a), kOther).remove();
    restore_a_pruned_hash(s, a);
    s.expect(!is_noticed(s, a, returns(kCart)));
    s.expect(!has_metadata(s, a, kOther) && is_noticed(s, a, returns(kOther)));
    s.expect(is_noticed(s, a, [](MemoryStore& store) { store.open(kKey).remove_key(); }));
    s.settle();
    set_field(s, a, "tea", "2");
    Command(s.at(a), kCart).expire(Seconds(3600));
    s.expect(is_noticed(s, a, [](MemoryStore& store) { store.open(kCart).remove_key(); }));
    s.expect(is_noticed(s, a, [](MemoryStore& store) { store.open(kCart).set_expiry(std::nullopt); }));
  });
}

}  // namespace
}  // namespace holdfast::simulation::sites
