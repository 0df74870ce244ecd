// What `holdfast backup` says about an archive. Pure.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "common/archive/catalog.h"
#include "sentinel/metrics/failover_json.h"

namespace holdfast::sentinel::cli {

// The parts of a catalog that users see.
struct ArchiveListing {
  std::vector<archive::Span> spans;
  std::vector<archive::ListedFlush> flushes;
  std::vector<archive::AbandonedBranch> abandoned;
  uint64_t bytes = 0;
  size_t later_formats = 0;

  archive::Second newest() const;  // 0 if nothing can be restored
};

ArchiveListing listing_of(const archive::Catalog& catalog);

std::string listing_text(const ArchiveListing& listing, archive::Second now);
Json listing_json(const ArchiveListing& listing);

// Returns a text such as "2027-01-03 09:41:00 UTC (3 min ago)".
std::string time_and_age(archive::Second time, archive::Second now);

}  // namespace holdfast::sentinel::cli
