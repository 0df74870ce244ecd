#include "node/replication/backup_reports.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/base/text.h"

namespace holdfast::node {

ProtocolReply BackupReports::report(std::span<const std::string_view> words, int64_t now_unix_ms) {
  if (words.size() == 2 && iequals(words[0], "archived")) {
    const auto until = parse_int64(words[1]);
    if (!until || *until < 0) return ProtocolReply::error("ERR value is not an integer or out of range");
    // A group can have several archivers, and one that has restarted may not know yet what it stored before.
    archived_until_ms_ = std::max(archived_until_ms_.value_or(0), *until);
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

std::string BackupReports::info() const {
  std::string lines = archived_until_ms_ ? fmt::format("backup_archived_until_ms:{}\r\n", *archived_until_ms_) : "";
  if (!times_) return lines;
  return lines + fmt::format("backup_last_success_ms:{}\r\nbackup_last_failure_ms:{}\r\n", times_->success_ms,
                             times_->failure_ms);
}

}  // namespace holdfast::node
