// A hash: fields with values. Each field may have an expiry of its own.
//
// A small hash is one listpack: field, value, field, value ... ("listpack"), or in its key's block the values alone if many
// hashes have its names (shaped_fields.h). A large one, or one with a field that has
// an expiry, is a table of entries ("hashtable"), and stays one. The limits are passed with each change, so that the
// options can change at any time.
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
#include <set>
#include <string_view>
#include <utility>

#include "common/base/random.h"
#include "common/memory/allocation.h"
#include "node/collections/limits.h"
#include "node/collections/shaped_fields.h"
#include "node/keyspace/dict.h"
#include "node/types/listpack.h"
#include "node/types/movable_allocator.h"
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
      : pack_(lent.form == ValueForm::hash ? Listpack(lent) : Listpack(nullptr)),
        shaped_(lent.form == ValueForm::hash ? ShapedFields() : ShapedFields(lent)),
        may_have_shape_(lent.form == ValueForm::shaped_hash || pack_.empty()) {}
  HashObject(const HashObject& other);
  HashObject(HashObject&& other) noexcept = default;

  ValueType type() const override { return ValueType::hash; }
  std::string_view encoding() const override { return table_ ? "hashtable" : "listpack"; }
  size_t size() const override { return table_ ? table_->dict.size() : shaped_ ? shaped_.size() : pack_.count() / 2; }
  size_t memory_bytes() const override {
    return allocation_size(sizeof(HashObject)) + (table_ ? large_bytes() : pack_.memory_bytes());
  }
  size_t effort() const override { return table_ ? table_->dict.size() : 1; }
  std::unique_ptr<Object> clone() const override { return std::make_unique<HashObject>(*this); }
  std::optional<Packed> pack(PackRoom& room) const override;
  void own_bytes();
  bool clear_some() override { return table_ != nullptr && table_->dict.clear_some(); }
  Object* relocate(Compaction& work) override;
  bool compact(CompactionCursor& cursor, Compaction& work) override;
  int64_t next_expiry_ms() const override {
    return table_ && !table_->expiring.empty() ? table_->expiring.begin()->first : kNoExpiry;
  }
  std::vector<std::string> remove_expired_elements(int64_t before_ms, size_t most) override;

  bool prefetch(unsigned step) const override {  // of the packed form
    if (step == 0) pack_.prefetch(Listpack::kPrefetchedBytes);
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
  bool contains(std::string_view field, int64_t hidden_before = kHideNothing) const;
  // Returns the number of fields that are not hidden.
  size_t visible(int64_t hidden_before) const;
  // Calls visit(field, value, expires_ms) for each field. `visit` must not change the hash.
  template <class Visit>
  void for_each(Visit&& visit, int64_t hidden_before = kHideNothing) const;
  // Returns a random field that is not hidden, each with about the same probability. There must be one.
  std::pair<std::string_view, std::string_view> random(RandomSource& random, Scratch& field, Scratch& value,
                                                       int64_t hidden_before = kHideNothing) const;
  // Visits some fields and returns the next cursor, 0 at the end. The packed form visits all at once. Guarantees the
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
  // Converts to the large form if a field or value of this size requires it.
  void convert_for(std::string_view text, const EncodingLimits& limits);

  // --- Saving and loading ---
  // Returns the listpack of a hash without a table. It lies in the hash or in `room`.
  std::string_view listpack(PackRoom& room) const { return shaped_ ? shaped_.to_listpack(room) : pack_.bytes(); }
  // Takes over a valid listpack. The hash must be empty. Returns false and changes nothing if the listpack is not a
  // hash: if it is empty, has a field without a value, or a field twice.
  bool load_packed(Listpack pack, const EncodingLimits& limits);
  // Returns null in the packed form (DEBUG HTSTATS-KEY).
  const Dict* table() const override { return table_ ? &table_->dict : nullptr; }

 private:
  using Expiry = std::pair<int64_t, Entry*>;
  using Expiring = std::set<Expiry, std::less<Expiry>, MovableAllocator<Expiry>>;
  struct Table {
    Table();
    Dict dict;
    Expiring expiring;  // exactly the entries that have an expiry
    // How many of them expire before the latest time that visible() was asked for: it goes on from there.
    size_t hidden = 0;
    int64_t counted_before = kHideNothing;
  };
  class EntryMoves;
  void compact_index(CompactionCursor& cursor, Compaction& work);
  static bool hidden(int64_t expires_ms, int64_t before) { return expires_ms != kNoExpiry && expires_ms < before; }
  static int64_t expiry_of(const Entry& entry) {
    return entry.has_expiry() ? to_unix_ms(*entry.expires_at()) : kNoExpiry;
  }
  static std::string_view value_of(const Entry& entry) { return entry.text(); }
  Listpack::Position find_packed(std::string_view field) const {
    return pack_.empty() ? Listpack::kEnd : pack_.find(pack_.first(), field, 2);
  }
  // Sets a field of a hash without a table. Returns whether it is new.
  bool set_packed(std::string_view field, std::string_view value);
  void unshape();
  void convert();
  size_t large_bytes() const;  // memory of the table
  void index(Entry& entry) {
    if (!entry.has_expiry()) return;
    table_->expiring.emplace(expiry_of(entry), &entry);
    if (expiry_of(entry) < table_->counted_before) ++table_->hidden;
  }
  void unindex(Entry& entry) {
    if (!entry.has_expiry()) return;
    table_->expiring.erase({expiry_of(entry), &entry});
    if (expiry_of(entry) < table_->counted_before) --table_->hidden;
  }

  // One of the three is in use.
  Listpack pack_;
  std::unique_ptr<Table> table_;
  [[no_unique_address]] ShapedFields shaped_;  // leaves room for the next member in its last bytes
  // False if the hash was stored with its names. These begin no shape then, or it is one of the first few hashes.
  bool may_have_shape_ = true;
};
static_assert(sizeof(HashObject) == 48);

template <class Visit>
void HashObject::for_each(Visit&& visit, int64_t hidden_before) const {
  if (table_) {
    table_->dict.for_each([&](const Entry& entry) {
      const int64_t expires_ms = expiry_of(entry);
      if (!hidden(expires_ms, hidden_before)) visit(entry.key(), value_of(entry), expires_ms);
    });
    return;
  }
  Scratch field, value;
  if (shaped_) {
    return shaped_.for_each(
        [&](std::string_view name, auto at) { visit(name, shaped_.get(at).view(value), kNoExpiry); });
  }
  for (auto at = pack_.first(); at != Listpack::kEnd;) {
    const auto value_at = pack_.next(at);
    visit(pack_.get(at).view(field), pack_.get(value_at).view(value), kNoExpiry);
    at = pack_.next(value_at);
  }
}

}  // namespace holdfast::node
