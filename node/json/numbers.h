// Encodes numbers in the fewest bytes that keep them exact (encoding.h), and prints them.
#pragma once

#include <cstddef>

#include "node/json/view.h"

namespace holdfast::node::json {

inline constexpr size_t kMaxNumberBytes = 9, kMaxNumberText = 32;

// These need room for kMaxNumberBytes, and return the size of the encoded value.
size_t encode_integer(char* out, Integer value);
size_t encode_real(char* out, double finite);

// Needs room for kMaxNumberText, and returns the end of the text. A double gets the fewest digits that identify it, in
// the notation of RedisJSON: 1.0, 0.00001, 1e-6, 1000000000000000.0, 1e16.
char* print_number(char* out, View number);

}  // namespace holdfast::node::json
