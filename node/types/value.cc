#include "node/types/value.h"

#include "common/base/text.h"
#include "node/types/compressed_text.h"
#include "node/types/flat_table.h"

namespace holdfast::node {

std::string_view type_name(ValueType type) {
  switch (type) {
    case ValueType::string:
      return "string";
    case ValueType::list:
      return "list";
    case ValueType::set:
      return "set";
    case ValueType::zset:
      return "zset";
    case ValueType::hash:
      return "hash";
    case ValueType::stream:
      return "stream";
    case ValueType::json:
      return "ReJSON-RL";
    case ValueType::bloom:
      return "MBbloom--";
  }
  return "none";
}

namespace {

constexpr size_t kLongestInteger = 20;   // "-9223372036854775808"
constexpr size_t kLongestEmbedded = 44;  // the longest string that Redis reports as "embstr"

}  // namespace

Value Value::string(std::string_view bytes) {
  if (bytes.size() <= kLongestInteger) {
    if (const auto number = parse_int64(bytes)) return Value(*number);
  }
  return Value(std::string(bytes));
}

Value Value::borrowed_string(std::string_view bytes) {
  if (bytes.size() <= kLongestInteger) {
    if (const auto number = parse_int64(bytes)) return Value(*number);
  }
  return Value(bytes, ValueForm::plain);
}

Value Value::clone() const {
  if (is_object()) return Value(object().clone());
  if (is_integer()) return Value(integer_value());
  if (form_ == ValueForm::raw) return Value(MutableText(text()));
  return Value(std::string(text()), form_);
}

std::string_view Value::decompressed(Scratch& scratch) const {
  const size_t size = decompressed_size(text());
  scratch.decompressed = std::make_unique_for_overwrite<char[]>(size);
  decompress(text(), {scratch.decompressed.get(), size});
  return {scratch.decompressed.get(), size};
}

size_t Value::length() const {
  if (form_ == ValueForm::compressed) return decompressed_size(text());
  Scratch scratch;
  return bytes(scratch).size();
}

std::string_view Value::encoding() const {
  if (is_object()) return object().encoding();
  if (is_integer()) return "int";
  if (form_ == ValueForm::list) return "quicklist";
  if (form_ == ValueForm::intset) return "intset";
  if (form_ == ValueForm::flat_zset) return "skiplist";
  if (form_ == ValueForm::flat_set || form_ == ValueForm::flat_hash) return "hashtable";
  if (form_ == ValueForm::json) return "raw";
  if (is_packed()) return "listpack";
  return text().size() <= kLongestEmbedded && form_ == ValueForm::plain ? "embstr" : "raw";
}

int64_t Value::next_element_expiry_ms() const {
  if (is_object()) return object().next_expiry_ms();
  return form_ == ValueForm::flat_hash ? FlatTable(LentBytes(packed())).first_word_or(Object::kNoElementExpiry)
                                       : Object::kNoElementExpiry;
}

std::unique_ptr<Object> Value::take_object() && {
  if (auto* owned = std::get_if<std::unique_ptr<Object>>(&data_)) return std::move(*owned);
  return object().clone();
}

MutableText Value::take_text() && {
  if (auto* owned = std::get_if<MutableText>(&data_)) return std::move(*owned);
  return MutableText(text());
}

MutableText& Value::mutable_bytes() {
  if (!std::holds_alternative<MutableText>(data_)) {
    Scratch scratch;
    data_ = MutableText(bytes(scratch));
  }
  form_ = ValueForm::raw;
  return std::get<MutableText>(data_);
}

bool Value::operator==(const Value& other) const {
  if (is_object() || other.is_object()) return is_object() == other.is_object() && &object() == &other.object();
  if (is_integer() != other.is_integer()) return false;
  if (is_packed() || other.is_packed()) return form_ == other.form_ && text() == other.text();
  Scratch own, others;
  return bytes(own) == other.bytes(others);
}

}  // namespace holdfast::node
