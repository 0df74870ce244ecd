// Tracks which transactions watch which keys: optimistic locking for MULTI/EXEC.
//
// Executor thread only. A transaction becomes stale when a key it watches is changed or deleted, expires after WATCH,
// or goes with its database (FLUSHDB, FLUSHALL, SWAPDB). It then stops watching all its keys, so that a key that
// changes often costs its watchers only once. A key that had already expired at WATCH counts as absent: its late
// deletion is no change.
#pragma once

#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <unordered_set>
#include <utility>
#include <vector>

#include "common/time/clock.h"
#include "node/keyspace/keyspace.h"
#include "node/transactions/transaction.h"

namespace holdfast::node {

struct WatchedKey {
  struct Watcher {
    Transaction* transaction;
    bool expired;  // the key had already expired at WATCH
  };
  int db;
  std::string name;
  std::vector<Watcher> watchers;
};

class WatchTable final : public KeyspaceObserver {
 public:
  WatchTable() { watch_keys(false); }
  // Requires that this table observes the keyspace.
  void watch(Transaction& transaction, int db, std::string_view key);
  void unwatch(Transaction& transaction);

  // One key of a transaction, in the form in which another table or node can take it over.
  struct Watch {
    int db;
    std::string_view key;
    bool expired;  // the key had already expired at WATCH
  };
  static Watch watch_at(const Transaction& transaction, size_t index);  // in the order of WATCH
  void watch(Transaction& transaction, const Watch& watch);

  // Returns whether a key that was alive at WATCH has expired since, but has not been deleted yet.
  static bool expired_since_watch(const Transaction& transaction, const Keyspace& keys);

  void touched(int db, std::string_view key) override;
  void before_flush(int db) override;
  void before_swap(int a, int b) override;

  size_t watched_keys() const { return watched_.size(); }
  size_t watchers() const { return watchers_; }  // transactions that watch any

 private:
  using Owned = std::unique_ptr<WatchedKey>;
  using Place = std::pair<int, std::string_view>;
  static Place place_of(const Owned& key) { return {key->db, key->name}; }
  static Place place_of(const Place& place) { return place; }
  struct Hash {
    using is_transparent = void;
    template <class Key>
    size_t operator()(const Key& key) const {
      const Place place = place_of(key);
      return std::hash<std::string_view>()(place.second) * 31 + static_cast<size_t>(place.first);
    }
  };
  struct Same {
    using is_transparent = void;
    template <class A, class B>
    bool operator()(const A& a, const B& b) const {
      return place_of(a) == place_of(b);
    }
  };

  void let_go(Transaction& transaction);
  void make_stale(std::span<Transaction* const> transactions);
  // Handles the replacement of database `db` by the contents of `by` (-1: by nothing).
  void replaced(int db, int by);

  std::unordered_set<Owned, Hash, Same> watched_;
  size_t watchers_ = 0;
};

}  // namespace holdfast::node
