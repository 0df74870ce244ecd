// One key with its value and expiry, in one block of memory.
//
//   offset 0   header: age (2 bits), has-expiry (1), access (29, see access.h), key length (15), value length (12),
//              payload kind (5)
//          8   [8] expiry, milliseconds since 1970 UTC            if it has one
//              [8] the integer, the MutableText, or a pointer     for those payloads
//              [8] the key's length                               if it does not fit into the header
//              the key's bytes, then the value's bytes if they are embedded
//
// Strings of up to kMaxEmbedded bytes are embedded, unless two blocks take less memory than one: a value of 1 KB fills a
// size class, and with its key would need the next. Longer strings, and those changed in place, are a MutableText. Small
// values with elements and compressed strings are embedded too (node/types/packed.h); other values with elements are an
// Object. The address is stable until the entry is changed (which may need a larger block) or removed. Memory is counted
// in the allocator's size classes, so the count equals the actual use. Executor thread only; only the keyspace changes an
// entry.
#pragma once

#include <algorithm>
#include <bit>
#include <cstdint>
#include <cstring>
#include <memory>
#include <new>
#include <optional>
#include <string_view>

#include "common/memory/allocation.h"
#include "common/time/clock.h"
#include "node/keyspace/access.h"
#include "node/types/flat_table.h"
#include "node/types/value.h"

namespace holdfast::node {

class Entry {
 public:
  static constexpr int64_t kNoExpiry = INT64_MIN;
  static constexpr size_t kMaxEmbedded = 4000;

  Entry(const Entry&) = delete;
  Entry& operator=(const Entry&) = delete;

  std::string_view key() const { return {body() + key_offset(), key_length()}; }
  // Returns whether key() == key, without calling memcmp for the usual lengths.
  bool has_key(std::string_view key) const {
    const size_t length = key_length();
    if (length != key.size()) return false;
    const char* const own = body() + key_offset();
    if (length < 8 || length > 32) return length == 0 || std::memcmp(own, key.data(), length) == 0;
    uint64_t differs = word_at(own + length - 8) ^ word_at(key.data() + length - 8);  // similar names differ at the end
    for (size_t i = 0; i + 8 < length; i += 8) differs |= word_at(own + i) ^ word_at(key.data() + i);
    return differs == 0;
  }
  // Returns a value that borrows from the entry: valid until the entry changes.
  Value value() const;
  ValueType type() const {
    if (payload() == Payload::object) return object()->type();
    return is_packed() ? type_of(form()) : ValueType::string;
  }
  bool is_string() const { return payload() != Payload::object && !is_packed(); }
  // A value with elements is packed or an object. collections/opened.h reads both.
  bool is_packed() const { return payload() >= embedding(ValueForm::list); }
  Packed packed() const { return {form(), embedded()}; }
  const Object* object() const { return std::bit_cast<const Object*>(load(word_offset())); }
  // Returns whether the value is in a form that can have any of the RequiredFeatures.
  bool may_require_features() const {
    return payload() == Payload::object || payload() >= embedding(ValueForm::flat_hash);
  }
  // Returns Object::next_expiry_ms() for a value in any form.
  int64_t next_element_expiry_ms() const {
    if (payload() == Payload::object) return object()->next_expiry_ms();
    if (payload() != embedding(ValueForm::flat_hash)) return Object::kNoElementExpiry;
    return FlatTable(LentBytes(packed())).first_word_or(Object::kNoElementExpiry);
  }
  // Returns the bytes of a string, like value().bytes(scratch) but faster. They lie in the entry or in `scratch`.
  std::string_view bytes(Value::Scratch& scratch) const { return is_short_text() ? embedded() : other_bytes(scratch); }
  // Returns whether the value is a string that lies in the entry as it is: the usual case, in which text() is cheapest.
  bool is_short_text() const {
    return payload() == embedding(ValueForm::plain) || payload() == embedding(ValueForm::raw);
  }
  // Returns the bytes of a string that is neither an integer nor compressed, as no element of a value is.
  std::string_view text() const {
    if (embeds()) return embedded();
    return payload() == Payload::external ? external() : std::string_view(beside(), value_length_);
  }
  // Returns the bytes of a string that is stored as it was written, or else none: of a short one that is changed in place,
  // an integer, a compressed string, or a value with elements.
  std::string_view whole_text() const {
    return payload() >= Payload::external && payload() <= embedding(ValueForm::plain) ? text() : std::string_view();
  }
  // Returns the MutableText of a string that is stored in one, or else null.
  const MutableText* external_text() const { return payload() == Payload::external ? &external() : nullptr; }
  bool is_compressed() const { return payload() == embedding(ValueForm::compressed); }
  // Returns what compression has saved of memory_bytes().
  size_t saved_bytes() const;
  // A number from 0 to 3 that the compression of values keeps. Each write of a string makes it 0.
  unsigned age() const { return age_; }
  // Returns an expiry as it is stored. The lowest numbers have other meanings, so it is at least kNoExpiry + 2.
  static int64_t expiry_ms(WallTime at) { return std::max(to_unix_ms(at), kNoExpiry + 2); }
  bool has_expiry() const { return has_expiry_ != 0; }
  std::optional<WallTime> expires_at() const {
    if (!has_expiry()) return std::nullopt;
    return from_unix_ms(expires_ms());
  }
  Access access() const { return Access(access_); }
  int64_t idle_ms(int64_t now_ms) const { return access().idle_ms(now_ms); }
  // Returns the bytes of key, value and header, without the slot in the table.
  size_t memory_bytes() const { return block_bytes() + external_bytes(); }

 private:
  friend class Dict;
  friend class EntryBatch;
  friend class Keyspace;
  friend struct EntryDeleter;
  friend class Segment;
  friend class UndoLog;

  // The first four have a word. `embedded` and the numbers behind it are the forms of ValueForm.
  enum class Payload : uint8_t { object, integer, external, beside, embedded };
  static constexpr Payload embedding(ValueForm form) {
    return static_cast<Payload>(static_cast<unsigned>(Payload::embedded) + static_cast<unsigned>(form));
  }
  static_assert(static_cast<unsigned>(Payload::embedded) + static_cast<unsigned>(ValueForm::json) < 32);
  static constexpr uint32_t kLongKey = 0x7fff;
  static constexpr size_t kLengthBits = 0xfff;  // of a value's length in the header
  static_assert(kMaxEmbedded <= kLengthBits);

  // Packs an object that is small enough.
  static std::unique_ptr<Entry, struct EntryDeleter> create(std::string_view key, Value&& value, int64_t expires_ms);
  // Makes an entry with an external string, whatever its length.
  static std::unique_ptr<Entry, struct EntryDeleter> create_external(std::string_view key, MutableText text,
                                                                     int64_t expires_ms);
  // Overwrites value and expiry if the result needs a block of the same size. Otherwise returns false and changes
  // nothing, `value` included. `value` must not borrow from this entry.
  bool assign_in_place(Value& value, int64_t expires_ms);
  // The common case of assign_in_place(): the new value has the same kind and length, and has_expiry() does not change.
  bool overwrite(const Value& value, int64_t expires_ms) {
    if ((expires_ms != kNoExpiry) != has_expiry() || value.is_object()) return false;
    if (value.is_integer()) {
      if (payload() != Payload::integer) return false;
      store(word_offset(), value.integer_value());
    } else {
      const std::string_view text = value.text();
      if (text.size() != value_length_) return false;
      const bool here = payload() == embedding(value.form());
      if (!here && (payload() != Payload::beside || value.form() != ValueForm::plain)) return false;
      std::memcpy(here ? body() + key_offset() + key_length() : beside(), text.data(), text.size());
      age_ = 0;
    }
    if (has_expiry()) store(0, expires_ms);
    return true;
  }
  // Like assign_in_place(), for the expiry alone.
  bool set_expiry_in_place(int64_t expires_ms);
  // Moves the value out. The entry can then only be destroyed.
  Value take_value();
  // The payload must be external.
  MutableText& external() const {
    return *std::launder(reinterpret_cast<MutableText*>(const_cast<char*>(body()) + word_offset()));
  }

  Entry() = default;
  ~Entry() = default;

  Payload payload() const { return static_cast<Payload>(payload_); }
  static bool is_word(Payload kind) { return kind < Payload::embedded; }
  bool has_word() const { return is_word(payload()); }
  bool embeds() const { return !has_word(); }
  bool may_be_large() const { return payload() == Payload::object || payload() == Payload::external; }
  ValueForm form() const { return static_cast<ValueForm>(payload_ - static_cast<unsigned>(Payload::embedded)); }
  std::string_view embedded() const { return {body() + key_offset() + key_length(), value_length_}; }
  char* beside() const { return std::bit_cast<char*>(load(word_offset())); }
  std::string_view other_bytes(Value::Scratch& scratch) const;
  void set_payload_bits(Payload kind) { payload_ = static_cast<uint8_t>(kind) & 31U; }
  void drop_payload();
  Object& mutable_object() const { return *std::bit_cast<Object*>(load(word_offset())); }
  char* body() { return reinterpret_cast<char*>(this + 1); }
  const char* body() const { return reinterpret_cast<const char*>(this + 1); }
  static uint64_t word_at(const char* from) {
    uint64_t word;
    std::memcpy(&word, from, sizeof word);
    return word;
  }
  size_t key_offset() const {
    return 8 * (static_cast<size_t>(has_expiry_) + static_cast<size_t>(has_word()) +
                static_cast<size_t>(key_length_ == kLongKey));
  }
  size_t key_length() const {
    return key_length_ != kLongKey ? key_length_ : static_cast<size_t>(load(key_offset() - 8));
  }
  int64_t expires_ms() const { return has_expiry() ? load(0) : kNoExpiry; }
  size_t word_offset() const { return static_cast<size_t>(has_expiry_) * 8; }
  int64_t load(size_t offset) const {
    int64_t word;
    std::memcpy(&word, body() + offset, sizeof word);
    return word;
  }
  void store(size_t offset, int64_t word) { std::memcpy(body() + offset, &word, sizeof word); }
  size_t used_bytes() const { return sizeof(Entry) + key_offset() + key_length() + (embeds() ? value_length_ : 0); }
  size_t block_bytes() const { return allocation_size(used_bytes()); }
  size_t external_bytes() const;
  void set_access(Access access) { access_ = access.bits(); }
  void write_payload(Value& value, Payload kind);
  // Returns the bytes of an entry without its value.
  static size_t head_bytes(size_t key_length, int64_t expires_ms) {
    return sizeof(Entry) + 8 * (static_cast<size_t>(expires_ms != kNoExpiry) + (key_length >= kLongKey)) + key_length;
  }
  static Payload payload_for(const Value& value, size_t head);
  static Payload payload_for_plain(size_t length, size_t head);
  static std::unique_ptr<Entry, struct EntryDeleter> create_with_object(std::string_view key, Value& value,
                                                                        int64_t expires_ms);
  static std::unique_ptr<Entry, struct EntryDeleter> create(std::string_view key, Value& value, Payload kind,
                                                            int64_t expires_ms);

  uint32_t age_ : 2 = 0;
  uint32_t has_expiry_ : 1 = 0;
  uint32_t access_ : 29 = 0;
  uint32_t key_length_ : 15 = 0;
  uint32_t value_length_ : 12 = 0;
  uint32_t payload_ : 5 = 0;
};
static_assert(sizeof(Entry) == 8 && alignof(Entry) <= 8);

struct EntryDeleter {
  void operator()(Entry* entry) const;
};
using EntryPtr = std::unique_ptr<Entry, EntryDeleter>;

}  // namespace holdfast::node
