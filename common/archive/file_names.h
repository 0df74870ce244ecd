// The names of an archive's files. They say all that a listing needs, so an archive has no index. Pure.
// docs/formats/archive.md describes them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/base/run_id.h"

namespace holdfast::archive {

inline constexpr int kFormatVersion = 1;

using Second = int64_t;  // Unix time. The data "at" a second is the data at the instant when that second begins.

// An unbroken recording of one group by one archiver. Its files share a directory.
struct PeriodName {
  std::string group;   // the group's name
  Second started = 0;  // when its first full sync began
  std::string owner;   // 16 hexadecimal digits that tell groups with the same name apart
  std::string id;      // 8 random hexadecimal digits

  auto operator<=>(const PeriodName&) const = default;
};

// An RDB file with the dataset at one offset of the replication stream.
struct BaseName {
  Second time = 0;
  RunId branch;
  int64_t offset = 0;
  uint64_t checksum = 0;

  bool operator==(const BaseName&) const = default;
};

// The first FLUSHALL or FLUSHDB of a segment. Any others in it arrived during the same second.
struct Flush {
  Second time = 0;     // the second during which it arrived
  int64_t offset = 0;  // before the command, or before its transaction

  bool operator==(const Flush&) const = default;
};

// The part of the replication stream after the offset `from`, up to `to`. It restores the seconds after `begin`, up to `end`.
struct SegmentName {
  uint64_t number = 0;  // counts the period's segments from 1, which reveals a missing one
  Second begin = 0, end = 0;
  RunId branch;
  int64_t from = 0, to = 0;
  std::optional<Flush> flush{};
  uint64_t checksum = 0;

  bool operator==(const SegmentName&) const = default;
};

// A file as a store lists it.
struct StoredFile {
  std::string path;  // relative to the archive: "<period>/<file>"
  uint64_t size = 0;
};

struct DamagedFile {
  std::string path, reason;
};

std::string text_of(const PeriodName& name);
std::string text_of(const BaseName& name);
std::string text_of(const SegmentName& name);

// These return nothing for any other name.
std::optional<PeriodName> parse_period_name(std::string_view text);
std::optional<BaseName> parse_base_name(std::string_view text);
std::optional<SegmentName> parse_segment_name(std::string_view text);
// Returns whether this is the name of a period in a later version of the format.
bool is_later_format(std::string_view directory);

std::string time_text(Second time);  // as in "2027-01-03 09:41:00 UTC", which `holdfast backup restore --at` accepts

}  // namespace holdfast::archive
