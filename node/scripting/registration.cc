#include "node/scripting/registration.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>

#include "common/base/assert.h"
#include "common/base/text.h"
#include "node/scripting/library/values.h"
#include "node/scripting/library_header.h"

namespace holdfast::node::scripting {

using lua::Stack;
using lua::Type;

namespace {

[[noreturn]] void refuse(Stack stack, std::string_view text) {
  push_error(stack, text);
  stack.raise();
}

bool is_text(Stack stack, int at) { return stack.type(at) == Type::string || stack.type(at) == Type::number; }

// Reads the value on top, a list of names.
ScriptFlags read_flags(Stack stack) {
  if (stack.type(-1) != Type::table) {
    refuse(stack, "ERR flags argument to redis.register_function must be a table representing function flags");
  }
  ScriptFlags flags;
  for (int i = 1;; ++i) {
    stack.get_item(-1, i);
    const bool end = stack.type(-1) == Type::nil;
    if (!end && !(is_text(stack, -1) && flags.set(to_lower(stack.to_string(-1))))) {
      refuse(stack, "ERR unknown flag given");
    }
    stack.pop();
    if (end) return flags;
  }
}

// Reads the value on top, the argument `key`.
std::string read_text(Stack stack, std::string_view key) {
  if (!is_text(stack, -1)) {
    refuse(stack, fmt::format("ERR {} argument given to redis.register_function must be a string", key));
  }
  return std::string(stack.to_string(-1));
}

}  // namespace

Registration::Registration(Interpreter& interpreter) : interpreter_(interpreter) {
  const bool done = interpreter.state().protect([&](Stack stack) {
    scope_ = interpreter.sandbox().make_scope();
    for (const std::string_view name : RedisApi::kNames) {
      interpreter.redis().push_basics(stack, name);
      lua_pushlightuserdata(stack.raw(), this);
      stack.push(register_function, 1);
      stack.set_field(-2, "register_function");
      interpreter.sandbox().add_to_scope(scope_, name);
    }
  });
  HOLDFAST_ASSERT(done);
}

void Registration::begin(std::vector<Function>& functions) {
  functions_ = &functions;
  interpreter_.sandbox().enter_scope(scope_);
}

void Registration::end() {
  functions_ = nullptr;
  interpreter_.sandbox().enter_scope(0);
}

int Registration::register_function(lua_State* state) {
  static_cast<Registration*>(lua_touserdata(state, lua_upvalueindex(1)))->add(Stack(state));
  return 0;
}

void Registration::add(Stack stack) {
  if (functions_ == nullptr) {
    refuse(stack, "ERR redis.register_function can only be called on FUNCTION LOAD command");
  }
  if (stack.size() < 1 || stack.size() > 2) {
    refuse(stack, "ERR wrong number of arguments to redis.register_function");
  }
  Function function = stack.size() == 1 ? read_named(stack) : read_positional(stack);
  function.flags.declared = true;
  if (const auto fits = check_name(function.name); !fits) refuse(stack, fits.error().text);
  if (std::ranges::find(*functions_, function.name, &Function::name) != functions_->end()) {
    refuse(stack, "ERR Function already exists in the library");
  }
  function.compiled = interpreter_.state().keep();  // nothing may fail after this: the reference would be lost
  functions_->push_back(std::move(function));
}

// Leaves the callback on top, as read_positional() does.
Function Registration::read_named(Stack stack) {
  if (stack.type(1) != Type::table) {
    refuse(stack,
           "ERR calling redis.register_function with a single argument is only applicable to Lua table (representing "
           "named arguments).");
  }
  Function function;
  bool named = false;
  stack.push_nil();  // replaced by the callback
  stack.push_nil();
  while (stack.next(1)) {
    if (!is_text(stack, -2)) {
      refuse(stack, "ERR named argument key given to redis.register_function is not a string");
    }
    stack.push_copy(-2);  // to_string() may change it
    const std::string key = to_lower(stack.to_string(-1));
    stack.pop();
    if (key == "function_name") {
      function.name = read_text(stack, key);
      named = true;
    } else if (key == "description") {
      function.description = read_text(stack, key);
    } else if (key == "flags") {
      function.flags = read_flags(stack);
    } else if (key == "callback") {
      if (stack.type(-1) != Type::function) {
        refuse(stack, "ERR callback argument given to redis.register_function must be a function");
      }
      stack.push_copy(-1);
      lua_replace(stack.raw(), 2);
    } else {
      refuse(stack, "ERR unknown argument given to redis.register_function");
    }
    stack.pop();
  }
  if (!named) refuse(stack, "ERR redis.register_function must get a function name argument");
  if (stack.type(2) != Type::function) refuse(stack, "ERR redis.register_function must get a callback argument");
  return function;
}

Function Registration::read_positional(Stack stack) {
  if (!is_text(stack, 1)) refuse(stack, "ERR first argument to redis.register_function must be a string");
  if (stack.type(2) != Type::function) {
    refuse(stack, "ERR second argument to redis.register_function must be a function");
  }
  Function function;
  function.name = stack.to_string(1);
  return function;
}

}  // namespace holdfast::node::scripting
