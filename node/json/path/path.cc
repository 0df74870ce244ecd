#include "node/json/path/path.h"

#include <algorithm>

#include "node/json/path/evaluator.h"
#include "node/json/path/operand.h"

namespace holdfast::node::json {

OwnedLocation Matches::location(size_t match) const {
  OwnedLocation location;
  for (Place place = matches_[match].place; place.parent != kNoParent; place = ancestors_[place.parent]) {
    location.push_back(place.position);
  }
  std::reverse(location.begin(), location.end());
  return location;
}

Result<Path> Path::parse(std::string_view text) {
  Result<Path> path;
  if (Result<> parsed = parse_path(text, path->syntax_); !parsed) path = std::unexpected(std::move(parsed.error()));
  return path;
}

// Returns the index of the last segment's first selector.
size_t Path::last_segment() const {
  size_t first = syntax_.selectors.size() - 1;
  while (first > 0 && !syntax_.selectors[first - 1].ends_segment) --first;
  return first;
}

std::optional<std::string_view> Path::last_name() const {
  if (is_root()) return std::nullopt;
  const Selector& selector = syntax_.selectors[last_segment()];
  if (selector.type != Selector::Type::name || selector.descendants || !selector.ends_segment) return std::nullopt;
  return selector.name;
}

Result<Matches> Path::select_parents(View root) const { return select(root, last_segment()); }

Result<Matches> Path::select(View root, size_t selector_count) const {
  const Selectors selectors(syntax_.selectors.data(), selector_count);
  return is_singular() ? select_one(root, selectors) : PathEvaluator::select(root, selectors, syntax_);
}

// Names and indexes need no budget, because they take one lookup per level of the document.
Result<Matches> Path::select_one(View root, Selectors selectors) {
  Result<Matches> matches;
  Matches::Match match{root, {}};
  for (const Selector& selector : selectors) {
    const std::optional<Child> child = select_child(match.value, selector);
    if (!child) return matches;
    match = {child->value, {matches->add_ancestor(match.place), child->position}};
  }
  matches->matches_.push_back(match);
  return matches;
}

bool equal(View a, View b) {
  PathBudget budget = PathBudget::unlimited();
  return Operand(a).equals(Operand(b), budget);
}

}  // namespace holdfast::node::json
