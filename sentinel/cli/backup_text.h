// What `holdfast backup` says about an archive. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "common/archive/catalog.h"
#include "sentinel/metrics/failover_json.h"

namespace holdfast::sentinel::cli {

// A second that is further ahead of this host's clock comes from a wrong clock.
inline constexpr archive::Second kFutureTolerance = 60;
inline bool is_future(archive::Second time, archive::Second now) { return time > now + kFutureTolerance; }

// The parts of a catalog that users see.
struct ArchiveListing {
  std::vector<archive::Span> spans;
  std::vector<archive::ListedFlush> flushes;
  std::vector<archive::AbandonedBranch> abandoned;
  uint64_t bytes = 0;
  size_t later_formats = 0;
  std::map<archive::PeriodName, uint64_t> base_bytes{};  // of each period's last base

  // Returns the span that ends last, among those that do not end in the future, or null.
  const archive::Span* newest(archive::Second now) const;
  uint64_t base_size(const archive::PeriodName& period) const;
};

struct ArchiveGap {
  archive::Second first, last;
};

std::vector<ArchiveGap> gaps_between(std::span<const archive::Span> spans);

ArchiveListing listing_of(const archive::Catalog& catalog);

std::string listing_text(const ArchiveListing& listing, archive::Second now);
Json listing_json(const ArchiveListing& listing);

std::string seconds_words(archive::Second seconds);
std::string age_words(archive::Second time, archive::Second now);  // as in "3 min ago" or "in 2 h"
// Returns a text such as "2027-01-03 09:41:00 UTC (3 min ago)".
std::string time_and_age(archive::Second time, archive::Second now);

}  // namespace holdfast::sentinel::cli
