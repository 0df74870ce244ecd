// Passes batches of entries from the thread that decodes a file to the one that inserts them.
//
// Bounded: the decoder waits while kMax batches wait to be inserted. Empty batches go back to it. The decoder calls
// put() and finish(); the executor calls everything else. Either side may end the exchange at any moment.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <deque>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "common/time/clock.h"
#include "node/keyspace/entry_batch.h"

namespace holdfast::node {

class BatchQueue {
 public:
  explicit BatchQueue(const EntryBatch::Rules& rules) : rules_(rules) {}

  // Takes the batch and leaves an empty one. Fails if the executor takes no more.
  Result<> put(EntryBatch& batch, uint64_t bytes);
  Result<> put(std::vector<std::string> site_entries, uint64_t bytes);  // They travel with an empty batch.
  void finish();                                                        // no more batches

  struct Taken {
    std::optional<EntryBatch> batch;  // empty: none arrived in time, or there will be no more
    uint64_t bytes = 0;               // of the file, up to the batch's end
    bool finished = false;
    std::vector<std::string> site_entries = {};
  };
  Taken take(Millis patience);
  void give_back(EntryBatch batch);
  void cancel();

 private:
  static constexpr size_t kMax = 8;
  struct Filled {
    EntryBatch batch;
    uint64_t bytes;
    std::vector<std::string> site_entries;
  };

  Result<> enqueue(EntryBatch& batch, std::vector<std::string> site_entries, uint64_t bytes);

  const EntryBatch::Rules& rules_;
  std::mutex mutex_;
  std::condition_variable room_, filled_;
  std::deque<Filled> waiting_;
  std::vector<EntryBatch> empty_;
  bool finished_ = false, cancelled_ = false;
};

}  // namespace holdfast::node
