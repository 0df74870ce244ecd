#include "node/scripting/lua/string_functions.h"

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <cstring>
#include <string>

#include "node/scripting/lua/pattern_matcher.h"
#include "node/scripting/lua/state.h"

namespace holdfast::node::lua {
namespace {

// Returns a position that counts from 1, or from -1 at the end, as one from 1; 0 if it lies before the text.
int64_t position_argument(Stack stack, int at, int64_t otherwise, std::string_view text) {
  const int64_t position = stack.has_argument(at) ? stack.integer_argument(at) : otherwise;
  if (position >= 0) return position;
  return std::max<int64_t>(position + static_cast<int64_t>(text.size()) + 1, 0);
}

// Returns the part between two positions; both may lie outside of the text.
std::string_view part(std::string_view text, int64_t first, int64_t last) {
  first = std::max<int64_t>(first, 1);
  last = std::min(last, static_cast<int64_t>(text.size()));
  if (first > last) return {};
  return text.substr(static_cast<size_t>(first - 1), static_cast<size_t>(last - first + 1));
}

int sub(Stack stack) {
  const std::string_view text = stack.string_argument(1);
  stack.number_argument(2);
  const int64_t first = position_argument(stack, 2, 1, text);
  stack.push(part(text, first, position_argument(stack, 3, -1, text)));
  return 1;
}

int byte(Stack stack) {
  const std::string_view text = stack.string_argument(1);
  const int64_t first = position_argument(stack, 2, 1, text);
  const std::string_view wanted = part(text, first, position_argument(stack, 3, first, text));
  if (wanted.size() >= INT32_MAX) stack.fail("string slice too long");
  luaL_checkstack(stack.raw(), static_cast<int>(wanted.size()), "string slice too long");
  for (const char c : wanted) stack.push(static_cast<double>(static_cast<unsigned char>(c)));
  return static_cast<int>(wanted.size());
}

bool is_plain(std::string_view pattern) {
  return pattern.substr(0, pattern.find('\0')).find_first_of("^$*+?.([%-") == std::string_view::npos;
}

int find_plain(Stack stack, std::string_view text, std::string_view wanted, size_t from) {
  const void* found = ::memmem(text.data() + from, text.size() - from, wanted.data(), wanted.size());
  if (found == nullptr) {
    stack.push_nil();
    return 1;
  }
  const auto offset = static_cast<double>(static_cast<const char*>(found) - text.data());
  stack.push(offset + 1);
  stack.push(offset + static_cast<double>(wanted.size()));
  return 2;
}

template <bool with_place>
int find(Stack stack) {
  const std::string_view text = stack.string_argument(1);
  const std::string_view pattern = stack.string_argument(2);
  const auto end = static_cast<int64_t>(text.size()) + 1;
  const auto from = static_cast<size_t>(std::clamp<int64_t>(position_argument(stack, 3, 1, text), 1, end) - 1);
  if (with_place && (stack.to_boolean(4) || is_plain(pattern))) return find_plain(stack, text, pattern, from);
  const bool anchored = pattern.starts_with('^');
  PatternMatcher matcher(stack, text, pattern.data() + (anchored ? 1 : 0));
  for (const char* at = matcher.begin() + from; at <= matcher.end(); ++at) {
    if (const char* end = matcher.match(at)) {
      if (!with_place) return matcher.push_captures(at, end);
      stack.push(static_cast<double>(at - matcher.begin() + 1));
      stack.push(static_cast<double>(end - matcher.begin()));
      return 2 + (matcher.captures() == 0 ? 0 : matcher.push_captures(at, end));
    }
    if (anchored) break;
  }
  stack.push_nil();
  return 1;
}

// The iterator of gmatch. Its upvalues are the text, the pattern and the offset at which to go on.
int next_match(Stack stack) {
  const int offset = lua_upvalueindex(3);
  PatternMatcher matcher(stack, stack.to_string(lua_upvalueindex(1)), stack.to_string(lua_upvalueindex(2)).data());
  for (const char* at = matcher.begin() + static_cast<size_t>(stack.to_number(offset)); at <= matcher.end(); ++at) {
    const char* end = matcher.match(at);
    if (end == nullptr) continue;
    stack.push(static_cast<double>(end - matcher.begin() + (end == at ? 1 : 0)));
    lua_replace(stack.raw(), offset);
    return matcher.push_captures(at, end);
  }
  return 0;
}

int find_all(Stack stack) {
  stack.string_argument(1);
  stack.string_argument(2);
  stack.resize(2);
  stack.push(0.0);
  stack.push(adapted<next_match>, 3);
  return 1;
}

// Appends the text that takes the place of a match: that of gsub's third argument.
void append_replacement(Stack stack, PatternMatcher& matcher, const char* from, const char* to, std::string& out) {
  constexpr int kReplacement = 3;
  if (stack.type(kReplacement) == Type::string) {
    const std::string_view text = stack.to_string(kReplacement);
    for (size_t i = 0; i < text.size(); ++i) {
      if (text[i] != '%') {
        out += text[i];
        continue;
      }
      const char next = ++i < text.size() ? text[i] : '\0';
      if (next == '0') {
        out.append(from, to);
      } else if (next > '0' && next <= '9') {
        matcher.push_capture(next - '1', from, to);
        out += stack.to_string(-1);
        stack.pop();
      } else {
        out += next;
      }
    }
    return;
  }
  if (stack.type(kReplacement) == Type::table) {
    matcher.push_capture(0, from, to);
    lua_gettable(stack.raw(), kReplacement);
  } else {
    stack.push_copy(kReplacement);
    const int captures = matcher.push_captures(from, to);
    lua_call(stack.raw(), captures, 1);
  }
  if (!stack.to_boolean(-1)) {
    out.append(from, to);
  } else if (stack.type(-1) == Type::string || stack.type(-1) == Type::number) {
    out += stack.to_string(-1);
  } else {
    stack.fail("invalid replacement value (a %s)", stack.type_name(-1));
  }
  stack.pop();
}

int replace(Stack stack) {
  const std::string_view text = stack.string_argument(1);
  const std::string_view pattern = stack.string_argument(2);
  if (stack.type(3) == Type::number) stack.to_string(3);  // converts it
  const Type type = stack.type(3);
  // Redis counts in 32 bits.
  const auto most =
      static_cast<int32_t>(stack.has_argument(4) ? stack.integer_argument(4) : static_cast<int64_t>(text.size()) + 1);
  stack.require(type == Type::string || type == Type::table || type == Type::function, 3,
                "string/function/table expected");
  const bool anchored = pattern.starts_with('^');
  PatternMatcher matcher(stack, text, pattern.data() + (anchored ? 1 : 0));
  TextLimit limit(stack);
  std::string out;
  int32_t count = 0;
  const char* at = matcher.begin();
  while (count < most) {
    const char* end = matcher.match(at);
    if (end != nullptr) {
      ++count;
      append_replacement(stack, matcher, at, end, out);
      if (limit.is_exceeded(out.size())) stack.fail("not enough memory");
    }
    if (end != nullptr && end > at) {
      at = end;
    } else if (at < matcher.end()) {
      out += *at++;
    } else {
      break;
    }
    if (anchored) break;
  }
  out.append(at, matcher.end());
  stack.push(out);
  stack.push(static_cast<double>(count));
  return 2;
}

// Returns the length of the directive behind a '%', up to its letter; 0 if string.format refuses it.
size_t directive_length(std::string_view format) {
  size_t at = std::min(format.find_first_not_of("-+ #0"), format.size());
  if (at > 5) return 0;
  const auto skip_digits = [&] {
    for (int i = 0; i < 2 && at < format.size() && format[at] >= '0' && format[at] <= '9'; ++i) ++at;
  };
  skip_digits();
  if (at < format.size() && format[at] == '.') {
    ++at;
    skip_digits();
  }
  return at < format.size() ? at + 1 : 0;
}

}  // namespace

void prepare_format(Stack stack) {
  const std::string_view format = stack.string_argument(1);
  std::string rest;
  size_t copied = 0;
  int argument = 1;
  for (size_t at = format.find('%'); at != std::string_view::npos; at = format.find('%', at)) {
    ++at;
    if (format.substr(at).starts_with('%')) {
      ++at;
      continue;
    }
    ++argument;
    const size_t length = directive_length(format.substr(at));
    if (length == 0) break;
    stack.require(stack.type(argument) != Type::none, argument, "no value");
    const char letter = format[at + length - 1];
    if (letter == 's' || letter == 'q') {
      if (stack.type(argument) != Type::number) stack.string_argument(argument);
    } else if (std::string_view("cdiouxX").contains(letter)) {
      stack.number_argument(argument);
    } else if (std::string_view("eEfgG").contains(letter)) {
      const std::string directive = "%" + std::string(format.substr(at, length));
      char text[512];  // the longest has 309 digits before the point and 99 behind it
      const int size = std::snprintf(text, sizeof text, directive.c_str(), stack.number_argument(argument));
      stack.push(std::string_view(text, static_cast<size_t>(size)));
      lua_replace(stack.raw(), argument);
      rest.append(format, copied, at - copied).append("s");
      copied = at + length;
    }
    at += length;
  }
  if (copied == 0) return;
  rest.append(format, copied);
  stack.push(rest);
  lua_replace(stack.raw(), 1);
}

void add_string_functions(Stack stack) {
  static constexpr struct {
    const char* name;
    lua_CFunction function;
  } kFunctions[] = {
      {"find", adapted<find<true>>}, {"match", adapted<find<false>>}, {"gmatch", adapted<find_all>},
      {"gfind", adapted<find_all>},  {"gsub", adapted<replace>},      {"sub", adapted<sub>},
      {"byte", adapted<byte>},
  };
  for (const auto& [name, function] : kFunctions) {
    stack.push(function);
    stack.set_field(-2, name);
  }
}

}  // namespace holdfast::node::lua
