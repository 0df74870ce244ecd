// The `redis` library, with which scripts call commands, make replies, choose a protocol and write to the log.
// Scripts that were written for Valkey call it `server`.
#pragma once

#include <array>
#include <initializer_list>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "node/scripting/library/commands.h"
#include "node/scripting/lua/stack.h"

namespace holdfast::node::scripting {

class RedisApi {
 public:
  // The globals under which scripts find the library.
  static constexpr std::string_view kValkeyName = "server";
  static constexpr std::array<std::string_view, 2> kNames = {"redis", kValkeyName};

  // Pushes the library's table for one of these names. This object must outlive the interpreter.
  void push_library(lua::Stack stack, std::string_view name);
  // Adds what only scripts have, not functions, to the table on top.
  void add_old_functions(lua::Stack stack);
  // Pushes a table with the part of the library that needs no commands: the log and the version.
  void push_basics(lua::Stack stack, std::string_view name);

  // Call these before and after a script runs. Its calls go to `commands`.
  void begin_run(Commands& commands) {
    commands_ = &commands;
    protocol_ = 2;
  }
  void end_run() { commands_ = nullptr; }
  Commands* commands() const { return commands_; }  // null if no script is running
  // Returns the RESP version that the script has chosen for the replies to its commands.
  int protocol() const { return protocol_; }

 private:
  template <int (RedisApi::*function)(lua::Stack)>
  static int method(lua_State* state);
  using Method = std::pair<const char*, lua_CFunction>;
  // Adds functions that are methods of this object to the table on top.
  void add_methods(lua::Stack stack, std::initializer_list<Method> methods);

  int call(lua::Stack stack);
  int protected_call(lua::Stack stack);
  int check_permission(lua::Stack stack);
  int log(lua::Stack stack);
  int set_protocol(lua::Stack stack);
  int set_propagation(lua::Stack stack);

  // Stores all arguments of the running function in words_. Returns null, or an error text if one is invalid.
  const char* take_words(lua::Stack stack);

  Commands* commands_ = nullptr;
  int protocol_ = 2;
  std::vector<std::string_view> words_;
  std::string numbers_;  // text of the words that scripts pass as numbers
};

}  // namespace holdfast::node::scripting
