// The object of a stored value with elements, for reading: the one that lies beside its key, or one that is made here over
// the packed bytes in the key's block. Valid as long as the entry, or the Value, stays as it is.
#pragma once

#include <optional>
#include <type_traits>
#include <variant>

#include "node/keyspace/entry.h"
#include "node/types/packed.h"
#include "node/types/value.h"

namespace holdfast::node {

// The value must be of this type.
template <class Type>
class Opened {
 public:
  Opened() = default;
  template <class Stored>  // an Entry or a Value
  explicit Opened(const Stored& stored) {
    open(stored);
  }
  Opened(const Opened&) = delete;
  Opened& operator=(const Opened&) = delete;

  template <class Stored>
  const Type* open(const Stored& stored) {
    if constexpr (Packable<Type>) {
      if (stored.is_packed()) return object_ = &made_.emplace(LentBytes(stored.packed()));
    }
    return object_ = static_cast<const Type*>(address(stored));
  }
  const Type& operator*() const { return *object_; }
  const Type* operator->() const { return object_; }

 private:
  static const Object* address(const Entry& entry) { return entry.object(); }
  static const Object* address(const Value& value) { return &value.object(); }

  const Type* object_ = nullptr;
  [[no_unique_address]] std::conditional_t<Packable<Type>, std::optional<Type>, std::monostate> made_;
};

}  // namespace holdfast::node
