// Collects changes to a list in the form that ListObject::splice() requires.
#pragma once

#include <vector>

#include "node/collections/list_object.h"

namespace holdfast::node::sites {

using Splice = ListObject::Splice;
using Splices = std::vector<Splice>;

// Returns the splice that ends at `index`, after adding an empty one if necessary. No splice may end later.
inline Splice& splice_ending_at(Splices& splices, size_t index) {
  if (splices.empty() || splices.back().end() != index) splices.push_back({.index = index});
  return splices.back();
}

}  // namespace holdfast::node::sites
