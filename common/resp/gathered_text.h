// Text to be sent or written: most of it copied together, with long strings left where they lie.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/memory/mutable_text.h"

namespace holdfast::resp {

// A string that belongs at a place of a text and is not in it.
struct LongPart {
  size_t at;  // in the text, without other parts
  std::shared_ptr<const void> owner;
  std::string_view bytes;
  bool of_data = true;  // the data set has it as well, or had it
  size_t total = 0;     // bytes of this part and of the earlier ones that the same Writer has gathered
};
using LongParts = std::vector<LongPart>;  // in order

class GatheredText {
 public:
  std::string text;
  LongParts parts;

  size_t size() const { return text.size() + part_bytes(); }
  bool empty() const { return text.empty(); }  // a part always has its length before it
  size_t part_bytes() const {
    size_t bytes = 0;
    for (const LongPart& part : parts) bytes += part.bytes.size();
    return bytes;
  }

  void append(const GatheredText& more) {
    for (LongPart part : more.parts) {
      part.at += text.size();
      parts.push_back(std::move(part));
    }
    text += more.text;
  }
  void prepend(std::string_view start) {
    text.insert(0, start);
    for (LongPart& part : parts) part.at += start.size();
  }
  size_t capacity() const { return text.capacity(); }  // memory of its own
  void clear() {
    text.clear();
    parts.clear();
  }
  // Copies the parts into the text and returns that.
  std::string& whole() {
    for (; !parts.empty(); parts.pop_back()) text.insert(parts.back().at, parts.back().bytes);
    return text;
  }
  // Calls visit(bytes) for one piece after the other, until it returns false.
  template <class Visit>
  void for_each_piece(Visit&& visit) const {
    size_t from = 0;
    for (const LongPart& part : parts) {
      if (part.at > from && !visit(std::string_view(text).substr(from, part.at - from))) return;
      if (!visit(part.bytes)) return;
      from = part.at;
    }
    if (from < text.size()) visit(std::string_view(text).substr(from));
  }
};

}  // namespace holdfast::resp
