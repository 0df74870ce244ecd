// Saves and restores objects as named fields, so that another version of the proxy can read them. Pure.
//
// A type lists its fields once, for both directions, in `void describe(Fields&)` or in an overload of the free function
// describe(). Restoring ignores unknown fields, and leaves a member unchanged if its field is missing.
// Every release must read what earlier ones write, so never change the name, type or meaning of a field, nor the numbers
// of an enumeration. Raise Offer::kVersion only if an earlier release would harm clients by ignoring a new field.
//
// In a list, each item is preceded by its length as a word. An object or a map is a list of alternating names and values,
// and a sequence or an optional value is a list of its elements. Texts are their bytes, and all else is a decimal number.
// A duration has the unit with which its name ends, and a time is in nanoseconds of CLOCK_MONOTONIC.
#pragma once

#include <charconv>
#include <optional>
#include <ranges>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "common/base/result.h"
#include "common/base/run_id.h"
#include "common/link/encoding.h"
#include "sentinel/proxy/core/byte_queue.h"

namespace holdfast::sentinel::proxy {

class Fields {
 public:
  Fields() = default;                      // saves
  explicit Fields(std::string_view text);  // restores from `text`, which must outlive this object

  bool restoring() const { return restoring_; }
  std::string take_text() { return std::move(text_); }
  Result<> result() const;  // names the first invalid field

  template <class T>
  void operator()(std::string_view name, T& value) {
    if (restoring_) {
      if (const auto text = find(name)) require(name, decode(*text, value));
      return;
    }
    add_item(name);
    add_item(value);
  }
  // Makes result() fail unless the restored field is valid.
  void require(std::string_view name, bool valid);

 private:
  template <class T>
  static constexpr bool kIsOptional = requires(T value) { value.has_value(); };

  template <class T>
  void add_item(T& value);
  size_t begin_item();
  void end_item(size_t begin);
  static std::string_view take_item(link::Reader& list) { return list.bytes(list.word()); }
  template <class T>
  static bool decode(std::string_view text, T& value);
  template <class T>
  static bool decode_list(link::Reader items, T& list);
  template <class T>
  void visit(T& object);
  std::optional<std::string_view> find(std::string_view name);

  bool restoring_ = false;
  std::string text_;
  std::vector<std::pair<std::string_view, std::string_view>> found_;
  size_t next_ = 0;  // in found_; fields are usually restored in the order in which they were saved
  std::string invalid_;
};

template <class T>
void Fields::visit(T& object) {
  if constexpr (requires { object.describe(*this); }) {
    object.describe(*this);
  } else {
    describe(*this, object);
  }
}

// Nested items are written in place, because a client's buffers can be large.
template <class T>
void Fields::add_item(T& value) {
  const size_t begin = begin_item();
  if constexpr (std::is_integral_v<T>) {
    text_ += std::to_string(value);
  } else if constexpr (std::is_enum_v<T>) {
    text_ += std::to_string(std::to_underlying(value));
  } else if constexpr (requires { value.time_since_epoch(); }) {
    text_ += std::to_string(value.time_since_epoch().count());
  } else if constexpr (requires { typename T::period; }) {
    text_ += std::to_string(value.count());
  } else if constexpr (std::is_convertible_v<T, std::string_view>) {
    text_ += value;
  } else if constexpr (std::is_same_v<T, ByteQueue> || std::is_same_v<T, RunId>) {
    text_ += value.view();
  } else if constexpr (kIsOptional<T>) {
    if (value) add_item(*value);
  } else if constexpr (requires { typename T::mapped_type; }) {
    for (auto& entry : value) {
      auto key = entry.first;
      add_item(key);
      add_item(entry.second);
    }
  } else if constexpr (std::ranges::range<T>) {
    for (auto& item : value) add_item(item);
  } else {
    visit(value);
  }
  end_item(begin);
}

template <class T>
bool Fields::decode(std::string_view text, T& value) {
  [[maybe_unused]] const auto convert = [&](auto& target, auto plain) {
    const bool valid = decode(text, plain);
    target = static_cast<T>(plain);
    return valid;
  };
  if constexpr (std::is_same_v<T, bool>) {
    value = text == "1";
    return value || text == "0";
  } else if constexpr (std::is_integral_v<T>) {
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
    return error == std::errc() && end == text.data() + text.size();
  } else if constexpr (std::is_enum_v<T>) {
    return convert(value, std::underlying_type_t<T>());
  } else if constexpr (requires { value.time_since_epoch(); }) {
    return convert(value, typename T::duration());
  } else if constexpr (requires { typename T::period; }) {
    return convert(value, typename T::rep());
  } else if constexpr (std::is_same_v<T, std::string> || std::is_same_v<T, ByteQueue>) {
    value.clear();
    value.append(text);
    return true;
  } else if constexpr (std::is_same_v<T, RunId>) {
    const auto id = RunId::parse(text);
    value = id.value_or(RunId());
    return id.has_value();
  } else if constexpr (kIsOptional<T> || std::ranges::range<T>) {
    return decode_list(link::Reader(text), value);
  } else {
    Fields fields(text);
    fields.visit(value);
    return fields.invalid_.empty();
  }
}

template <class T>
bool Fields::decode_list(link::Reader items, T& list) {
  const auto take = [&](auto& item) { return decode(take_item(items), item) && items.ok(); };
  list = T();
  while (!items.finished()) {
    if constexpr (kIsOptional<T>) {
      list = typename T::value_type{};
      return take(*list) && items.finished();
    } else if constexpr (requires { typename T::mapped_type; }) {
      typename T::key_type key{};
      if (!take(key) || !take(list[key])) return false;
    } else {
      typename T::value_type item{};
      if (!take(item)) return false;
      list.insert(list.end(), std::move(item));
    }
  }
  return true;
}

}  // namespace holdfast::sentinel::proxy
