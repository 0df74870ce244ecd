#include "node/commands/json/targets.h"

#include <algorithm>
#include <utility>

namespace holdfast::node::json_commands {

bool Target::contains(const Target& other) const {
  return positions.size() <= other.positions.size() &&
         std::ranges::equal(location(), other.location().first(positions.size()));
}

Targets targets_of(const Matches& matches, Accepts accepts) {
  Targets targets;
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
