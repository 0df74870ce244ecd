#include "node/sites/lists/list_walk.h"

namespace holdfast::node::sites {

ListObject::Element ListWalk::at(const ListObject& list, size_t index) {
  // The cursor of a packed list would point to an object that is gone.
  if (!cursor_ || list.node_count() == 1 || index < *index_ || index > *index_ + kLongestWalk) {
    ++searches_;
    index_ = index;
    cursor_ = list.at(static_cast<int64_t>(index));
  }
  for (; *index_ < index; ++*index_) cursor_.next();
  return *cursor_;
}

// The walk stays at the element before the bound, because the next value may have the same bound.
ListObject::Bound ListWalk::lower_bound(const ListObject& list, std::string_view value) {
  if (const auto bound = walk_to(list, value)) return *bound;
  ++searches_;
  const ListObject::Bound bound = list.lower_bound(value);
  index_ = bound.index > 0 ? std::optional(bound.index - 1) : std::nullopt;
  cursor_ = {};
  return bound;
}

std::optional<ListObject::Bound> ListWalk::walk_to(const ListObject& list, std::string_view value) {
  Listpack::Scratch scratch;
  if (!index_ || at(list, *index_).view(scratch) >= value) return std::nullopt;
  for (size_t steps = 0; steps < kLongestWalk; ++steps, ++*index_) {
    ListObject::Cursor next = cursor_;
    next.next();
    if (!next) return ListObject::Bound{list.size(), false};
    if (const auto order = (*next).view(scratch) <=> value; order >= 0)
      return ListObject::Bound{*index_ + 1, order == 0};
    cursor_ = next;
  }
  return std::nullopt;
}

}  // namespace holdfast::node::sites
