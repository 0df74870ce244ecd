// The `cjson` library for scripts: encode, decode, and the functions that set their options. Error messages are those
// of the original library.
//
// Encodes and decodes strings that are not valid UTF-8 unchanged, because scripts store them. Options that a script
// sets apply until reset().
#pragma once

#include "node/scripting/lua/stack.h"

namespace holdfast::node::scripting {

class Json {
 public:
  struct Options {
    int most_depth_encoded = 1000;
    int most_depth_decoded = 1000;
    int digits = 14;  // significant digits of encoded numbers
    bool encode_invalid_numbers = false;
    bool null_for_invalid_numbers = false;
    bool decode_invalid_numbers = true;
    bool mark_decoded_arrays = false;  // with a metatable, so that an empty one is encoded as an array again
    // An array is sparse if its greatest index is above `sparse_from` and more than `sparse_ratio` times its number of
    // elements. It is encoded as an object if `sparse_as_object` is set, and rejected otherwise. A ratio of 0 turns the
    // check off.
    bool sparse_as_object = false;
    int sparse_ratio = 2;
    int sparse_from = 10;
  };

  // Pushes the library's table. This object must outlive the interpreter.
  void push_library(lua::Stack stack);
  void reset() { options = {}; }

  Options options;
};

}  // namespace holdfast::node::scripting
