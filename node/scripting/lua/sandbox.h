// Limits scripts to a fixed list of functions and to read-only library tables, which all scripts share.
//
// LuaJIT has no read-only tables. Scripts get an empty table in place of each; its metatable forwards reads and rejects
// writes. Functions that bypass metatables (rawset, table.insert) reject these tables, and getmetatable() hides their
// metatables. `_G` is read-only too, so scripts cannot create or replace globals.
#pragma once

#include <cstdint>

#include "node/scripting/lua/random_functions.h"
#include "node/scripting/lua/state.h"

namespace holdfast::node::lua {

class Sandbox {
 public:
  // Opens the part of the standard library that scripts may use. `seed` initializes math.random.
  Sandbox(State& state, uint64_t seed);

  // Pops the value on top and makes it the global `name`. If it is a table, such as KEYS, scripts can change it.
  void set_global(std::string_view name);
  // Pops the table on top and makes it the read-only global `name`.
  void set_library(std::string_view name);
  // Replaces the table on top with a read-only stand-in, which scripts can share.
  static void make_read_only(Stack stack);

  // Returns the reference of a new scope: a separate set of globals, which is empty at first.
  int make_scope();
  // Pops the table on top and makes it the read-only global `name` of the scope. Reading a missing field is an error.
  void add_to_scope(int scope, std::string_view name);
  // Makes all scripts see the globals of this scope instead of the others; 0 ends that. Allocates nothing, so it cannot
  // fail.
  void enter_scope(int scope);

  // Seeds math.random again if a script has called math.randomseed.
  void begin_run(uint64_t seed) { random_.begin_run(seed); }

 private:
  State& state_;
  int globals_;    // State::keep()
  int metatable_;  // of what stands in for the globals
  int index_name_;
  RandomFunctions random_;
};

}  // namespace holdfast::node::lua
