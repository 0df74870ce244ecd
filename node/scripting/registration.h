// What a library finds as `redis` and `server` while it is loaded: register_function, the log and the version.
#pragma once

#include <vector>

#include "node/scripting/function_library.h"
#include "node/scripting/lua/stack.h"

namespace holdfast::node::scripting {

class Registration {
 public:
  explicit Registration(Interpreter& interpreter);

  // From here on, libraries see only these two, and what they register is added to `functions`; until end().
  void begin(std::vector<Function>& functions);
  void end();

 private:
  static int register_function(lua_State* state);
  void add(lua::Stack stack);
  static Function read_named(lua::Stack stack);
  static Function read_positional(lua::Stack stack);

  Interpreter& interpreter_;
  int scope_ = 0;  // lua::Sandbox::make_scope()
  std::vector<Function>* functions_ = nullptr;
};

}  // namespace holdfast::node::scripting
