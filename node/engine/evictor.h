// Keeps the data set within maxmemory: frees memory before a command, or reports that it cannot.
//
// node/eviction chooses the keys; this class measures the memory, deletes the keys, and propagates the deletions ahead
// of the command that needed the room. A command waits for evictions only for a limited time
// (maxmemory-eviction-tenacity); the rest is evicted in slices between the requests. The commands that follow do not
// wait for that rest again, only for what has been added to it. Executor thread only.
#pragma once

#include <cstdint>
#include <span>
#include <string>

#include "node/engine/memory_guard.h"
#include "node/eviction/chooser.h"
#include "node/eviction/limit.h"

namespace holdfast::node {

class Node;

class Evictor {
 public:
  explicit Evictor(Node& node) : node_(node) {}

  enum class Outcome : uint8_t {
    fits,          // within the limit, or no limit applies now (none set, a replica, a pause, a load)
    running,       // still over it; the rest follows in the background
    nothing_left,  // over it, and no key may be evicted: refuse commands that need memory
    no_headroom,   // the memory budget refuses those commands, whatever the dataset's size
  };

  void set_guard(MemoryGuard* guard) { guard_ = guard; }
  MemoryGuard* guard() const { return guard_; }  // may be null
  MemoryPressure pressure() const { return guard_ == nullptr ? MemoryPressure::none : guard_->budget().pressure(); }
  // Returns the words with which an error names the limit at which the kernel kills the node.
  std::string hard_limit_text() const;
  // Returns the error for a command that has changed nothing because it would come too close to that limit.
  std::string request_refusal() const;
  // Returns maxmemory, or less if the memory budget needs the room.
  uint64_t limit() const;
  bool may_evict() const;  // according to the policy and the role

  // Returns whether make_room() may have something to do. Cheap enough for every command: looks at a few counters.
  bool wanted() const;
  // Evicts keys while the data set is over the limit. Evicts nothing in the middle of a transaction or a script, and
  // then returns the result from before it.
  Outcome make_room();
  Outcome outcome() const { return outcome_; }  // of the last make_room()
  bool exhausted() const { return outcome_ >= Outcome::nothing_left; }
  // To be called after maxmemory has changed. Begins to evict in the background, not at once, since CONFIG SET may be a
  // command of a transaction.
  void limit_changed();
  void start_in_background();
  // Evicts these keys, whatever the policy and the memory. It must not be called within a command.
  void discard(int db, std::span<const std::string> keys);

  Nanos current_excess_time() const;
  Nanos total_excess_time() const;
  void reset_stats() { excess_time_.reset(); }

  MemoryLoad memory_load() const;

 private:
  Outcome make_room_now(uint64_t tolerated);
  Outcome fit_dataset(uint64_t tolerated);
  bool shed_output(uint64_t limit);
  bool holds_back() const;
  Outcome evict_until_it_fits(uint64_t over, uint64_t tolerated);
  void note_backlog(uint64_t before, uint64_t freed);
  void pass_on_evictions();
  uint64_t evict(const EvictionChooser::Victim& victim);

  Node& node_;
  MemoryGuard* guard_ = nullptr;
  EvictionChooser chooser_;
  ExcessTimer excess_time_;
  Outcome outcome_ = Outcome::fits;
  bool scheduled_ = false;
  uint64_t left_over_ = 0;     // bytes above the limit that are left to the background; only falls until they are gone
  Instant shed_again_{};       // no earlier than this
  uint64_t backlog_debt_ = 0;  // what deletions of evicted keys added to the backlog, and is not counted yet
};

}  // namespace holdfast::node
