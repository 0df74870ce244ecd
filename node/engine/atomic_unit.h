// Makes a client's transaction or script happen completely or not at all, although it may find no memory halfway. Its
// changes are then undone, and nothing of it reaches the AOF, a replica or a subscriber. See docs/internals/memory-limits.md.
// Executor thread only.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "node/engine/call.h"
#include "node/engine/unit_memory.h"

namespace holdfast::node {

class AtomicUnit {
 public:
  // `call` is EXEC or a script, whose effects must stay held while this object lives. The object does nothing for a script
  // inside EXEC, which is part of the transaction's unit, and for commands from the primary or the AOF.
  AtomicUnit(Call& call, bool may_write);
  ~AtomicUnit();
  AtomicUnit(const AtomicUnit&) = delete;
  AtomicUnit& operator=(const AtomicUnit&) = delete;

  // Returns the unit that this command is part of, or null if it has none that can still be undone.
  static AtomicUnit* of(const Call& call);

  // Must precede each of the unit's commands. Returns false if the unit has been refused, now or earlier.
  bool admits(const Request& request);
  // Makes the unit fail as a whole, unless it cannot be undone. The client gets the first such error.
  void refuse(std::string error);
  // Must follow a script or a queued command, whose reply begins at this offset. Refuses the unit if a site has refused that
  // part of it, because the rest may be wrong without it.
  void check_reply(size_t begin);
  const std::optional<std::string>& refusal() const { return refusal_; }
  // Delays something that cannot be undone, such as a message to subscribers, until the unit has succeeded.
  void defer(std::move_only_function<void()> action) { deferred_.push_back(std::move(action)); }
  // Must follow the last command. Returns false if the unit was refused, and has been undone along with its reply.
  bool finish();

 private:
  void commit();

  Call& call_;
  const size_t reply_begin_;
  const int db_;
  std::optional<UnitMemory> memory_;  // Only the outermost unit has one.
  Effects::Mark effects_begin_;
  std::vector<std::move_only_function<void()>> deferred_;
  std::optional<std::string> refusal_;
};

}  // namespace holdfast::node
