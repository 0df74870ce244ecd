// The bytes of a JSON value in memory. They never reach a file, and are in the machine's byte order.
//
// A value begins with a tag byte, which holds its type and often a small integer or a length:
//
//   0 to 63          that integer
//   kShortString + n a string of n bytes follows; kString has a length of 2 bytes instead
//   kPositive + n    an integer of n + 1 bytes follows; kNegative is followed by its complement
//   kFloat, kDouble  a double, in 4 bytes if that is exact
//   kDecimal + n     a double that has n + 1 decimal places, as a signed integer of 3 bytes
//   kArray           the length of the elements, their number, and the elements
//   kObject          the same, with a name before each value
//   kShaped          the length of the values, the number of a Shape (2 bytes), and the values
//   kLong...         a pointer to a block of its own (blocks.h)
//
// A container's length and number take one byte each, or two if kWide is added to its tag. Strings and names are stored
// as they are printed, with escapes. A packed container never contains a pointer, so it is copied and freed as plain bytes.
#pragma once

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>

namespace holdfast::node::json {

static_assert(std::endian::native == std::endian::little);

// Larger values have blocks of their own. The second limit bounds the time that it takes to find an element.
inline constexpr size_t kMaxPackedBytes = 4000, kMaxPackedElements = 1024;

namespace tag {
inline constexpr uint8_t kShortString = 64, kPositive = 208, kNegative = 216, kDecimal = 224, kFloat = 230,
                         kDouble = 231;
inline constexpr uint8_t kNull = 232, kFalse = 233, kTrue = 234, kString = 235;
inline constexpr uint8_t kArray = 236, kObject = 238, kShaped = 240, kWide = 1;
inline constexpr uint8_t kLongString = 242, kLongArray = 243, kLongObject = 244;
}  // namespace tag

inline constexpr size_t kMaxShortString = tag::kPositive - tag::kShortString - 1;
inline constexpr std::array<uint32_t, tag::kFloat - tag::kDecimal> kDecimalScales = {10,    100,    1000,
                                                                                     10000, 100000, 1000000};
inline constexpr int32_t kMaxDecimalDigits = (1 << 23) - 1;

template <class Word>
Word load(const char* from) {
  Word word;
  std::memcpy(static_cast<void*>(&word), from, sizeof(Word));
  return word;
}

template <class Word>
void append_word(std::string& out, const Word& word) {
  out.append(reinterpret_cast<const char*>(&word), sizeof(Word));
}

inline uint8_t tag_of(const char* value) { return static_cast<uint8_t>(*value); }
inline bool is_pointer(const char* value) { return tag_of(value) >= tag::kLongString; }
inline bool is_shaped(const char* value) { return (tag_of(value) & ~tag::kWide) == tag::kShaped; }
inline int32_t decimal_digits(const char* value) { return load<int32_t>(value) >> 8; }

// The size of a value by its tag. For a value with a length, it is the size of its header.
inline constexpr auto kFixedBytes = [] {
  std::array<uint8_t, 256> bytes{};
  bytes.fill(1);
  for (size_t n = 0; n <= kMaxShortString; ++n) bytes[tag::kShortString + n] = static_cast<uint8_t>(1 + n);
  for (size_t n = 0; n < 8; ++n) bytes[tag::kPositive + n] = bytes[tag::kNegative + n] = static_cast<uint8_t>(2 + n);
  for (size_t n = 0; n < kDecimalScales.size(); ++n) bytes[tag::kDecimal + n] = 4;
  bytes[tag::kString] = bytes[tag::kArray] = bytes[tag::kObject] = 3;
  bytes[tag::kShaped] = 4;
  bytes[tag::kFloat] = 5;
  bytes[tag::kArray + tag::kWide] = bytes[tag::kObject + tag::kWide] = bytes[tag::kShaped + tag::kWide] = 5;
  bytes[tag::kDouble] = bytes[tag::kLongString] = bytes[tag::kLongArray] = bytes[tag::kLongObject] = 9;
  return bytes;
}();

// Returns the first element of a packed container.
inline const char* body_of(const char* value) { return value + kFixedBytes[tag_of(value)]; }

inline size_t encoded_size(const char* value) {
  const uint8_t first = tag_of(value);
  const size_t fixed = kFixedBytes[first];
  if (first < tag::kString || first >= tag::kLongString) return fixed;
  return fixed + ((first & tag::kWide) != 0 ? load<uint16_t>(value + 1) : load<uint8_t>(value + 1));
}

inline const char* skip(const char* value) { return value + encoded_size(value); }

}  // namespace holdfast::node::json
