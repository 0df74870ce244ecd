// The site tables in snapshots: what is saved while they change, and what a load accepts.
#include "node/keyspace/site_tables.h"

#include <gtest/gtest.h>

#include <map>

#include "node/collections/hash_object.h"
#include "node/collections/list_object.h"
#include "node/collections/opened.h"
#include "node/formats/rdb/rdb_reader.h"
#include "node/formats/sites/saved_site.h"
#include "node/sites/metadata.h"
#include "node/snapshot/snapshot_cut.h"
#include "node/snapshot/snapshot_replay.h"

namespace holdfast::node {
namespace {

class SavedSite : public testing::Test {
 protected:
  static constexpr int kDatabases = 3;

  SavedSite() {
    sites::SiteState state{.dataset = 7, .name = "paris", .round = 1, .highest_round = 1};
    state.reports["paris"].standing.incarnation = 1;
    request.header.parts.site_state = save_site_state(state);
  }

  // These bytes are valid both as a header and as the metadata of a cell.
  static std::string metadata(uint64_t time, size_t base_bytes = 0) {
    sites::CellMetadata cell{.put = sites::Put{{time, 1, 1}}, .floor = {time, 1, 1}};
    if (base_bytes > 0) {
      cell.tally(1, 1).made.count = 1;
      cell.base = std::string(base_bytes, 'x');
    }
    std::string bytes;
    sites::put_metadata(bytes, cell);
    return bytes;
  }
  static std::string field(int number) { return static_cast<char>(sites::CellType::hash) + std::to_string(number); }

  void fill(int large) {
    Keyspace& tables = *keys.open_site_tables();
    for (int i = 0; i < large; ++i) {
      keys.set(i % kDatabases, std::to_string(i), Value::string("value"));
      tables.set(metadata_table(i % kDatabases), std::to_string(i), Value::raw_string(metadata(i)));
    }
    tables.set(metadata_table(1), "long", Value::raw_string(metadata(1, large * 20)));
    for (const auto& [name, size] : {std::pair{"small", 2}, {"large", large}}) {
      auto hash = std::make_unique<HashObject>();
      auto list = std::make_unique<ListObject>();
      hash->set("", metadata(1), {});
      for (int i = 0; i < size; ++i) {
        hash->set(field(i), metadata(i), {});
        list->push(ListObject::End::tail, sites::founding_position(i), {});
      }
      tables.add_object(metadata_table(2), name, Value::object(std::move(hash)), 1);
      tables.add_object(positions_table(2), name, Value::object(std::move(list)), 1);
    }
  }

  using Contents = std::map<std::string, std::string>;
  static Contents contents(const Keyspace& tables) {
    Contents found;
    EXPECT_TRUE(tables.for_each([&](const EntryView& entry) -> Result<> {
      const std::string name = fmt::format("{} {} ", entry.db, entry.key);
      if (entry.value.type() == ValueType::string) {
        Value::Scratch scratch;
        found[name] = entry.value.bytes(scratch);
      } else if (entry.value.type() == ValueType::hash) {
        Opened<HashObject>(entry.value)->for_each([&](std::string_view cell, std::string_view bytes, int64_t) {
          found[name + std::string(cell)] = bytes;
        });
      } else {
        const Opened<ListObject> list(entry.value);
        Listpack::Scratch scratch;
        for (auto at = list->at(0); at; at.next()) found[name] += (*at).view(scratch);
      }
      return {};
    }));
    return found;
  }

  std::string save() {
    StringSink sink;
    EXPECT_TRUE(save_rdb(keys, sink, request.header, {}));
    return sink.take();
  }

  // Calls `meanwhile` before each step.
  std::string save_in_steps(const std::function<void(int step)>& meanwhile) {
    StringSink sink;
    const std::vector<SnapshotWriter::DatabaseSize> sizes{{0, 0, 0}, {1, 0, 0}, {2, 0, 0}};
    const SnapshotReplay::Progress progress;
    const auto replay = SnapshotReplay::make(sink, request, sizes, progress);
    replay->begin();
    SnapshotCut cut(keys, SnapshotFormat::rdb());
    bool done = false;
    for (int step = 0; !done; ++step) {
      meanwhile(step);
      done = cut.step(ManualClock(), Instant::max(), 1);
      while (!cut.out().empty()) EXPECT_TRUE(replay->replay(cut.out().take().text()));
    }
    EXPECT_TRUE(replay->finish());
    return sink.take();
  }

  std::string file_with(const std::vector<std::string>& entries) const {
    StringSink sink;
    RdbWriter writer(sink, {});
    writer.begin(request.header);
    for (const std::string& entry : entries) writer.aux(rdb::kAuxSiteEntries, entry);
    EXPECT_TRUE(writer.finish());
    return sink.take();
  }

  Result<RdbLoad> load(std::string_view file, RdbLoadOptions options = {}) {
    loaded.flush(-1);
    loaded.drop_site_tables();
    options.databases = kDatabases;
    StringSource source(file);
    return load_rdb(source, loaded, options);
  }
  std::string error_of(std::string_view file) {
    const auto result = load(file, {.decode_aside = true});
    return result ? "" : result.error().text;
  }

  SeededRandom random{1};
  Keyspace keys{kDatabases, random}, loaded{kDatabases, random};
  SnapshotRequest request;
};

TEST_F(SavedSite, LoadsOnOneThreadOrTwo) {
  fill(20'000);
  for (const bool decode_aside : {false, true}) {
    const auto result = load(save(), {.decode_aside = decode_aside});
    ASSERT_TRUE(result) << result.error().text;
    EXPECT_EQ(result->keys_loaded, 20'000U);
    EXPECT_EQ(result->parts.site_state, request.header.parts.site_state);
    EXPECT_TRUE(contents(*loaded.site_tables()) == contents(*keys.site_tables()));
  }
}

TEST_F(SavedSite, ABackgroundSaveHasTheTablesOfItsFirstInstant) {
  for (const int drop_at : {0, 3, 8, -1}) {
    keys.drop_site_tables();
    fill(20'000);
    const Contents data = contents(keys), before = contents(*keys.site_tables());
    const std::string file = save_in_steps([&](int step) {
      if (step == drop_at) keys.drop_site_tables();
      Keyspace* tables = keys.site_tables();
      if (tables == nullptr) return;
      keys.set(step % kDatabases, std::to_string(step), Value::string("changed"));
      tables->erase(metadata_table(step % kDatabases), std::to_string(step));
      tables->set(metadata_table(1), step % 2 == 0 ? "new" : "long", Value::raw_string(metadata(step)));
      tables->change_object<HashObject>(metadata_table(2), tables->find_place(metadata_table(2), "large"),
                                        [&](HashObject& hash) { return size_t{hash.erase(field(step))}; });
      tables->change_object<ListObject>(positions_table(2), tables->find_place(positions_table(2), "large"),
                                        [](ListObject& list) { return list.pop(ListObject::End::tail).size(); });
    });
    ASSERT_EQ(keys.site_tables() == nullptr, drop_at >= 0);
    ASSERT_EQ(error_of(file), "");
    EXPECT_TRUE(contents(loaded) == data);
    EXPECT_TRUE(contents(*loaded.site_tables()) == before);
  }
}

TEST_F(SavedSite, ARestoreLeavesTheTablesOut) {
  fill(10);
  ASSERT_TRUE(load(save(), {.load_site_tables = false}));
  EXPECT_EQ(contents(loaded), contents(keys));
  EXPECT_EQ(loaded.site_tables(), nullptr);
}

TEST_F(SavedSite, OnlyASiteKeepsTheExpiredKeysOfASitesFile) {
  keys.set(0, "expired", Value::string("value"), from_unix_ms(1));
  const auto keys_kept = [&](bool is_site) {
    EXPECT_TRUE(load(save(), {.drop_expired_at = from_unix_ms(2), .is_site = is_site}));
    return loaded.key_count(0);
  };
  EXPECT_EQ(keys_kept(true), 1U);
  EXPECT_EQ(keys_kept(false), 0U);
  request.header.parts.site_state.clear();
  EXPECT_EQ(keys_kept(true), 0U);
}

TEST_F(SavedSite, ALongKeyIsNotRepeatedWithoutBound) {
  const std::string key(1 << 20, 'k');
  size_t bytes = 0;
  SiteEntryWriter writer(positions_table(0), key, ValueType::list,
                         [&](std::string_view entry) { bytes += entry.size(); });
  for (int i = 0; i < 100'000; ++i) writer.add_element(sites::founding_position(i));
  writer.finish();
  EXPECT_LT(bytes, 4 * key.size());
}

TEST_F(SavedSite, RefusesMalformedFiles) {
  const std::string header = begin_site_entry(0, "k", ValueType::string) + metadata(1);
  std::string cells = begin_site_entry(0, "k", ValueType::hash);
  sites::put_string(cells, field(1));
  sites::put_string(cells, metadata(1));
  for (const std::string& entry : {header, cells}) {
    EXPECT_EQ(error_of(file_with({entry})), "");
    for (size_t size = 0; size < entry.size(); ++size) {
      EXPECT_TRUE(error_of(file_with({entry.substr(0, size)})).ends_with("is malformed")) << size;
    }
    EXPECT_TRUE(error_of(file_with({header, entry})).ends_with("appears twice"));
  }
  EXPECT_EQ(error_of(file_with({begin_site_entry(metadata_table(3), "k", ValueType::string) + metadata(1)})),
            "The site metadata uses database 3, but `databases` is 3: raise it");
  request.header.parts.site_state.pop_back();
  EXPECT_EQ(error_of(save()), "The site state is malformed");
  request.header.parts.site_state[0] = 3;
  EXPECT_EQ(error_of(save()), "The site state has format 3, so it needs a newer version of Holdfast");
}

TEST_F(SavedSite, WhateverLoadsAfterDamageCanBeSavedAgain) {
  fill(3);
  std::vector<std::string> entries;
  write_site_tables(keys.site_tables(), [&](std::string_view entry) { entries.emplace_back(entry); });
  int accepted = 0;
  for (int i = 0; i < 2000; ++i) {
    std::vector<std::string> damaged = entries;
    std::string& entry = damaged[random.next() % damaged.size()];
    const size_t at = random.next() % entry.size();
    entry[at] = static_cast<char>(random.next() >> (i % 2 == 0 ? 56 : 61));
    if (!load(file_with(damaged))) continue;
    ++accepted;
    write_site_tables(loaded.site_tables(),
                      [](std::string_view again) { EXPECT_TRUE(check_site_entry(again, kDatabases)); });
  }
  EXPECT_GT(accepted, 0);
}

}  // namespace
}  // namespace holdfast::node
