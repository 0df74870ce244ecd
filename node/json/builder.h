// Builds a document from its values in the order of their text, in linear time.
//
// The caller keeps the calls well nested, limits their depth to kMaxDepth, and calls name() before each member's value. A
// repeated name keeps its first position and its last value. A builder may be destroyed at any point. Any thread.
#pragma once

#include <cstddef>
#include <memory>
#include <string_view>
#include <vector>

#include "node/json/document.h"
#include "node/json/long_builder.h"

namespace holdfast::node::json {

class Builder {
 public:
  Builder() = default;
  Builder(const Builder&) = delete;
  Builder& operator=(const Builder&) = delete;
  ~Builder() { clear(); }

  // Identifies the place at which the next document will be stored, as Shape::sight() describes.
  void set_source(uint32_t source) { source_ = source; }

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
  size_t depth() const { return outer_.size(); }
  // Returns the one value that was added, and leaves the builder empty.
  Document finish();
  void clear();

 private:
  struct Open {
    Kind kind = Kind::null;
    size_t values_at = 0, names_at = 0, count = 0;
    bool has_pointers = false, has_long_names = false, is_long = false;
  };
  // A buffer whose appends are inlined, unlike those of std::string.
  struct Buffer {
    std::unique_ptr<char[]> bytes;
    size_t size = 0, capacity = 0;

    // Returns the end of the content, after which there is room for `more` bytes.
    char* room(size_t more) {
      if (size + more > capacity) grow(more);
      return bytes.get() + size;
    }
    [[gnu::noinline]] void grow(size_t more);
    std::string_view from(size_t at) const { return {bytes.get() + at, size - at}; }
  };

  // Takes the value that has been written at the end of values_.
  void added(size_t bytes);
  void add_encoded(std::string_view value);
  [[gnu::noinline]] void move_to_runs();
  // Returns false, without a change, if the current container is too large.
  bool end_packed();
  // Removes the current container from the buffers.
  void close();

  Buffer values_;  // An open container has nulls in place of its header, so that clear() can walk the values.
  Buffer names_;   // Each follows its length, as in a Shape.
  Open current_;
  std::vector<Open> outer_;
  std::vector<LongBuilder> long_;  // for the open containers that are already known to be large
  uint32_t source_ = 0;
};

}  // namespace holdfast::node::json
