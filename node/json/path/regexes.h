// Compiles and runs the regular expressions of one selection.
//
// Compiled patterns are cached between selections, but what a path is charged does not depend on that cache.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "node/json/path/budget.h"
#include "node/json/path/syntax.h"

namespace re2 {
class RE2;
}

namespace holdfast::node::json {

class Regexes {
 public:
  explicit Regexes(View root) : matching_(root) {}

  // Frees the cached patterns, and returns whether there were any.
  static bool drop_cache();

  // Compiles the patterns that are written in the path, and allows one pass over the document with each.
  void prepare(const PathParts& parts, PathBudget& budget);

  // Evaluates match(), search() or =~ on two escaped strings. An invalid pattern matches nothing, and one that is too large
  // or unsupported makes the budget refuse the path.
  bool test(const PathParts::Expression& call, std::string_view subject, std::string_view pattern, PathBudget& budget);

 private:
  struct Compiled {
    std::shared_ptr<const re2::RE2> regex;  // null if the pattern is invalid or refused
    const char* refusal = nullptr;
    bool needs_ascii = false;
    size_t states = 0;
    size_t steps = 0, memory = 0;  // the work to compile it, and the most bytes that it can grow to
  };

  struct Cache;

  static Compiled compile(std::string pattern, bool i_regexp);
  Compiled load(PathParts::Operator op, std::string_view pattern, PathBudget& budget);
  const Compiled& find(const PathParts::Expression& call, std::string_view pattern, PathBudget& budget);

  PathBudget matching_;  // It is separate, so that a pattern's large allowance cannot pay for the path's other work.
  std::map<uint32_t, Compiled> from_path_;  // by the index of the pattern's expression
  std::map<std::pair<PathParts::Operator, std::string_view>, Compiled> from_document_;
  std::string scratch_;
};

}  // namespace holdfast::node::json
