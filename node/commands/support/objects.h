// Helpers for handlers of values with elements: look them up by type, and change them through the keyspace.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string_view>

#include "node/collections/list_object.h"
#include "node/collections/opened.h"
#include "node/commands/support/arguments.h"
#include "node/engine/call.h"
#include "node/engine/node.h"
#include "node/types/object.h"

namespace holdfast::node {

// The result of a look-up of a certain type (a class with a member kType). `wrong`: WRONGTYPE has been answered.
template <class Type>
class Found {
 public:
  Found(Call& call, const Entry* entry) {
    if (entry == nullptr) return;
    wrong = entry->type() != Type::kType;
    if (wrong) {
      call.reply.error(kWrongType);
    } else {
      object = opened_.open(*entry);
    }
  }

  const Type* object = nullptr;  // null: no such key. Valid while this lives, and until the key changes
  bool wrong = false;

 private:
  Opened<Type> opened_;
};

template <class Type>
Found<Type> typed(Call& call, const Entry* entry) {
  return {call, entry};
}

// Looks up an object for a command that only reads; counts a hit or miss.
template <class Type>
Found<Type> read_object(Call& call, std::string_view key) {
  return typed<Type>(call, call.keys.read(call.db(), key));
}

// Looks up an object for a command that may change it afterwards.
template <class Type>
Found<Type> find_object(Call& call, std::string_view key) {
  return typed<Type>(call, call.keys.find(call.db(), key));
}

struct PopSource {
  std::optional<std::string_view> key;
  bool wrong = false;  // WRONGTYPE has been answered
};

// Finds the first key of this type for a pop, unless a key before it has another type. A woken client gets elements only
// of the key that woke it, because other clients may wait for the rest.
PopSource find_pop_source(Call& call, std::span<const std::string_view> keys, ValueType type);

enum class IfAbsent : uint8_t { leave, create };

// The result of an edit.
struct Edited {
  bool wrong = false;  // WRONGTYPE has been answered
  size_t changes = 0;
  bool gone = false;  // the object was left empty and the key has gone
  explicit operator bool() const { return !wrong; }
};

// Creates a key with the object that `change` makes of an empty one, unless that stays empty.
template <class Type, class Change>
[[gnu::noinline]] Edited create_object(Call& call, std::string_view key, Change& change) {
  const auto add = [&](Type& made, auto&& value_of) -> Edited {
    const size_t changes = change(made);
    if (changes == 0 || made.gone()) return {.changes = 0};
    call.keys.add_object(call.db(), key, value_of(), changes);
    return {.changes = changes};
  };
  if constexpr (Packable<Type>) {
    PackRoom room, repacked;
    Type made(LentBytes(Type::kEmpty, room));
    return add(made, [&] {
      const auto packed = made.pack(repacked);
      return packed ? Value::borrowed(*packed) : Value::taking(made);
    });
  } else {
    auto made = std::make_unique<Type>();
    return add(*made, [&] { return Value::object(std::move(made)); });
  }
}

// Does what edit_object() does, for a key that has been looked up.
template <class Type, class Change>
Edited edit_object_at(Call& call, std::string_view key, const Dict::Place& place, IfAbsent absent, Change&& change) {
  if (place.entry == nullptr) return absent == IfAbsent::leave ? Edited{} : create_object<Type>(call, key, change);
  if (place.entry->type() != Type::kType) {
    call.reply.error(kWrongType);
    return {.wrong = true};
  }
  const auto done = call.keys.change_object<Type>(call.db(), place, change);
  return {.changes = done.changes, .gone = done.gone};
}

// Changes the object at `key`: `change(Type&)` returns how many changes it made; after 0 nothing is propagated. Creates
// a missing object first if `absent` says so, and removes the key if the object is left empty. Does not call `change`
// without an object.
template <class Type, class Change>
Edited edit_object(Call& call, std::string_view key, IfAbsent absent, Change&& change) {
  return edit_object_at<Type>(call, key, call.keys.find_place(call.db(), key), absent, change);
}

// Removes a key for a command that takes all of its `elements`. Costs the same however many there are.
inline Edited take_all(Call& call, std::string_view key, size_t elements) {
  call.keys.erase(call.db(), key, free_mode(call.node.config().lazyfree_server_del));
  call.keys.add_dirty(static_cast<int64_t>(elements) - 1);
  return {.changes = elements, .gone = true};
}

// Returns how large the nodes of a list may grow.
ListObject::Limits list_limits(const Call& call);

// Publishes the keyspace events of an edit: the type's own, and "del" if the key has gone with it.
inline void notify_edit(Call& call, const Edited& edited, uint32_t event_class, std::string_view event,
                        std::string_view key) {
  if (edited.changes == 0) return;
  call.notify(event_class, event, key);
  if (edited.gone) call.notify(kNotifyGeneric, "del", key);
}

}  // namespace holdfast::node
