// A value with elements: list, set, sorted set, hash, stream, JSON document or Bloom filter. The key's entry holds a pointer to it, or, if it is
// small, its packed bytes (packed.h).
//
// Each type has a packed form for small values and a large form. The object chooses the form itself; encoding() returns
// it. Objects do not depend on keys, commands, expiry of keys or propagation. They count their memory as they change.
// Copy-on-write: clone() of a large form costs one reference, the parts are shared until one side changes. Executor
// thread only; any thread may destroy an object without other references to it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "node/types/packed.h"

namespace holdfast::memory {
class CloneAccount;
}

namespace holdfast::node {

class Compaction;
class Dict;
class Entry;
struct CompactionCursor;

enum class ValueType : uint8_t { string, list, set, zset, hash, stream, json, bloom };
std::string_view type_name(ValueType type);  // as TYPE returns it

constexpr ValueType type_of(ValueForm form) {
  using enum ValueType;
  constexpr ValueType kTypes[] = {string, string, string, list, set, set, zset, hash, hash, set, zset, hash, json};
  return form < ValueForm::list ? string : kTypes[static_cast<size_t>(form)];
}

class Object {
 public:
  virtual ~Object() = default;
  Object& operator=(const Object&) = delete;

  virtual ValueType type() const = 0;
  virtual std::string_view encoding() const = 0;  // as OBJECT ENCODING returns it
  // Returns the number of elements, as LLEN, SCARD, ZCARD, HLEN or XLEN do.
  virtual size_t size() const = 0;
  // Returns all bytes of the object, in the allocator's size classes. Does not walk the elements.
  virtual size_t memory_bytes() const = 0;
  // Returns about how many blocks the destructor frees, to decide whether another thread should destroy the object.
  virtual size_t effort() const = 0;
  // Frees a part of the object (some ten microseconds of work). Returns false if the destructor should free the rest.
  // After the first call the object may only be destroyed.
  virtual bool clear_some() { return false; }
  virtual std::unique_ptr<Object> clone() const = 0;
  // Returns the bytes that can stand for the object in its key's block, or nothing if it is too large. They lie in the
  // object or in `room`.
  virtual std::optional<Packed> pack(PackRoom& room) const {
    (void)room;
    return std::nullopt;
  }
  // Returns the value as it is now, for a snapshot that writes it in slices. The result may only be written and destroyed.
  // A value with a table() gives the snapshot a cut of that table instead.
  virtual std::unique_ptr<Object> freeze() { return clone(); }
  // From now on, reports to `account` the memory that only the last result of freeze() still needs.
  virtual void report_to(const memory::CloneAccount& account) { (void)account; }
  // Returns whether the object reports the parts that it changes to UndoLog::Change. If not, the log clones it.
  virtual bool restores_parts() const { return table() != nullptr; }
  // Undoes the change of one such part, which has a name, a text and a number. The latest change comes first.
  virtual void restore(const Entry& part, int64_t number, bool existed) { (void)part, (void)number, (void)existed; }
  // Moves the object's own block if it lies in a sparse slab. Returns the object's new address, or null if it did not
  // move.
  virtual Object* relocate(Compaction& work) {
    (void)work;
    return nullptr;
  }
  // Moves the object's inner blocks out of sparse slabs, from `cursor` on. Returns true if the step has done enough
  // work, false at the end. Blocks shared with a clone stay. Only addresses change, not the value. The object may
  // change between two steps: the walk still visits nearly all parts that exist throughout; it may miss a few after
  // many removals.
  virtual bool compact(CompactionCursor& cursor, Compaction& work) {
    (void)cursor, (void)work;
    return false;
  }
  // Returns the table that maps names to elements, or null if there is none (packed forms, lists, streams).
  virtual const Dict* table() const { return nullptr; }
  // The same for a snapshot, which begins a cut of the table but must not change the object.
  Dict* table() { return const_cast<Dict*>(std::as_const(*this).table()); }
  // Prefetches what a command will probably touch, without knowing the element. Each step, counted from 0, goes one
  // level deeper; returns false if there is no deeper one. Calling a step for a batch of commands makes their cache
  // misses overlap.
  virtual bool prefetch(unsigned step) const {
    (void)step;
    return false;
  }
  // The same for an element's place in the order, given its entry in table(). The object must not change between steps.
  struct OrderTrail {  // the place reached so far
    double score = 0;
    const void* at = nullptr;
  };
  virtual bool prefetch_order(const Entry& element, OrderTrail& trail, unsigned step) const {
    (void)element, (void)trail, (void)step;
    return false;
  }
  // Returns the earliest expiry of an element in unix milliseconds, or kNoElementExpiry. Only hashes have such
  // elements.
  static constexpr int64_t kNoElementExpiry = INT64_MIN;
  virtual int64_t next_expiry_ms() const { return kNoElementExpiry; }
  // Removes up to `most` elements that expired before `before_ms`, the earliest first, and returns their names.
  virtual std::vector<std::string> remove_expired_elements(int64_t before_ms, size_t most) {
    (void)before_ms, (void)most;
    return {};
  }
  // Returns when to call clean_up_producers() in unix milliseconds, or kNoProducers unless this is a stream with
  // producer state (XADD IDMP).
  static constexpr int64_t kNoProducers = INT64_MIN;
  virtual int64_t producer_cleanup_ms() const { return kNoProducers; }
  // Frees a small part of the producer state that has expired. Commands see no difference.
  virtual void clean_up_producers(int64_t now_ms) { (void)now_ms; }
  // Returns whether a key may have a value of this type without elements.
  virtual bool may_be_empty() const { return false; }
  // Returns whether the key must be deleted, because the object is empty.
  bool gone() const { return size() == 0 && !may_be_empty(); }

 protected:
  Object() = default;
  Object(const Object&) = default;
};

}  // namespace holdfast::node
