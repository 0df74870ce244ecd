// A set of strings without order.
//
// A small set of integers is one sorted array ("intset"), another small set one listpack ("listpack"). A small set with
// a long member is a flat table, and all others are a table of entries without values. Both are called "hashtable", and
// a set never returns from them. The limits are passed with each change, so that the options can change at any time.
// Members are passed as text; the text of an integer needs a scratch buffer. Executor thread only. Views are valid
// until the next change (or until the scratch buffer is destroyed).
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>
#include <variant>

#include "common/base/random.h"
#include "node/collections/limits.h"
#include "node/keyspace/dict.h"
#include "node/types/flat_table.h"
#include "node/types/intset.h"
#include "node/types/listpack.h"
#include "node/types/listpack_search.h"
#include "node/types/object.h"

namespace holdfast::node {

class SetObject final : public Object {
 public:
  static constexpr ValueType kType = ValueType::set;
  using Scratch = Listpack::Scratch;  // room for an integer's text
  static std::string_view text_of(int64_t number, Scratch& scratch);

  static constexpr Packed kEmpty{ValueForm::intset, Intset::kEmptyBytes};

  SetObject() = default;
  explicit SetObject(const LentBytes& lent)
      : form_(lent.form == ValueForm::set      ? Form(std::in_place_type<Listpack>, lent)
              : lent.form == ValueForm::intset ? Form(std::in_place_type<Intset>, lent)
                                               : Form(std::in_place_type<FlatTable>, lent)) {}
  SetObject(const SetObject& other);
  SetObject(SetObject&& other) noexcept = default;

  ValueType type() const override { return ValueType::set; }
  std::string_view encoding() const override {
    return intset() != nullptr ? "intset" : packed() != nullptr ? "listpack" : "hashtable";
  }
  size_t size() const override {
    if (const Dict* members = table()) return members->size();
    return intset() != nullptr ? intset()->size() : packed() != nullptr ? packed()->count() : flat()->size();
  }
  size_t memory_bytes() const override;
  size_t effort() const override { return table() != nullptr ? table()->size() : 1; }
  std::unique_ptr<Object> clone() const override { return std::make_unique<SetObject>(*this); }
  std::optional<Packed> pack(PackRoom& room) const override;
  void own_bytes();
  bool clear_some() override { return table() != nullptr && large().clear_some(); }
  void restore(const Entry& part, int64_t number, bool existed) override;
  Object* relocate(Compaction& work) override;
  bool compact(CompactionCursor& cursor, Compaction& work) override;

  bool prefetch(unsigned step) const override {
    if (step == 0 && packed() != nullptr) packed()->prefetch(Listpack::kPrefetchedBytes);
    if (step == 0 && flat() != nullptr) flat()->prefetch();
    return false;
  }

  // A command that names many members passes the same `search` to all its calls of contains() and add().
  bool contains(std::string_view member, ListpackSearch* search = nullptr) const;
  // Calls visit(member) for each member. `visit` must not change the set.
  template <class Visit>
  void for_each(Visit&& visit) const;
  // The same, but stops and returns false when `visit` returns false.
  template <class Visit>
  bool for_each_while(Visit&& visit) const;
  // Returns a random member, each with about the same probability. The set must not be empty.
  std::string_view random(RandomSource& random, Scratch& scratch) const;
  // Visits some members and returns the next cursor, 0 at the end. The small forms visit all at once. Guarantees the same as
  // Dict::scan.
  uint64_t scan(uint64_t cursor, const std::function<void(std::string_view)>& visit) const;

  // Return whether the set has changed.
  bool add(std::string_view member, const EncodingLimits& limits, ListpackSearch* search = nullptr);
  bool remove(std::string_view member);
  // Adds all members to a new set and takes its form, which may be an intset again.
  void rebuild(const EncodingLimits& limits);

  // --- Saving and loading ---
  const Intset* intset() const { return std::get_if<Intset>(&form_); }      // null in the other forms
  const Listpack* packed() const { return std::get_if<Listpack>(&form_); }  // null in the other forms
  const FlatTable* flat() const { return std::get_if<FlatTable>(&form_); }  // null in the other forms
  // Takes over a valid intset. The set must be empty.
  void load_intset(Intset set, const EncodingLimits& limits);
  const Dict* table() const override {  // null in the small forms
    const auto* table = std::get_if<std::unique_ptr<Dict>>(&form_);
    return table != nullptr ? table->get() : nullptr;
  }

 private:
  using Form = std::variant<Intset, Listpack, FlatTable, std::unique_ptr<Dict>>;

  Dict& large() { return *std::get<std::unique_ptr<Dict>>(form_); }
  static size_t most_integers(const EncodingLimits& limits);
  // Return whether a listpack may hold so many members, and one of this length.
  static bool fits(size_t members, const EncodingLimits& limits);
  static bool fits(std::string_view member, const EncodingLimits& limits);
  void leave_intset(const EncodingLimits& limits, size_t members, std::string_view added);
  // Changes to a flat table, if that may hold `members`, or else to a table.
  void make_flat(const EncodingLimits& limits, size_t members);
  void make_table();

  Form form_;
};

template <class Visit>
bool SetObject::for_each_while(Visit&& visit) const {
  if (const Intset* integers = intset()) {
    Scratch scratch;
    const size_t count = integers->size();
    for (size_t i = 0; i < count; ++i) {
      if (!visit(text_of((*integers)[i], scratch))) return false;
    }
    return true;
  }
  if (const Listpack* pack = packed()) {
    Scratch scratch;
    for (auto at = pack->first(); at != Listpack::kEnd; at = pack->next(at)) {
      if (!visit(pack->get(at).view(scratch))) return false;
    }
    return true;
  }
  if (const FlatTable* members = flat()) return members->for_each_name_while(visit);
  return table()->for_each_while([&](const Entry& entry) { return visit(entry.key()); });
}

template <class Visit>
void SetObject::for_each(Visit&& visit) const {
  for_each_while([&](std::string_view member) {
    visit(member);
    return true;
  });
}

}  // namespace holdfast::node
