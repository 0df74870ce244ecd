#include "sentinel/cli/backup_text.h"

#include <algorithm>

#include "common/page/words.h"
#include "common/time/clock.h"
#include "sentinel/cli/terminal_text.h"

namespace holdfast::sentinel::cli {

namespace {

constexpr size_t kListedFlushes = 20;
constexpr size_t kBranchDigits = 12;

std::string spans_text(const ArchiveListing& listing, archive::Second now) {
  Table table;
  table.add({{"FROM"}, {"TO"}, {"LENGTH"}, {"BASE"}, {"PERIOD"}});
  const auto add = [&](archive::Second first, archive::Second last, const std::string& base, const std::string& what) {
    table.add(
        {{archive::time_text(first)}, {archive::time_text(last)}, {seconds_words(last - first + 1)}, {base}, {what}});
  };
  const archive::Span* newest = listing.newest(now);
  const std::vector<ArchiveGap> gaps = gaps_between(listing.spans);
  auto gap = gaps.begin();
  for (const archive::Span& span : listing.spans) {
    for (; gap != gaps.end() && gap->last < span.first; ++gap) {
      add(gap->first, gap->last, "", "gap: cannot be restored");
    }
    std::string what = span.period.id;
    if (newest != nullptr && span.period.owner != newest->period.owner) what += ", of another group";
    if (is_future(span.last, now)) what += ", dated in the future";
    add(span.first, span.last, page::size_words(listing.base_size(span.period)), what);
  }
  return table.text(false);
}

std::string flushes_text(std::span<const archive::ListedFlush> flushes, archive::Second now) {
  if (flushes.empty()) return "";
  std::string text = "\nFlushes, for --before-flush:\n";
  const size_t shown = std::min(flushes.size(), kListedFlushes);
  if (shown < flushes.size()) text += fmt::format("  {} earlier ones, which --json lists\n", flushes.size() - shown);
  for (const archive::ListedFlush& flush : flushes.last(shown))
    text += fmt::format("  {}\n", time_and_age(flush.time, now));
  return text;
}

}  // namespace

const archive::Span* ArchiveListing::newest(archive::Second now) const {
  const archive::Span* found = nullptr;
  for (const archive::Span& span : spans) {
    if (!is_future(span.last, now) && (found == nullptr || span.last >= found->last)) found = &span;
  }
  return found;
}

uint64_t ArchiveListing::base_size(const archive::PeriodName& period) const {
  const auto found = base_bytes.find(period);
  return found == base_bytes.end() ? 0 : found->second;
}

// Spans overlap if several archivers have recorded the same time.
std::vector<ArchiveGap> gaps_between(std::span<const archive::Span> spans) {
  std::vector<ArchiveGap> gaps;
  archive::Second covered = spans.empty() ? 0 : spans.front().last;
  for (const archive::Span& span : spans) {
    if (span.first > covered + 1) gaps.push_back({covered + 1, span.first - 1});
    covered = std::max(covered, span.last);
  }
  return gaps;
}

std::string seconds_words(archive::Second seconds) {
  // Nanoseconds would overflow after 292 years, and a file may have any name.
  constexpr archive::Second kLongest = 9'000'000'000;
  return seconds < 60 ? fmt::format("{} s", std::max<archive::Second>(seconds, 0))
                      : page::span_words(Seconds(std::min(seconds, kLongest)));
}

ArchiveListing listing_of(const archive::Catalog& catalog) {
  ArchiveListing listing{catalog.spans(), catalog.flushes(), catalog.abandoned_branches(), 0, catalog.later_formats()};
  for (const archive::Period& period : catalog.periods()) {
    if (!period.bases.empty()) listing.base_bytes[period.name] = period.bases.back().file.size;
    for (const archive::Base& base : period.bases) listing.bytes += base.file.size;
    for (const archive::Segment& segment : period.segments) listing.bytes += segment.file.size;
  }
  return listing;
}

std::string listing_text(const ArchiveListing& listing, archive::Second now) {
  std::string text = "No time can be restored.\n";
  if (!listing.spans.empty()) {
    text = spans_text(listing, now) + "\n";
    if (const archive::Span* newest = listing.newest(now)) {
      text += fmt::format("The newest archived second is {}. ", time_and_age(newest->last, now));
    }
    text += fmt::format("The files take {}.\n", page::size_words(listing.bytes));
  }
  text += flushes_text(listing.flushes, now);
  if (!listing.abandoned.empty()) text += "\nBranches that a failover abandoned, with any writes that it discarded:\n";
  for (const archive::AbandonedBranch& abandoned : listing.abandoned) {
    text += fmt::format("  --branch {} --at '{}'\n", abandoned.branch.view().substr(0, kBranchDigits),
                        archive::time_text(abandoned.last));
  }
  if (listing.later_formats > 0) {
    text +=
        fmt::format("\nA later version of Holdfast has written {}, which this one cannot read. Upgrade this host.\n",
                    page::count_words(listing.later_formats, "period"));
  }
  return text;
}

Json listing_json(const ArchiveListing& listing) {
  Json spans = Json::array(), gaps = Json::array(), flushes = Json::array(), abandoned = Json::array();
  for (const auto& [period, first, last] : listing.spans) {
    spans.push_back({{"group", period.group},
                     {"period", period.id},
                     {"first", first},
                     {"last", last},
                     {"owner", period.owner},
                     {"base_bytes", listing.base_size(period)}});
  }
  for (const auto& [first, last] : gaps_between(listing.spans)) gaps.push_back({{"first", first}, {"last", last}});
  for (const auto& [period, time] : listing.flushes) flushes.push_back({{"time", time}, {"period", period.id}});
  for (const auto& [period, branch, last] : listing.abandoned) {
    abandoned.push_back({{"branch", branch.str()}, {"period", period.id}, {"last", last}});
  }
  return {{"spans", spans}, {"gaps", gaps}, {"flushes", flushes}, {"abandoned", abandoned}, {"bytes", listing.bytes}};
}

std::string age_words(archive::Second time, archive::Second now) {
  return is_future(time, now) ? "in " + seconds_words(time - now) : seconds_words(now - time) + " ago";
}

std::string time_and_age(archive::Second time, archive::Second now) {
  return fmt::format("{} ({})", archive::time_text(time), age_words(time, now));
}

}  // namespace holdfast::sentinel::cli
