// Converts between Lua values and JSON text, for the `cjson` library (json.h).
#pragma once

#include <string_view>

#include "node/scripting/library/json.h"
#include "node/scripting/lua/stack.h"

namespace holdfast::node::scripting {

// A table whose metatable has this field is encoded as an array, even if it is empty.
inline constexpr std::string_view kJsonArrayMark = "__is_cjson_array";

// cjson.encode and cjson.decode: take the script's arguments from the stack and return the number of results.
// `array_metatable` is the position of the metatable that marks decoded arrays, if the options ask for that.
int encode_json(lua::Stack stack, const Json::Options& options, int array_metatable);
int decode_json(lua::Stack stack, const Json::Options& options, int array_metatable);

}  // namespace holdfast::node::scripting
