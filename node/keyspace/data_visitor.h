// Interfaces through which the formats of persistence/ and replication/ read and fill a data set without depending on
// the keyspace. Executor thread (or the child of a save) only.
#pragma once

#include <functional>
#include <optional>
#include <string_view>

#include "common/base/result.h"
#include "common/time/clock.h"
#include "node/keyspace/entry_batch.h"
#include "node/types/required_features.h"
#include "node/types/value.h"

namespace holdfast::node {

class Keyspace;

// One key with its value, as passed to a save. Views are valid during the call.
struct EntryView {
  int db = 0;
  std::string_view key;
  const Value& value;
  std::optional<WallTime> expires_at;
};

// The source of a save. Visits database after database, in ascending order.
class DataSource {
 public:
  virtual ~DataSource() = default;
  virtual size_t key_count(int db) const = 0;
  virtual size_t expire_count(int db) const = 0;
  virtual int database_count() const = 0;
  virtual RequiredFeatures required_features() const { return {}; }
  virtual const Keyspace* site_tables() const { return nullptr; }
  // Calls visit() for each key. Stops at the first error and returns it.
  virtual Result<> for_each(const std::function<Result<>(const EntryView&)>& visit) const = 0;
};

// The target of a load. Inserting a key twice is an error, caused by the file.
class DataLoader {
 public:
  virtual ~DataLoader() = default;
  virtual Result<> insert(int db, std::string_view key, Value value, std::optional<WallTime> expires_at) = 0;
  // Returns the rules for making batches if the loader takes keys in batches (it then gets no single keys).
  virtual std::optional<EntryBatch::Rules> load_rules() const { return std::nullopt; }
  // Inserts all keys and empties the batch. Fails at the first key that exists; the keys before it stay inserted.
  virtual Result<> insert_batch(EntryBatch& batch) {
    batch.clear();
    return fail("keys by the batch are not taken here");
  }
  // Returns the site tables, which the first call creates, or null if the loader has no use for them.
  virtual Keyspace* open_site_tables() { return nullptr; }
  virtual void end_load() {}  // called after the last key of a file
};

}  // namespace holdfast::node
