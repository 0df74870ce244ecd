#include "sentinel/cli/restore_moment.h"

#include <algorithm>
#include <set>
#include <vector>

#include "common/page/words.h"

namespace holdfast::sentinel::cli {

namespace {

using archive::Second;

// A flush reaches the store after about 2 s, and other writes within about 12 s.
constexpr Second kFlushDelay = 5, kWriteDelay = 20;
constexpr Second kIdleDelay = 330;  // An archive that is further behind has no working archiver.
constexpr Second kClockSkew = 5;
constexpr Second kNearbyFlush = 600;
constexpr size_t kOfferedPeriods = 10;

std::optional<Second> last_flush_up_to(const ArchiveListing& listing, Second limit) {
  std::optional<Second> found;
  for (const archive::ListedFlush& flush : listing.flushes) {
    if (flush.time <= limit) found = flush.time;
  }
  return found;
}

// Returns a line for each of the newest periods.
std::string last_times_text(const std::vector<archive::Span>& newest_first, const ArchiveListing& listing, Second now) {
  std::string text;
  std::set<std::string> shown;
  for (const archive::Span& span : newest_first) {
    if (shown.size() == kOfferedPeriods || !shown.insert(span.period.id).second) continue;
    text += fmt::format("\n  --at '{}' --branch {}    {}, with a base of {}", archive::time_text(span.last),
                        span.period.id, age_words(span.last, now), page::size_words(listing.base_size(span.period)));
  }
  return text;
}

std::string future_note(const ArchiveListing& listing, Second now) {
  const auto ahead = [&](const archive::Span& span) { return is_future(span.last, now); };
  if (std::ranges::none_of(listing.spans, ahead)) return "";
  return "Some periods are dated in the future, so the archiver's clock or this host's has been wrong.\n";
}

// Periods that overlap the newest one are those of other archivers, and say nothing about a loss.
bool may_follow_a_loss(const archive::Span& newest, std::vector<archive::Span> newest_first,
                       const ArchiveListing& listing) {
  constexpr uint64_t kNearlyEmptyBase = 1024;
  std::erase_if(newest_first,
                [&](const archive::Span& span) { return span.last > newest.first || span.period == newest.period; });
  if (newest_first.empty()) return false;
  const uint64_t base = listing.base_size(newest.period);
  return newest_first.front().period.owner != newest.period.owner || base < kNearlyEmptyBase ||
         std::ranges::any_of(
             newest_first, [&](const archive::Span& span) { return base < listing.base_size(span.period) / 2; });
}

Result<ChosenMoment> choose_latest(const ArchiveListing& listing, const archive::Moment& asked, Second now) {
  std::vector<archive::Span> spans = listing.spans;
  std::ranges::stable_sort(spans, std::ranges::greater(), &archive::Span::last);
  const archive::Span* newest = listing.newest(now);
  const std::string future = future_note(listing, now);
  // Only an archiver that is storing the present proves that the periods in the future are older.
  if (newest == nullptr || (!future.empty() && newest->last < now - kIdleDelay)) {
    return fail("{}Choose the time to restore:{}", future, last_times_text(spans, listing, now));
  }
  if (may_follow_a_loss(*newest, spans, listing)) {
    return fail(
        "The newest period belongs to another group than the one before it, or began with little or no data. That happens when a lost group has come back empty.\nChoose the time to restore:{}",
        last_times_text(spans, listing, now));
  }
  if (future.empty()) return ChosenMoment{{.at = newest->last, .branch = asked.branch}};
  return ChosenMoment{{.at = newest->last, .branch = newest->period.id}, future + "They are ignored.\n"};
}

// Returns a line about the last gap between these seconds, or "".
std::string gap_note(const ArchiveListing& listing, Second from, Second to, Second now) {
  std::string text;
  for (const auto& [first, last] : gaps_between(listing.spans)) {
    if (last <= from || first > to || is_future(last, now)) continue;
    text = fmt::format("The archive has a gap from {} to {}, so it would be missing a flush of that time.\n",
                       archive::time_text(first), archive::time_text(last));
  }
  return text;
}

Result<ChosenMoment> choose_flush(const ArchiveListing& listing, const archive::Moment& asked, Second now) {
  const auto flush = last_flush_up_to(listing, asked.at.value_or(now + kFutureTolerance));
  const Second wanted = std::min(asked.at.value_or(now), now);
  const archive::Span* newest = listing.newest(now);
  const std::string gap = gap_note(listing, flush.value_or(0), wanted, now);
  const bool ends_early = newest == nullptr || newest->last <= wanted;
  std::string notes = (asked.at ? "" : future_note(listing, now)) + gap;
  if (ends_early && newest != nullptr && flush != wanted) {
    notes +=
        fmt::format("The archive ends at {}, so it would be missing a later flush.\n", time_and_age(newest->last, now));
  }
  if (!flush) {
    return fail("The archive has no FLUSHALL or FLUSHDB up to {}.\n{}'holdfast backup list' shows the times for --at.",
                archive::time_text(asked.at.value_or(now)), notes);
  }
  if (!asked.at && (!gap.empty() || (ends_early && *flush < now - kIdleDelay))) {
    return fail("{}The last archived flush was at {}. If you mean that one, use: --before-flush --at '{}'", notes,
                time_and_age(*flush, now), archive::time_text(*flush));
  }
  if (const auto earlier = last_flush_up_to(listing, *flush - 1); earlier && *earlier >= *flush - kNearbyFlush) {
    notes += fmt::format("There was another flush {} earlier. For the data before it, use: --before-flush --at '{}'\n",
                         seconds_words(*flush - *earlier), archive::time_text(*earlier));
  }
  return ChosenMoment{{flush, true, asked.branch}, notes};
}

}  // namespace

bool awaits_archiver(const ArchiveListing& listing, const archive::Moment& asked, Second started, Second now) {
  const archive::Span* newest = listing.newest(now);
  if (newest == nullptr || (!asked.at && !asked.before_flush)) return false;
  // The data at a second has the flushes up to the second before.
  const Second needed = asked.before_flush ? std::min(asked.at.value_or(started), started) + 1 : *asked.at;
  if (newest->last >= needed || newest->last < needed - kIdleDelay || needed > started + kClockSkew) return false;
  // An old flush is accepted only if the archive reaches the present, which takes as long as any write.
  const bool is_old = last_flush_up_to(listing, needed).value_or(needed) < needed - kIdleDelay;
  return now < needed + (asked.before_flush && !is_old ? kFlushDelay : kWriteDelay);
}

Result<ChosenMoment> choose_moment(const ArchiveListing& listing, const archive::Moment& asked, Second started) {
  ArchiveListing selected = listing;
  const auto is_other = [&](const auto& entry) {
    return !entry.period.id.starts_with(asked.branch) && !entry.period.owner.starts_with(asked.branch);
  };
  std::erase_if(selected.spans, is_other);
  std::erase_if(selected.flushes, is_other);
  // The branch may be a replication ID, whose seconds only the catalog knows.
  if (selected.spans.empty() || (asked.at && !asked.before_flush)) return ChosenMoment{asked};
  return asked.before_flush ? choose_flush(selected, asked, started) : choose_latest(selected, asked, started);
}

}  // namespace holdfast::sentinel::cli
