#include "node/scripting/lua/table_sort.h"

#include <algorithm>
#include <cmath>
#include <string_view>
#include <utility>
#include <vector>

#include "node/scripting/lua/state.h"

namespace holdfast::node::lua {
namespace {

constexpr size_t kMaxElements = 4'000'000;  // bounds the memory beside the script's own

bool sort_numbers(Stack stack, int at, int count) {
  std::vector<double> numbers;
  numbers.reserve(static_cast<size_t>(count));
  for (int i = 1; i <= count; ++i) {
    stack.get_item(at, i);
    const bool fits = stack.type(-1) == Type::number;
    const double number = fits ? stack.to_number(-1) : 0;
    stack.pop();
    // These have no place in the order, or two of them share one: table.sort decides.
    if (!fits || std::isnan(number) || (number == 0 && std::signbit(number))) return false;
    numbers.push_back(number);
  }
  State& state = State::of(stack);
  std::ranges::sort(numbers, [&](double a, double b) {
    state.check(stack);
    return a < b;
  });
  for (int i = 1; i <= count; ++i) {
    stack.push(numbers[static_cast<size_t>(i - 1)]);
    stack.set_item(at, i);
  }
  return true;
}

struct Text {
  std::string_view text;
  int from;  // its place before the sort
};

// Moves the elements to their places within the table, so that Lua does not take one for garbage meanwhile.
void move_all(Stack stack, int at, std::vector<Text>& sorted) {
  const int count = static_cast<int>(sorted.size());
  const auto source = [&](int place) -> int& { return sorted[static_cast<size_t>(place - 1)].from; };
  for (int start = 1; start <= count; ++start) {
    if (source(start) == start) continue;
    stack.get_item(at, start);
    int place = start;
    while (source(place) != start) {
      stack.get_item(at, source(place));
      stack.set_item(at, place);
      place = std::exchange(source(place), place);
    }
    stack.set_item(at, place);
    source(place) = place;
  }
}

bool sort_texts(Stack stack, int at, int count) {
  std::vector<Text> texts;
  texts.reserve(static_cast<size_t>(count));
  for (int i = 1; i <= count; ++i) {
    stack.get_item(at, i);
    const bool fits = stack.type(-1) == Type::string;
    if (fits) texts.push_back({stack.to_string(-1), i});
    stack.pop();
    if (!fits) return false;
  }
  State& state = State::of(stack);
  std::ranges::sort(texts, [&](const Text& a, const Text& b) {
    state.check(stack);
    return a.text < b.text;
  });
  move_all(stack, at, texts);
  return true;
}

}  // namespace

bool sort_alike(Stack stack, int at) {
  const size_t length = stack.length(at);
  if (length > kMaxElements) return false;
  const int count = static_cast<int>(length);
  if (count < 2) return true;
  stack.get_item(at, 1);
  const Type type = stack.type(-1);
  stack.pop();
  if (type == Type::number) return sort_numbers(stack, at, count);
  return type == Type::string && sort_texts(stack, at, count);
}

}  // namespace holdfast::node::lua
