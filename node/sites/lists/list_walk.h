// Finds elements of one list by continuing from the previous one, if that lies shortly before.
//
// A search takes one step for each listpack up to the nearer end, so searching for every element would take quadratic time.
// The list must not change or move while a walk is in use, but a packed list may be reopened for each call.
#pragma once

#include <optional>
#include <string_view>

#include "node/collections/list_object.h"

namespace holdfast::node::sites {

class ListWalk {
 public:
  // The element must exist.
  ListObject::Element at(const ListObject& list, size_t index);
  // Returns the same as ListObject::lower_bound().
  ListObject::Bound lower_bound(const ListObject& list, std::string_view value);

  size_t searches() const { return searches_; }

 private:
  static constexpr size_t kLongestWalk = 256;

  std::optional<ListObject::Bound> walk_to(const ListObject& list, std::string_view value);

  std::optional<size_t> index_;
  ListObject::Cursor cursor_;  // at that index, or false until it is needed
  size_t searches_ = 0;
};

}  // namespace holdfast::node::sites
