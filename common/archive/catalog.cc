#include "common/archive/catalog.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <ranges>
#include <set>
#include <tuple>
#include <utility>

#include "common/base/text.h"

namespace holdfast::archive {

namespace {

using Step = Lineage::Step;

// Returns the lineages that --branch selects. A replication ID ends its lineage, which reaches its abandoned writes.
std::vector<Lineage> lineages_of(const std::vector<Period>& periods, std::string_view branch = "") {
  std::vector<Lineage> selected;
  for (const Period& period : periods) {
    for (Lineage& lineage : Lineage::all_of(period)) {
      if (period.name.id.starts_with(branch) || period.name.owner.starts_with(branch)) {
        selected.push_back(std::move(lineage));
        continue;
      }
      auto segments = lineage.segments();
      while (!segments.empty() && !segments.back().name.branch.view().starts_with(branch)) {
        segments = segments.first(segments.size() - 1);
      }
      if (!segments.empty()) selected.emplace_back(period, segments);
    }
  }
  return selected;
}

std::vector<Span> spans_of(const std::vector<Lineage>& lineages) {
  std::vector<Span> spans;
  for (const Lineage& lineage : lineages) {
    for (const Step& step : lineage.steps() | std::views::filter(&Step::restorable)) {
      if (!spans.empty() && spans.back().last + 1 == step.first && spans.back().period == lineage.period().name) {
        spans.back().last = step.last;
      } else {
        spans.push_back({lineage.period().name, step.first, step.last});
      }
    }
  }
  std::ranges::stable_sort(spans, {}, &Span::first);
  return spans;
}

// Returns the step's flush, unless it was abandoned or has no base before it.
std::optional<Flush> usable_flush(const Step& step) {
  const auto& flush = step.segment->name.flush;
  return step.base != nullptr && flush && flush->offset < step.limit ? flush : std::nullopt;
}

struct Candidate {
  const Lineage* lineage = nullptr;
  const Step* step = nullptr;
  Second time = 0;

  const SegmentName& name() const { return step->segment->name; }
  // Two archivers of one group agree, even if one of them has seen a failover a little earlier.
  bool agrees_with(const Candidate& other) const {
    return lineage->has_branch(other.name().branch) || other.lineage->has_branch(name().branch);
  }
};

std::vector<Candidate> candidates_at(const std::vector<Lineage>& lineages, Second time) {
  std::vector<Candidate> found;
  for (const Lineage& lineage : lineages) {
    for (const Step& step : lineage.steps()) {
      if (step.restorable() && step.first <= time && time <= step.last) found.push_back({&lineage, &step, time});
    }
  }
  return found;
}

std::optional<Candidate> last_flush(const std::vector<Lineage>& lineages, Second up_to) {
  std::optional<Candidate> found;
  for (const Lineage& lineage : lineages) {
    for (const Step& step : lineage.steps()) {
      const auto flush = usable_flush(step);
      if (flush && flush->time <= up_to && (!found || flush->time > found->time))
        found = {&lineage, &step, flush->time};
    }
  }
  return found;
}

std::unexpected<Error> unrestorable(const std::vector<Span>& spans, Second time) {
  std::optional<Second> before, after;
  for (const Span& span : spans) {
    if (span.last < time) before = std::max(before.value_or(span.last), span.last);
    if (span.first > time && !after) after = span.first;
  }
  if (before && after) {
    return fail("{} is in a gap of the archive. The nearest times that can be restored are '{}' and '{}'.",
                time_text(time), time_text(*before), time_text(*after));
  }
  return fail("The archive does not reach {}. The {} time that can be restored is '{}'.", time_text(time),
              before ? "newest" : "oldest", time_text(before.value_or(after.value_or(0))));
}

// All that has been recorded of one owner.
struct Recorded {
  Second first = INT64_MAX, last = 0;
  std::set<RunId> branches;

  // One group has two owners if its archivers name it differently, and then they have a replication ID in common.
  bool is_rival_of(const Recorded& other) const {
    return first < other.last && other.first < last &&
           std::ranges::none_of(branches, [&](const RunId& branch) { return other.branches.contains(branch); });
  }
};

std::map<std::string, Recorded> recorded_by_owner(const std::vector<Lineage>& lineages) {
  std::map<std::string, Recorded> owners;
  for (const Lineage& lineage : lineages) {
    Recorded& recorded = owners[lineage.period().name.owner];
    recorded.first = std::min(recorded.first, lineage.segments().front().name.begin + 1);
    recorded.last = std::max(recorded.last, lineage.segments().back().name.end);
    for (const Segment& segment : lineage.segments()) recorded.branches.insert(segment.name.branch);
  }
  return owners;
}

Result<> check_no_rivals(const std::vector<Lineage>& lineages) {
  const auto owners = recorded_by_owner(lineages);
  std::string choices;
  bool has_rivals = false;
  for (const auto& entry : owners) {
    const Recorded& recorded = entry.second;
    has_rivals = has_rivals ||
                 std::ranges::any_of(owners, [&](const auto& other) { return recorded.is_rival_of(other.second); });
    choices += fmt::format("\n  --branch {}    from {} to {}", entry.first, time_text(recorded.first),
                           time_text(recorded.last));
  }
  if (!has_rivals) return {};
  return fail(
      "Several groups with this name share the archive. Choose one of them. For a Holdfast group, the value is the beginning of group_id in INFO.{}",
      choices);
}

// Fails if the archive has another dataset for that time. A copy of a group has the same owner as its original.
Result<> check_unambiguous(const Candidate& chosen, const std::vector<Candidate>& others) {
  const auto competes = [&](const Candidate& other) { return !other.agrees_with(chosen); };
  if (std::ranges::none_of(others, competes)) return {};
  std::string choices;
  const auto add = [&](const Candidate& candidate) {
    const PeriodName& period = candidate.lineage->period().name;
    choices += fmt::format("\n  --branch {}    group {}, recorded since {}, replication ID {}", period.id,
                           in_quotes(period.group), time_text(period.started), candidate.name().branch.view());
  };
  add(chosen);
  std::ranges::for_each(others | std::views::filter(competes), add);
  return fail("The archive has different datasets for {}. Choose one of them:{}", time_text(chosen.time), choices);
}

RestorePlan plan_of(const Candidate& chosen, bool before_flush) {
  RestorePlan plan{chosen.lineage->period().name, *chosen.step->base, {}, chosen.time, before_flush};
  for (const Step* step = &chosen.lineage->steps()[chosen.step->needs_from]; step < chosen.step; ++step) {
    if (step->limit > std::max(step->segment->name.from, plan.base.name.offset)) {
      plan.pieces.push_back({*step->segment, step->limit});
    }
  }
  plan.pieces.push_back({*chosen.step->segment, chosen.step->limit});
  return plan;
}

}  // namespace

int64_t RestorePlan::target(std::span<const IndexEntry> index) const {
  const SegmentName& name = pieces.back().segment.name;
  int64_t offset = name.from;
  if (before_flush && name.flush) {
    offset = name.flush->offset;
  } else if (time > name.end) {
    offset = name.to;
  } else {
    for (const IndexEntry& entry : index) {
      if (entry.time <= time) offset = entry.offset;
    }
  }
  return std::min(offset, pieces.back().limit);
}

Second RestorePlan::as_of() const {
  const Piece& last = pieces.back();
  const bool abandoned = last.limit < last.segment.name.from && pieces.size() > 1;
  return std::min(time, (abandoned ? pieces[pieces.size() - 2] : last).segment.name.end);
}

Catalog::Catalog(std::vector<StoredFile> files, const std::string& group) {
  std::map<std::string, std::vector<StoredFile*>> directories;
  for (StoredFile& file : files) {
    const size_t slash = file.path.find('/');
    if (slash != std::string::npos) directories[file.path.substr(0, slash)].push_back(&file);
  }
  for (const auto& [directory, contents] : directories) {
    const auto name = parse_period_name(directory);
    if (is_later_format(directory)) ++later_formats_;
    if (!name || (!group.empty() && name->group != group)) continue;
    Period period{*name, {}, {}};
    period.segments.reserve(contents.size());
    for (StoredFile* file : contents) {
      const std::string_view file_name = std::string_view(file->path).substr(directory.size() + 1);
      if (const auto base = parse_base_name(file_name)) {
        period.bases.push_back({*base, std::move(*file)});
      } else if (const auto segment = parse_segment_name(file_name)) {
        period.segments.push_back({*segment, std::move(*file)});
      }
    }
    std::ranges::sort(period.bases, {}, [](const Base& base) { return std::pair(base.name.offset, base.name.time); });
    std::ranges::sort(period.segments, {}, [](const Segment& segment) { return segment.name.number; });
    if (!period.bases.empty() || !period.segments.empty()) periods_.push_back(std::move(period));
  }
  std::ranges::stable_sort(periods_, {}, [](const Period& period) { return period.name.started; });
}

std::vector<Span> Catalog::spans() const { return spans_of(lineages_of(periods_)); }

std::vector<ListedFlush> Catalog::flushes() const {
  std::vector<ListedFlush> flushes;
  std::set<std::pair<RunId, int64_t>> seen;  // Several archivers may have recorded the same one.
  for (const Lineage& lineage : lineages_of(periods_)) {
    for (const Step& step : lineage.steps()) {
      const auto flush = usable_flush(step);
      if (flush && seen.emplace(step.segment->name.branch, flush->offset).second) {
        flushes.push_back({lineage.period().name, flush->time});
      }
    }
  }
  std::ranges::stable_sort(flushes, {}, &ListedFlush::time);
  return flushes;
}

std::vector<AbandonedBranch> Catalog::abandoned_branches() const {
  std::vector<AbandonedBranch> abandoned;
  for (const Lineage& lineage : lineages_of(periods_)) {
    const auto segments = lineage.segments();
    for (size_t i = 0; i + 1 < segments.size(); ++i) {
      const SegmentName& name = segments[i].name;
      if (segments[i + 1].name.from >= name.to) continue;
      const auto spans = spans_of({Lineage(lineage.period(), segments.first(i + 1))});
      if (!spans.empty()) abandoned.push_back({lineage.period().name, name.branch, spans.back().last});
    }
  }
  std::ranges::stable_sort(abandoned, {}, &AbandonedBranch::last);
  return abandoned;
}

Result<RestorePlan> Catalog::plan(const Moment& moment) const {
  const std::vector<Lineage> lineages = lineages_of(periods_, to_lower(moment.branch));
  const std::vector<Span> spans = spans_of(lineages);
  if (lineages.empty() && !moment.branch.empty())
    return fail("The archive has no branch {}.", in_quotes(moment.branch));
  if (spans.empty()) return fail("The archive has no time that can be restored.");

  if (auto checked = check_no_rivals(lineages); !checked) return std::unexpected(checked.error());
  if (moment.before_flush) {
    const auto flush = last_flush(lineages, moment.at.value_or(INT64_MAX));
    if (!flush) {
      return fail("The archive has no FLUSHALL or FLUSHDB{}. Name a time with --at instead.",
                  moment.at ? " up to " + time_text(*moment.at) : "");
    }
    if (auto checked = check_unambiguous(*flush, candidates_at(lineages, flush->time + 1)); !checked) {
      return std::unexpected(checked.error());
    }
    return plan_of(*flush, true);
  }
  const Second time = moment.at.value_or(std::ranges::max(spans, {}, &Span::last).last);
  const std::vector<Candidate> candidates = candidates_at(lineages, time);
  if (candidates.empty()) return unrestorable(spans, time);
  // The best one was connected at that time, and has the least to replay.
  const Candidate& chosen = *std::ranges::max_element(candidates, {}, [&](const Candidate& candidate) {
    return std::pair(std::min(time, candidate.name().end), candidate.step->base->name.offset);
  });
  if (auto checked = check_unambiguous(chosen, candidates); !checked) return std::unexpected(checked.error());
  return plan_of(chosen, false);
}

std::vector<DamagedFile> Catalog::missing_files() const {
  std::vector<DamagedFile> missing;
  for (const Period& period : periods_) {
    if (period.segments.empty()) continue;
    const std::string directory = text_of(period.name);
    // A period begins with a base, and retention deletes only the segments before one.
    if (period.bases.empty() || period.bases.front().name.offset > period.segments.front().name.to) {
      missing.push_back({directory + "/base_*.rdb", "the base before the first segment is missing"});
    } else if (period.bases.front().name.offset < period.segments.front().name.from) {
      missing.push_back({directory + "/*.zst", "the segments after the first base are missing"});
    }
    for (size_t i = 1; i < period.segments.size(); ++i) {
      const uint64_t first = period.segments[i - 1].name.number + 1, next = period.segments[i].name.number;
      if (next <= first) continue;
      missing.push_back({fmt::format("{}/{:08}_*.zst", directory, first),
                         next == first + 1 ? "the segment is missing"
                                           : fmt::format("{} segments are missing, from this one on", next - first)});
    }
  }
  return missing;
}

void Catalog::drop_rivals_of(const std::string& owner) {
  auto owners = recorded_by_owner(lineages_of(periods_));
  std::erase_if(periods_, [&](const Period& period) { return owners[period.name.owner].is_rival_of(owners[owner]); });
}

void Catalog::forget(const std::string& path) {
  const auto is_it = [&](const auto& entry) { return entry.file.path == path; };
  for (Period& period : periods_) {
    std::erase_if(period.bases, is_it);
    std::erase_if(period.segments, is_it);
  }
}

}  // namespace holdfast::archive
