// A flush is whole, needs no metadata for settled keys, and leaves what its site has not seen.
#include <gtest/gtest.h>

#include "tests/simulation/sites/scenario.h"

namespace holdfast::simulation::sites {
namespace {

constexpr Key kOtherDatabase{1, "other"};

void fill(Scenario& s) {
  for (int key = 0; key < 100; ++key) s.set(a, "old", {0, std::to_string(key)});
  s.set(a, "old", kOtherDatabase);
  s.settle();
}

TEST(SitesScenario, AFlushDuringAnOutageNeedsNoMetadataAndSurvivesFailovers) {
  play_linked({.sites = 3, .faults = Faults::failovers, .whole_batches = false}, [](Scenario& s) {
    fill(s);
    isolate(s, b);
    s.set(b, "unseen");
    flush_database(s.at(a), 0);
    s.expect(s.at(a).data.store.metadata_bytes() == 0);
    s.pass(Seconds(15));
    s.expect(s.at(c).data.store.key_count() == 1 && s.at(c).data.store.metadata_bytes() == 0);
    s.promote_replica(a, Takeover::complete);
    s.heal();
    s.run_until([&] { return s.at(b).replica.state.has_unapplied_flush(); });
    s.restart(b, s.at(b).replica);
    s.run_until([&] { return s.at(b).accepts_writes(); });
    s.expect(s.at(b).data.store.key_count() == 2);
    s.settle();
    s.expect(s.get(a) == "unseen" && s.get(a, kOtherDatabase) == "old");
  });
}

TEST(SitesScenario, ASlowFlushDoesNotLetConcurrentWritesSettle) {
  play_linked({.faults = Faults::network, .whole_batches = false}, [](Scenario& s) {
    fill(s);
    flush_database(s.at(a), 0);
    for (int key = 0; key < 10; ++key) s.set(b, "unseen", {0, std::to_string(key)});
    s.settle();
    s.expect(s.at(b).data.store.key_count() == 11);
  });
}

TEST(SitesScenario, AKeyThatOutlivesAFlushHasItsExpiryAtAllSites) {
  play_linked({.sites = 3, .faults = Faults::network}, [](Scenario& s) {
    set_field(s, a, "owner");
    Command(s.at(a), kCart).expire(Seconds(3600));
    s.settle();
    flush_database(s.at(a), 0);
    set_field(s, b, "tea");
    s.settle();
    s.expect(size_at(s, a, kCart) == 1 && s.at(a).data.store.find(kCart)->expiry);
  });
}

TEST(SitesScenario, ASiteOfThePreviousReleaseGetsAClearForEachKeyOrIsRefused) {
  play_linked({.faults = Faults::failovers}, [](Scenario& s) {
    const auto run_protocol = [&](uint64_t version) {
      s.sites[b].options.protocol_version = version;
      s.restart(b, s.at(b).replica);
    };
    run_protocol(2);
    fill(s);
    s.expect(s.machine(a).has_room_for_flush(100) && !s.machine(a).has_room_for_flush(100'000'000));
    flush_database(s.at(a), 0);
    s.expect(s.state(a).flushes.empty());
    s.settle();
    run_protocol(kProtocolVersion);
    s.settle();
    run_protocol(2);
    flush_all(s.at(a));
    s.pass(Seconds(5));
    s.expect(s.says(b, a, "upgrade site b") && s.get(b, kOtherDatabase) == "old");
    run_protocol(kProtocolVersion);
    s.settle();
    s.expect(s.at(b).data.store.key_count() == 0);
  });
}

// The first donor has old data, whose metadata leaves no room for the purge.
TEST(SitesScenario, ACacheThatSyncsAgainBeforeItsPurgeDoesNotUndoItsWrites) {
  play_linked({.cache = true}, [](Scenario& s) {
    s.set(a, "old");
    const Dataset earlier = s.at(a).data;
    s.settle();
    const Dataset later = s.at(a).data;
    s.partition(a, b);
    s.restart(a, earlier);
    s.sites[b].options.metadata_limit = 10;
    s.restart(b, {});
    s.run_until([&] { return s.at(b).accepts_writes(); });
    delete_key(s.at(b), kKey);
    s.heal();
    s.run_until([&] { return s.outcome.syncs == 1; });
    s.restart(a, later);
    s.expect(s.at(b).continuity().must_purge);
    s.run_until([&] { return s.outcome.syncs == 2; });
    s.settle();
    s.expect(s.get(a) == "missing");
  });
}

TEST(SitesScenario, ACacheThatTakesAPeersDataDoesNotUndoItsFlush) {
  play_linked({.cache = true}, [](Scenario& s) {
    fill(s);
    s.partition(a, b);
    s.restart(b, {});
    s.run_until([&] { return s.at(b).accepts_writes(); });
    flush_database(s.at(b), 0);
    s.settle();
    s.expect(s.at(a).data.store.key_count() == 1 && s.get(a, kOtherDatabase) == "old");
  });
}

}  // namespace
}  // namespace holdfast::simulation::sites
