// Adds up the clients' memory for maxmemory-clients, and picks clients to disconnect when it is too much.
//
// Clients are grouped by the size of their memory, in classes of powers of two, so that one of the largest is found
// without a search. Replicas, the primary and closing clients are not counted. Clients with CLIENT NO-EVICT are counted
// but never picked, and so are those of the smallest class: however low the limit is, somebody can raise it. Counts nothing without a limit. Executor thread only.
#pragma once

#include <array>
#include <cstdint>
#include <vector>

#include "common/session/session.h"

namespace holdfast::server {

class ClientMemory {
 public:
  // Sets the limit; 0 is none. If there was none before, the caller must count() all clients.
  void set_limit(uint64_t bytes);
  bool limited() const { return limit_ != 0; }

  // Counts a session anew after its memory may have changed.
  void count(Session& session);
  // Stops counting a session that is closing or gone.
  void forget(Session& session);

  uint64_t total() const { return total_; }
  // `counted_again`: memory that several clients share and each of them counts.
  bool exceeded(uint64_t counted_again = 0) const { return limited() && total_ > limit_ + counted_again; }
  // Returns one of the largest clients that may be disconnected; null if there is none.
  Session* largest() const;

 private:
  // Up to 64 KB, 128 KB ... more than 4 GB.
  static constexpr size_t kClasses = 18;
  static size_t class_of(size_t bytes);
  void unfile(Session& session);

  uint64_t limit_ = 0;
  uint64_t total_ = 0;
  std::array<std::vector<Session*>, kClasses> classes_;
};

}  // namespace holdfast::server
