// What applications see when one site evicts a key that another is using.
#include <gtest/gtest.h>

#include "tests/simulation/sites/scenario.h"

namespace holdfast::simulation::sites {
namespace {

// Unlike a turn, this lets only one site send.
void send_from(Scenario& s, int site) {
  s.at(site).poll();
  s.at(site).replicate();
  s.at(site).poll();
  s.transmit(false);
}

TEST(SitesScenario, AWriteOrANewExpiryCancelsAnEvictionAndTheKeyIsWhole) {
  for (const bool settled : {false, true}) {
    for (const int write : {0, 1, 2}) {
      play_linked({.sites = 3, .faults = Faults::network}, [&](Scenario& s) {
        for (const char* field : {"owner", "tea", "seen"}) set_field(s, a, field);
        settled ? s.settle() : s.pass(Millis(200));
        isolate(s, a);
        Command(s.at(b), kCart).evict();
        if (write == 0) set_field(s, a, "seen", "2");
        if (write == 1) Command(s.at(a), kCart).expire(Seconds(3600));
        if (write == 2) Command(s.at(a), kCart).put({CellType::hash, "tea"}, std::nullopt);
        s.pass(Seconds(20));
        s.expect(size_at(s, c, kCart) == 0);
        s.settle();
        s.expect(size_at(s, c, kCart) == (write == 2 ? 2 : 3));
      });
    }
  }
}

TEST(SitesScenario, AReadCancelsAnEvictionAlsoAfterAPartition) {
  for (const bool partitioned : {false, true}) {
    play_linked({.sites = 3, .faults = Faults::network}, [&](Scenario& s) {
      for (const char* field : {"owner", "tea"}) set_field(s, a, field);
      s.set(a, "unused");
      s.settle();
      if (partitioned) isolate(s, a);
      s.machine(a).note_read(kCart);
      for (const Key key : {kCart, kKey}) Command(s.at(b), key).evict();
      s.pass(Seconds(20));
      s.settle();
      s.expect(size_at(s, b, kCart) == 2 && s.get(a) == "missing");
    });
  }
}

TEST(SitesScenario, ACancelledEvictionDoesNotUndoALogout) {
  for (const int deleting : {b, c}) {
    play_linked({.sites = 3, .faults = Faults::network}, [&](Scenario& s) {
      set_field(s, a, "user");
      s.settle();
      isolate(s, c);
      s.paths[a][b] = Path::blocked;
      Command(s.at(a), kCart).expire(Seconds(3600));
      Command(s.at(b), kCart).evict();
      s.pass(Seconds(1));
      Command(s.at(deleting), kCart).remove();
      s.settle();
      s.expect(size_at(s, a, kCart) == 0);
    });
  }
}

TEST(SitesScenario, ACancelledEvictionDoesNotBringBackARemovedField) {
  play_linked({.sites = 3, .faults = Faults::network}, [](Scenario& s) {
    for (const char* field : {"owner", "tea"}) set_field(s, a, field);
    s.settle();
    isolate(s, c);
    Command(s.at(c), kCart).put({CellType::hash, "tea"}, std::nullopt);
    Command(s.at(c), kCart).evict();
    Command(s.at(a), kCart).expire(Seconds(3600));
    Command(s.at(b), kCart).evict();
    s.pass(Seconds(1));
    s.settle();
    s.expect(size_at(s, a, kCart) == 1);
  });
}

// After its eviction, a site takes a write that has already lost against the evicted one at the other site.
TEST(SitesScenario, ACancelledEvictionRestoresAFieldThatBothSitesHadWritten) {
  play_linked({.faults = Faults::network}, [](Scenario& s) {
    set_field(s, a, "owner");
    s.settle();
    s.paths[b][a] = Path::blocked;
    set_field(s, b, "tea", "green");
    s.turn();
    set_field(s, a, "tea", "black");
    send_from(s, a);
    Command(s.at(b), kCart).expire(Seconds(3600));
    Command(s.at(a), kCart).evict();
    s.heal();
    s.transmit(false);
    s.expect(s.get(a, kCart) == "green");
    s.settle();
    s.expect(size_at(s, a, kCart) == 2);
  });
}

TEST(SitesScenario, ACancelledEvictionDoesNotCountAnIncrementThatWasOverwritten) {
  for (const Cell cell : {kStringCell, kField}) {
    play_linked({.faults = Faults::network}, [&](Scenario& s) {
      const auto put = [&](int site, const std::optional<std::string>& value) {
        Command command(s.at(site), kKey);
        command.open(cell.type);
        command.put(cell, value);
      };
      put(a, "0");
      if (cell == kField) set_field(s, a, "visits", "1", kKey);
      s.settle();
      s.paths[a][b] = Path::blocked;
      Command(s.at(a), kKey).add(cell, {7});
      s.turn();
      put(a, cell == kField ? std::nullopt : std::optional("1"));
      s.run_for(Millis(100));
      put(b, "40");
      send_from(s, b);
      Command(s.at(a), kKey).evict();
      Command(s.at(b), kKey).expire(Seconds(3600));
      s.settle();
      s.expect(s.get(b) != "47");
    });
  }
}

TEST(SitesScenario, ARemovalFromAnEvictedKeyIsNotPruned) {
  for (const char* added : {"seen", "tea"}) {
    play_linked({.faults = Faults::network}, [&](Scenario& s) {
      for (const char* field : {"owner", "tea"}) set_field(s, a, field);
      s.settle();
      s.partition(a, b);
      Command(s.at(a), kCart).evict();
      Command(s.at(b), kCart).expire(Seconds(3600));
      s.pass(Seconds(13));
      for (const char* field : {"seen", added}) set_field(s, a, field);
      Command(s.at(a), kCart).put({CellType::hash, "tea"}, std::nullopt);
      s.pass(Seconds(3));
      s.settle();
      s.expect(size_at(s, a, kCart) == 2);
    });
  }
}

TEST(SitesScenario, AReadCancelsTheEvictionOfAStringThatAnotherSiteHasRestored) {
  play_linked({.sites = 3, .faults = Faults::network}, [](Scenario& s) {
    s.set(a, "page");
    s.settle();
    isolate(s, a);
    s.pass(Seconds(11));  // The site links close, so that the first site gets only the result.
    for (const int site : {a, b}) s.machine(site).note_read(kKey);
    Command(s.at(c), kKey).evict();
    s.pass(Seconds(1));
    s.expect(s.get(c) == "page");
    Command(s.at(b), kKey).evict();
    s.pass(Seconds(1));
    s.settle();
    s.expect(s.get(c) == "page");
  });
}

// The first site's clock is behind, so the second site's deleted field and its DEL are later than the first site's.
TEST(SitesScenario, ADeletionThatAnotherOneHidesStillEndsARestoration) {
  play_linked({.sites = 3, .faults = Faults::network}, [](Scenario& s) {
    s.paths[b][a] = s.paths[c][a] = Path::blocked;
    s.sites[a].skew = Seconds(-3);
    s.turn();
    set_field(s, b, "tea", "green");
    Command(s.at(b), kCart).remove();
    s.turn();
    set_field(s, a, "tea", "black");
    s.pass(Millis(300));
    Command(s.at(b), kCart).expire(Seconds(3600));
    Command(s.at(c), kCart).evict();
    s.pass(Millis(300));
    s.expect(s.get(c, kCart) == "black");
    Command(s.at(a), kCart).remove();
    s.pass(Millis(300));
    s.settle();
    s.expect(s.get(c, kCart) == "missing");
  });
}

// The evicting site writes the new value, or another one that has merged the eviction.
TEST(SitesScenario, ARestorationDoesNotWinAgainstANewValueOfAnotherType) {
  for (const int writer : {a, b}) {
    play_linked({.sites = 3, .faults = Faults::network}, [&](Scenario& s) {
      set_field(s, a, "tea");
      s.settle();
      isolate(s, c);
      Command(s.at(c), kCart).expire(Seconds(3600));
      Command(s.at(a), kCart).evict();
      s.run_until([&] { return size_at(s, b, kCart) == 0; });
      s.set(writer, "new", kCart);
      s.settle();
      s.expect(s.get(c, kCart) == "new");
    });
  }
}

TEST(SitesScenario, ACancelledEvictionRestoresACounterThatBeganAfterADeletion) {
  play_linked({.faults = Faults::network}, [](Scenario& s) {
    Command(s.at(a), kKey).remove();
    Command(s.at(a), kKey).add(kStringCell, {4});
    s.turn();
    Command(s.at(a), kKey).expire(Seconds(3600));
    Command(s.at(b), kKey).evict();
    s.settle();
    s.expect(s.get(b) == "4");
  });
}

// The third site learns of the deletion from another write before it gets the eviction.
TEST(SitesScenario, AnEvictionIsNotCancelledAfterItsKeyWasDeleted) {
  play_linked({.sites = 3, .faults = Faults::network, .window = 4}, [](Scenario& s) {
    s.advance_to(s.state(a).round + 6);
    set_field(s, a, "tea");
    s.turn();
    s.paths[a][c] = Path::blocked;
    for (size_t packets = 0; packets < s.settings.window; ++packets) {
      increment(s.at(a));
      s.turn(Millis(10));
    }
    Command(s.at(a), kCart).evict();
    Command(s.at(a), kCart).discard();
    s.turn();
    set_field(s, b, "owner");
    s.pass(Millis(1300));
    s.settle();
    s.expect(size_at(s, c, kCart) == 1);
  });
}

// The third site learns of the DEL from another write. It then gets only the field's next value, which has been evicted.
TEST(SitesScenario, ACancelledEvictionDoesNotBringBackAFieldFromBeforeADeletion) {
  for (const bool counts : {false, true}) {
    play_linked({.sites = 3, .faults = Faults::network}, [&](Scenario& s) {
      s.advance_to(s.state(a).round + 6);
      set_field(s, a, "owner");
      if (counts) Command(s.at(a), kCart).add({CellType::hash, "tea"}, {1});
      if (!counts) set_field(s, a, "tea");
      s.turn();
      s.paths[a][c] = Path::blocked;
      Command(s.at(a), kCart).remove();
      set_field(s, a, "tea", "2");
      s.turn();
      set_field(s, b, "owner", "2");
      s.pass(Millis(1300));
      Command(s.at(c), kCart).expire(Seconds(3600));
      Command(s.at(b), kCart).evict();
      s.pass(Millis(300));
      s.settle();
      s.expect(size_at(s, c, kCart) == 1);
    });
  }
}

// The news that an evicted write has also lost against a later one arrives after that one has been restored.
TEST(SitesScenario, ALateDecisionAboutAnEarlierWriteDoesNotEndARestoration) {
  play_linked({.sites = 3, .faults = Faults::network}, [](Scenario& s) {
    s.advance_to(s.state(a).round + 6);
    s.paths[c][b] = s.paths[b][a] = s.paths[b][c] = Path::blocked;
    set_field(s, c, "tea", "green");
    s.turn();
    set_field(s, b, "tea", "black");
    Command(s.at(c), kCart).evict();
    s.turn();
    s.paths[b][a] = s.paths[b][c] = Path::fast;
    s.transmit(false);
    s.heal();
    s.paths[b][a] = s.paths[b][c] = Path::blocked;
    s.turn();
    set_field(s, c, "owner");
    Command(s.at(a), kCart).evict();
    s.pass(Millis(300));
    s.settle();
    s.expect(size_at(s, a, kCart) == 2);
  });
}

// The evicting site still names an old removal of the field, which the other site has already dropped.
TEST(SitesScenario, ASettledRemovalDoesNotPreventARestoration) {
  for (Round age = kRoundsKept - 3; age <= kRoundsKept; ++age) {
    play_linked({.faults = Faults::network}, [&](Scenario& s) {
      for (const char* field : {"owner", "tea"}) set_field(s, a, field);
      Command(s.at(a), kCart).put({CellType::hash, "tea"}, std::nullopt);
      const Round removed_in = s.state(a).round;
      s.advance_to(removed_in + 3);
      set_field(s, b, "tea");
      s.advance_to(removed_in + age);
      s.paths[a][b] = Path::blocked;
      s.pass(Millis(300));
      Command(s.at(a), kCart).expire(Seconds(3600));
      Command(s.at(b), kCart).evict();
      s.settle();
      s.expect(size_at(s, a, kCart) == 2);
    });
  }
}

// The other site's later clear hides this site's, and a second eviction follows before anything is sent.
TEST(SitesScenario, ACancelledEvictionDoesNotCountADeletedIncrement) {
  play_linked({.faults = Faults::network}, [](Scenario& s) {
    const auto count = [&](int site, int64_t amount) {
      Command command(s.at(site), kKey);
      command.open(CellType::hash);
      command.add(kField, {amount});
    };
    s.paths[b][a] = Path::blocked;
    count(b, 100);
    s.turn();
    Command(s.at(b), kKey).evict();
    Command(s.at(b), kKey).discard();
    s.run_for(Millis(100));
    Command(s.at(a), kKey).discard();
    count(a, 1);
    send_from(s, a);
    Command(s.at(b), kKey).evict();
    count(a, 1);
    s.settle();
    s.expect(s.get(a).size() == 1);
  });
}

TEST(SitesOracle, AnEvictedFieldMayReturnButNotAfterAClear) {
  MemoryStore store;
  store.values[OwnedKey(kCart)] = {.type = CellType::hash, .cells = {{"tea", "1"}}};
  Oracle oracle;
  Writes known = oracle.note_founding(store);
  oracle.note(kCart, {.kind = Write::Kind::evict}, known);
  EXPECT_TRUE(oracle.check(store, known, WallTime()));
  oracle.note(kCart, {.kind = Write::Kind::clear}, known);
  EXPECT_FALSE(oracle.check(store, known, WallTime()));
}

}  // namespace
}  // namespace holdfast::simulation::sites
