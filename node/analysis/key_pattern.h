// Splits a key's name into parts, and replaces what looks like an ID with `*`. It judges one name at a time; PrefixTree
// finds the IDs that look like words. Pure; any thread.
//
// A part begins with its separators, so "user:42:cart" has the parts "user", ":*" and ":cart".
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace holdfast::node {

class KeyPart {
 public:
  static constexpr size_t kMaxBytes = 95;

  KeyPart() = default;
  explicit KeyPart(std::string_view text) { append(text); }

  std::string_view text() const { return {bytes_.data(), length_}; }
  // Returns whether it has only a `*` after its separators.
  bool is_any() const;
  // Returns the part with `*` in place of its last word: ":profile_alice" becomes ":profile_*", and that becomes ":*".
  KeyPart widened() const;

  void append(std::string_view text);  // What does not fit becomes a `*`.
  void append_id();                    // IDs that follow each other, as in a date, share one `*`.

 private:
  std::array<char, kMaxBytes> bytes_;
  uint8_t length_ = 0;
};

// Reads a bounded number of parts from the beginning of a name. A `*` stands for the rest.
class KeyParts {
 public:
  static constexpr size_t kMaxParts = 12, kMaxNameBytes = 256;

  explicit KeyParts(std::string_view key);
  // Returns false after the last part. Even an empty name has one.
  bool next(KeyPart& part);

 private:
  std::string_view rest_;
  size_t count_ = 0;
  bool truncated_ = false, serialized_ = false;
};

}  // namespace holdfast::node
