// A document whose compact text is written once, in slices, while the original may change.
//
// It gives up each run as soon as that has been written. During a snapshot, only the writes to the remaining part of the
// document therefore need extra memory, and only until the snapshot reaches them.
#pragma once

#include <deque>
#include <memory>
#include <optional>
#include <string>

#include "node/json/document.h"
#include "node/json/run_tree.h"
#include "node/types/object.h"

namespace holdfast::node {

class FrozenJson final : public Object {
 public:
  // The root must not be packed.
  explicit FrozenJson(json::View root);

  size_t text_size() const { return text_size_; }
  // Appends to `out` until it has at least `size` bytes, or the text ends.
  void write(std::string& out, size_t size);

  ValueType type() const override { return ValueType::json; }
  std::string_view encoding() const override { return "raw"; }
  size_t size() const override { return 0; }
  size_t memory_bytes() const override { return unwritten_bytes_; }
  size_t effort() const override { return 1 + unwritten_bytes_ / json::kRunBytes; }
  std::unique_ptr<Object> clone() const override;

 private:
  struct Open {
    Open(const json::RunTree& children, bool object) : values(children), object(object) {}

    json::RunConsumer values;  // An object's names and values alternate.
    const bool object;
    size_t written = 0;
  };

  void begin(std::string& out, json::View value);

  const size_t text_size_;
  size_t unwritten_bytes_;
  std::string opening_;  // the root's bracket or quote, until the first write
  std::deque<Open> open_;
  std::optional<json::Document> string_;  // the long string that is being written
  std::string_view rest_of_string_;
};

}  // namespace holdfast::node
