// What the archiver and an operator's backup scripts have reported to this node with REPLCONF BACKUP. Pure.
//
// Only they know whether a file was verified and stored. They report with REPLCONF because every user who can
// fetch an RDB file already has that command. The times are neither saved nor replicated: the alert rules remember them
// across restarts, and combine those of a group's nodes.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "node/replication/replication.h"

namespace holdfast::node {

class BackupReports {
 public:
  // `words` are OK, FAILED, ARCHIVED <Unix time in ms>, or NONE if backups are no longer expected.
  ProtocolReply report(std::span<const std::string_view> words, int64_t now_unix_ms);
  // Returns the lines for INFO, which has none before the first report.
  std::string info(int64_t now_unix_ms) const;
  // Returns the effective size of the backlog. An archiver that restarts or loses its source would otherwise need a full
  // sync, and leave a gap. The backlog counts toward maxmemory (0: none), so it gets only a small share of that.
  uint64_t backlog_size(uint64_t configured_bytes, uint64_t max_memory_bytes) const;

 private:
  struct Times {
    int64_t success_ms = 0, failure_ms = 0;  // 0: never
  };
  std::optional<Times> times_;
  std::optional<int64_t> archived_until_ms_;  // 0: an archiver runs, but has stored nothing yet
};

}  // namespace holdfast::node
