#include "node/transactions/watch_table.h"

#include <algorithm>
#include <ranges>

namespace holdfast::node {
namespace {

bool past_expiry(const Keyspace& keys, const Entry* entry) {
  return entry != nullptr && entry->has_expiry() && keys.now() > *entry->expires_at();
}

// Returns the memory that watching a key takes: two copies of its name, and the entries in the tables.
size_t watched_bytes(std::string_view key) { return 2 * key.size() + 160; }

}  // namespace

void WatchTable::watch(Transaction& transaction, int db, std::string_view key) {
  watch(transaction, {db, key, past_expiry(observed(), observed().find_raw(db, key))});
}

void WatchTable::watch(Transaction& transaction, const Watch& watch) {
  const auto [db, key, expired] = watch;
  auto found = watched_.find(Place(db, key));
  if (found == watched_.end()) found = watched_.insert(std::make_unique<WatchedKey>(db, std::string(key))).first;
  WatchedKey& watched = **found;
  const auto mine = [&](const WatchedKey::Watcher& watcher) { return watcher.transaction == &transaction; };
  if (std::ranges::any_of(watched.watchers, mine)) return;
  watched.watchers.push_back({&transaction, expired});
  if (transaction.watched_.empty()) ++watchers_;
  transaction.watched_.push_back(&watched);
  transaction.watched_bytes_ += watched_bytes(key);
  watch_keys(true);
}

WatchTable::Watch WatchTable::watch_at(const Transaction& transaction, size_t index) {
  const WatchedKey& key = *transaction.watched_[index];
  const auto newest_first = std::views::reverse(key.watchers);
  return {key.db, key.name, std::ranges::find(newest_first, &transaction, &WatchedKey::Watcher::transaction)->expired};
}

void WatchTable::let_go(Transaction& transaction) {
  if (!transaction.watched_.empty()) --watchers_;
  for (WatchedKey* key : transaction.watched_) {
    std::erase_if(key->watchers, [&](const auto& watcher) { return watcher.transaction == &transaction; });
    if (key->watchers.empty()) watched_.erase(watched_.find(Place(key->db, key->name)));
  }
  transaction.watched_.clear();
  transaction.watched_bytes_ = 0;
  if (watched_.empty()) watch_keys(false);
}

void WatchTable::unwatch(Transaction& transaction) {
  let_go(transaction);
  transaction.stale_ = false;
}

void WatchTable::make_stale(std::span<Transaction* const> transactions) {
  for (Transaction* transaction : transactions) {
    transaction->stale_ = true;
    let_go(*transaction);
  }
}

bool WatchTable::expired_since_watch(const Transaction& transaction, const Keyspace& keys) {
  return std::ranges::any_of(transaction.watched_, [&](const WatchedKey* key) {
    if (!past_expiry(keys, keys.find_raw(key->db, key->name))) return false;
    return std::ranges::any_of(
        key->watchers, [&](const auto& watcher) { return watcher.transaction == &transaction && !watcher.expired; });
  });
}

void WatchTable::touched(int db, std::string_view key) {
  const auto found = watched_.find(Place(db, key));
  if (found == watched_.end()) return;
  std::vector<Transaction*> stale;
  for (auto& [transaction, expired] : (*found)->watchers) {
    if (expired && observed().find_raw(db, key) == nullptr) {
      expired = false;  // what was logically absent is now absent
    } else {
      stale.push_back(transaction);
    }
  }
  make_stale(stale);
}

void WatchTable::replaced(int db, int by) {
  const Keyspace& keys = observed();
  std::vector<Transaction*> stale;
  for (const Owned& key : watched_) {
    if (key->db != db) continue;
    const Entry* old_entry = keys.find_raw(db, key->name);
    const Entry* new_entry = by < 0 ? nullptr : keys.find_raw(by, key->name);
    if (old_entry == nullptr && new_entry == nullptr) continue;
    for (auto& [transaction, expired] : key->watchers) {
      const bool absent_before = expired || old_entry == nullptr;
      const bool absent_after = new_entry == nullptr || past_expiry(keys, new_entry);
      if (absent_before && absent_after) {
        expired = new_entry != nullptr;
      } else {
        stale.push_back(transaction);
      }
    }
  }
  make_stale(stale);
}

void WatchTable::before_flush(int db) { replaced(db, -1); }

void WatchTable::before_swap(int a, int b) {
  replaced(a, b);
  replaced(b, a);
}

}  // namespace holdfast::node
