// Checks what a site contains against the list of all writes. It has no metadata or rounds, and forgets nothing.
//
// Its rules are those that an application would state:
//   - What a client has overwritten or removed does not return.
//   - A put or increment that no removal has seen is still there, unless a later concurrent put has replaced it.
//   - An eviction leaves what it has not seen. If there is such a write, the key keeps everything that this write had seen,
//     unless it has been deleted or created concurrently.
//   - A string's deletion also removes what is earlier by the clock.
#pragma once

#include <bitset>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "node/sites/messages.h"
#include "tests/simulation/sites/memory_store.h"

namespace holdfast::simulation::sites {

inline constexpr size_t kMaxWrites = 2048;
using Writes = std::bitset<kMaxWrites>;

inline bool includes(const Writes& all, const Writes& some) { return (all & some) == some; }

struct Write {
  enum class Kind : uint8_t { put, add, clear, expire, evict };

  Kind kind;
  Stamp stamp;
  OwnedCell cell{kStringCell};
  std::optional<std::string> value;
  double amount = 0;
  std::optional<WallTime> expiry;
  Writes seen;
  Round round = 0;
  HybridTime flushed_at = 0;  // It is a clear that has no metadata of its own, because this flush stands for it.
};

// The writes for which pruning or a slow site link can break the rules. Each set has its own excuse.
struct Doubts {
  Writes expiries;  // Their stamps were pruned, so an earlier expiry may win.
  Writes
      deletions;  // These deletions of new strings were pruned, so an earlier string that they had not seen may survive.
  Writes lost;    // These puts and increments were pruned, but a site has continued from data without their removal.
  Writes overtaken;  // A packet has overtaken these, or has brought them for only one key.
};

class Oracle {
 public:
  // Adds a write to the list and to `known`, the writes that its site has. Returns its number.
  size_t note(Key key, Write write, Writes& known);
  // Returns new writes that produce the contents of this store.
  Writes note_founding(const MemoryStore& store);
  size_t size() const { return writes_.size(); }
  std::vector<OwnedKey> keys_of(int db) const;

  // Returns the writes that a key change conveys, if its sender has them.
  Writes conveyed_by(const KeyChange& change) const;
  Writes conveyed_by(int db, const Flush& flush) const;
  // Returns what the writes in `arrived` have seen.
  Writes seen_by(const Writes& arrived) const;
  Writes writes_to(Key key) const;
  // Notes that a site has pruned the metadata of these cells, where the string's cell stands for the header. Returns the
  // known puts and increments that it had described.
  Writes note_pruning(Key key, const std::vector<OwnedCell>& cells, const Writes& known, Round horizon);
  Result<> check(MemoryStore& store, const Writes& known, WallTime now) const;
  // Checks that cancelled evictions have left whole keys. That requires that the sites have settled, and lost no write.
  Result<> check_restorations(MemoryStore& store, const Writes& known, WallTime now) const;

  Doubts doubts;

 private:
  struct History {
    std::vector<size_t> writes;  // ordered by their stamps
    Writes of_header, clears;
    std::map<OwnedCell, Writes, std::less<>> of_cell;
    Writes all;
  };
  // What the known clears and evictions of a key have taken.
  struct Removals {
    Stamp string_removed;  // which may have been a DEL
    Writes cleared, evicted;
  };
  struct Promise {
    std::vector<std::optional<std::string>> bases;  // one of which the increments are added to
    Writes certain_puts;
    double least = 0, most = 0;  // the sum of the increments
    bool must_add = false, may_add = false;

    bool allows(std::optional<std::string_view> value) const;
  };

  std::vector<size_t> known_of(const History& history, const Writes& wanted) const;
  Removals removals_of(const History& history, const Writes& known) const;
  Result<Promise> promised(const History& history, Cell cell, const Writes& known, const Writes& doubted) const;
  Result<> check_key(Key key, const History& history, const StoredValue* value, const Writes& known, WallTime now,
                     const Writes& doubted) const;
  std::vector<size_t> cancelling_writes(const History& history, const Writes& known) const;

  std::vector<Write> writes_;
  std::map<OwnedKey, History, std::less<>> keys_;
};

std::string describe(const StoredValue* value);

}  // namespace holdfast::simulation::sites
