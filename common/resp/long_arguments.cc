#include "common/resp/long_arguments.h"

#include <algorithm>
#include <utility>

namespace holdfast::resp {

namespace {
constexpr size_t kLineEnd = 2;
}  // namespace

size_t LongArguments::begin(const RequestParser& parser, std::string_view input) {
  const auto awaited = parser.awaited();
  if (receiving() || !awaited || awaited->length < memory::MutableText::kMappedFrom) return 0;
  const std::string_view come = input.substr(std::min(awaited->begin, input.size()));
  if (come.size() > kReadAtOnce) return 0;
  begins_at_ = awaited->begin;
  missing_ = awaited->length + kLineEnd;
  texts_.push_back(memory::MutableText::to_fill(missing_));
  for (std::string_view rest = come; !rest.empty();) {
    const std::span<char> to = texts_.back().room(rest.size());
    std::copy_n(rest.begin(), to.size(), to.begin());
    texts_.back().add(to.size());
    rest.remove_prefix(to.size());
  }
  missing_ -= come.size();
  return come.size();
}

std::span<char> LongArguments::room() { return texts_.back().room(std::min(missing_, kReadAtOnce)); }

void LongArguments::received(size_t count, RequestParser& parser) {
  memory::MutableText& text = texts_.back();
  text.add(count);
  missing_ -= count;
  if (receiving()) return;
  text.shorten(kLineEnd);
  places_.push_back({begins_at_, std::as_const(text)});
  parser.supply(places_.back().argument);
}

size_t LongArguments::whole_bytes() const {
  size_t bytes = 0;
  for (const Place& place : places_) bytes += place.argument.size() + 2;
  return bytes;
}

size_t LongArguments::bytes() const { return whole_bytes() + (receiving() ? texts_.back().size() : 0); }

size_t LongArguments::memory_bytes() const {
  size_t bytes = 0;
  for (const memory::MutableText& text : texts_) bytes += text.memory_bytes();
  return bytes;
}

void LongArguments::clear() {
  texts_.clear();
  places_.clear();
  missing_ = 0;
}

}  // namespace holdfast::resp
