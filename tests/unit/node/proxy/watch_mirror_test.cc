#include "node/proxy/watch_mirror.h"

#include <gtest/gtest.h>

#include <functional>
#include <vector>

#include "common/base/random.h"

namespace holdfast::node {
namespace {

constexpr link::LinkId kLink = 1, kNextLink = 2;

struct Member {
  Member() {
    keys.add_observer(table);
    keys.begin(from_unix_ms(1000), ExpiryMode::remove);
  }
  bool commits(const Transaction& transaction) const {
    return !transaction.stale() && !WatchTable::expired_since_watch(transaction, keys);
  }
  // Returns whether a client that resumes at this position of its input would commit.
  bool resumes(uint64_t position = 100) {
    Transaction transaction;
    transaction.make_stale();
    (void)mirror.inherit(kNextLink, kLink);
    mirror.restore(kNextLink, position, table, transaction);
    const bool result = commits(transaction);
    table.unwatch(transaction);
    mirror.release(kNextLink);
    (void)mirror.sweep(Instant());
    return result;
  }

  SeededRandom random{1};
  Keyspace keys{2, random};
  WatchTable table;
  WatchMirror mirror{keys};
};

class Mirror : public ::testing::Test {
 protected:
  void TearDown() override { primary.table.unwatch(client); }

  std::string watch_unreplicated(std::string_view key, uint64_t position = 10, int db = 0) {
    const size_t first = client.watched_keys();
    primary.table.watch(client, db, key);
    return client.watched_keys() > first ? primary.mirror.add(kLink, position, client, first) : std::string(1, '\0');
  }
  void watch(std::string_view key, uint64_t position = 10, int db = 0) {
    replica.mirror.apply(watch_unreplicated(key, position, db));
  }
  void everywhere(const std::function<void(Keyspace&)>& change) {
    change(primary.keys);
    change(replica.keys);
  }
  void put(std::string_view key) {
    everywhere([&](Keyspace& keys) { keys.set(0, key, Value::integer(1)); });
  }
  void sweep(Seconds after = Seconds(0)) {
    if (const auto body = primary.mirror.sweep(Instant() + after)) replica.mirror.apply(*body);
  }

  Member primary, replica;
  const RunId history = RunId::random(primary.random);
  Transaction client;
};

TEST_F(Mirror, AResumedClientCommitsExactlyIfItWouldHaveOnItsFirstLink) {
  SeededRandom random(7);
  int64_t now_ms = 1000;
  int commits = 0, conflicts = 0;
  for (int step = 0; step < 20'000; ++step) {
    const std::string key(1, static_cast<char>('a' + random.below(6)));
    const int db = static_cast<int>(random.below(2));
    const auto present = [&](Keyspace& keys) { return keys.find_raw(db, key) != nullptr; };
    const std::vector<std::function<void(Keyspace&)>> changes{
        [&](Keyspace& keys) { keys.set(db, key, Value::integer(1)); },
        [&](Keyspace& keys) { keys.set(db, key, Value::integer(1), from_unix_ms(now_ms + 2)); },
        [&](Keyspace& keys) { keys.erase(db, key); },
        [&](Keyspace& keys) { present(keys) ? keys.evict(db, key) : void(); },
        [&](Keyspace& keys) { keys.find(db, key); },
        [&](Keyspace& keys) { key == "a" ? void(keys.flush(db)) : keys.swap(0, 1); },
        [&](Keyspace& keys) { keys.begin(from_unix_ms(now_ms), ExpiryMode::remove); }};
    now_ms += static_cast<int64_t>(random.below(2));
    if (client.watched_keys() == 0 || random.below(4) == 0) watch(key, 10, db);
    everywhere(changes[random.below(changes.size())]);
    if (random.below(10) == 0) replica.mirror.apply(primary.mirror.list());
    const bool expected = primary.commits(client);
    ASSERT_EQ(primary.resumes(), expected) << step;
    ASSERT_EQ(replica.resumes(), expected) << step;
    ++(expected ? commits : conflicts);
    if (!expected || random.below(10) == 0) primary.table.unwatch(client);
  }
  EXPECT_GT(std::min(commits, conflicts), 1000);
}

TEST_F(Mirror, AFailoverKeepsEntriesOnlyIfItCannotHaveLostAChange) {
  watch("a");
  replica.mirror.primary_changed(history, true);
  EXPECT_TRUE(replica.resumes());
  replica.mirror.apply(primary.mirror.list(history));
  replica.mirror.primary_changed(history, false);
  EXPECT_TRUE(replica.resumes());
  replica.mirror.primary_changed(history, false);
  EXPECT_FALSE(replica.resumes());
}

TEST_F(Mirror, AHandoverIsWithdrawnWhenWritesResume) {
  watch("a");
  replica.mirror.apply(primary.mirror.list(history));
  replica.mirror.apply(primary.mirror.list());
  replica.mirror.primary_changed(history, false);
  EXPECT_FALSE(replica.resumes());
}

TEST_F(Mirror, AHandoverDoesNotVouchForALaterPrimary) {
  watch("a");
  replica.mirror.apply(primary.mirror.list(history));
  replica.mirror.primary_changed(RunId::random(primary.random), false);
  EXPECT_FALSE(replica.resumes());
}

TEST_F(Mirror, TheKeysOfALaterTransactionAreNotRestored) {
  watch("a", 10);
  put("a");
  primary.table.unwatch(client);
  watch("b", 50);
  watch("c", 60);
  EXPECT_FALSE(replica.resumes(49));
  EXPECT_TRUE(replica.resumes(50));
}

TEST_F(Mirror, AReplicaThatMissedTheFirstKeysWaitsForTheList) {
  watch_unreplicated("a");
  watch("b", 20);
  EXPECT_FALSE(replica.resumes());
  replica.mirror.apply(primary.mirror.list());
  EXPECT_TRUE(replica.resumes());
}

TEST_F(Mirror, AKeyThatOnlyTheReplicaHasEvictedCountsAsChanged) {
  put("a");
  watch("a");
  replica.keys.evict(0, "a");
  replica.mirror.apply(primary.mirror.list(history));
  EXPECT_FALSE(replica.resumes());
}

TEST_F(Mirror, AKeyThatExpiresBeforeTheRecordArrivesCountsAsChanged) {
  everywhere([](Keyspace& keys) { keys.set(0, "a", Value::integer(1), from_unix_ms(1500)); });
  replica.keys.begin(from_unix_ms(2000), ExpiryMode::ignore);
  watch("a");
  EXPECT_FALSE(replica.resumes());
}

TEST_F(Mirror, AnEntryStaysUntilTheEndOfItsTransactionIsDelivered) {
  watch("a");
  primary.mirror.take_delivery({kLink, 4});
  primary.mirror.ended(kLink, 5);
  primary.mirror.take_delivery({kLink, 4});
  sweep();
  EXPECT_TRUE(replica.resumes());
  primary.mirror.take_delivery({kLink, 5});
  sweep();
  EXPECT_EQ(primary.mirror.memory_bytes() + replica.mirror.memory_bytes(), 0);
}

TEST_F(Mirror, AnEntryExpiresOnlyAfterItsLinkHasClosed) {
  watch("a");
  sweep();
  sweep(WatchMirror::kLifetime);
  primary.mirror.link_closed(kLink);
  sweep(WatchMirror::kLifetime);
  EXPECT_FALSE(replica.mirror.empty());
  sweep(2 * WatchMirror::kLifetime);
  EXPECT_TRUE(primary.mirror.empty() && replica.mirror.empty());
}

TEST_F(Mirror, AnEntryThatOutgrowsTheLimitIsDroppedEverywhere) {
  primary.mirror.limit_memory(1000);
  watch("a");
  watch(std::string(1000, 'b'), 20);
  watch("c", 30);
  EXPECT_TRUE(primary.mirror.empty() && replica.mirror.empty());
}

TEST_F(Mirror, AMalformedRecordLeavesNoEntry) {
  watch("a", 10, 1);
  watch("b", 20);
  const std::string body = primary.mirror.list();
  for (size_t length = 0; length < body.size(); ++length) {
    replica.mirror.apply(body.substr(0, length));
    EXPECT_TRUE(replica.mirror.empty()) << length;
  }
  Keyspace one_database(1, replica.random);
  WatchMirror mirror(one_database);
  mirror.apply(body);
  EXPECT_TRUE(mirror.empty());
}

}  // namespace
}  // namespace holdfast::node
