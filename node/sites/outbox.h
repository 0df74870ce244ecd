// What one site link still has to send. It holds only names: metadata and values are read when a packet is built, so a
// cell that changes many times is sent once per batch. The first batch is a scan of all metadata.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "node/sites/site_store.h"

namespace holdfast::node::sites {

// The parts of a key that have changed, apart from its clear and expiry, which are always sent.
struct ChangedParts {
  // There is a new clear. If it arrived without the cells that record what it has seen, and the sender then crashed,
  // half of a DEL would remain.
  bool whole = false;
  bool string = false;
  std::set<OwnedCell> cells;
};

class Outbox {
 public:
  void add(Key key, const ChangedParts& parts);

  bool empty() const { return !needs_scan_ && !within_batch() && next_.empty(); }
  bool within_batch() const { return scanning_ || !batch_.empty(); }
  // Makes the changes so far the current batch. Requires that the previous one has ended.
  void begin_batch();
  // Returns the batch's next key changes. It stops once they have `bytes`, but does not divide a cell or a whole key.
  std::string take(SiteStore& store, Round horizon, size_t bytes);

 private:
  // A tree never pauses to rehash, and clients cannot choose keys that collide in it.
  using Changes = std::map<OwnedKey, ChangedParts, std::less<Key>>;

  void scan_some(SiteStore& store, Round horizon);
  void take_first_key(SiteStore& store, Round horizon, size_t bytes, std::string& to);

  Changes batch_;
  Changes next_;
  bool needs_scan_ = true;
  bool scanning_ = false;
  uint64_t cursor_ = 0;
};

}  // namespace holdfast::node::sites
