#include "node/archive/retention.h"

#include <algorithm>

namespace holdfast::node {

namespace {

void add_expired(const archive::Period& period, archive::Second oldest_kept, std::vector<std::string>& paths) {
  // Everything has expired, unless the period has a segment that is recent enough.
  uint64_t first_segment = UINT64_MAX;
  int64_t first_offset = INT64_MAX;
  for (const archive::Lineage& lineage : archive::Lineage::all_of(period)) {
    const auto& steps = lineage.steps();
    const auto kept = std::ranges::find_if(steps, [&](const auto& step) { return step.last >= oldest_kept; });
    if (kept == steps.end()) continue;
    // A step without a base may be waiting for its upload, or be restorable with --branch.
    first_segment = std::min(first_segment, steps[kept->needs_from].segment->name.number);
    first_offset = std::min(first_offset, kept->base == nullptr ? 0 : kept->base->name.offset);
  }
  for (const archive::Base& base : period.bases) {
    if (base.name.offset < first_offset && base.name.time < oldest_kept) paths.push_back(base.file.path);
  }
  for (const archive::Segment& segment : period.segments) {
    if (segment.name.number < first_segment) paths.push_back(segment.file.path);
  }
}

}  // namespace

std::vector<std::string> expired_files(const archive::Catalog& catalog, const std::set<std::string>& owners,
                                       archive::Second oldest_kept) {
  archive::Second newest = 0;
  for (const archive::Span& span : catalog.spans()) {
    if (owners.contains(span.period.owner)) newest = std::max(newest, span.last);
  }
  std::vector<std::string> paths;
  for (const archive::Period& period : catalog.periods()) {
    if (owners.contains(period.name.owner)) add_expired(period, std::min(oldest_kept, newest), paths);
  }
  return paths;
}

}  // namespace holdfast::node
