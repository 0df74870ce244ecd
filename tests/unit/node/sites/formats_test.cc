// Messages and state records, intact and damaged.
#include <gtest/gtest.h>

#include "common/base/random.h"
#include "node/sites/metadata_sweep.h"
#include "tests/unit/node/sites/test_site.h"

namespace holdfast::node::sites {
namespace {

void write_every_type(TestSite& site) {
  site.set(kStringCell, "10", {0, "a"});
  site.add(kStringCell, {-1}, {0, "a"});
  site.edit({0, "a"}).set_expiry(site.wall);
  site.set({CellType::json}, "[]", {0, "b"});
  site.set({CellType::set, "member"}, "", {0, "c"});
  site.add({CellType::hash, "x"}, {5}, {1, "a"});
  site.set({CellType::hash, "x"}, "text", {1, "a"});
  site.set({CellType::zset, "x"}, "1", {1, "b"});
  site.add({CellType::zset, "y"}, {0, 0.5}, {1, "b"});
  site.push(ListEnd::head, "job", {1, "c"});
  site.edit().clear();
  site.set({CellType::hash, "x"}, "evicted", {1, "d"});
  site.edit({1, "d"}).evict();
  site.store.open({1, "d"}).remove_key();
}

std::string packet_of(const TestSite& site, std::string_view keys) {
  const SiteState& state = site.state;
  return encode_message(Packet{state.round,
                               state.highest_round,
                               state.clock.latest(),
                               true,
                               state.reports,
                               keys,
                               0,
                               false,
                               false,
                               state.term_ends,
                               Routing{true, 0, {{3, 4}}},
                               state.flushes,
                               Confirmation{5, state.clock.latest(), 6},
                               {{7, 8}}});
}

class SiteFormats : public ::testing::Test {
 protected:
  SiteFormats() {
    source.state.starts = {{0, 11}};
    source.state.reported_views = {{11, 12}};
    source.state.advanced_in = {13, 14};
    source.state.unshared = true;
    source.state.received = {{19, 0, 20}};
    source.state.flushes = {{1, {0, TestSite::kFirstRound, true}}};
    source.state.term_ends.add({15, 16, 17, 18, true, false});
    source.record.state_replaced();
    write_every_type(source);
    saved = source.record.finish(source.state);
    keys = source.take();
  }

  std::vector<std::string> messages() const {
    std::string publications;
    put_publication(publications, {"channel", "text", true});
    put_publication(publications, {});
    return {encode_message(Greeting{1, 2, "paris", 16, 3, {4, 5}}),
            encode_message(Refusal{"no"}),
            encode_message(Status{Stance::link, 1, 2, 3, {4, 5}, 6, {7, true, {8, 9}}, true, source.state.term_ends}),
            packet_of(source, keys),
            encode_message(SnapshotPiece{true, "bytes"}),
            encode_message(Publications{publications})};
  }
  std::string damaged(std::string bytes) {
    do {
      const size_t at = random.below(bytes.size());
      if (random.chance(0.7)) {
        bytes[at] = static_cast<char>(random.chance(0.5) ? random.next() : bytes[at] ^ 1 << random.below(8));
      } else {
        bytes.replace(at, random.below(9), 1 + random.below(8), static_cast<char>(random.next()));
      }
    } while (random.chance(0.4));
    return bytes;
  }

  TestSite source{1};
  std::string saved, keys;
  SeededRandom random{1};
};

TEST_F(SiteFormats, MessagesAreReadOnlyWhenComplete) {
  for (const std::string& bytes : messages()) {
    EXPECT_EQ(encode_message(parse_message(bytes, source.store).value()), bytes);
    EXPECT_EQ(complete_message_size(bytes + "next", bytes.size()).value(), bytes.size());
    for (size_t size = 0; size < bytes.size(); ++size) {
      EXPECT_EQ(complete_message_size(bytes.substr(0, size), bytes.size()).value(), 0);
      EXPECT_FALSE(parse_message(bytes.substr(0, size), source.store));
    }
  }
}

TEST_F(SiteFormats, AnOversizedOrForeignMessageIsRefusedByItsFirstBytes) {
  EXPECT_FALSE(complete_message_size(packet_of(source, keys).substr(0, 9), keys.size()));
  EXPECT_FALSE(
      complete_message_size(encode_message(Refusal{std::string(kMaxControlBytes, 'x')}).substr(0, 9), SIZE_MAX));
  EXPECT_FALSE(complete_message_size("-ERR unknown command", SIZE_MAX));
}

TEST_F(SiteFormats, AStampsTimeIsAnOrdinaryNumberWhateverItsLength) {
  for (int trial = 0; trial < 5600; ++trial) {
    const CellMetadata metadata{Put{{(random.next() >> (8 + trial % 56)) | 1, random.next(), trial + 1}}};
    std::string bytes;
    put_metadata(bytes, metadata);
    ASSERT_EQ(link::Reader(std::string_view(bytes).substr(1)).number(), metadata.put->stamp.time);
    ASSERT_TRUE(load_metadata(bytes, CellType::hash, 0) == metadata);
  }
}

TEST_F(SiteFormats, TextsCannotBreakALogLine) {
  EXPECT_FALSE(parse_message(encode_message(Refusal{"two\nlines"}), source.store));
  EXPECT_FALSE(parse_message(encode_message(Greeting{.site = "two\nlines"}), source.store));
}

TEST_F(SiteFormats, APacketCannotHoldWhatNoSiteCouldHaveWritten) {
  const auto is_accepted = [](const std::function<void(TestSite&)>& change) {
    TestSite site(1);
    site.set(kStringCell, "value", {1, "other"});
    change(site);
    return parse_message(packet_of(site, site.take()), site.store).has_value();
  };
  EXPECT_TRUE(is_accepted([](TestSite&) {}));
  EXPECT_FALSE(is_accepted([](TestSite& site) { site.set({CellType::zset, "x"}, "nan"); }));
  EXPECT_FALSE(is_accepted([](TestSite& site) { site.set({CellType::json}, ""); }));
  EXPECT_FALSE(is_accepted([](TestSite& site) { site.edit().put({CellType::list, "short"}); }));
  EXPECT_FALSE(is_accepted([](TestSite& site) { site.store.database_count = 1; }));
  EXPECT_FALSE(is_accepted([](TestSite& site) { site.state.clock = {}; }));
  EXPECT_FALSE(is_accepted([](TestSite& site) { site.state.highest_round = --site.state.round; }));
}

TEST_F(SiteFormats, ADamagedMessageIsRefusedOrWellFormed) {
  for (const std::string& original : messages()) {
    for (int trial = 0; trial < 2000; ++trial) {
      const std::string bytes = damaged(original);
      const auto parsed = parse_message(bytes, source.store);
      ASSERT_TRUE(!parsed || parse_message(encode_message(*parsed), source.store));
    }
  }
}

TEST_F(SiteFormats, DamagedKeysAreRefusedOrCanBeRelayedReplicatedAndDropped) {
  int accepted = 0;
  for (int trial = 0; trial < 10'000; ++trial) {
    const std::string bytes = damaged(keys);
    if (!parse_message(packet_of(source, bytes), source.store)) continue;
    ++accepted;
    TestSite site(trial % 3), replica(3);
    write_every_type(site);
    site.state.clock.observe(source.state.clock.latest());
    site.merge(bytes);
    ASSERT_TRUE(parse_message(packet_of(site, site.take()), site.store));
    ASSERT_TRUE(apply_state_record(site.record.finish(site.state), replica.state, replica.store));
    for (MetadataSweep sweep; sweep.step(replica.store, TestSite::kFirstRound);) continue;
    ASSERT_EQ(replica.store.metadata_bytes(), 0);
  }
  EXPECT_GT(accepted, 1000);
}

TEST_F(SiteFormats, SavedStateReplacesTheEarlierOne) {
  TestSite loaded(2);
  loaded.set(kStringCell, "value", {0, "earlier"});
  ASSERT_TRUE(apply_state_record(saved, loaded.state, loaded.store));
  EXPECT_TRUE(loaded.state == source.state);
  loaded.store.values = source.store.values;
  EXPECT_EQ(loaded.take(), keys);
}

TEST_F(SiteFormats, ChangesNeedTheStateThatTheyContinue) {
  SiteState none, other{.dataset = 8};
  EXPECT_FALSE(apply_state_record(source.record.finish(source.state), none, source.store));
  source.record.state_changed();
  EXPECT_FALSE(apply_state_record(source.record.finish(source.state), other, source.store));
}

TEST_F(SiteFormats, DamagedStateChangesNothingOrCanBeSavedAgain) {
  int accepted = 0;
  for (int trial = 0; trial < 10'000; ++trial) {
    TestSite site(2);
    const SiteState before = site.state;
    if (!apply_state_record(damaged(saved), site.state, site.store)) {
      ASSERT_TRUE(site.state == before && site.store.metadata_bytes() == 0);
      continue;
    }
    ++accepted;
    write_every_type(site);
    site.record.state_changed();
    ASSERT_TRUE(apply_state_record(site.record.finish(site.state), site.state, site.store));
  }
  EXPECT_GT(accepted, 1000);
}

TEST_F(SiteFormats, OnlyAnotherMemberAdoptsASnapshot) {
  EXPECT_FALSE(adopt_state(source.state, "paris"));
  EXPECT_FALSE(adopt_state(source.state, "tokyo"));
  source.state.reports["paris"].number = 9;
  const SiteState adopted = adopt_state(source.state, "virginia").value();
  EXPECT_EQ(adopted.name, "virginia");
  EXPECT_FALSE(adopted.unshared);
  EXPECT_EQ(adopted.report_of("paris").number, 0);
}

}  // namespace
}  // namespace holdfast::node::sites
