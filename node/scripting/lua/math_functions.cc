#include "node/scripting/lua/math_functions.h"

#include <cmath>
#include <functional>
#include <numbers>

namespace holdfast::node::lua {
namespace {

// Unlike LuaJIT's instructions, keeps what it has if the next number is no number (0/0).
template <class Before>
int extreme(Stack stack) {
  double found = stack.number_argument(1);
  for (int at = 2; at <= stack.size(); ++at) {
    const double number = stack.number_argument(at);
    if (Before{}(number, found)) found = number;
  }
  stack.push(found);
  return 1;
}

// LuaJIT's makes 0 of -0.7, where C and Redis make -0, which commands refuse as an expiry.
int ceil(Stack stack) {
  stack.push(std::ceil(stack.number_argument(1)));
  return 1;
}

// LuaJIT multiplies by the reciprocal, which can change the last digit.
int degrees(Stack stack) {
  stack.push(stack.number_argument(1) / (std::numbers::pi / 180));
  return 1;
}

}  // namespace

void add_math_functions(Stack stack) {
  stack.push(adapted<ceil>);
  stack.set_field(-2, "ceil");
  stack.push(adapted<degrees>);
  stack.set_field(-2, "deg");
  stack.push(adapted<extreme<std::greater<>>>);
  stack.set_field(-2, "max");
  stack.push(adapted<extreme<std::less<>>>);
  stack.set_field(-2, "min");
}

}  // namespace holdfast::node::lua
