#include "common/archive/period.h"

#include <algorithm>

namespace holdfast::archive {

Lineage::Lineage(const Period& period, std::span<const Segment> segments)
    : period_(&period), segments_(segments), steps_(segments.size()) {
  int64_t limit = INT64_MAX;
  for (size_t i = segments.size(); i-- > 0;) {
    const SegmentName& name = segments[i].name;
    const Second resumed = i + 1 < segments.size() ? segments[i + 1].name.begin : name.end;
    steps_[i] = {.segment = &segments[i],
                 .limit = std::min(limit, name.to),
                 .first = name.begin + 1,
                 .last = resumed - name.end <= kLongestAbsence ? resumed : name.end};
    limit = std::min(limit, name.from);
  }
  assign_bases();
}

void Lineage::assign_bases() {
  const auto start_of = [](const Step& step) { return std::min(step.segment->name.from, step.limit); };
  // Both limits and starts ascend along the steps. So do the bases' offsets, and a later base replaces an earlier one.
  for (const Base& base : period_->bases) {
    const int64_t offset = base.name.offset;
    const auto reaching = std::ranges::lower_bound(steps_, offset, {}, &Step::limit);
    const auto beyond = std::ranges::upper_bound(steps_, offset, {}, start_of);
    const bool in_history = reaching < beyond && std::any_of(
                                                     reaching, beyond,
                                                     [&](const Step& step) {
                                                       return step.segment->name.branch == base.name.branch &&
                                                              step.segment->name.from <= offset;
                                                     });
    if (!in_history) continue;
    const auto first_user = std::ranges::lower_bound(steps_, offset, {}, start_of);
    if (first_user == steps_.end()) continue;
    first_user->base = &base;
    first_user->needs_from = static_cast<size_t>(reaching - steps_.begin());
  }
  for (size_t i = 1; i < steps_.size(); ++i) {
    if (steps_[i].base != nullptr) continue;
    steps_[i].base = steps_[i - 1].base;
    steps_[i].needs_from = steps_[i - 1].needs_from;
  }
}

std::vector<Lineage> Lineage::all_of(const Period& period) {
  std::vector<Lineage> lineages;
  const auto breaks = [](const Segment& a, const Segment& b) {
    return b.name.number != a.name.number + 1 || b.name.from > a.name.to || b.name.begin < a.name.end;
  };
  for (std::span<const Segment> rest = period.segments; !rest.empty();) {
    const auto last = std::ranges::adjacent_find(rest, breaks);
    const size_t length = last == rest.end() ? rest.size() : static_cast<size_t>(last - rest.begin()) + 1;
    lineages.emplace_back(period, rest.first(length));
    rest = rest.subspan(length);
  }
  return lineages;
}

bool Lineage::has_branch(const RunId& branch) const {
  return std::ranges::any_of(segments_, [&](const Segment& segment) { return segment.name.branch == branch; });
}

}  // namespace holdfast::archive
