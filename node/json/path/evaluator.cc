#include "node/json/path/evaluator.h"

#include <cstdlib>

namespace holdfast::node::json {

Result<Matches> PathEvaluator::select(View root, Selectors selectors, const PathSyntax& syntax) {
  PathEvaluator evaluator(root, syntax);
  Matches matches;
  Visit visit{root};
  Found found{&matches};
  evaluator.walk(visit, selectors, found);
  if (const char* refusal = evaluator.budget_.refusal()) return fail("{}", refusal);
  return matches;
}

// Queries that begin at the root are evaluated once, in advance and innermost first. All recursion then leads down the
// document or into an expression, and both have a limited depth.
PathEvaluator::PathEvaluator(View root, const PathSyntax& syntax)
    : parts_(syntax.parts.get()), budget_(root), regexes_(root) {
  budget_.allow_per_byte(syntax.steps_per_byte);
  if (parts_ == nullptr) return;
  regexes_.prepare(*parts_, budget_);
  for (const PathParts::Query& query : parts_->queries) {
    absolute_.push_back(query.absolute ? search(root, query, SIZE_MAX) : Found());
  }
}

bool PathEvaluator::walk(Visit& visit, Selectors selectors, Found& found) {
  if (!budget_.spend(1)) return false;
  if (selectors.empty()) return add(visit, found);
  if (!visit.value.is_container()) return true;

  size_t count = 1;
  while (!selectors[count - 1].ends_segment) ++count;
  if (!budget_.spend(count)) return false;
  for (const Selector& selector : selectors.first(count)) {
    if (!apply(visit, selector, selectors.subspan(count), found)) return false;
  }
  if (!selectors[0].descendants) return true;
  for (const Child& child : visit.value.children()) {
    if (!enter(visit, child, selectors, found)) return false;
  }
  return true;
}

bool PathEvaluator::enter(Visit& parent, const Child& child, Selectors rest, Found& found) {
  Visit visit{child.value, &parent, child.position};
  return walk(visit, rest, found);
}

bool PathEvaluator::apply(Visit& visit, const Selector& selector, Selectors rest, Found& found) {
  using enum Selector::Type;
  if (selector.type == name || selector.type == index) {
    if (!budget_.spend_on_lookup(visit.value, selector.name.size())) return false;
    const std::optional<Child> child = select_child(visit.value, selector);
    return !child || enter(visit, *child, rest, found);
  }
  const auto part = static_cast<size_t>(selector.index);
  if (selector.type == slice) return apply_slice(visit, parts_->slices[part], rest, found);
  for (const Child& child : visit.value.children()) {
    const bool selected = selector.type == wildcard || test(parts_->expressions[part], child.value);
    if (budget_.refusal() != nullptr || (selected && !enter(visit, child, rest, found))) return false;
  }
  return true;
}

bool PathEvaluator::apply_slice(Visit& visit, const PathParts::Slice& slice, Selectors rest, Found& found) {
  if (visit.value.kind() != Kind::array || slice.step == 0) return true;
  const bool forward = slice.step > 0;
  const int64_t size = visit.value.size(), stride = std::abs(slice.step);
  const int64_t lowest = forward ? 0 : -1, highest = lowest + size;
  const auto bound = [&](std::optional<int64_t> index, int64_t otherwise) {
    return index ? std::clamp(*index < 0 ? *index + size : *index, lowest, highest) : otherwise;
  };
  int64_t at = bound(slice.start, forward ? lowest : highest);
  const int64_t end = bound(slice.end, forward ? highest : lowest);

  // Elements can only be read forwards, and finding one costs as much as reading many. Each lookup therefore reads a window.
  constexpr int64_t kWindow = 128;
  std::vector<View> window;
  int64_t first = 0;
  for (; forward ? at < end : at > end; at += slice.step) {
    if (at < first || at >= first + std::ssize(window)) {
      const int64_t reach = (std::min(kWindow, std::abs(end - at)) - 1) / stride * stride;
      if (!budget_.spend_on_lookup(visit.value) || !budget_.spend(static_cast<size_t>(reach))) return false;
      first = forward ? at : at - reach;
      window.resize(static_cast<size_t>(reach) + 1);
      Children elements = visit.value.children(static_cast<Position>(first));
      for (View& element : window) {
        element = elements->value;
        ++elements;
      }
    }
    if (!enter(visit, {static_cast<Position>(at), {}, window[static_cast<size_t>(at - first)]}, rest, found))
      return false;
  }
  return true;
}

bool PathEvaluator::add(const Visit& visit, Found& found) {
  found.last = visit.value;
  ++found.count;
  if (found.first) {
    collected_.push_back(visit.value);
    return budget_.allows_matches(collected_.size());
  }
  if (found.matches == nullptr) return found.count < found.enough;
  found.matches->matches_.push_back({visit.value, place_of(visit, *found.matches)});
  return budget_.allows_matches(std::max(found.count, found.matches->ancestors_.size()));
}

Matches::Place PathEvaluator::place_of(const Visit& visit, Matches& matches) {
  Visit* parent = visit.parent;
  if (parent == nullptr) return {};
  if (!parent->ancestor) parent->ancestor = matches.add_ancestor(place_of(*parent, matches));
  return {*parent->ancestor, visit.position};
}

PathEvaluator::Found PathEvaluator::search(View start, const PathParts::Query& query, size_t enough) {
  Visit visit{start};
  Found found{.enough = enough};
  if (query.collected) found.first = collected_.size();
  walk(visit, query.selectors, found);
  return found;
}

PathEvaluator::Found PathEvaluator::query(uint32_t index, View current, size_t enough) {
  const PathParts::Query& query = parts_->queries[index];
  return query.absolute ? absolute_[index] : search(current, query, enough);
}

bool PathEvaluator::test(const PathParts::Expression& expression, View current) {
  using Operator = PathParts::Operator;
  if (!budget_.spend(1)) return false;
  const Operator op = expression.op;
  const auto is_true = [&](const PathParts::Expression& operand) { return test(operand, current); };
  if (op == Operator::exists) return query(expression.left, current, 1).count > 0;
  if (op == Operator::negation) return !is_true(parts_->expressions[expression.left]);
  if (op == Operator::all) return std::ranges::all_of(parts_->operand_lists[expression.left], is_true);
  if (op == Operator::any) return std::ranges::any_of(parts_->operand_lists[expression.left], is_true);

  if (parts_->expressions[expression.left].op == Operator::each ||
      parts_->expressions[expression.right].op == Operator::each) {
    return compare_each(expression, current);
  }
  const Operand left = evaluate(expression.left, current), right = evaluate(expression.right, current);
  return compare(expression, left, right);
}

// The comparison holds if it does for any pair of values. A path that selects none counts as one missing value.
bool PathEvaluator::compare_each(const PathParts::Expression& comparison, View current) {
  struct Side {
    Found found;
    Operand otherwise = Operand::missing();
  };
  const auto side = [&](uint32_t index) {
    const PathParts::Expression& operand = parts_->expressions[index];
    if (operand.op == PathParts::Operator::each) return Side{query(operand.left, current, SIZE_MAX)};
    return Side{{}, evaluate(index, current)};
  };
  const auto any = [&](const Side& values, const auto& holds) {
    if (values.found.count == 0) return holds(values.otherwise);
    for (const View value : std::span(collected_).subspan(*values.found.first, values.found.count)) {
      if (!budget_.spend(1)) break;
      if (holds(Operand(value))) return true;
    }
    return false;
  };
  const size_t before = collected_.size();
  const Side left = side(comparison.left), right = side(comparison.right);
  const bool result = any(
      left, [&](const Operand& a) { return any(right, [&](const Operand& b) { return compare(comparison, a, b); }); });
  collected_.resize(before);
  return result;
}

bool PathEvaluator::compare(const PathParts::Expression& comparison, const Operand& left, const Operand& right) {
  using Operator = PathParts::Operator;
  const Operator op = comparison.op;
  if (op == Operator::equal) return left.equals(right, budget_);
  if (op == Operator::not_equal) return !left.equals(right, budget_);
  if (op == Operator::less) return left.less(right, budget_);
  if (op == Operator::less_or_equal) return left.less(right, budget_) || left.equals(right, budget_);
  return left.is_string() && right.is_string() &&
         regexes_.test(comparison, left.value().escaped(), right.value().escaped(), budget_);
}

Operand PathEvaluator::evaluate(uint32_t index, View current) {
  using Operator = PathParts::Operator;
  const Operator op = parts_->expressions[index].op;
  const uint32_t argument = parts_->expressions[index].left;
  if (op == Operator::literal) return Operand(parts_->literals[argument].root());
  if (op == Operator::length)
    return budget_.spend(1) ? evaluate(argument, current).length(budget_) : Operand::nothing();
  if (op == Operator::count) return Operand(query(argument, current, SIZE_MAX).count);
  const Found found = query(argument, current, 2);
  if (found.count == 1) return Operand(found.last);
  return op == Operator::query ? Operand::missing() : Operand::nothing();
}

}  // namespace holdfast::node::json
