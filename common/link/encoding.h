// The numbers and strings that the messages of a proxy link consist of. Pure.
//
// A number is written in groups of seven bits, lowest first, and the high bit of a byte says that another one follows. A
// word is eight bytes, little-endian. A string is its length as a number, followed by its bytes.
#pragma once

#include <boost/endian/conversion.hpp>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>
#include <utility>

namespace holdfast::link {

inline constexpr size_t kMaxNumberBytes = 10;

inline char* put_number(char* to, uint64_t number) {
  for (; number >= 0x80; number >>= 7) *to++ = static_cast<char>(number | 0x80);
  *to++ = static_cast<char>(number);
  return to;
}

inline void put_number(std::string& to, uint64_t number) {
  char bytes[kMaxNumberBytes];
  to.append(bytes, static_cast<size_t>(put_number(bytes, number) - bytes));
}

inline void put_word(std::string& to, uint64_t word) {
  char bytes[sizeof word];
  boost::endian::native_to_little_inplace(word);
  std::memcpy(bytes, &word, sizeof word);
  to.append(bytes, sizeof bytes);
}

inline void put_string(std::string& to, std::string_view text) {
  put_number(to, text.size());
  to += text;
}

// Reads values from the front of a text. After a value that is incomplete or too large, ok() is false for good.
class Reader {
 public:
  explicit Reader(std::string_view text) : next_(text.data()), end_(text.data() + text.size()) {}

  // Accepts up to 56 bits, so that callers can add numbers and convert them to offsets without an overflow.
  uint64_t number() {
    if (next_ != end_ && static_cast<uint8_t>(*next_) < 0x80) [[likely]]
      return static_cast<uint8_t>(*next_++);
    uint64_t number = 0;
    const char* at = next_;
    for (unsigned shift = 0; at != end_ && shift < 7 * kLongestNumber; shift += 7) {
      const auto byte = static_cast<uint8_t>(*at++);
      number |= uint64_t{byte & 0x7fU} << shift;
      if (byte >= 0x80) continue;
      next_ = at;
      return number;
    }
    ok_ = false;
    return 0;
  }
  int64_t offset() { return static_cast<int64_t>(number()); }
  uint64_t word() {
    uint64_t word = 0;
    const std::string_view text = bytes(sizeof word);
    if (ok_) std::memcpy(&word, text.data(), sizeof word);
    return boost::endian::little_to_native(word);
  }
  std::string_view bytes(uint64_t count) {
    ok_ &= count <= rest().size();
    if (!ok_) return {};
    return {std::exchange(next_, next_ + count), count};
  }
  std::string_view string() { return bytes(number()); }

  std::string_view rest() const { return {next_, end_}; }
  bool ok() const { return ok_; }
  bool finished() const { return ok_ && next_ == end_; }

  static constexpr size_t kLongestNumber = 8;

 private:
  const char *next_, *end_;
  bool ok_ = true;
};

}  // namespace holdfast::link
