// Appends formatted text to a string. Use this instead of fmt::format_to(), which makes the compiler instantiate all of
// fmt's formatting code in each translation unit that calls it.
#pragma once

#include <fmt/format.h>

#include <string>

namespace holdfast {

void append_vformat(std::string& text, fmt::string_view format, fmt::format_args arguments);

template <class... Arguments>
void append_format(std::string& text, fmt::format_string<Arguments...> format, Arguments&&... arguments) {
  append_vformat(text, format, fmt::make_format_args(arguments...));
}

}  // namespace holdfast
