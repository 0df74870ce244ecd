#include "node/keyspace/entry.h"

#include <algorithm>
#include <bit>
#include <cstdlib>
#include <new>

#include "node/types/compressed_text.h"

namespace holdfast::node {

void EntryDeleter::operator()(Entry* entry) const {
  entry->drop_payload();
  std::free(entry);
}

void Entry::drop_payload() {
  if (embeds()) return;
  if (payload() == Payload::external) external().~MutableText();
  if (payload() == Payload::beside) std::free(beside());
  if (payload() == Payload::object) delete object();
}

Entry::Payload Entry::payload_for_plain(size_t length, size_t head) {
  // A second block costs an allocation for each write and a cache miss for each read. A short string never gains as much.
  constexpr size_t kMinGain = 64, kShort = 256;
  if (length <= kShort) return Payload::embedded;
  if (length > kMaxEmbedded) return Payload::external;
  const bool two = allocation_size(head + 8) + allocation_size(length) + kMinGain <= allocation_size(head + length);
  return two ? Payload::beside : Payload::embedded;
}

// The value must not be an object.
Entry::Payload Entry::payload_for(const Value& value, size_t head) {
  if (value.is_integer()) return Payload::integer;
  const size_t length = value.text().size();
  if (value.form() == ValueForm::plain) return payload_for_plain(length, head);
  return length > kMaxEmbedded ? Payload::external : embedding(value.form());
}

// Requires that key and flags are set and that the old payload has been destroyed.
void Entry::write_payload(Value& value, Payload kind) {
  value_length_ = 0;
  age_ = 0;
  switch (kind) {
    case Payload::integer:
      store(word_offset(), value.integer_value());
      break;
    case Payload::external:
      new (body() + word_offset()) MutableText(std::move(value).take_text());
      break;
    case Payload::object:
      store(word_offset(), std::bit_cast<int64_t>(std::move(value).take_object().release()));
      break;
    case Payload::beside: {
      const std::string_view text = value.text();
      void* block = std::malloc(allocation_size(text.size()));
      store(word_offset(), std::bit_cast<int64_t>(block));
      if (block == nullptr) throw std::bad_alloc();
      value_length_ = text.size() & kLengthBits;
      std::memcpy(block, text.data(), text.size());
      break;
    }
    default: {
      const std::string_view text = value.text();
      value_length_ = text.size() & kLengthBits;
      if (!text.empty()) std::memmove(body() + key_offset() + key_length(), text.data(), text.size());
      break;
    }
  }
}

EntryPtr Entry::create(std::string_view key, Value&& value, int64_t expires_ms) {
  if (value.is_object()) return create_with_object(key, value, expires_ms);
  return create(key, value, payload_for(value, head_bytes(key.size(), expires_ms)), expires_ms);
}

// Not inlined, so that other entries are made without room on the stack.
[[gnu::noinline]] EntryPtr Entry::create_with_object(std::string_view key, Value& value, int64_t expires_ms) {
  PackRoom room;
  const auto packed = value.object().pack(room);
  if (!packed) return create(key, value, Payload::object, expires_ms);
  Value bytes = Value::borrowed(*packed);
  return create(key, bytes, embedding(packed->form), expires_ms);
}

EntryPtr Entry::create_external(std::string_view key, MutableText text, int64_t expires_ms) {
  Value value = Value::changed_string(std::move(text));
  return create(key, value, Payload::external, expires_ms);
}

EntryPtr Entry::create(std::string_view key, Value& value, Payload kind, int64_t expires_ms) {
  const bool word = is_word(kind);
  const bool long_key = key.size() >= kLongKey;
  const size_t bytes = head_bytes(key.size(), expires_ms) + (word ? 8 : value.text().size());
  void* block = std::malloc(allocation_size(bytes));
  if (block == nullptr) throw std::bad_alloc();
  // The compiler may read the header in order to set its bit fields. Reading a fresh page before writing it costs a
  // second page fault, which also interrupts the other threads.
  *static_cast<volatile uint64_t*>(block) = 0;
  auto* entry = new (block) Entry();
  entry->set_payload_bits(kind);
  entry->has_expiry_ = expires_ms != kNoExpiry ? 1 : 0;
  entry->key_length_ = long_key ? kLongKey : key.size() & kLongKey;
  if (expires_ms != kNoExpiry) entry->store(0, expires_ms);
  if (long_key) entry->store(entry->key_offset() - 8, static_cast<int64_t>(key.size()));
  if (!key.empty()) std::memcpy(entry->body() + entry->key_offset(), key.data(), key.size());
  entry->write_payload(value, kind);
  return EntryPtr(entry);
}

bool Entry::assign_in_place(Value& value, int64_t expires_ms) {
  if (value.is_object()) return false;
  const size_t length = key_length();
  const Payload kind = payload_for(value, head_bytes(length, expires_ms));
  const bool word = is_word(kind);
  const bool expiry = expires_ms != kNoExpiry;
  // The allocator is slow for large blocks, so a string that has to be copied anyway reuses the old one's block.
  if (kind == Payload::external && payload() == kind && value.form() == ValueForm::plain && expiry == has_expiry() &&
      external().overwrite(value.text())) {
    age_ = 0;
    return set_expiry_in_place(expires_ms);
  }
  const bool long_key = key_length_ == kLongKey;
  const size_t words = static_cast<size_t>(expiry) + word + long_key;
  const size_t bytes = sizeof(Entry) + words * 8 + length + (word ? 0 : value.text().size());
  if (allocation_size(bytes) != block_bytes()) return false;
  drop_payload();
  std::memmove(body() + words * 8, body() + key_offset(), length);
  set_payload_bits(kind);
  has_expiry_ = expiry ? 1 : 0;
  if (expiry) store(0, expires_ms);
  if (long_key) store(key_offset() - 8, static_cast<int64_t>(length));
  write_payload(value, kind);
  return true;
}

bool Entry::set_expiry_in_place(int64_t expires_ms) {
  const bool expiry = expires_ms != kNoExpiry;
  if (expiry && has_expiry()) {
    store(0, expires_ms);
    return true;
  }
  if (expiry == has_expiry()) return true;
  const size_t used = used_bytes();
  if (allocation_size(expiry ? used + 8 : used - 8) != allocation_size(used)) return false;
  const size_t rest = used - sizeof(Entry) - (expiry ? 0 : 8);
  std::memmove(body() + (expiry ? 8 : 0), body() + (expiry ? 0 : 8), rest);
  has_expiry_ = expiry ? 1 : 0;
  if (expiry) store(0, expires_ms);
  return true;
}

Value Entry::value() const {
  switch (payload()) {
    case Payload::integer:
      return Value::integer(load(word_offset()));
    case Payload::external:
      return Value::borrowed_bytes(external(), true);
    case Payload::object:
      return Value::borrowed_object(*object());
    case Payload::beside:
      return Value::borrowed_bytes(text(), false);
    default:
      return Value::borrowed(packed());
  }
}

std::string_view Entry::other_bytes(Value::Scratch& scratch) const { return value().bytes(scratch); }

size_t Entry::saved_bytes() const {
  if (!is_compressed()) return 0;
  const size_t length = decompressed_size(embedded()), head = head_bytes(key_length(), expires_ms());
  const Payload kind = payload_for_plain(length, head);
  const size_t outside = kind == Payload::external ? MutableText::memory_bytes_for(length) : allocation_size(length);
  const size_t plain = is_word(kind) ? allocation_size(head + 8) + outside : allocation_size(head + length);
  return plain - std::min(plain, block_bytes());
}

Value Entry::take_value() {
  if (payload() == Payload::object) {
    std::unique_ptr<Object> taken(&mutable_object());
    store(word_offset(), 0);
    return Value::object(std::move(taken));
  }
  if (payload() != Payload::external) return value().clone();
  return Value::changed_string(std::move(external()));
}

size_t Entry::external_bytes() const {
  if (embeds()) return 0;
  if (payload() == Payload::beside) return allocation_size(value_length_);
  if (payload() == Payload::object) return object() == nullptr ? 0 : object()->memory_bytes();
  return payload() == Payload::external ? external().memory_bytes() : 0;
}

}  // namespace holdfast::node
