#include "node/replication/backup_reports.h"

#include <fmt/format.h>

#include "common/base/text.h"

namespace holdfast::node {

ProtocolReply BackupReports::report(std::string_view result, int64_t now_unix_ms) {
  Times times = times_.value_or(Times());
  if (iequals(result, "ok")) {
    times.success_ms = now_unix_ms;
  } else if (iequals(result, "failed")) {
    times.failure_ms = now_unix_ms;
  } else if (iequals(result, "none")) {
    times = {};
  } else {
    return ProtocolReply::error("ERR REPLCONF BACKUP expects OK, FAILED or NONE");
  }
  times_ = times;
  return ProtocolReply::status("OK");
}

std::string BackupReports::info() const {
  if (!times_) return "";
  return fmt::format("backup_last_success_ms:{}\r\nbackup_last_failure_ms:{}\r\n", times_->success_ms,
                     times_->failure_ms);
}

}  // namespace holdfast::node
