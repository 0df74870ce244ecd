#include "node/scripting/lua/sandbox.h"

#include <algorithm>
#include <bit>
#include <climits>
#include <cstdint>
#include <initializer_list>
#include <string>

#include "common/base/assert.h"
#include "node/scripting/lua/math_functions.h"
#include "node/scripting/lua/string_functions.h"
#include "node/scripting/lua/table_sort.h"

namespace holdfast::node::lua {
namespace {

constexpr const char* kReadOnly = "Attempt to modify a readonly table";

// The metatables of read-only tables have this address as a key.
const char kReadOnlyMark = 0;

bool is_read_only(Stack stack, int at) {
  lua_State* state = stack.raw();
  if (lua_getmetatable(state, at) == 0) return false;
  lua_pushlightuserdata(state, const_cast<char*>(&kReadOnlyMark));
  lua_rawget(state, -2);
  const bool marked = stack.to_boolean(-1);
  stack.pop(2);
  return marked;
}

int refuse_write(Stack stack) { stack.fail(kReadOnly); }

int unknown_global(Stack stack) {
  const char* name = stack.type(2) == Type::string ? stack.to_string(2).data() : stack.type_name(2);
  stack.fail("Script attempted to access nonexistent global variable '%s'", name);
}

// Calls the LuaJIT function that this one wraps.
int call_original(Stack stack) {
  stack.push_copy(lua_upvalueindex(1));
  lua_insert(stack.raw(), 1);
  lua_call(stack.raw(), stack.size() - 1, LUA_MULTRET);
  return stack.size();
}

// Like call_original(), but runs a plain C function in this frame, so that its errors name the script's line. The
// function must have no upvalues, because it would read those of this function; guard_fields() asserts that.
int pass_on(Stack stack) {
  const lua_CFunction function = lua_tocfunction(stack.raw(), lua_upvalueindex(1));
  return function != nullptr ? function(stack.raw()) : call_original(stack);
}

void require_writable(Stack stack) {
  if (stack.type(1) != Type::table || !is_read_only(stack, 1)) return;
  stack.push(kReadOnly);
  stack.raise();
}

int change_table(Stack stack) {
  require_writable(stack);
  return pass_on(stack);
}

// LuaJIT's table.insert moves values 2^31 times to make room at a position that is out of range.
int insert(Stack stack) {
  luaL_checktype(stack.raw(), 1, LUA_TTABLE);
  const int count = stack.size();
  if (count != 2 && count != 3) stack.fail("wrong number of arguments to 'insert'");
  require_writable(stack);
  const int end = static_cast<int>(stack.length(1)) + 1;
  const int position = count == 2 ? end : static_cast<int>(stack.integer_argument(2));
  for (int i = end; i > position; --i) {
    State::of(stack).check(stack);
    stack.get_item(1, i - 1);
    stack.set_item(1, i);
  }
  stack.set_item(1, position);
  return 0;
}

// LuaJIT's table.remove takes 2.5 for a position that does not exist, and Redis for 2.
int remove(Stack stack) {
  luaL_checktype(stack.raw(), 1, LUA_TTABLE);
  const int end = static_cast<int>(stack.length(1));
  int position = stack.has_argument(2) ? static_cast<int>(stack.integer_argument(2)) : end;
  if (position < 1 || position > end) return 0;
  stack.get_item(1, position);
  for (; position < end; ++position) {
    stack.get_item(1, position + 1);
    stack.set_item(1, position);
  }
  stack.push_nil();
  stack.set_item(1, end);
  return 1;
}

int format(Stack stack) {
  State::of(stack).check(stack);
  prepare_format(stack);
  return pass_on(stack);
}

// LuaJIT's math.log and string.rep have a further parameter.
template <int most>
int ignore_more(Stack stack) {
  if (stack.size() > most) stack.resize(most);
  return pass_on(stack);
}

// Converts a number as Redis's bit library does: to the nearest integer, modulo 2^32.
int32_t to_bits(double number) {
  return static_cast<int32_t>(std::bit_cast<uint64_t>(number + 0x1.8p52));  // The sum's lowest bits are that integer.
}

// LuaJIT leaves that conversion to the platform, and on arm64 it truncates fractions. On x86-64 it agrees with Redis,
// so scripts can call its faster functions directly.
#ifdef __x86_64__
constexpr bool kLuaJitRoundsBits = true;
#else
constexpr bool kLuaJitRoundsBits = false;
#endif

// Converts the arguments of a bit operation that uses from `least` to `most` of them.
template <int least, int most = least>
int round_bits(Stack stack) {
  const int count = std::clamp(stack.size(), least, most);
  for (int at = 1; at <= count; ++at) {
    stack.push(static_cast<double>(to_bits(stack.number_argument(at))));
    lua_replace(stack.raw(), at);
  }
  return pass_on(stack);
}

// LuaJIT's bit.tohex writes up to 254 digits, Redis's 8.
int limit_digits(Stack stack) {
  const int32_t digits = to_bits(stack.to_number(2));
  if (digits > 8 || digits < -8) {
    stack.push(digits > 0 ? 8.0 : -8.0);
    lua_replace(stack.raw(), 2);
  }
  return pass_on(stack);
}

// Works like `next`, but on the table behind a read-only one.
int next_read_only(Stack stack) {
  stack.require(stack.type(1) == Type::table && is_read_only(stack, 1), 1, "shared table expected");
  stack.resize(2);
  lua_getmetatable(stack.raw(), 1);
  stack.get_field(-1, "__index");
  stack.push_copy(2);
  return stack.next(-2) ? 2 : 0;
}

// Its upvalue is `next`, which LuaJIT replaces by an instruction in a loop.
int pairs(Stack stack) {
  luaL_checktype(stack.raw(), 1, LUA_TTABLE);
  if (is_read_only(stack, 1)) {
    stack.push(adapted<next_read_only>);
  } else {
    stack.push_copy(lua_upvalueindex(1));
  }
  stack.push_copy(1);
  stack.push_nil();
  return 3;
}

int call_back(Stack stack) {
  State::of(stack).check(stack);
  return pass_on(stack);
}

// Compares for table.sort, with the function that this one wraps if there is one.
int compare(Stack stack) {
  State::of(stack).check(stack);
  if (stack.type(lua_upvalueindex(1)) == Type::function) return call_original(stack);
  stack.push(lua_lessthan(stack.raw(), 1, 2) != 0);
  return 1;
}

// LuaJIT's table.sort takes up to n * n steps, which only a comparison can interrupt.
int sort(Stack stack) {
  constexpr size_t kShortLength = 5000;  // sorted within a second
  const Type order = stack.type(2);
  if (stack.type(1) == Type::table && !stack.has_argument(2) && sort_alike(stack, 1)) return 0;
  const bool compares_itself = order == Type::none || order == Type::nil || lua_iscfunction(stack.raw(), 2) != 0;
  if (stack.type(1) == Type::table && stack.length(1) > kShortLength && compares_itself) {
    stack.resize(2);
    stack.push(adapted<compare>, 1);
  }
  return call_back(stack);
}

int wrap_coroutine(Stack stack) {
  pass_on(stack);
  stack.push(adapted<call_back>, 1);
  return 1;
}

// Returns a command's error as its text, as Redis does, and not as the table that redis.pcall returns. Returns any
// other table as it is, followed by its field `err`.
int protected_call(Stack stack) {
  State::of(stack).check(stack);
  luaL_checkany(stack.raw(), 1);
  const bool done = lua_pcall(stack.raw(), stack.size() - 1, LUA_MULTRET, 0) == 0;
  if (!done && stack.type(-1) == Type::table) {
    stack.get_field(-1, "err");
    if (stack.type(-1) == Type::string || stack.type(-1) == Type::number) lua_replace(stack.raw(), -2);
  }
  stack.push(done);
  lua_insert(stack.raw(), 1);
  return stack.size();
}

// Calls the handler after the failed function has been unwound. LuaJIT's xpcall calls it before that: if a tick ended
// the script, no further ticks come there, and the handler could run forever.
int protected_call_with_handler(Stack stack) {
  State::of(stack).check(stack);
  luaL_checkany(stack.raw(), 2);
  stack.resize(2);
  stack.push_copy(1);
  const bool done = lua_pcall(stack.raw(), 0, LUA_MULTRET, 0) == 0;
  if (!done) {
    stack.push_copy(2);
    lua_insert(stack.raw(), -2);
    lua_pcall(stack.raw(), 1, 1, 0);
  }
  stack.push(done);
  lua_insert(stack.raw(), 3);
  return stack.size() - 2;
}

int compile_or_nil(Stack stack, std::string_view source, const char* name) {
  if (State::compile(stack, source, name)) return 1;
  stack.push_nil();
  lua_insert(stack.raw(), -2);
  return 2;
}

int load_string(Stack stack) {
  const std::string_view source = stack.string_argument(1);
  return compile_or_nil(stack, source, luaL_optstring(stack.raw(), 2, source.data()));
}

// Collects all pieces before parsing them, so that the parser never calls the script's reader function.
int load_pieces(Stack stack) {
  luaL_checktype(stack.raw(), 1, LUA_TFUNCTION);
  const char* name = luaL_optstring(stack.raw(), 2, "=(load)");
  std::string source;
  while (source.size() <= State::kMaxSourceBytes) {
    stack.push_copy(1);
    lua_call(stack.raw(), 0, 1);
    if (stack.type(-1) == Type::nil) break;
    if (stack.type(-1) != Type::string) stack.fail("reader function must return a string");
    const std::string_view piece = stack.to_string(-1);
    if (piece.empty()) break;
    source += piece;
    stack.pop();
  }
  return compile_or_nil(stack, source, name);
}

// Lets a script query and run the collector, but not stop it, because that would affect later scripts.
int collect_garbage(Stack stack) {
  lua_State* state = stack.raw();
  const std::string_view what = luaL_optstring(state, 1, "collect");
  if (what == "count") {
    stack.push(static_cast<double>(State::of(stack).memory_bytes()) / 1024);
  } else {
    if (what == "collect") lua_gc(state, LUA_GCCOLLECT, 0);
    if (what == "step") lua_gc(state, LUA_GCSTEP, 0);
    stack.push(0.0);
  }
  return 1;
}

int obsolete_setn(Stack stack) { stack.fail("'setn' is obsolete"); }

// Replaces the table on top with a read-only stand-in. getmetatable() returns false for it, or an empty read-only table
// if `with_metatable` is set.
void protect(Stack stack, bool with_metatable = false) {
  lua_State* state = stack.raw();
  stack.push_table();
  stack.push_table(0, 4);
  lua_pushvalue(state, -3);
  stack.set_field(-2, "__index");
  stack.push(adapted<refuse_write>);
  stack.set_field(-2, "__newindex");
  lua_pushlightuserdata(state, const_cast<char*>(&kReadOnlyMark));
  stack.push(true);
  stack.set_pair(-3);
  if (with_metatable) {
    stack.push_table();
    protect(stack);
  } else {
    stack.push(false);
  }
  stack.set_field(-2, "__metatable");
  lua_setmetatable(state, -2);
  lua_remove(state, -2);
}

// Makes reading an unknown field of the table on top an error.
void make_strict(Stack stack) {
  stack.push_table(0, 1);
  stack.push(adapted<unknown_global>);
  stack.set_field(-2, "__index");
  lua_setmetatable(stack.raw(), -2);
}

// Copies fields to the table on top from the one below it.
void copy_fields(Stack stack, std::initializer_list<const char*> names) {
  for (const char* name : names) {
    stack.get_field(-2, name);
    stack.set_field(-2, name);
  }
}

// Wraps functions of the table on top in `guard`.
void guard_fields(Stack stack, lua_CFunction guard, std::initializer_list<const char*> names) {
  for (const char* name : names) {
    stack.get_field(-1, name);
    HOLDFAST_ASSERT(lua_getupvalue(stack.raw(), -1, 1) == nullptr);
    stack.push(guard, 1);
    stack.set_field(-2, name);
  }
}

void rename_copy(Stack stack, const char* from, const char* to) {
  stack.get_field(-1, from);
  stack.set_field(-2, to);
}

void open(Stack stack, lua_CFunction library, const char* name) {
  stack.push(library);
  stack.push(name);
  lua_call(stack.raw(), 1, 0);
}

}  // namespace

Sandbox::Sandbox(State& state, uint64_t seed) : state_(state), random_(seed) {
  Stack stack = state.stack();
  lua_State* raw = stack.raw();
  open(stack, luaopen_base, "");
  open(stack, luaopen_string, LUA_STRLIBNAME);
  open(stack, luaopen_table, LUA_TABLIBNAME);
  open(stack, luaopen_math, LUA_MATHLIBNAME);
  open(stack, luaopen_bit, LUA_BITLIBNAME);

  stack.push_copy(LUA_GLOBALSINDEX);  // LuaJIT's globals
  stack.push_table();                 // the globals that scripts get
  copy_fields(stack, {"_VERSION", "assert", "error", "gcinfo", "getmetatable", "ipairs", "next", "rawequal", "rawget",
                      "rawset", "select", "setmetatable", "tonumber", "tostring", "type", "unpack"});
  stack.get_field(-1, "next");
  stack.push(adapted<pairs>, 1);
  stack.set_field(-2, "pairs");
  guard_fields(stack, adapted<change_table>, {"rawset", "setmetatable"});
  guard_fields(stack, adapted<call_back>, {"tostring"});
  stack.push(adapted<protected_call>);
  stack.set_field(-2, "pcall");
  stack.push(adapted<protected_call_with_handler>);
  stack.set_field(-2, "xpcall");
  stack.push(adapted<load_pieces>);
  stack.set_field(-2, "load");
  stack.push(adapted<load_string>);
  stack.set_field(-2, "loadstring");
  stack.push(adapted<collect_garbage>);
  stack.set_field(-2, "collectgarbage");
  make_strict(stack);
  stack.push_copy(-1);
  globals_ = state.keep();

  stack.get_field(-2, "string");
  stack.push_table();
  copy_fields(stack, {"char", "dump", "format", "len", "lower", "rep", "reverse", "upper"});
  add_string_functions(stack);
  guard_fields(stack, adapted<format>, {"format"});
  guard_fields(stack, adapted<ignore_more<2>>, {"rep"});
  stack.push("");
  lua_getmetatable(raw, -1);
  stack.push_copy(-3);
  stack.set_field(-2, "__index");
  stack.push_table();
  protect(stack);
  stack.set_field(-2, "__metatable");
  stack.pop(2);
  set_library("string");
  stack.pop();

  stack.get_field(-2, "table");
  stack.push_table();
  copy_fields(stack, {"concat", "foreach", "foreachi", "getn", "maxn", "sort"});
  stack.push(adapted<insert>);
  stack.set_field(-2, "insert");
  stack.push(adapted<remove>);
  stack.set_field(-2, "remove");
  guard_fields(stack, adapted<sort>, {"sort"});
  stack.push(adapted<obsolete_setn>);
  stack.set_field(-2, "setn");
  set_library("table");
  stack.pop();

  stack.get_field(-2, "math");
  stack.push_table();
  copy_fields(
      stack, {"abs",   "acos", "asin",  "atan", "atan2", "cos", "cosh", "deg", "exp",  "floor", "fmod", "frexp", "huge",
              "ldexp", "log",  "log10", "modf", "pi",    "pow", "rad",  "sin", "sinh", "sqrt",  "tan",  "tanh"});
  add_math_functions(stack);
  rename_copy(stack, "fmod", "mod");
  guard_fields(stack, adapted<ignore_more<1>>, {"log"});
  random_.add_to(stack);
  set_library("math");
  stack.pop();

  stack.get_field(-2, "coroutine");
  stack.push_table();
  copy_fields(stack, {"create", "resume", "running", "status", "wrap", "yield"});
  guard_fields(stack, adapted<call_back>, {"resume"});
  guard_fields(stack, adapted<wrap_coroutine>, {"wrap"});
  set_library("coroutine");
  stack.pop();

  stack.get_field(-2, "bit");
  stack.push_table();
  copy_fields(stack,
              {"arshift", "band", "bnot", "bor", "bswap", "bxor", "lshift", "rol", "ror", "rshift", "tobit", "tohex"});
  guard_fields(stack, adapted<limit_digits>, {"tohex"});
  if (!kLuaJitRoundsBits) {
    guard_fields(stack, adapted<round_bits<1>>, {"bnot", "bswap", "tobit"});
    guard_fields(stack, adapted<round_bits<2>>, {"arshift", "lshift", "rol", "ror", "rshift"});
    guard_fields(stack, adapted<round_bits<1, INT_MAX>>, {"band", "bor", "bxor"});
  }
  set_library("bit");
  stack.pop();

  // Functions compiled from here on get the read-only stand-in as their globals.
  protect(stack, true);
  lua_getmetatable(raw, -1);
  metatable_ = state.keep();
  stack.push("__index");
  index_name_ = state.keep();
  stack.push_copy(-1);
  set_global("_G");
  lua_replace(raw, LUA_GLOBALSINDEX);
  stack.resize(0);
}

void Sandbox::set_global(std::string_view name) {
  Stack stack = state_.stack();
  state_.push_kept(globals_);
  stack.push(name);
  stack.push_copy(-3);
  stack.set_pair(-3);
  stack.pop(2);
}

void Sandbox::set_library(std::string_view name) {
  protect(state_.stack());
  set_global(name);
}

void Sandbox::make_read_only(Stack stack) { protect(stack); }

int Sandbox::make_scope() {
  Stack stack = state_.stack();
  stack.push_table();
  make_strict(stack);
  return state_.keep();
}

void Sandbox::add_to_scope(int scope, std::string_view name) {
  Stack stack = state_.stack();
  make_strict(stack);
  protect(stack);
  state_.push_kept(scope);
  lua_insert(stack.raw(), -2);
  stack.set_field(-2, name);
  stack.pop();
}

void Sandbox::enter_scope(int scope) {
  Stack stack = state_.stack();
  state_.push_kept(metatable_);
  state_.push_kept(index_name_);
  state_.push_kept(scope == 0 ? globals_ : scope);
  stack.set_pair(-3);
  stack.pop();
}

}  // namespace holdfast::node::lua
