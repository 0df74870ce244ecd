#include "node/replication/backup_reports.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/base/text.h"

namespace holdfast::node {

namespace {

// A time from a clock that was ahead would hide a dead archiver until that time has come. The node's own clock may have
// been ahead too, so this also applies to a time that it has accepted.
int64_t zero_if_in_future(int64_t unix_ms, int64_t now_unix_ms) {
  constexpr int64_t kToleranceMs = 60'000;
  return unix_ms > now_unix_ms + kToleranceMs ? 0 : unix_ms;
}

}  // namespace

ProtocolReply BackupReports::report(std::span<const std::string_view> words, int64_t now_unix_ms) {
  if (words.size() == 2 && iequals(words[0], "archived")) {
    const auto until = parse_int64(words[1]);
    if (!until || *until < 0) return ProtocolReply::error("ERR value is not an integer or out of range");
    // A group can have several archivers, and one that has restarted may not know yet what it stored before.
    archived_until_ms_ = std::max(zero_if_in_future(archived_until_ms_.value_or(0), now_unix_ms),
                                  zero_if_in_future(*until, now_unix_ms));
    return ProtocolReply::status("OK");
  }
  const std::string_view result = words.size() == 1 ? words[0] : "";
  Times times = times_.value_or(Times());
  if (iequals(result, "ok")) {
    times.success_ms = now_unix_ms;
  } else if (iequals(result, "failed")) {
    times.failure_ms = now_unix_ms;
  } else if (iequals(result, "none")) {
    times = {};
    archived_until_ms_.reset();
  } else {
    return ProtocolReply::error(
        "ERR REPLCONF BACKUP expects OK, FAILED or NONE, or ARCHIVED with a Unix time in milliseconds");
  }
  times_ = times;
  return ProtocolReply::status("OK");
}

std::string BackupReports::info(int64_t now_unix_ms) const {
  std::string lines;
  if (archived_until_ms_) {
    lines = fmt::format("backup_archived_until_ms:{}\r\n", zero_if_in_future(*archived_until_ms_, now_unix_ms));
  }
  if (!times_) return lines;
  return lines + fmt::format("backup_last_success_ms:{}\r\nbackup_last_failure_ms:{}\r\n", times_->success_ms,
                             times_->failure_ms);
}

uint64_t BackupReports::backlog_size(uint64_t configured_bytes, uint64_t max_memory_bytes) const {
  if (!archived_until_ms_) return configured_bytes;
  constexpr uint64_t kForArchiver = uint64_t{64} << 20;
  return std::max(configured_bytes,
                  max_memory_bytes == 0 ? kForArchiver : std::min(kForArchiver, max_memory_bytes / 32));
}

}  // namespace holdfast::node
