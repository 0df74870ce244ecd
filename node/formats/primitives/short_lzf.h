// Compresses short strings with LZF. A data set has many of them, and liblzf's table of 65,536 places costs them more
// than their bytes do: each search misses the processor's nearer caches, and takes them from the thread that serves
// clients. This table is 1 KB. The output is ordinary LZF, for lzf_decompress and redis-server alike.
//
// The format: a byte below 32 is the number of bytes, less 1, that follow as they are. Otherwise its upper 3 bits are
// the length of a copy less 2, or 7 if another byte follows with the length less 9. Its lower 5 bits and one more byte
// are the distance back to the start of the copy, less 1.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace holdfast::node {

// Each thread needs its own.
class ShortLzf {
 public:
  static constexpr size_t kMaxBytes = 256;

  // Compresses `text`, of at most kMaxBytes. The result may be longer than the text, and is valid until the next call.
  std::string_view compress(std::string_view text);

 private:
  static constexpr size_t kMaxLiterals = 32;
  static constexpr unsigned kTableBits = 10;

  std::array<uint8_t, size_t{1} << kTableBits>
      seen_{};  // by the hash of three bytes: where they were last, in this text or another
  std::array<char, kMaxBytes + kMaxBytes / kMaxLiterals> out_;
};

}  // namespace holdfast::node
