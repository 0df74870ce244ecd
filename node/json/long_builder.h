// Builds a large container from batches of children, so that it never needs a second copy of all of them.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "node/json/run_tree.h"

namespace holdfast::node::json {

class LongBuilder {
 public:
  explicit LongBuilder(Kind kind) : kind_(kind) {}

  // Takes over the encoded values. For an object, `names` has one name for each of them, as take_any_name() reads it.
  void add(std::string_view values, const char* names);
  // Returns the encoded container, which must not be empty.
  std::string finish();

 private:
  // If the two members have the same name, removes the later one and gives its value to the earlier one.
  bool merge(Serial earlier, Serial later);

  const Kind kind_;
  RunTree children_;
  std::vector<uint64_t> keys_;
};

}  // namespace holdfast::node::json
