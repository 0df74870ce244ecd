// Builds a document from its values in the order of their text, in linear time.
//
// The caller keeps the calls well nested, limits their depth to kMaxDepth, and calls name() before each member's value. A
// repeated name keeps its first position and its last value. A builder may be destroyed at any point. Any thread.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "node/json/document.h"

namespace holdfast::node::json {

class Builder {
 public:
  Builder() = default;
  Builder(const Builder&) = delete;
  Builder& operator=(const Builder&) = delete;
  ~Builder() { clear(); }

  void null();
  void boolean(bool value);
  void integer(Integer value);
  void real(double finite);
  void string(std::string_view escaped);
  // Adds a value of another document, and shares its large blocks.
  void value(View value);
  void begin(Kind container);
  void name(std::string_view escaped);
  void end();

  // Returns the number of open containers.
  size_t depth() const { return open_.size(); }
  // Returns the one value that was added, and leaves the builder empty.
  Document finish();
  void clear();

 private:
  struct Open {
    Kind kind;
    size_t values_at, names_at;
    size_t count = 0;
    bool has_pointers = false, has_long_names = false;
  };
  // A buffer whose appends are inlined, unlike those of std::string.
  struct Buffer {
    std::string bytes;
    size_t size = 0;
    char* extend(size_t more);
    std::string_view from(size_t at) const { return {bytes.data() + at, size - at}; }
  };

  char* add(uint8_t first, size_t more);
  void end_packed(const Open& open, uint8_t first, size_t count_or_shape);
  void end_object(const Open& open);

  Buffer values_;  // An open container has kOpenHeader nulls in place of its header.
  Buffer names_;   // Each follows its length, as in a Shape.
  std::vector<Open> open_;
};

}  // namespace holdfast::node::json
