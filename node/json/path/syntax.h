// The parsed form of a path. A short path of names and indexes needs no heap memory, unless a name has escapes.
#pragma once

#include <boost/container/small_vector.hpp>
#include <cstddef>
#include <cstdint>
#include <forward_list>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "node/json/document.h"

namespace holdfast::node::json {

inline constexpr size_t kMaxPathBytes = size_t{256} * 1024;
// Filters, parentheses and function calls count as one level each.
inline constexpr size_t kMaxPathNesting = 64;
inline constexpr size_t kInlineSelectors = 8;

// The selectors of all segments are stored in one sequence.
struct Selector {
  enum class Type : uint8_t { name, index, wildcard, slice, filter };

  Type type = Type::name;
  bool descendants = false;  // Its segment begins with two dots.
  bool ends_segment = true;
  std::string_view name;  // escaped
  int64_t index = 0;      // of an array's element, or of the slice or expression in PathParts
};
using Selectors = std::span<const Selector>;

// Parts refer to each other by their index, and each comes after those that it contains.
struct PathParts {
  struct Slice {
    std::optional<int64_t> start, end;
    int64_t step = 1;
  };
  struct Query {
    std::vector<Selector> selectors;
    bool absolute = false, singular = false;
    bool collected = false;  // A comparison needs all its values.
  };
  enum class Operator : uint8_t {
    // These yield a value or nothing.
    literal,  // of literals[left]
    query,    // of queries[left], as are the next three and `exists`
    each,     // yields any number of values to a comparison
    count,
    value,
    length,
    // These yield true or false.
    exists,
    negation,
    all,  // of operand_lists[left], as is the next
    any,
    equal,
    not_equal,
    less,
    less_or_equal,
    match,
    search,
    regex,
  };
  struct Expression {
    Operator op = Operator::literal;
    uint32_t left = 0, right = 0;
  };

  std::vector<Slice> slices;
  std::vector<Query> queries;
  std::vector<Expression> expressions;
  std::vector<std::vector<Expression>> operand_lists;
  std::vector<Expression> regex_tests;  // copies of all uses of match(), search() and =~
  std::vector<Document> literals;
  std::forward_list<std::string> strings;  // those whose spelling differs from the path's text
};

struct PathSyntax {
  boost::container::small_vector<Selector, kInlineSelectors> selectors;
  std::shared_ptr<PathParts> parts;  // null if the path needs none
  size_t steps_per_byte = 0;         // what one pass may cost, apart from regular expressions (budget.h)
  bool legacy = false, singular = true;
};

// Fills an empty `syntax`, which may then refer to `text`.
Result<> parse_path(std::string_view text, PathSyntax& syntax);

}  // namespace holdfast::node::json
