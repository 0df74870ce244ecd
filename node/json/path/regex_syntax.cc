#include "node/json/path/regex_syntax.h"

#include <fmt/format.h>
#include <re2/re2.h>

#include <algorithm>
#include <iterator>
#include <vector>

#include "node/json/path/scanner.h"

namespace holdfast::node::json {
namespace {

class RegexScanner : protected Scanner {
 public:
  explicit RegexScanner(std::string_view pattern) : Scanner(pattern) {}

 protected:
  // Numbers saturate at this value, which is beyond every limit.
  static constexpr size_t kHuge = 1'000'000;

  struct Repetition {
    size_t least;
    std::optional<size_t> most;
  };

  // Takes {n}, {n,} or {n,m}.
  std::optional<Repetition> take_repetition() {
    const size_t start = at_;
    if (const auto least = take('{') ? take_number() : std::nullopt) {
      const Repetition repetition{*least, take(',') ? take_number() : least};
      if (take('}')) return repetition;
    }
    at_ = start;
    return std::nullopt;
  }

  bool take_range_hyphen() { return peek(1) != ']' && take('-'); }

  std::string_view take_braced() {
    const std::string_view inside = take_while([](char c) { return c != '}'; });
    return take('}') ? inside : std::string_view();
  }

  // Takes a set such as [:alpha:].
  bool take_named_set() {
    const size_t start = at_;
    if (take("[:") && !take_while([](char c) { return is_letter(c) || c == '^'; }).empty() && take(":]")) return true;
    at_ = start;
    return false;
  }

  // Takes the category or character code that follows the letter of an escape, if it has one.
  std::string_view take_argument(char letter) {
    if (!is_one_of(letter, "pPxuU")) return {};
    if (take('{')) return take_braced();
    const size_t start = at_;
    at_ = std::min(text_.size(), at_ + (letter == 'U' ? 8 : letter == 'u' ? 4 : letter == 'x' ? 2 : 1));
    return since(start);
  }

 private:
  std::optional<size_t> take_number() {
    std::optional<size_t> number;
    while (is_digit(peek())) number = std::min(kHuge, number.value_or(0) * 10 + static_cast<size_t>(next() - '0'));
    return number;
  }
};

class RegexMeasurer : public RegexScanner {
 public:
  using RegexScanner::RegexScanner;

  std::optional<RegexSize> run() {
    while (!done()) {
      if (const auto repetition = take_repetition()) {
        const size_t count = repetition->most.value_or(repetition->least);
        if (count < repetition->least) return std::nullopt;
        if (count > 1) extend({last_.states * (count - 1), (last_.instructions + 1) * (count - 1)});
      } else if (take('*') || take('+') || take('?')) {
        extend({0, 1});
      } else if (take('(')) {
        // Flags such as (?i) are no group, so a repetition after them applies to what precedes them.
        const bool flags = take('?');
        if (flags) take_while([](char c) { return is_letter(c) || c == '-'; });
        if (!flags || !take(')')) groups_.push_back({1, 1});
      } else if (take(')')) {
        if (groups_.size() == 1) return std::nullopt;
        const RegexSize group = groups_.back();
        groups_.pop_back();
        add(group);
      } else if (take("\\Q") || take("\\C")) {
        return std::nullopt;  // Only RE2 has these, and the first would change how the rest is read.
      } else {
        add({1, take('[') ? character_class() : take('.') ? kSet : item()});
      }
    }
    return groups_.size() == 1 ? std::optional(groups_[0]) : std::nullopt;
  }

 private:
  // The instructions for a simple set of characters, for a range beyond ASCII with its other cases, and for a category.
  static constexpr size_t kSet = 12, kWideRange = 300, kCategory = 1500;

  void add(RegexSize atom) {
    last_ = {};
    extend(atom);
  }

  void extend(RegexSize more) {
    for (RegexSize* size : {&last_, &groups_.back()}) {
      *size = {std::min(kHuge, size->states + more.states), std::min(kHuge, size->instructions + more.instructions)};
    }
  }

  // These take their part of the pattern and return its instructions, which are fewer than kSet for a single character.
  size_t item() {
    if (!take('\\')) return take_character().size();
    const char kind = next();
    take_argument(kind);
    if (is_one_of(kind, "pPwW")) return kCategory;
    return is_one_of(kind, "dD") ? kWideRange : is_one_of(kind, "sS") ? 4 * kSet : is_one_of(kind, "xuU") ? 4 : 1;
  }

  size_t character_class() {
    size_t total = kSet;
    take('^');
    do {
      const size_t first = take_named_set() ? kSet : item();
      total += first;
      if (first < kSet && take_range_hyphen() && item() > 1) total += kWideRange;
    } while (!done() && !take(']'));
    return total;
  }

  std::vector<RegexSize> groups_{RegexSize()};  // the whole pattern, and the open groups
  RegexSize last_;                              // what a repetition would apply to
};

constexpr std::string_view kCategoriesExceptC = R"(\pL\pM\pN\pP\pS\pZ)";

// Lists the characters beyond ASCII that are not in a class. RE2 cannot negate a part of a class.
std::string list_characters_outside(std::string_view contents) {
  const RE2 inside(fmt::format("[{}]", contents));
  const auto is_inside = [&](uint32_t code) {
    const size_t size = code < 0x800 ? 2 : code < 0x10000 ? 3 : 4;
    char utf8[4];
    for (size_t i = size - 1; i > 0; --i, code >>= 6) utf8[i] = static_cast<char>(0x80 | (code & 0x3f));
    utf8[0] = static_cast<char>(0xf00 >> size | code);
    return inside.Match({utf8, size}, 0, size, RE2::ANCHOR_BOTH, nullptr, 0);
  };
  constexpr uint32_t kEnd = 0x110000;
  std::string ranges;
  for (uint32_t code = 0x80; code < kEnd; ++code) {
    const uint32_t first = code;
    while (code < kEnd && !is_inside(code)) ++code;
    if (code > first) ranges += fmt::format(R"(\x{{{:x}}}-\x{{{:x}}})", first, code - 1);
  }
  return ranges;
}

class IRegexpTranslator : public RegexScanner {
 public:
  using RegexScanner::RegexScanner;

  std::optional<Re2Pattern> run() {
    while (!done()) {
      if (peek() == '(' || peek() == '|') {
        out_ += next();
      } else if (!atom()) {
        return std::nullopt;
      } else if (const auto repetition = take_repetition()) {
        out_ += fmt::format("{{{},{}}}", repetition->least, repetition->most ? std::to_string(*repetition->most) : "");
      } else if (is_one_of(peek(), "*+?")) {
        out_ += next();
      }
    }
    return Re2Pattern{std::move(out_)};
  }

 private:
  // As in the mappings that RFC 9485 gives for other engines, ^ and $ are passed on, and so become anchors.
  bool atom() {
    if (take('.')) {
      out_ += R"([^\n\r])";
      return true;
    }
    if (peek() != '[' && !at_category()) return character("*+?]{}");
    out_ += '[';
    const bool valid = take('[') ? character_class() : category();
    out_ += ']';
    return valid;
  }

  bool character(std::string_view forbidden) {
    if (done() || is_one_of(peek(), forbidden)) return false;
    if (take('\\')) {
      if (!is_one_of(peek(), R"(()*+-.?[\]^nrt{|})")) return false;
      out_ += '\\';
    }
    out_ += take_character();
    return true;
  }

  bool character_class() {
    if (take('^')) out_ += '^';
    const size_t start = at_;
    do {
      if ((at_ == start || peek(1) == ']') && take('-')) {
        out_ += "\\-";
      } else if (at_category()) {
        if (!category()) return false;
      } else if (!character("-[]")) {
        return false;
      } else if (take_range_hyphen()) {
        out_ += '-';
        if (!character("-[]")) return false;
      }
    } while (!take(']'));
    return true;
  }

  bool at_category() const { return peek() == '\\' && is_one_of(peek(1), "pP"); }

  // Appends a category as the contents of a character class. RE2 refuses the remaining names that are not categories.
  bool category() {
    const size_t start = at_++;
    const bool negated = next() == 'P';
    const std::string_view name = take('{') ? take_braced() : "";
    if (name.empty() || name.size() > 2 || !is_one_of(name[0], "LMNPSZC") || name == "Cs") return false;
    if (name != "C" && name != "Cn") {
      out_ += since(start);
    } else if (negated) {
      out_.append(kCategoriesExceptC).append(name == "Cn" ? "\\pC" : "");
    } else {
      // RE2 has no category Cn.
      static const std::string kUnassigned = list_characters_outside(fmt::format(R"({}\pC)", kCategoriesExceptC));
      out_.append(kUnassigned).append(name == "C" ? "\\pC" : "");
    }
    return true;
  }

  std::string out_;
};

class RustRegexTranslator : public RegexScanner {
 public:
  using RegexScanner::RegexScanner;

  std::optional<Re2Pattern> run() {
    while (!done()) {
      if (!(take('\\') ? escape() : in_class_ ? class_item() : item())) return std::nullopt;
    }
    return Re2Pattern{std::move(out_), needs_ascii_};
  }

 private:
  // These are \w, \s and \S as Unicode Technical Standard 18 defines them.
  static constexpr std::string_view kWord = R"(\pL\pM\p{Nd}\p{Nl}\x{200c}\x{200d}\x{24b6}-\x{24e9})"
                                            R"(\x{1f130}-\x{1f149}\x{1f150}-\x{1f169}\x{1f170}-\x{1f189}\p{Pc})";
  static constexpr std::string_view kSpace = R"(\pZ\x85\t-\r)";
  static constexpr std::string_view kNotSpace =
      R"(\x00-\x08\x0e-\x1f!-\x84\x86-\x9f\xa1-\x{167f}\x{1681}-\x{1fff}\x{200b}-\x{2027})"
      R"(\x{202a}-\x{202e}\x{2030}-\x{205e}\x{2060}-\x{2fff}\x{3001}-\x{10ffff})";

  bool item() {
    const size_t start = at_;
    if (take("(?<") || take("(?P<")) {
      out_ += "(?:";
      return !take_while([](char c) { return is_letter(c) || is_digit(c) || c == '_'; }).empty() && take('>');
    }
    if (take("(?")) {
      take_while(is_letter);
      std::ranges::remove_copy(since(start), std::back_inserter(out_), 'u');  // Unicode is always on.
      return true;
    }
    if (take('[')) {
      in_class_ = true;
      take('^');
      take(']');
    } else if (!take_repetition() && next() == '{') {
      return false;
    }
    out_ += since(start);
    return true;
  }

  // RE2 would read nested classes and set operations as plain characters.
  bool class_item() {
    const size_t start = at_;
    if (!take_named_set()) {
      if (take('[') || take("&&") || take("--") || take("~~")) return false;
      in_class_ = next() != ']';
    }
    out_ += since(start);
    return true;
  }

  bool escape() {
    const size_t start = at_ - 1;
    const char letter = next();
    const std::string_view argument = take_argument(letter);
    // RE2 gives these another meaning.
    if (is_digit(letter) || is_one_of(letter, "<>") || (is_one_of(letter, "pP") && argument == "C")) return false;
    if (is_one_of(letter, "bB")) needs_ascii_ = true;
    if (is_one_of(letter, "uU")) {
      if (argument.contains('}')) return false;
      out_ += fmt::format(R"(\x{{{}}})", argument);
    } else if (is_one_of(letter, "dD")) {
      out_ += letter == 'd' ? R"(\p{Nd})" : R"(\P{Nd})";
    } else if (letter == 'W' && in_class_) {
      static const std::string kNotWord = R"(\x00-/:-@\[-^`{-\x7f)" + list_characters_outside(kWord);
      out_ += kNotWord;
    } else if (is_one_of(letter, "wWsS")) {
      const std::string_view set = letter == 's' ? kSpace : letter == 'S' ? kNotSpace : kWord;
      out_ += in_class_ ? std::string(set) : fmt::format("[{}{}]", letter == 'W' ? "^" : "", set);
    } else {
      out_ += since(start);
    }
    return true;
  }

  std::string out_;
  bool in_class_ = false, needs_ascii_ = false;
};

}  // namespace

std::optional<RegexSize> measure_regex(std::string_view pattern) { return RegexMeasurer(pattern).run(); }

std::optional<Re2Pattern> translate_i_regexp(std::string_view pattern) { return IRegexpTranslator(pattern).run(); }

std::optional<Re2Pattern> translate_rust_regex(std::string_view pattern) { return RustRegexTranslator(pattern).run(); }

void rewrite_word_search(std::string& pattern) {
  if (!pattern.contains(R"(\b)")) return;
  static const RE2 kSearch(
      fmt::format(R"re((\(\?[a-z]+\))?(\\b)?({0}|\((?:\?:)?{0}(?:\|{0})*\))(\\b)?)re", R"([\pL\w](?:[ '-]?[\pL\w])*)"));
  std::string flags, before, words, after;
  if (!RE2::FullMatch(pattern, kSearch, &flags, &before, &words, &after)) return;
  pattern = flags + (before.empty() ? "" : R"((\A|\W))") + words + (after.empty() ? "" : R"((\W|\z))");
}

}  // namespace holdfast::node::json
