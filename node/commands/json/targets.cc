#include "node/commands/json/targets.h"
#include "node/commands/support/at_site.h"

#include <algorithm>
#include <utility>

namespace holdfast::node::json_commands {

namespace {

// A few targets are edited one by one. Many are grouped by the child that contains them, so that the containers around them
// are rewritten only once.
struct TargetEditor {
  static constexpr size_t kFewTargets = 4;

  const TargetChange& change;
  const bool erases;  // Each target is removed after `change` has seen it.
  size_t changes = 0;

  // `part` lies `level` containers deep, and contains the targets.
  void edit(Document& part, size_t level, std::span<const Target> targets) {
    if (targets.size() <= kFewTargets) {
      // From the last to the first, no edit moves a remaining target.
      for (size_t i = targets.size(); i > 0; --i) edit_one(part, targets[i - 1].location().subspan(level));
      return;
    }
    const json::Location first = targets.front().location();
    const size_t common = std::ranges::mismatch(first, targets.back().location()).in1 - first.begin();
    if (common == first.size()) {
      edit(part, level, targets.subspan(1));
      return edit_one(part, first.subspan(level));
    }
    std::vector<Position> children;
    for (const Target& target : targets) {
      if (children.empty() || children.back() != target.positions[common]) children.push_back(target.positions[common]);
    }
    part.edit_children(first.subspan(level, common - level), children, [&](Document& child) {
      size_t count = 1;
      while (count < targets.size() && targets[count].positions[common] == targets[0].positions[common]) ++count;
      const auto inside = std::exchange(targets, targets.subspan(count)).first(count);
      edit(child, common + 1, inside);
      return !erases || inside[0].positions.size() > common + 1;
    });
  }

  void edit_one(Document& part, json::Location location) {
    if (change(part, location)) ++changes;
    if (erases && !location.empty()) part.erase(location.first(location.size() - 1), location.back());
  }

  size_t run(Call& call, const Dict::Place& place, const Targets& targets) {
    if (targets.empty()) return 0;
    if (call.cells != nullptr) call.cells->put_value(place.entry->key(), CellType::json);
    return edit_document(call, place, [&](Document& document) {
      edit(document, 0, {targets.data(), targets.size()});
      return changes;
    });
  }
};

}  // namespace

size_t edit_targets(Call& call, const Dict::Place& place, const Targets& targets, const TargetChange& change) {
  return TargetEditor{change, false}.run(call, place, targets);
}

void erase_targets(Call& call, const Dict::Place& place, const Targets& targets) {
  RemovedValues removed(call);
  const TargetChange keep = [&](Document& part, json::Location location) {
    removed.keep(part, location);
    return true;
  };
  TargetEditor{keep, true}.run(call, place, targets);
}

bool Target::contains(const Target& other) const {
  return positions.size() <= other.positions.size() &&
         std::ranges::equal(location(), other.location().first(positions.size()));
}

Targets targets_of(const Matches& matches, Accepts accepts) {
  Targets targets;
  targets.reserve(matches.size());
  for (size_t i = 0; i < matches.size(); ++i) {
    if (accepts(matches.value(i))) targets.push_back({matches.location(i), matches.value(i)});
  }
  if (targets.size() <= 1) return targets;
  const auto precedes = [](const Target& a, const Target& b) { return a.positions < b.positions; };
  const auto same = [](const Target& a, const Target& b) { return a.positions == b.positions; };
  if (!std::is_sorted(targets.begin(), targets.end(), precedes)) std::sort(targets.begin(), targets.end(), precedes);
  targets.erase(std::unique(targets.begin(), targets.end(), same), targets.end());
  return targets;
}

void keep_outermost(Targets& targets) {
  if (targets.size() <= 1) return;
  size_t last = 0;
  for (size_t i = 1; i < targets.size(); ++i) {
    if (targets[last].contains(targets[i])) continue;
    if (++last != i) targets[last] = std::move(targets[i]);
  }
  targets.resize(last + 1);
}

size_t deepest_level(const Targets& targets) {
  size_t level = 0;
  for (const Target& target : targets) level = std::max(level, target.positions.size());
  return level;
}

RemovedValues::~RemovedValues() {
  for (auto& value : values_) reclaimer_->reclaim(std::move(value), 1);
}

void RemovedValues::keep(const Document& document, json::Location location) {
  constexpr size_t kLargeBytes = size_t{1} << 20;
  if (reclaimer_ == nullptr || document.memory_bytes() < kLargeBytes) return;
  const View value = document.at(location);
  if (value.memory_bytes() >= kLargeBytes) values_.push_back(std::make_unique<JsonObject>(Document(value)));
}

}  // namespace holdfast::node::json_commands
