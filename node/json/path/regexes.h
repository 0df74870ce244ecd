// Compiles and runs the regular expressions of one selection.
//
// Nothing is kept between selections, because the work that a path is charged must not depend on earlier commands.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "node/json/path/budget.h"
#include "node/json/path/syntax.h"

namespace re2 {
class RE2;
}

namespace holdfast::node::json {

class Regexes {
 public:
  // Evaluates match(), search() or =~ on two escaped strings. An invalid pattern matches nothing, and one that is too large
  // makes the budget refuse the path.
  bool test(PathParts::Operator op, std::string_view subject, std::string_view pattern, PathBudget& budget);

 private:
  struct Compiled {
    std::shared_ptr<const re2::RE2> regex;  // null if the pattern is invalid
    size_t states = 0;
  };

  static Compiled compile(std::string_view pattern, bool i_regexp, PathBudget& budget);

  std::map<std::string_view, Compiled> i_regexps_, others_;  // The patterns lie in the path or the document.
  std::string scratch_;
};

}  // namespace holdfast::node::json
