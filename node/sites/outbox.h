// What one site link still has to send. It holds only names: metadata and values are read when a packet is built, so a
// cell that changes many times is sent once per batch. The first batch is a scan of all metadata.
#pragma once

#include <array>
#include <boost/intrusive/set.hpp>
#include <deque>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "node/sites/site_store.h"

namespace holdfast::node::sites {

// The parts of a key that have changed, apart from its clear and expiry, which are always sent.
struct ChangedParts {
  // There is a new clear. If it arrived without the cells that record what it has seen, and the sender then crashed,
  // half of a DEL would remain.
  bool whole = false;
  bool string = false;
  bool all_cells = false;  // With a new clear, this can replace the list of cells.
  CellList cells;
};

class Outbox {
 public:
  void add(Key key, const ChangedParts& parts);
  // Drops all names, and makes the next batch a scan again.
  void restart();
  void scan_again() { needs_scan_ = true; }  // after the current batch
  // If the queue of keys and cells exceeds this size, it stops growing, and the next batch is a scan.
  void limit(size_t bytes);

  bool empty() const { return !needs_scan_ && !within_batch() && queue_.empty(); }
  bool within_batch() const { return scanning_ || queued_in_batch_ > 0 || !begun_.empty(); }
  // Makes the changes so far the current batch. Requires that the previous one has ended.
  void begin_batch();
  // Returns the batch's next key changes. It stops once they have `bytes`, but does not divide a cell or a clear.
  std::string take(SiteStore& store, Round horizon, size_t bytes);
  // Returns an estimate of the memory that the names use.
  size_t memory() const;

 private:
  struct Unsent : boost::intrusive::set_base_hook<boost::intrusive::link_mode<boost::intrusive::normal_link>> {
    explicit Unsent(Key key) : key(key) {}

    OwnedKey key;
    uint32_t hash = 0;
    bool whole = false;
    bool string = false;
    bool all_cells = false;
    std::set<OwnedCell> cells;
  };
  // A key that is being sent. It gets no further cells, so the batch ends under any load.
  struct Begun {
    OwnedKey key;
    ChangedParts parts;  // with the cells in order
    size_t cells_sent = 0;
    bool divided = false;  // After another clear, the key is sent in one piece, so that the batch ends.
  };
  // Comparing the hashes first avoids a cache miss for each name.
  using HashedKey = std::pair<uint32_t, Key>;
  struct KeyOf {
    using type = HashedKey;
    HashedKey operator()(const Unsent& unsent) const { return {unsent.hash, unsent.key}; }
  };
  using Tree = boost::intrusive::set<Unsent, boost::intrusive::key_of_value<KeyOf>>;

  size_t queue_overhead() const;
  Tree& tree_of(uint32_t hash) { return trees_[hash % trees_.size()]; }
  void prefetch_front(SiteStore& store) const;
  Begun dequeue();
  bool contains(Key key);
  void scan_some(SiteStore& store, Round horizon);
  // Appends some or all of a key's changes, and returns whether that was all.
  static bool take_key(Begun& begun, SiteStore& store, Round horizon, size_t bytes, std::string& to);

  std::deque<Unsent> queue_;  // in the order of each key's first change
  // The queue's index is a hash table with a tree in each bucket. It is quick while the site link keeps up, never pauses
  // to rehash, and stays logarithmic for keys that collide.
  std::array<Tree, UINT8_MAX + 1> trees_;
  size_t queued_in_batch_ = 0;
  size_t queued_cells_ = 0;
  size_t queued_name_bytes_ = 0;
  std::vector<Begun> begun_;  // keys from the scan, or one that is partly sent
  bool needs_scan_ = true;
  bool scanning_ = false;
  uint64_t cursor_ = 0;
};

}  // namespace holdfast::node::sites
