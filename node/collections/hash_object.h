// A hash: fields with values. Each field may have an expiry of its own.
//
// A small hash is one listpack: field, value, field, value ... ("listpack"), or in its key's block the values alone if
// many hashes have its names (shaped_fields.h). A small hash with a long element or an expiry is a flat table, and a
// large one is a table of entries; both are called "hashtable". As in Redis, a hash never returns to a smaller form.
// The limits are passed with each change, so that the options can change at any time.
//
// A field's expiry is in unix milliseconds; the hash reads no clock. Readers pass `hidden_before`: fields that expired
// before it are neither found nor visited (kHideNothing: all are). They stay, and size() counts them, until they are
// removed. An index in the order of expiry finds due fields without a walk.
// Executor thread only. Views are valid until the next change (or until the scratch goes).
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <variant>

#include "common/base/random.h"
#include "common/memory/allocation.h"
#include "node/collections/limits.h"
#include "node/collections/shaped_fields.h"
#include "node/keyspace/dict.h"
#include "node/keyspace/expiry_queue.h"
#include "node/types/flat_table.h"
#include "node/types/listpack.h"
#include "node/types/listpack_search.h"
#include "node/types/object.h"

namespace holdfast::node {

class HashObject final : public Object {
 public:
  static constexpr ValueType kType = ValueType::hash;
  static constexpr int64_t kNoExpiry = Entry::kNoExpiry;
  static constexpr int64_t kHideNothing = INT64_MIN;
  using Scratch = Listpack::Scratch;

  static constexpr Packed kEmpty{ValueForm::hash, Listpack::kEmptyBytes};

  HashObject() = default;
  explicit HashObject(const LentBytes& lent)
      : form_(lent.form == ValueForm::shaped_hash ? Form(std::in_place_type<ShapedFields>, lent)
              : lent.form == ValueForm::hash      ? Form(std::in_place_type<Listpack>, lent)
                                                  : Form(std::in_place_type<FlatTable>, lent)),
        may_have_shape_(lent.form != ValueForm::hash || lent.size == Listpack::kEmptyBytes.size()) {}
  HashObject(const HashObject& other);
  HashObject(HashObject&& other) noexcept = default;

  ValueType type() const override { return ValueType::hash; }
  std::string_view encoding() const override { return is_listpack() ? "listpack" : "hashtable"; }
  size_t size() const override {
    if (const ShapedFields* fields = shaped()) return fields->size();
    if (const Listpack* pack = packed()) return pack->count() / 2;
    return flat() != nullptr ? flat()->size() : large()->dict.size();
  }
  size_t memory_bytes() const override {
    const Table* table = large();
    return allocation_size(sizeof(HashObject)) + (table != nullptr ? table->memory_bytes() : small_bytes());
  }
  size_t effort() const override { return large() != nullptr ? large()->dict.size() : 1; }
  std::unique_ptr<Object> clone() const override { return std::make_unique<HashObject>(*this); }
  std::optional<Packed> pack(PackRoom& room) const override;
  void own_bytes();
  bool clear_some() override { return large() != nullptr && large()->dict.clear_some(); }
  void restore(const Entry& part, int64_t number, bool existed) override;
  Object* relocate(Compaction& work) override;
  bool compact(CompactionCursor& cursor, Compaction& work) override;
  int64_t next_expiry_ms() const override {
    if (is_listpack()) return kNoExpiry;
    if (const FlatTable* fields = flat()) return fields->first_word_or(kNoExpiry);
    return large()->expiring.empty() ? kNoExpiry : large()->expiring.front().expires_ms;
  }
  std::vector<std::string> remove_expired_elements(int64_t before_ms, size_t most) override;

  bool prefetch(unsigned step) const override {  // of the small forms
    if (step == 0 && packed() != nullptr) packed()->prefetch(Listpack::kPrefetchedBytes);
    if (step == 0 && flat() != nullptr) flat()->prefetch();
    return false;
  }

  // --- Reading ---
  struct Field {
    std::string_view value;
    int64_t expires_ms = kNoExpiry;
  };
  std::optional<Field> find(std::string_view field, Scratch& scratch, int64_t hidden_before = kHideNothing) const;
  std::optional<std::string_view> get(std::string_view field, Scratch& scratch,
                                      int64_t hidden_before = kHideNothing) const;
  // Calls visit(get(field)) for each of `fields`, without searching a listpack again for each of many.
  template <class Visit>
  void get_each(std::span<const std::string_view> fields, int64_t hidden_before, Visit&& visit) const;
  bool contains(std::string_view field, int64_t hidden_before = kHideNothing) const;
  // Returns the number of fields that are not hidden.
  size_t visible(int64_t hidden_before) const;
  // Calls visit(field, value, expires_ms) for each field. `visit` must not change the hash.
  template <class Visit>
  void for_each(Visit&& visit, int64_t hidden_before = kHideNothing) const;
  // Returns a random field that is not hidden, each with about the same probability. There must be one.
  std::pair<std::string_view, std::string_view> random(RandomSource& random, Scratch& field, Scratch& value,
                                                       int64_t hidden_before = kHideNothing) const;
  // Visits some fields and returns the next cursor, 0 at the end. The small forms visit all at once. Guarantees the
  // same as Dict::scan.
  using VisitPair = std::function<void(std::string_view field, std::string_view value)>;
  uint64_t scan(uint64_t cursor, const VisitPair& visit, int64_t hidden_before = kHideNothing) const;

  // --- Changing ---
  // Sets a field's value and expiry. Returns whether the field is new.
  bool set(std::string_view field, std::string_view value, const EncodingLimits& limits,
           int64_t expires_ms = kNoExpiry);
  bool erase(std::string_view field);
  // Sets the expiry of a present field. kNoExpiry removes it.
  void set_expiry(std::string_view field, int64_t expires_ms);

  // --- Saving and loading ---
  bool is_listpack() const { return packed() != nullptr || shaped() != nullptr; }
  // Returns the bytes of a hash that is_listpack(). They lie in the hash or in `room`.
  std::string_view listpack(PackRoom& room) const {
    return shaped() != nullptr ? shaped()->to_listpack(room) : packed()->bytes();
  }
  // Takes over a valid listpack. The hash must be empty. Returns false and changes nothing if the listpack is not a
  // hash: if it is empty, has a field without a value, or a field twice.
  bool load_packed(Listpack pack, const EncodingLimits& limits);
  // Return null in the other forms. In a flat table, the hidden fields come first.
  const FlatTable* flat() const { return std::get_if<FlatTable>(&form_); }
  const Dict* table() const override { return large() != nullptr ? &large()->dict : nullptr; }

 private:
  struct Table {
    Table();
    size_t memory_bytes() const {
      return allocation_size(sizeof(Table)) + dict.memory_bytes() + expiring.memory_bytes();
    }
    // Returns whether the field is new.
    bool set(std::string_view field, std::string_view value, int64_t expires_ms);
    // Records that the expiry of the field with this hash has changed.
    void note_expiry(uint64_t hash, int64_t from_ms, int64_t to_ms) {
      if (from_ms == to_ms) return;
      expiring.move(hash, from_ms, to_ms);
      hidden_count += static_cast<size_t>(hidden(to_ms, counted_before));
      hidden_count -= static_cast<size_t>(hidden(from_ms, counted_before));
    }

    Dict dict;
    ExpiryQueue expiring;  // exactly the entries that have an expiry
    // How many of them expire before the latest time that visible() was asked for: it goes on from there.
    size_t hidden_count = 0;
    int64_t counted_before = kHideNothing;
  };
  // In a flat table, the ordered fields are those with an expiry, and the mark says that it has had a long element.
  using Form = std::variant<Listpack, ShapedFields, FlatTable, std::unique_ptr<Table>>;

  const Listpack* packed() const { return std::get_if<Listpack>(&form_); }
  const ShapedFields* shaped() const { return std::get_if<ShapedFields>(&form_); }
  Table* large() const {
    const auto* table = std::get_if<std::unique_ptr<Table>>(&form_);
    return table != nullptr ? table->get() : nullptr;
  }
  static bool hidden(int64_t expires_ms, int64_t before) { return expires_ms != kNoExpiry && expires_ms < before; }
  static int64_t expiry_of(const Entry& entry) {
    return entry.has_expiry() ? to_unix_ms(*entry.expires_at()) : kNoExpiry;
  }
  static int64_t expiry_of(const FlatTable& fields, size_t index) {
    return index < fields.ordered() ? fields.word(index) : kNoExpiry;
  }
  static size_t count_hidden(const FlatTable& fields, int64_t hidden_before);
  static std::string_view value_of(const Entry& entry) { return entry.text(); }
  size_t small_bytes() const {
    return packed() != nullptr ? packed()->memory_bytes() : flat() != nullptr ? flat()->memory_bytes() : 0;
  }
  // Sets a field of a hash that is_listpack(). Returns whether it is new.
  bool set_packed(std::string_view field, std::string_view value);
  void unshape();
  // Changes a hash that is_listpack() to a flat table, if that can hold it, or else to a table.
  void leave_listpack(bool has_long);
  void note_long_element();
  std::unique_ptr<Table> to_table() const;

  [[no_unique_address]] Form form_;  // leaves room for the next member in its last bytes
  // False if the hash was stored with its names. These begin no shape then, or it is one of the first few hashes.
  bool may_have_shape_ = true;
};
static_assert(sizeof(HashObject) == 32);

template <class Visit>
void HashObject::get_each(std::span<const std::string_view> fields, int64_t hidden_before, Visit&& visit) const {
  constexpr size_t kMany = 32;  // enough to pay for a copy of a shaped hash, which is a listpack
  std::optional<HashObject> copy;
  const bool many = shaped() != nullptr && fields.size() >= kMany && size() >= kMany;
  const Listpack* pack = many ? copy.emplace(*this).packed() : packed();
  Scratch scratch;
  if (pack == nullptr) {
    for (const std::string_view field : fields) visit(get(field, scratch, hidden_before));
    return;
  }
  ListpackSearch search(fields.size());
  for (const std::string_view field : fields) {
    const auto at = search.find(*pack, field, 2);
    visit(at == Listpack::kEnd ? std::nullopt : std::optional(pack->get(pack->next(at)).view(scratch)));
  }
}

template <class Visit>
void HashObject::for_each(Visit&& visit, int64_t hidden_before) const {
  if (const Table* table = large()) {
    table->dict.for_each([&](const Entry& entry) {
      const int64_t expires_ms = expiry_of(entry);
      if (!hidden(expires_ms, hidden_before)) visit(entry.key(), value_of(entry), expires_ms);
    });
    return;
  }
  if (const FlatTable* fields = flat()) {
    fields->for_each(count_hidden(*fields, hidden_before),
                     [&](std::string_view field, std::string_view value, size_t index) {
                       visit(field, value, expiry_of(*fields, index));
                     });
    return;
  }
  Scratch field, value;
  if (const ShapedFields* fields = shaped()) {
    return fields->for_each(
        [&](std::string_view name, auto at) { visit(name, fields->get(at).view(value), kNoExpiry); });
  }
  const Listpack& pack = *packed();
  for (auto at = pack.first(); at != Listpack::kEnd;) {
    const auto value_at = pack.next(at);
    visit(pack.get(at).view(field), pack.get(value_at).view(value), kNoExpiry);
    at = pack.next(value_at);
  }
}

}  // namespace holdfast::node
