// Computes what a site must contain from the list of all writes. It has no metadata or rounds, and forgets nothing.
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
  enum class Kind : uint8_t { put, add, clear, expire };

  Kind kind;
  Stamp stamp;  // A clear with time 0 removes only what it has seen.
  OwnedCell cell{kStringCell};
  std::optional<std::string> value;
  double amount = 0;
  std::optional<WallTime> expiry;
  Writes seen;
};

class Oracle {
 public:
  // Adds a write to the list and to `known`, the writes that its site has. Returns its number.
  size_t note(Key key, Write write, Writes& known);
  // Returns new writes that produce the contents of this store.
  Writes note_founding(const MemoryStore& store);
  size_t size() const { return writes_.size(); }

  // Returns the writes that a key change conveys, if its sender has them.
  Writes conveyed_by(const KeyChange& change) const;
  // Returns whether every write in `arrived` has seen only writes in `known`.
  bool is_causal(const Writes& arrived, const Writes& known) const;
  Result<> check(MemoryStore& store, const Writes& known, WallTime now) const;

 private:
  struct History {
    std::vector<size_t> writes;  // ordered by their stamps
    Writes of_header;
    std::map<OwnedCell, Writes, std::less<>> of_cell;
  };
  struct Promise {
    std::map<OwnedCell, std::string> cells;
    std::optional<WallTime> expiry;
  };

  Result<Promise> promised(const History& history, const Writes& known) const;

  std::vector<Write> writes_;
  std::map<OwnedKey, History, std::less<>> keys_;
};

std::string describe(const StoredValue* value);

}  // namespace holdfast::simulation::sites
