// Where the RDB reader's results go: directly to a loader, or through a queue to the thread that owns the loader.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "node/formats/rdb/batch_queue.h"
#include "node/formats/sites/saved_site.h"
#include "node/keyspace/data_visitor.h"

namespace holdfast::node {

class ReaderOutput {
 public:
  virtual ~ReaderOutput() = default;
  virtual Result<> insert(int db, std::string_view key, Value value, std::optional<WallTime> expires_at) = 0;
  // Takes the contents of the batch. `bytes` of the file have been read.
  virtual Result<> take(EntryBatch& batch, uint64_t bytes) = 0;
  // Takes site entries that have been checked.
  virtual Result<> take_site_entries(std::vector<std::string> entries, uint64_t bytes) = 0;
};

class LoaderOutput final : public ReaderOutput {
 public:
  explicit LoaderOutput(DataLoader& loader) : loader_(loader) {}
  Result<> insert(int db, std::string_view key, Value value, std::optional<WallTime> expires_at) override {
    return loader_.insert(db, key, std::move(value), expires_at);
  }
  Result<> take(EntryBatch& batch, uint64_t) override { return loader_.insert_batch(batch); }
  Result<> take_site_entries(std::vector<std::string> entries, uint64_t) override {
    Keyspace* const tables = entries.empty() ? nullptr : loader_.open_site_tables();
    if (tables == nullptr) return {};
    for (const std::string& entry : entries) {
      if (auto loaded = load_site_entry(entry, *tables); !loaded) return loaded;
    }
    return {};
  }

 private:
  DataLoader& loader_;
};

class QueueOutput final : public ReaderOutput {
 public:
  explicit QueueOutput(BatchQueue& queue) : queue_(queue) {}
  Result<> insert(int, std::string_view, Value, std::optional<WallTime>) override {
    return fail("only batches are queued");
  }
  Result<> take(EntryBatch& batch, uint64_t bytes) override { return queue_.put(batch, bytes); }
  Result<> take_site_entries(std::vector<std::string> entries, uint64_t bytes) override {
    return queue_.put(std::move(entries), bytes);
  }

 private:
  BatchQueue& queue_;
};

}  // namespace holdfast::node
