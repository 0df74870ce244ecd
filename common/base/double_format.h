// The two ways in which versions of Redis write a double as text. Both are parsed back to the same value, but the text
// itself is data where a script passes a number to a command. Any thread.
#pragma once

#include <cstdint>

namespace holdfast {

enum class DoubleFormat : uint8_t {
  seventeen_digits,  // printf's %.17g, as up to Redis 7.0: 19.989999999999998
  shortest,          // as since Redis 7.2 and in Valkey: 19.99
};

// The format that write_double() in text.h uses. Like the reported version, it is a setting of the whole process. It is
// initially `seventeen_digits`.
DoubleFormat double_format();
void set_double_format(DoubleFormat format);

// Writes `value` into a buffer of kDoubleChars bytes and returns its end.
char* write_double(char* to, double value, DoubleFormat format);

}  // namespace holdfast
