// Text helpers with Redis's exact rules where a rule is visible to users: number syntax, glob patterns, quoting.
// All are pure and safe from any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace holdfast {

// Parse decimal integers as Redis does, in command arguments and protocol headers alike: the whole text must be a
// number without a leading '+', spaces, leading zeros or overflow. Return nothing otherwise.
std::optional<int64_t> parse_int64(std::string_view text);
std::optional<uint64_t> parse_uint64(std::string_view text);

// Parse floating-point numbers as Redis does in command arguments: the whole text must be a number without leading
// spaces. Accept "inf", "+inf" and "-inf" in any case, hexadecimal and exponents; refuse NaN.
std::optional<double> parse_double(std::string_view text);
std::optional<long double> parse_long_double(std::string_view text);

// Parses exactly two hexadecimal digits.
std::optional<char> parse_hex_byte(std::string_view digits);

// Formats a double as replies carry it, in the process's format (double_format.h). Writes "inf", "-inf" and "nan".
std::string format_double(double value);
// Writes the same text into a buffer of kDoubleChars bytes and returns its end.
inline constexpr size_t kDoubleChars = 32;
char* write_double(char* to, double value);
// Formats a number as INCRBYFLOAT does: at most 17 digits after the point, no trailing zeros, never an exponent.
std::string format_long_double(long double value);

char to_lower(char c);
std::string to_lower(std::string_view text);
std::string to_upper(std::string_view text);
bool iequals(std::string_view a, std::string_view b);
std::string_view trim(std::string_view text);
std::vector<std::string_view> split(std::string_view text, char separator);
// Returns the value of a field in a reply to INFO, or "". To read many fields, use metrics::InfoText.
std::string_view info_value(std::string_view info, std::string_view field);

// Matches Redis's glob patterns: * ? [abc] [^abc] [a-z] and backslash escapes. Takes time proportional to pattern
// length times text length at most, so a hostile pattern cannot hang the executor.
bool glob_match(std::string_view pattern, std::string_view text, bool ignore_case = false);

// Returns the text quoted as MONITOR and the log show it: "a\r\n\x01".
std::string in_quotes(std::string_view text);

}  // namespace holdfast
