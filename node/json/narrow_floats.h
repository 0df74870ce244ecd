// Floats of 16 and 32 bits, which RedisJSON uses in numeric arrays.
//
// Documents store only doubles. RedisJSON prints a narrow float as the shortest decimal that rounds back to it, so these
// functions return the double of that decimal: the FP16 value 0.0999755859375 becomes 0.1.
#pragma once

#include <cstdint>
#include <optional>

namespace holdfast::node::json {

enum class FloatFormat : uint8_t { fp16, bf16, fp32, fp64 };

// Returns the exact value of a float's bits, which may be infinite or NaN.
double float_from_bits(uint64_t bits, FloatFormat format);

// Rounds a number to the format, and returns the double that prints as RedisJSON prints the result. Returns nothing if the
// number is too large for the format, or NaN.
std::optional<double> narrow_float(double number, FloatFormat format);

}  // namespace holdfast::node::json
