// Slow down saving and loading for tests (rdb-key-save-delay, key-load-delay). The delay applies to each key. A delay
// of -n waits for a microsecond after every n keys on average.
//
// Used by the thread that saves or loads.
#pragma once

#include <chrono>

#include "common/base/random.h"
#include "node/keyspace/data_visitor.h"

namespace holdfast::node {

class KeyDelay {
 public:
  explicit KeyDelay(std::chrono::microseconds delay);
  void set(std::chrono::microseconds delay) { delay_ = delay; }
  void wait();
  Micros next();  // returns the duration of the next wait

 private:
  std::chrono::microseconds delay_;
  SeededRandom random_;
};

class SlowLoader final : public DataLoader {
 public:
  // Both arguments must outlive this. A delay that is changed during the load counts from the next key on.
  SlowLoader(DataLoader& loader, const std::chrono::microseconds& delay)
      : loader_(loader), delay_(delay), key_delay_(delay) {}
  Result<> insert(int db, std::string_view key, Value value, std::optional<WallTime> expires_at) override;
  Keyspace* open_site_tables() override { return loader_.open_site_tables(); }
  void wait();  // as for a key

 private:
  DataLoader& loader_;
  const std::chrono::microseconds& delay_;
  KeyDelay key_delay_;
};

}  // namespace holdfast::node
