// A value that is passed into or out of the data set: a string, or an object of another type (object.h).
//
// The keyspace stores values in its own form (see keyspace/entry.h). A Value either owns its bytes or borrows them
// (from an entry, from a request); a borrowing one is valid as long as these bytes are. Move-only; clone() makes a copy
// that owns its bytes. Executor thread only.
#pragma once

#include <charconv>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include "common/memory/mutable_text.h"
#include "node/types/object.h"

namespace holdfast::node {

using memory::MutableText;

class Value {
 public:
  // Room for the text of a string that is stored as an integer, or compressed.
  struct Scratch {
    char text[24];
    std::unique_ptr<char[]> decompressed;
  };

  // Makes a string. Text that is a canonical 64-bit integer of up to 20 characters is stored as the integer.
  static Value string(std::string_view bytes);
  // The same without a copy: `bytes` must outlive the value. For values that are stored in the keyspace at once.
  static Value borrowed_string(std::string_view bytes);
  // Makes a string that is stored as text even if it is an integer.
  static Value raw_string(std::string bytes) { return Value(std::move(bytes)); }
  // Makes a string that was created or changed in place.
  static Value changed_string(MutableText text) { return Value(std::move(text)); }
  static Value integer(int64_t number) { return Value(number); }
  // Borrows the bytes of a stored string, without looking for an integer.
  static Value borrowed_bytes(std::string_view bytes, bool changed_in_place) {
    return Value(bytes, changed_in_place ? ValueForm::raw : ValueForm::plain);
  }
  // Borrows the bytes of a value in any form.
  static Value borrowed(const Packed& packed) { return Value(packed.bytes, packed.form); }

  static Value object(std::unique_ptr<Object> object) { return Value(std::move(object)); }
  static Value borrowed_object(const Object& object) { return Value(&object); }
  // Takes over the content of an object that works on lent bytes.
  template <Packable Type>
  static Value taking(Type& object) {
    object.own_bytes();
    return Value(std::make_unique<Type>(std::move(object)));
  }

  Value(Value&&) noexcept = default;
  Value& operator=(Value&&) noexcept = default;
  Value clone() const;

  ValueType type() const { return is_object() ? object().type() : type_of(form_); }
  std::string_view encoding() const;  // OBJECT ENCODING's name: "int", "embstr", "raw" or the object's

  // A value with elements is packed or an object. collections/opened.h reads both.
  bool is_packed() const { return form_ >= ValueForm::list; }
  Packed packed() const { return {form_, text()}; }
  bool is_object() const {
    return std::holds_alternative<const Object*>(data_) || std::holds_alternative<std::unique_ptr<Object>>(data_);
  }
  const Object& object() const {
    if (const auto* borrowed = std::get_if<const Object*>(&data_)) return **borrowed;
    return *std::get<std::unique_ptr<Object>>(data_);
  }
  // Returns Object::next_expiry_ms() for a value in any form.
  int64_t next_element_expiry_ms() const;
  // Moves the object out. Clones a borrowed one.
  std::unique_ptr<Object> take_object() &&;

  // For strings only. The result of bytes() is valid until the value changes or `scratch` is destroyed. Borrowed bytes
  // stay valid after the Value is destroyed.
  bool is_integer() const { return std::holds_alternative<int64_t>(data_); }
  int64_t integer_value() const { return std::get<int64_t>(data_); }
  std::string_view bytes(Scratch& scratch) const {
    if (const auto* number = std::get_if<int64_t>(&data_)) {
      const char* end = std::to_chars(scratch.text, scratch.text + sizeof scratch.text, *number).ptr;
      return {scratch.text, static_cast<size_t>(end - scratch.text)};
    }
    if (form_ == ValueForm::compressed) return decompressed(scratch);
    return text();
  }
  // Returns bytes().size(), at no cost for a compressed string.
  size_t length() const;
  // Returns the bytes as they are stored, in form(). The value must be neither an integer nor an object.
  std::string_view text() const {
    if (const auto* borrowed = std::get_if<std::string_view>(&data_)) return *borrowed;
    if (const auto* changed = std::get_if<MutableText>(&data_)) return *changed;
    return std::get<std::string>(data_);
  }
  // The same, but moves the text out.
  MutableText take_text() &&;
  // Returns the bytes for changing them in place. An integer becomes its text first. The encoding is "raw" afterwards.
  MutableText& mutable_bytes();
  ValueForm form() const { return form_; }

  bool operator==(const Value& other) const;

 private:
  explicit Value(std::unique_ptr<Object> object) : data_(std::move(object)) {}
  explicit Value(const Object* object) : data_(object) {}
  explicit Value(int64_t number) : data_(number) {}
  explicit Value(std::string bytes, ValueForm form = ValueForm::plain) : data_(std::move(bytes)), form_(form) {}
  explicit Value(MutableText text) : data_(std::move(text)), form_(ValueForm::raw) {}
  Value(std::string_view bytes, ValueForm form) : data_(bytes), form_(form) {}
  std::string_view decompressed(Scratch& scratch) const;

  std::variant<int64_t, std::string, MutableText, std::string_view, std::unique_ptr<Object>, const Object*> data_;
  ValueForm form_ = ValueForm::plain;
};

}  // namespace holdfast::node
