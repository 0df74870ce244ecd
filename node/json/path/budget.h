// Limits the time and memory of one selection. Beyond a constant, a path may do as much work as one pass over the document
// can take, which is the product of their sizes. Only a path that returns to the same values many times needs more.
//
// A replica would diverge if it refused a path that its primary accepted. Every charge must therefore depend only on the
// path and the document's contents, never on its layout in memory, and a later release must not tighten these limits.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "node/json/text.h"
#include "node/json/view.h"

namespace holdfast::node::json {

class PathBudget {
 public:
  explicit PathBudget(View root) : unmeasured_(root) {}
  static PathBudget unlimited() {
    PathBudget budget{View()};
    budget.steps_ = SIZE_MAX;
    return budget;
  }

  // Allows more steps for each byte of the document's text. It must be called before anything is spent.
  void allow_per_byte(size_t steps) { steps_per_byte_ += steps; }

  // These return whether the selection may continue. A step takes about as long as visiting one value.
  bool spend(size_t steps) {
    while (steps >= steps_) {
      if (!add_document()) return refuse("the JSON path takes too much work for a document of this size");
    }
    steps_ -= steps;
    return true;
  }
  bool spend_on_bytes(size_t bytes) { return spend(bytes / 8); }
  bool spend_on_lookup(View container, size_t name_bytes = 0) {
    return spend(1 + std::min<size_t>(container.size(), 1024) / 16 + name_bytes / 8);
  }
  bool allows_matches(size_t count) {
    if (count > max_matches_) add_document();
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
  // Raises the limits by the document's share, once. Most paths never need it, and cost less than measuring the document.
  bool add_document() {
    if (!unmeasured_ || refusal_ != nullptr) return false;
    const size_t bytes = text_size(*unmeasured_);
    unmeasured_.reset();
    steps_ += steps_per_byte_ * bytes;
    max_matches_ += bytes / 2;  // A value takes at least two bytes, so a path can select each one once.
    return true;
  }

  std::optional<View> unmeasured_;
  size_t steps_ = 4'000'000, steps_per_byte_ = 8;
  size_t max_matches_ = 100'000;
  const char* refusal_ = nullptr;
};

}  // namespace holdfast::node::json
