// Reads the cursor and the options of SCAN, SSCAN, HSCAN and ZSCAN, and replies with elements.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>

#include "node/engine/call.h"

namespace holdfast::node {

struct ScanOptions {
  uint64_t cursor = 0;
  int64_t count = 10;                       // elements that one call looks at, whether they match or not
  std::optional<std::string_view> pattern;  // nullopt for "*"
  std::optional<std::string_view> type;     // SCAN only
  bool names_only = false;                  // HSCAN NOVALUES and ZSCAN NOSCORES

  bool matches(std::string_view name) const;
  // Returns the most buckets that one call visits, for sparse tables: ten times `count`.
  int64_t most_buckets() const { return count > INT64_MAX / 10 ? INT64_MAX : count * 10; }
};

// Both return false after an error reply.
bool parse_scan_cursor(Call& call, std::string_view text, ScanOptions& options);
enum class ScanOf : uint8_t { keys, set, hash, sorted_set };
// Reads the options from argument `first` on.
bool parse_scan_options(Call& call, size_t first, ScanOf what, ScanOptions& options);

// Replies to SSCAN, HSCAN or ZSCAN of a key that does not exist.
void reply_empty_scan(Call& call);
// Continues from the options' cursor and replies: `step` visits the elements of one bucket, with the text that comes
// behind each (none for sets), and returns the next cursor.
using VisitElement = std::function<void(std::string_view element, std::string_view second)>;
using ScanStep = std::function<uint64_t(uint64_t cursor, const VisitElement& visit)>;
void reply_scan(Call& call, const ScanOptions& options, bool pairs, const ScanStep& step);

}  // namespace holdfast::node
