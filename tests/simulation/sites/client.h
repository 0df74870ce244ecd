// Commands, which change the store and announce their changes as the engine's handlers would.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "tests/simulation/sites/primary.h"

namespace holdfast::simulation::sites {

// Only these two keys change their types. Only the first site writes the second one.
inline constexpr Key kMixedKey{0, "mixed"};
inline constexpr Key kSoloKey{1, "solo"};
inline constexpr Key kCounterKey{0, "counter"};
// Each transfer writes both of these in one transaction.
inline constexpr Key kDebitKey{0, "debit"}, kCreditKey{1, "credit"};
// The first site creates and reads this key, and the others evict it.
inline constexpr Key kPopularKey{0, "popular"};

// The writes to one key. They are a transaction that ends in the destructor, unless the primary is already in one.
class Command {
 public:
  Command(Primary& primary, Key key);
  // EXPIRE, which does nothing else.
  Command(Primary& primary, Key key, Millis expires_after);
  ~Command();

  const StoredValue* visible() const;
  // Creates the key if it is missing or expired. Returns false for WRONGTYPE.
  bool open(CellType type);
  void put(Cell cell, const std::optional<std::string>& value);
  void push(ListEnd end, const std::string& value);
  size_t add(Cell cell, Amount amount);
  void expire(std::optional<Millis> after);
  void remove();
  void evict();
  void discard();

 private:
  size_t note(Write write);

  Primary& primary_;
  const Key key_;
  const WallTime now_;
  std::unique_ptr<KeyEditor> editor_;
  KeyStore& store_;
};

enum class Workload : uint8_t {
  string,
  hash,
  set,
  zset,
  mixed,
  solo,
  counter,
  queue,
  rate_limit,
  score,
  session,
  transfer,
  buffer,
  cart,
  lookup
};
inline constexpr uint64_t kWorkloads = 15;

void run_command(Primary& primary, Workload workload);
// SET and DEL, which also work without a site state.
void set_string(Primary& primary, Key key, const std::string& value);
void delete_key(Primary& primary, Key key);
// Increments kCounterKey, and returns the number of the write.
size_t increment(Primary& primary);
void flush_database(Primary& primary, int db);
void flush_all(Primary& primary);
// Returns whether kDebitKey and kCreditKey are equal.
bool accounts_balance(MemoryStore& store);

std::vector<std::pair<OwnedCell, CellMetadata>> unsettled_cells(Dataset& data, Key key);

}  // namespace holdfast::simulation::sites
