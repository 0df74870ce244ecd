// Limits the time and memory of one selection to a constant plus a multiple of the document's size.
//
// A replica would diverge if it refused a path that its primary accepted. Every charge must therefore depend only on the
// path and the document's contents, never on its layout in memory, and a later release must not tighten these limits.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "node/json/view.h"

namespace holdfast::node::json {

class PathBudget {
 public:
  // A document has at most one value for every two bytes of text, so a path can always select each of them once.
  explicit PathBudget(size_t text_bytes) : steps_(4'000'000 + 8 * text_bytes), max_matches_(100'000 + text_bytes / 2) {}
  static PathBudget unlimited() { return PathBudget(SIZE_MAX / 16); }

  // These return whether the selection may continue. A step takes about as long as visiting one value.
  bool spend(size_t steps) {
    if (steps >= steps_) return refuse("the JSON path takes too much work for a document of this size");
    steps_ -= steps;
    return true;
  }
  bool spend_on_bytes(size_t bytes) { return spend(bytes / 8); }
  bool spend_on_lookup(View container, size_t name_bytes = 0) {
    return spend(1 + std::min<size_t>(container.size(), 1024) / 16 + name_bytes / 8);
  }
  bool allows_matches(size_t count) {
    return count <= max_matches_ || refuse("the JSON path selects too many values for a document of this size");
  }
  bool refuse(const char* reason) {
    if (refusal_ == nullptr) refusal_ = reason;
    steps_ = 0;
    return false;
  }

  // Returns the first reason for a refusal, or null. All results that were computed after a refusal are meaningless.
  const char* refusal() const { return refusal_; }

 private:
  size_t steps_;
  size_t max_matches_;
  const char* refusal_ = nullptr;
};

}  // namespace holdfast::node::json
