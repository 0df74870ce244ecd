// The entries of ACL LOG: who was denied what, newest first. Equal denials within a minute share one entry with a
// count. Executor thread only.
#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <string_view>

#include "common/time/clock.h"

namespace holdfast::access {

struct DenialEntry {
  std::string_view reason;   // "command", "database", "key", "channel", "auth" or "tls-cert"
  std::string_view context;  // "toplevel" or "multi"
  std::string object;        // the command, database, key or channel; for a failed login, the command that attempted it
  std::string user;
  std::string client;  // the client's line in CLIENT LIST
  int64_t count = 1;
  Instant at;                  // time of the latest denial
  WallTime updated;            // the same, by the wall clock
  WallTime created = updated;  // time of the first one
  int64_t id = 0;              // set by add()
};

// Since the start, or the last CONFIG RESETSTAT; entries that the log has dropped count as well.
struct DenialCounts {
  uint64_t auth = 0, command = 0, key = 0, channel = 0, certificate = 0;
};

// Returns the fields that Redis 8.8 has in INFO's stats.
std::string info_text(const DenialCounts& counts);

class DenialLog {
 public:
  void set_limit(size_t entries);
  void add(DenialEntry entry);
  void clear() { entries_.clear(); }
  const std::deque<DenialEntry>& entries() const { return entries_; }
  const DenialCounts& counts() const { return counts_; }
  void reset_counts() { counts_ = {}; }

 private:
  static constexpr Nanos kAlike = Seconds(60);
  static constexpr size_t kSearched = 10;  // compares only with the newest entries, as Redis does

  size_t limit_ = 128;
  std::deque<DenialEntry> entries_;
  int64_t next_id_ = 0;
  DenialCounts counts_;
};

}  // namespace holdfast::access
