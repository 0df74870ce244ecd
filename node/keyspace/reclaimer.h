// Frees large values and tables in place of the executor.
//
// The reclaimer owns what it is given; the keyspace keeps no reference to it. Executor thread only; an implementation
// may free on another thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <variant>

#include "node/keyspace/dict.h"
#include "node/keyspace/entry.h"

namespace holdfast::node {

// What is no data: scripts, say.
struct OtherGarbage {
  std::shared_ptr<void> content;
  size_t bytes = 0;
};
// An entry with its value, a value's bytes or elements, the table of a whole database, or anything else.
using Garbage = std::variant<EntryPtr, MutableText, std::unique_ptr<Object>, Dict, OtherGarbage>;

// Returns how much memory will be free without it.
size_t bytes_of(const Garbage& garbage);

class Reclaimer {
 public:
  virtual ~Reclaimer() = default;
  // Takes over `garbage` and frees it later, after what it took before. `objects` is the number of keys or values in it, for the counters.
  virtual void reclaim(Garbage garbage, size_t objects) = 0;
  virtual uint64_t pending_objects() const = 0;
  // Returns how much of the memory in use will soon be free.
  virtual uint64_t pending_bytes() const = 0;
  virtual uint64_t freed_objects() const = 0;
  virtual void reset_freed_objects() = 0;
};

// Tells when a reclaimer has freed all that it had been given before this object was made.
class PendingGarbage {
 public:
  explicit PendingGarbage(Reclaimer* reclaimer);  // null: nothing is pending
  bool freed() const { return last_.expired(); }

 private:
  std::weak_ptr<void> last_;  // a piece of garbage that was queued after the others
};

// Returns roughly what freeing an entry costs, in units of freeing a small block. For a collection: its number of
// blocks.
size_t free_effort(const Entry& entry);
// Above this effort, handing over is cheaper than freeing. A string of 64 KB reaches it.
constexpr size_t kLazyFreeEffort = 64;
// Returns whether to hand an entry over to the reclaimer. With `lazily`: if that is cheaper than freeing it. Otherwise:
// only if freeing it would noticeably delay other requests.
bool worth_reclaiming(const Entry& entry, bool lazily);
// The same for a whole table: true if it has many keys, or a few large ones.
bool worth_reclaiming(const Dict& dict);
// Prepares an object for being freed on another thread: leaves its table to a running snapshot that still needs it.
std::unique_ptr<Object> freed_from_cut(std::unique_ptr<Object> object);

}  // namespace holdfast::node
