#include "common/fs/shell_path.h"

#include <algorithm>
#include <cctype>

#include "common/base/text.h"

namespace holdfast {

Result<> check_no_shell_syntax(std::string_view path) {
  const auto begins_variable = [](char first, unsigned char next) {
    return first == '$' && (std::isalpha(next) != 0 || next == '_' || next == '{' || next == '(');
  };
  const bool has_tilde = path.starts_with('~') || path.find(":~") < path.find('/');
  if (!has_tilde && std::ranges::adjacent_find(path, begins_variable) == path.end()) return {};
  return fail("Only a shell expands the {} in {}. Write the full path instead.", has_tilde ? "~" : "variable",
              in_quotes(path));
}

}  // namespace holdfast
