// Runs steps that may fail, one after another.
#pragma once

#include <utility>

#include "common/base/result.h"

namespace holdfast {

// Returns `first` if it is an error. Otherwise calls the steps in order, until one of them returns an error.
template <class... Steps>
Result<> first_error(Result<> first, Steps&&... steps) {
  (void)(first && ... && (first = std::forward<Steps>(steps)()).has_value());
  return first;
}

}  // namespace holdfast
