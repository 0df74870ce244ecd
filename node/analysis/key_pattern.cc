#include "node/analysis/key_pattern.h"

#include <algorithm>
#include <cstring>

namespace holdfast::node {
namespace {

// The classes of a byte. Bytes beyond ASCII count as lower-case letters.
enum KeyByte : uint8_t {
  kKeyDigit = 1,
  kKeyLower = 2,
  kKeyUpper = 4,
  kKeyNotHex = 8,
  kKeySeparator = 16,
  kKeyControl = 32,
  kKeyAt = 64,
  kKeyLetter = kKeyLower | kKeyUpper,
  kKeyWord = kKeyLetter | kKeyDigit,
};

constexpr std::array<uint8_t, 256> kKeyBytes = [] {
  std::array<uint8_t, 256> classes{};
  for (size_t c = 0; c < classes.size(); ++c) {
    if (c < ' ' || c == 0x7f) classes[c] = kKeyControl;
    if (c >= '0' && c <= '9') classes[c] = kKeyDigit;
    if (c >= 'a' && c <= 'z') classes[c] = c <= 'f' ? kKeyLower : kKeyLower | kKeyNotHex;
    if (c >= 'A' && c <= 'Z') classes[c] = c <= 'F' ? kKeyUpper : kKeyUpper | kKeyNotHex;
    if (c >= 0x80) classes[c] = kKeyLower | kKeyNotHex;
    if (c == ':' || c == '/' || c == '|' || c == '#') classes[c] = kKeySeparator;
    if (c == '@') classes[c] = kKeyAt;
  }
  return classes;
}();

unsigned classes_of(char c) { return kKeyBytes[static_cast<unsigned char>(c)]; }
bool is_in(char c, unsigned classes) { return (classes_of(c) & classes) != 0; }

size_t leading(std::string_view text, unsigned classes) {
  size_t count = 0;
  while (count < text.size() && is_in(text[count], classes)) ++count;
  return count;
}

std::string_view without_trailing(std::string_view text, unsigned classes) {
  while (!text.empty() && is_in(text.back(), classes)) text.remove_suffix(1);
  return text;
}

std::string_view without_trailing_punctuation(std::string_view text) {
  while (!text.empty() && !is_in(text.back(), kKeyWord)) text.remove_suffix(1);
  return text;
}

constexpr size_t kShortestStem = 3;  // as in "job17"

struct KeyWord {
  std::string_view text;
  unsigned classes = 0;
  size_t digits = 0;

  explicit KeyWord(std::string_view from) {
    size_t length = 0;
    for (; length < from.size() && is_in(from[length], kKeyWord); ++length) {
      classes |= classes_of(from[length]);
      digits += classes_of(from[length]) & kKeyDigit;
    }
    text = from.substr(0, length);
  }

  bool is_hex() const { return (classes & kKeyNotHex) == 0; }
  bool is_number() const { return digits == text.size() || (is_hex() && text.size() >= (digits > 0 ? 4 : 8)); }
  // Returns whether it is written like "cache", "GET" or "UserProfile".
  bool is_plain() const {
    if (digits > 0 || text.size() < 3) return false;
    if ((classes & kKeyLetter) != kKeyLetter) return true;
    const auto both_upper = [](char a, char b) { return is_in(a, kKeyUpper) && is_in(b, kKeyUpper); };
    return is_in(text.back(), kKeyLower) && std::ranges::adjacent_find(text, both_upper) == text.end();
  }
};

bool is_token_byte(char c) { return is_in(c, kKeyWord) || c == '-' || c == '_' || c == '+' || c == '='; }

// Returns the length of the random token with mixed case that begins the text, or 0. Such a token may contain `-` and
// `_`. In a name, a capital is usually followed by a lower-case letter, and a digit by no letter at all.
size_t random_token_length(std::string_view text) {
  constexpr size_t kShortest = 16, kExamined = 32;
  if (text.size() < kShortest) return 0;
  size_t length = 0, upper = 0, lower = 0, odd = 0;
  for (unsigned before = 0; length < std::min(text.size(), kExamined) && is_token_byte(text[length]); ++length) {
    const unsigned classes = classes_of(text[length]);
    upper += (classes & kKeyUpper) != 0;
    lower += (classes & kKeyLower) != 0;
    odd += ((before & kKeyUpper) != 0 && (classes & kKeyLower) == 0) ||
           ((before & kKeyDigit) != 0 && (classes & kKeyLetter) != 0);
    before = classes;
  }
  if (length < kShortest || std::min({upper, lower, odd}) * 6 < length) return 0;
  while (length < text.size() && is_token_byte(text[length])) ++length;
  return length;
}

// Appends the word that begins the text, or a `*` for it. Returns how many bytes it has read.
size_t append_word(KeyPart& part, std::string_view text, bool has_upper) {
  constexpr size_t kDigitsOfName = 2;  // as in "v2", "oauth2" and "i18n"
  const KeyWord word(text);
  if (has_upper && !word.is_plain()) {
    if (const size_t token = random_token_length(text); token > 0) return part.append_id(), token;
  }
  const bool is_uuid_group = word.is_hex() && part.text().ends_with("*-") && text.size() > 4 && text[4] == '-';
  if (word.is_number() || is_uuid_group) {
    part.append_id();
  } else if (word.digits <= kDigitsOfName) {
    part.append(word.text);
  } else {
    const size_t stem = leading(word.text, kKeyLetter);
    if (stem >= kShortestStem && stem + word.digits == word.text.size()) part.append(word.text.substr(0, stem));
    part.append_id();
  }
  return word.text.size();
}

void append_words(KeyPart& part, std::string_view text, bool has_upper) {
  while (!text.empty() && part.text().size() < KeyPart::kMaxBytes) {
    if (is_in(text.front(), kKeyWord)) {
      text.remove_prefix(append_word(part, text, has_upper));
    } else {
      part.append(text.substr(0, 1));
      text.remove_prefix(1);
    }
  }
}

}  // namespace

bool KeyPart::is_any() const {
  return length_ > 0 && text().back() == '*' && leading(text(), kKeySeparator) + 1 == length_;
}

KeyPart KeyPart::widened() const {
  const size_t separators = leading(text(), kKeySeparator);
  const std::string_view words = without_trailing_punctuation(text().substr(separators));
  std::string_view kept = without_trailing(words, kKeyWord);
  const std::string_view stem = without_trailing(words, kKeyDigit);
  if (stem.size() < words.size() && stem.size() >= kept.size() + kShortestStem) kept = stem;
  KeyPart wider(text().substr(0, separators));
  if (!without_trailing_punctuation(kept).empty()) wider.append(kept);
  wider.append_id();
  return wider;
}

void KeyPart::append(std::string_view text) {
  const size_t fitting = std::min(text.size(), kMaxBytes - length_);
  if (fitting > 0) std::memcpy(bytes_.data() + length_, text.data(), fitting);
  length_ = static_cast<uint8_t>(length_ + fitting);
  if (fitting < text.size()) bytes_.back() = '*';
}

void KeyPart::append_id() {
  // A token may begin with these, and a number with a minus.
  const size_t separators = leading(text(), kKeySeparator);
  if (text().find_first_not_of("-_", separators) == std::string_view::npos) length_ = static_cast<uint8_t>(separators);
  if (length_ >= 2 && bytes_[length_ - 2] == '*' && !is_in(bytes_[length_ - 1], kKeyWord)) {
    --length_;
  } else if (!text().ends_with('*')) {
    append("*");
  }
}

KeyParts::KeyParts(std::string_view key) : rest_(key.substr(0, kMaxNameBytes)), truncated_(key.size() > kMaxNameBytes) {
  // Spring's RedisTemplate serializes names as Java strings by default: this header, and two bytes of length.
  constexpr std::string_view kJavaString("\xac\xed\x00\x05t", 5);
  serialized_ = rest_.starts_with(kJavaString) && rest_.size() >= kJavaString.size() + 2;
  if (serialized_) rest_.remove_prefix(kJavaString.size() + 2);
}

bool KeyParts::next(KeyPart& part) {
  constexpr size_t kMaxSeparators = 3;
  if (rest_.empty() && count_ > 0) return false;
  const bool first = count_++ == 0;
  const size_t separators = leading(rest_, kKeySeparator);
  part = KeyPart(first && serialized_ ? "*" : rest_.substr(0, std::min(separators, kMaxSeparators)));
  rest_.remove_prefix(separators);

  unsigned classes = 0;
  size_t length = 0;
  for (; length < rest_.size() && !is_in(rest_[length], kKeySeparator); ++length) classes |= classes_of(rest_[length]);
  const std::string_view words = rest_.substr(0, length);
  rest_.remove_prefix(length);

  const bool has_upper = (classes & kKeyUpper) != 0;
  const size_t at = (classes & kKeyAt) != 0 ? words.find('@') : words.size();
  if ((count_ == kMaxParts && !rest_.empty()) || (!first && (classes & kKeyControl) != 0)) {
    part.append_id();  // A binary ID may contain separators, so it extends to the end of the name.
    rest_ = {};
  } else if (words.substr(at).contains('.')) {  // An e-mail address may follow a prefix such as "login_".
    if (first) append_words(part, words.substr(0, words.find_last_of("_-", at) + 1), has_upper);
    part.append_id();
  } else if (truncated_ && rest_.empty()) {
    append_words(part, without_trailing(words, kKeyWord), has_upper);
    part.append_id();
  } else if (first && separators > 0 && length <= 2) {
    part.append(words);  // Django's version, as in ":1:"
  } else {
    append_words(part, words, has_upper);
  }
  return true;
}

}  // namespace holdfast::node
