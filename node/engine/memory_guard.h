// The memory budget as requests use it. Implemented in node/io. Executor thread only.
#pragma once

#include <cstdint>

#include "common/resp/memory_room.h"
#include "common/session/session.h"
#include "node/eviction/memory_budget.h"

namespace holdfast::node {

class UnitMemory;

class MemoryGuard : public resp::MemoryRoom {
 public:
  const MemoryBudget& budget() const { return budget_; }
  MemoryBudget& budget() { return budget_; }
  // Returns whether the executor has used up the budget's allowance. This is cheap enough for every request.
  bool measurement_due() const { return *allocated_ > measure_after_; }
  // Returns whether `bytes` more certainly fit the limit for reads. This is cheap, because it rarely measures.
  virtual bool has_ample_room(uint64_t bytes) = 0;
  // Returns the resident memory. Near the limit, the allocator first returns its free pages.
  virtual uint64_t resident_bytes() = 0;
  // Updates the budget. It neither changes the dataset nor touches a client.
  virtual void measure() = 0;
  // Returns whether the client's request must wait for memory. The session is then resumed later.
  virtual bool holds(server::Session& session, MemoryBudget::Growth growth) = 0;
  // Returns the same for a request that has found no room, but may find it once other replies have been sent.
  virtual bool holds_for_room(server::Session& session) = 0;

  UnitMemory* unit = nullptr;  // of the client's transaction or script that is running, if it may write

 protected:
  MemoryBudget budget_;
  uint64_t measure_after_ = UINT64_MAX;
  const uint64_t* allocated_ = &measure_after_;  // all bytes that the executor has ever allocated
};

}  // namespace holdfast::node
