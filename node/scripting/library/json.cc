#include "node/scripting/library/json.h"

#include <algorithm>
#include <cstdint>
#include <new>

#include "node/scripting/library/json_codec.h"
#include "node/scripting/lua/sandbox.h"

namespace holdfast::node::scripting {
namespace {

using lua::Stack;
using lua::Type;

// Every function of the library has two upvalues: the options, and the metatable that marks decoded arrays.
constexpr int kOptionsUpvalue = lua_upvalueindex(1), kArrayMetatableUpvalue = lua_upvalueindex(2);

Json::Options& options_of(Stack stack) {
  return *static_cast<Json::Options*>(lua_touserdata(stack.raw(), kOptionsUpvalue));
}

int encode(Stack stack) { return encode_json(stack, options_of(stack), kArrayMetatableUpvalue); }
int decode(Stack stack) { return decode_json(stack, options_of(stack), kArrayMetatableUpvalue); }

// --- Options: each function sets the value if one is given, and returns the current value ---

// A switch is a boolean, "on" or "off".
bool switch_argument(Stack stack) {
  return stack.type(1) == Type::string ? stack.to_string(1) != "off" : stack.to_boolean(1);
}

template <bool Json::Options::* option>
int set_switch(Stack stack) {
  bool& value = options_of(stack).*option;
  if (stack.has_argument(1)) value = switch_argument(stack);
  stack.push(value);
  return 1;
}

template <int Json::Options::* option, int least, int most>
int set_number(Stack stack) {
  int& value = options_of(stack).*option;
  if (stack.has_argument(1)) {
    const double wanted = stack.number_argument(1);
    stack.require(wanted >= least && wanted <= most, 1, "out of range");
    value = static_cast<int>(wanted);
  }
  stack.push(static_cast<double>(value));
  return 1;
}

// Negative numbers and NaN count as 0.
int count_argument(Stack stack, int at) {
  const double value = stack.number_argument(at);
  return value > 0 ? static_cast<int>(std::min(value, 1e9)) : 0;
}

int set_sparse_array(Stack stack) {
  Json::Options& options = options_of(stack);
  if (stack.has_argument(1)) options.sparse_as_object = switch_argument(stack);
  if (stack.has_argument(2)) options.sparse_ratio = count_argument(stack, 2);
  if (stack.has_argument(3)) options.sparse_from = count_argument(stack, 3);
  stack.push(options.sparse_as_object);
  stack.push(static_cast<double>(options.sparse_ratio));
  stack.push(static_cast<double>(options.sparse_from));
  return 3;
}

int set_encode_invalid_numbers(Stack stack) {
  Json::Options& options = options_of(stack);
  if (stack.has_argument(1)) {
    options.null_for_invalid_numbers = stack.type(1) == Type::string && stack.to_string(1) == "null";
    options.encode_invalid_numbers = !options.null_for_invalid_numbers && switch_argument(stack);
  }
  if (options.null_for_invalid_numbers) {
    stack.push("null");
  } else {
    stack.push(options.encode_invalid_numbers);
  }
  return 1;
}

// Has no effect, because the encoder keeps no buffer.
int keep_buffer(Stack stack) {
  stack.push(!stack.has_argument(1) || switch_argument(stack));
  return 1;
}

int new_instance(Stack stack);

// Replaces the values for the two upvalues, which are on top, with a table of the library's functions.
void make_instance(Stack stack) {
  using Options = Json::Options;
  static constexpr struct {
    const char* name;
    lua_CFunction function;
  } kFunctions[] = {
      {"new", lua::adapted<new_instance>},
      {"encode", lua::adapted<encode>},
      {"decode", lua::adapted<decode>},
      {"encode_max_depth", lua::adapted<set_number<&Options::most_depth_encoded, 1, INT32_MAX>>},
      {"decode_max_depth", lua::adapted<set_number<&Options::most_depth_decoded, 1, INT32_MAX>>},
      {"encode_number_precision", lua::adapted<set_number<&Options::digits, 1, 14>>},
      {"encode_sparse_array", lua::adapted<set_sparse_array>},
      {"encode_invalid_numbers", lua::adapted<set_encode_invalid_numbers>},
      {"decode_invalid_numbers", lua::adapted<set_switch<&Options::decode_invalid_numbers>>},
      {"decode_array_with_array_mt", lua::adapted<set_switch<&Options::mark_decoded_arrays>>},
      {"encode_keep_buffer", lua::adapted<keep_buffer>},
  };
  stack.push_table();
  for (const auto& [name, function] : kFunctions) {
    stack.push_copy(-3);
    stack.push_copy(-3);
    stack.push(function, 2);
    stack.set_field(-2, name);
  }
  stack.push_null_pointer();
  stack.set_field(-2, "null");
  stack.push("cjson");
  stack.set_field(-2, "_NAME");
  stack.push("2.1.0");
  stack.set_field(-2, "_VERSION");
  lua_insert(stack.raw(), -3);
  stack.pop(2);
}

// cjson.new returns a copy of the library with its own options, which last as long as the copy.
int new_instance(Stack stack) {
  new (lua_newuserdata(stack.raw(), sizeof(Json::Options))) Json::Options();
  stack.push_copy(kArrayMetatableUpvalue);
  make_instance(stack);
  return 1;
}

}  // namespace

void Json::push_library(Stack stack) {
  lua_pushlightuserdata(stack.raw(), &options);
  stack.push_table(0, 1);
  stack.push(true);
  stack.set_field(-2, kJsonArrayMark);
  lua::Sandbox::make_read_only(stack);
  make_instance(stack);
}

}  // namespace holdfast::node::scripting
