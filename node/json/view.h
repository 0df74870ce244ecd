// Reads the values of a JSON document.
//
// Strings and names are "escaped" throughout: they are the text between the quotes, in the one spelling that escape()
// produces (text.h). Two of them are therefore equal if their bytes are.
#pragma once

#include <cstddef>
#include <cstdint>
#include <iterator>
#include <optional>
#include <string_view>

#include "node/json/encoding.h"

namespace holdfast::node::json {

enum class Kind : uint8_t { null, boolean, integer, real, string, array, object };

// Integers range from -2^63 to 2^64-1.
using Integer = __int128;

// The position of an element in its array, or of a member in its object.
using Position = uint32_t;

struct Child;
class Children;

// A value, which is valid until its document changes, moves or is destroyed. Each accessor requires the right kind.
class View {
 public:
  View() = default;  // null
  explicit View(const char* bytes) : bytes_(bytes) {}

  Kind kind() const;
  bool is_number() const { return kind() == Kind::integer || kind() == Kind::real; }
  bool is_container() const { return kind() >= Kind::array; }

  bool boolean() const { return tag_of(bytes_) == tag::kTrue; }
  Integer integer() const;
  double real() const;  // also converts an integer
  std::string_view escaped() const;
  size_t string_length() const;  // in bytes, without escapes

  // Returns the number of elements or members, in constant time.
  Position size() const;
  // These take logarithmic time, plus a scan of at most a few kilobytes. `position` must be less than size().
  View at(Position position) const;
  std::optional<Child> find(std::string_view escaped_name) const;
  // Returns the elements or members from `first` on, for a range-based loop.
  Children children(Position first = 0) const;

  // Returns the number of nested containers, which is 0 for a scalar. It visits every value.
  size_t depth() const;
  // Returns the memory that the value occupies, in constant time.
  size_t memory_bytes() const;

  const char* bytes() const { return bytes_; }

 private:
  static constexpr char kNullBytes[1] = {static_cast<char>(tag::kNull)};
  const char* bytes_ = kNullBytes;
};

struct Child {
  Position position = 0;
  std::string_view name;  // escaped; empty in an array
  View value;
};

// A range of children, and its own iterator.
class Children {
 public:
  Children(View container, Position first);

  Children begin() const { return *this; }
  static std::default_sentinel_t end() { return {}; }
  bool done() const { return child_.position >= size_; }
  bool operator==(std::default_sentinel_t /*end*/) const { return done(); }
  const Child& operator*() const { return child_; }
  const Child* operator->() const { return &child_; }
  Children& operator++();

 private:
  void read();

  View container_;
  Position size_;
  Child child_;
  const char* next_ = nullptr;
  const char* end_ = nullptr;    // of the current run; null in a packed container
  const char* names_ = nullptr;  // the remaining names of a shape
};

inline Children View::children(Position first) const { return {*this, first}; }

inline Kind View::kind() const {
  static constexpr auto kKinds = [] {
    std::array<Kind, 256> kinds{};
    for (size_t first = 0; first < tag::kNull; ++first) {
      const bool string = first >= tag::kShortString && first < tag::kPositive;
      kinds[first] = string ? Kind::string : first < tag::kDecimal ? Kind::integer : Kind::real;
    }
    kinds[tag::kFalse] = kinds[tag::kTrue] = Kind::boolean;
    kinds[tag::kString] = kinds[tag::kLongString] = Kind::string;
    kinds[tag::kArray] = kinds[tag::kArray + tag::kWide] = kinds[tag::kLongArray] = Kind::array;
    for (size_t first = tag::kObject; first < tag::kLongString; ++first) kinds[first] = Kind::object;
    kinds[tag::kLongObject] = Kind::object;
    return kinds;
  }();
  return kKinds[tag_of(bytes_)];
}

}  // namespace holdfast::node::json
