#include "node/json/path/syntax.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

#include "node/json/parser.h"
#include "node/json/path/scanner.h"
#include "node/json/text.h"

namespace holdfast::node::json {
namespace {

// A recursive descent through the grammar of RFC 9535. The first error skips the rest of the text, which ends every loop.
class PathParser : Scanner {
 public:
  PathParser(std::string_view text, PathSyntax& syntax) : Scanner(text), syntax_(syntax) {}

  Result<> run() {
    syntax_.legacy = peek() != '$' || (text_.size() > 1 && peek(1) != '.' && peek(1) != '[' && !is_blank(peek(1)));
    if (!syntax_.legacy || text_ == ".") {
      next();
    } else if (peek() != '.' && peek() != '[') {
      syntax_.selectors.push_back(shorthand(false));
    }
    segments(syntax_.selectors);
    if (!done()) refuse("expected '.' or '['");
    if (error_ != nullptr) return fail("invalid JSON path at position {}: {}", error_at_ + 1, error_);
    syntax_.singular = std::ranges::all_of(syntax_.selectors, selects_one);
    // Successive segments work on different levels of the document, so a long chain of them does not make a pass costlier.
    syntax_.steps_per_byte = std::min(text_.size(), 4 * longest_segment_);
    return {};
  }

 private:
  using Expression = PathParts::Expression;
  using Operator = PathParts::Operator;
  using Type = Selector::Type;

  static constexpr int64_t kRfcIntegerEnd = int64_t{1} << 53;

  static bool is_blank(char c) { return c == ' ' || c == '\t' || c == '\n' || c == '\r'; }
  static bool selects_one(const Selector& s) { return s.type <= Type::index && s.ends_segment && !s.descendants; }

  void refuse(const char* reason) {
    if (error_ == nullptr) {
      error_ = reason;
      error_at_ = at_;
    }
    at_ = text_.size();
  }

  void skip_blanks() { take_while(is_blank); }

  bool take_after_blanks(std::string_view token) {
    skip_blanks();
    return take(token);
  }

  PathParts& parts() {
    if (!syntax_.parts) syntax_.parts = std::make_shared<PathParts>();
    return *syntax_.parts;
  }

  template <class Part>
  static uint32_t append(std::vector<Part>& list, Part part) {
    list.push_back(std::move(part));
    return static_cast<uint32_t>(list.size() - 1);
  }

  uint32_t store(Expression expression) { return append(parts().expressions, expression); }

  // --- Segments and selectors ---

  template <class List>
  void segments(List& out) {
    for (;;) {
      const size_t before_blanks = at_;
      skip_blanks();
      const bool dot = take('.');
      const bool descendants = dot && take('.');
      if (take('[')) {
        do {
          out.push_back(bracketed());
          out.back().descendants = descendants;
          out.back().ends_segment = !take_after_blanks(",");
        } while (!out.back().ends_segment);
        if (!take(']')) refuse("expected ',' or ']'");
      } else if (dot) {
        out.push_back(shorthand(descendants));
      } else {
        at_ = before_blanks;
        return;
      }
      longest_segment_ = std::max(longest_segment_, at_ - before_blanks);
    }
  }

  Selector shorthand(bool descendants) {
    // RedisJSON allows more punctuation than the RFC, and a digit at the start.
    static constexpr auto kInName = [] {
      std::array<bool, 256> allowed{};
      for (size_t byte = 0; byte < allowed.size(); ++byte) {
        const auto c = static_cast<char>(byte);
        allowed[byte] = is_letter(c) || is_digit(c) || !is_ascii(c);
      }
      for (const char c : std::string_view("-_`~+#%$^/:")) allowed[static_cast<uint8_t>(c)] = true;
      return allowed;
    }();
    if (take('*')) return {.type = Type::wildcard, .descendants = descendants};
    const std::string_view name = take_while([](char c) { return kInName[static_cast<uint8_t>(c)]; });
    if (name.empty()) refuse("expected a name, '*' or '['");
    return {.descendants = descendants, .name = name};
  }

  Selector bracketed() {
    skip_blanks();
    if (peek() == '"' || peek() == '\'') return {.name = quoted()};
    if (take('*')) return {.type = Type::wildcard};
    if (take('?')) return {.type = Type::filter, .index = store(disjunction())};
    const std::optional<int64_t> start = integer();
    if (!take_after_blanks(":")) {
      if (!start) refuse("expected a quoted name, an index, a slice, '*' or '?'");
      return {.type = Type::index, .index = start.value_or(0)};
    }
    PathParts::Slice slice{.start = start, .end = integer()};
    if (take_after_blanks(":")) {
      if (take_after_blanks("-0")) refuse("a step must not begin with -0");
      slice.step = integer().value_or(1);
    }
    // RedisJSON allows bounds beyond the RFC's range, but has no backward slices.
    const auto is_wide = [](std::optional<int64_t> n) { return n && (*n >= kRfcIntegerEnd || *n <= -kRfcIntegerEnd); };
    if (is_wide(slice.step) || (slice.step < 0 && (is_wide(slice.start) || is_wide(slice.end)))) {
      refuse("the integer is out of range");
    }
    return {.type = Type::slice, .index = append(parts().slices, slice)};
  }

  std::optional<int64_t> integer() {
    const bool negative = take_after_blanks("-");
    const std::string_view digits = take_while(is_digit);
    if (digits.empty() && !negative) return std::nullopt;
    int64_t value = 0;
    if (digits.empty() || (digits[0] == '0' && digits.size() > 1)) {
      refuse("expected an integer without a leading zero");
    } else if (std::from_chars(digits.begin() - (negative ? 1 : 0), digits.end(), value).ec != std::errc()) {
      refuse("the integer is out of range");
    }
    return value;
  }

  // Returns a string in the spelling that documents use.
  std::string_view quoted() {
    const char quote = next();
    const std::string_view plain =
        take_while([&](char c) { return c != quote && c != '"' && c != '\\' && static_cast<uint8_t>(c) >= ' '; });
    if (take(quote)) return plain;

    // Except for the quotes and the control characters that RedisJSON allows, the rules are those of a JSON string.
    std::string text = fmt::format("\"{}", plain);
    while (!done() && peek() != quote) {
      if (quote == '\'' && take("\\'")) {
        text += '\'';
      } else if (quote == '\'' && take("\\\"")) {
        refuse("a double quote must not be escaped between single quotes");
      } else if (peek() > '\0' && peek() < ' ') {
        text += fmt::format("\\u{:04x}", static_cast<int>(next()));
      } else {
        if (take('\\') || peek() == '"') text += '\\';
        text += next();
      }
    }
    if (!take(quote)) refuse("the string has no closing quote");
    const Result<Document> string = parse(text + '"');
    if (string) return parts().strings.emplace_front(string->root().escaped());
    refuse("the string has an invalid escape or a zero byte");
    return {};
  }

  // --- Filters ---

  void nest() {
    if (++nesting_ > kMaxPathNesting) refuse("the filter is nested too deeply");
  }

  Expression disjunction() {
    nest();
    const Expression result = chain(Operator::any, "||", &PathParser::conjunction);
    --nesting_;
    return result;
  }

  Expression conjunction() { return chain(Operator::all, "&&", &PathParser::condition); }

  // A chain is a flat list, so that a long one cannot overflow the evaluator's stack.
  Expression chain(Operator op, std::string_view separator, Expression (PathParser::*item)()) {
    std::vector<Expression> operands{(this->*item)()};
    while (take_after_blanks(separator)) operands.push_back((this->*item)());
    if (operands.size() == 1) return operands[0];
    return {op, append(parts().operand_lists, std::move(operands))};
  }

  Expression condition() {
    const bool negated = take_after_blanks("!");
    Expression result;
    if (take_after_blanks("(")) {
      result = disjunction();
      if (!take_after_blanks(")")) refuse("expected ')'");
    } else {
      result = negated ? as_test(operand()) : comparison_or_test();
    }
    return negated ? negation(result) : result;
  }

  Expression negation(Expression expression) { return {Operator::negation, store(expression)}; }

  Expression comparison_or_test() {
    const Expression left = operand();
    if (error_ != nullptr) return {};
    const auto compare = [&](Operator op) { return Expression{op, store_compared(left), store_compared(operand())}; };
    const auto swapped = [](Expression e) { return Expression{e.op, e.right, e.left}; };
    skip_blanks();
    if (take("==")) return compare(Operator::equal);
    if (take("!=")) return compare(Operator::not_equal);
    if (take("=~")) return parts().regex_tests.emplace_back(compare(Operator::regex));
    if (take("<=")) return compare(Operator::less_or_equal);
    if (take(">=")) return swapped(compare(Operator::less_or_equal));
    if (take('<')) return compare(Operator::less);
    if (take('>')) return swapped(compare(Operator::less));
    // RedisJSON allows `true` as a condition, which is an empty conjunction.
    const View constant = left.op == Operator::literal ? parts().literals[left.left].root() : View();
    if (constant.kind() == Kind::boolean && constant.boolean())
      return {Operator::all, append(parts().operand_lists, {})};
    return as_test(left);
  }

  // Unlike the RFC, RedisJSON compares paths that can select several values, but it has fewer kinds of unions.
  uint32_t store_compared(Expression expression) {
    if (expression.op != Operator::query || parts().queries[expression.left].singular) return store_value(expression);
    PathParts::Query& query = parts().queries[expression.left];
    const auto mixed = [](const Selector& a, const Selector& b) {
      return !a.ends_segment && (a.type != b.type || a.type > Type::index);
    };
    if (std::ranges::adjacent_find(query.selectors, mixed) != query.selectors.end()) {
      refuse("a union that is compared must consist only of names or only of indexes");
    }
    query.collected = true;
    return store({Operator::each, expression.left});
  }

  Expression as_test(Expression expression) {
    if (expression.op == Operator::query) expression.op = Operator::exists;
    if (expression.op < Operator::exists) refuse("a value must be compared");
    return expression;
  }

  uint32_t store_value(Expression expression) {
    if (expression.op >= Operator::exists) refuse("the result of match() or search() is not a value");
    if (expression.op == Operator::query && !parts().queries[expression.left].singular) {
      refuse("a path that is passed to this function must consist of single names and indexes");
    }
    return store(expression);
  }

  Expression operand() {
    skip_blanks();
    if (peek() == '@' || peek() == '$') {
      PathParts::Query query{.absolute = next() == '$'};
      segments(query.selectors);
      query.singular = std::ranges::all_of(query.selectors, selects_one);
      return {Operator::query, append(parts().queries, std::move(query))};
    }
    if (peek() == '"' || peek() == '\'') return literal(Document::string(quoted()));
    const std::string_view token =
        take_while([](char c) { return is_letter(c) || is_digit(c) || is_one_of(c, "_+-."); });
    if (!token.empty() && take('(')) return function(token);
    // Numbers, true, false and null are spelled as in JSON.
    if (Result<Document> value = parse(token)) return literal(std::move(*value));
    at_ -= token.size();
    refuse("expected a path, a literal or a function");
    return {};
  }

  Expression literal(Document value) { return {Operator::literal, append(parts().literals, std::move(value))}; }

  Expression function(std::string_view name) {
    nest();
    Expression call;
    if (name == "length") {
      call = {Operator::length, store_value(operand())};
    } else if (name == "count" || name == "value") {
      call = operand();
      if (call.op != Operator::query) refuse("the argument must be a path");
      call.op = name == "count" ? Operator::count : Operator::value;
    } else if (name == "match" || name == "search") {
      call = {name == "match" ? Operator::match : Operator::search, store_value(operand())};
      if (!take_after_blanks(",")) refuse("expected ','");
      call.right = store_value(operand());
      parts().regex_tests.push_back(call);
    } else {
      refuse("the only functions are length, count, match, search and value");
    }
    if (!take_after_blanks(")")) refuse("expected ')'");
    --nesting_;
    return call;
  }

  PathSyntax& syntax_;
  size_t nesting_ = 0, longest_segment_ = 0;
  const char* error_ = nullptr;
  size_t error_at_ = 0;
};

}  // namespace

Result<> parse_path(std::string_view text, PathSyntax& syntax) {
  if (text.size() > kMaxPathBytes) return fail("the JSON path is longer than {} bytes", kMaxPathBytes);
  if (!is_utf8(text)) return fail("the JSON path is not valid UTF-8");
  return PathParser(text, syntax).run();
}

}  // namespace holdfast::node::json
