// Applies a path's selectors to a document, depth first, so that only the final matches take memory.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "node/json/path/budget.h"
#include "node/json/path/operand.h"
#include "node/json/path/path.h"
#include "node/json/path/regexes.h"

namespace holdfast::node::json {

// Applies a name or an index. As in RedisJSON, a negative index beyond the start selects the first element.
inline std::optional<Child> select_child(View parent, const Selector& selector) {
  if (selector.type == Selector::Type::name) {
    return parent.kind() == Kind::object ? parent.find(selector.name) : std::nullopt;
  }
  if (parent.kind() != Kind::array) return std::nullopt;
  const int64_t size = parent.size();
  const int64_t index = selector.index < 0 ? std::max<int64_t>(size + selector.index, 0) : selector.index;
  if (index >= size) return std::nullopt;
  const auto position = static_cast<Position>(index);
  return Child{position, {}, parent.at(position)};
}

class PathEvaluator {
 public:
  static Result<Matches> select(View root, Selectors selectors, const PathSyntax& syntax);

 private:
  // A value that is being visited. It enters the matches' ancestors only when something below it matches.
  struct Visit {
    View value;
    Visit* parent = nullptr;
    Position position = 0;
    std::optional<uint32_t> ancestor;
  };
  // What a query has selected. Only the outermost query collects its matches.
  struct Found {
    Matches* matches = nullptr;
    size_t enough = SIZE_MAX;
    size_t count = 0;
    View last;
    std::optional<size_t> first;  // where its values begin in collected_, if a comparison needs them
  };

  PathEvaluator(View root, const PathSyntax& syntax);

  // These return false if the query has found enough, or if the budget is spent.
  bool walk(Visit& visit, Selectors selectors, Found& found);
  bool enter(Visit& parent, const Child& child, Selectors rest, Found& found);
  bool apply(Visit& visit, const Selector& selector, Selectors rest, Found& found);
  bool apply_slice(Visit& visit, const PathParts::Slice& slice, Selectors rest, Found& found);
  bool add(const Visit& visit, Found& found);
  static Matches::Place place_of(const Visit& visit, Matches& matches);

  Found search(View start, const PathParts::Query& query, size_t enough);
  Found query(uint32_t index, View current, size_t enough);
  bool test(const PathParts::Expression& expression, View current);
  bool compare_each(const PathParts::Expression& comparison, View current);
  bool compare(const PathParts::Expression& comparison, const Operand& left, const Operand& right);
  Operand evaluate(uint32_t index, View current);

  const PathParts* parts_;
  PathBudget budget_;
  Regexes regexes_;
  std::vector<Found> absolute_;  // by the index of the query
  std::vector<View> collected_;  // a stack, with the values of the absolute queries at the bottom
};

}  // namespace holdfast::node::json
