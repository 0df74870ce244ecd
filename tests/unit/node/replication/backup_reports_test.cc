#include "node/replication/backup_reports.h"

#include <gtest/gtest.h>

#include "common/base/text.h"

namespace holdfast::node {
namespace {

bool accepts_report(BackupReports& reports, std::string_view words, int64_t now_unix_ms = 7000) {
  return reports.report(split(words, ' '), now_unix_ms).kind == ProtocolReply::Kind::status;
}

TEST(BackupReports, KeepTheNewestArchivedSecondUntilNoBackupIsExpected) {
  BackupReports reports;
  EXPECT_EQ(reports.info(7000), "");
  EXPECT_TRUE(accepts_report(reports, "archived 0"));
  EXPECT_EQ(reports.info(7000), "backup_archived_until_ms:0\r\n");
  EXPECT_TRUE(accepts_report(reports, "ARCHIVED 5000"));
  EXPECT_TRUE(accepts_report(reports, "ARCHIVED 4000"));
  EXPECT_TRUE(accepts_report(reports, "OK"));
  EXPECT_EQ(reports.info(7000),
            "backup_archived_until_ms:5000\r\nbackup_last_success_ms:7000\r\nbackup_last_failure_ms:0\r\n");
  EXPECT_TRUE(accepts_report(reports, "NONE"));
  EXPECT_EQ(reports.info(7000), "backup_last_success_ms:0\r\nbackup_last_failure_ms:0\r\n");
}

TEST(BackupReports, IgnoreATimeThatIsOverAMinuteAhead) {
  BackupReports reports;
  EXPECT_TRUE(accepts_report(reports, "ARCHIVED 67001"));
  EXPECT_EQ(reports.info(90'000), "backup_archived_until_ms:0\r\n");
  EXPECT_TRUE(accepts_report(reports, "ARCHIVED 67000"));
  EXPECT_TRUE(accepts_report(reports, "ARCHIVED 9223372036854775807"));
  EXPECT_EQ(reports.info(7000), "backup_archived_until_ms:67000\r\n");
}

TEST(BackupReports, ForgetATimeFromWhenTheNodesOwnClockWasAhead) {
  BackupReports reports;
  EXPECT_TRUE(accepts_report(reports, "ARCHIVED 900000", 900'000));
  EXPECT_EQ(reports.info(7000), "backup_archived_until_ms:0\r\n");
  EXPECT_TRUE(accepts_report(reports, "ARCHIVED 5000"));
  EXPECT_EQ(reports.info(7000), "backup_archived_until_ms:5000\r\n");
}

TEST(BackupReports, RaiseTheBacklogWhileAnArchiveIsExpected) {
  constexpr uint64_t kMb = 1 << 20;
  BackupReports reports;
  EXPECT_TRUE(accepts_report(reports, "OK"));
  EXPECT_EQ(reports.backlog_size(kMb, 0), kMb);
  EXPECT_TRUE(accepts_report(reports, "ARCHIVED 0"));
  EXPECT_EQ(reports.backlog_size(kMb, 0), 64 * kMb);
  EXPECT_EQ(reports.backlog_size(kMb, 8192 * kMb), 64 * kMb);
  EXPECT_EQ(reports.backlog_size(kMb, 128 * kMb), 4 * kMb);
  EXPECT_EQ(reports.backlog_size(kMb, 8 * kMb), kMb);
  EXPECT_EQ(reports.backlog_size(100 * kMb, 0), 100 * kMb);
  EXPECT_TRUE(accepts_report(reports, "NONE"));
  EXPECT_EQ(reports.backlog_size(kMb, 0), kMb);
}

TEST(BackupReports, AMalformedReportChangesNothing) {
  BackupReports reports;
  for (const char* words : {"ARCHIVED", "ARCHIVED -1", "ARCHIVED soon", "ARCHIVED 1 2", "OK 1", "maybe"}) {
    EXPECT_FALSE(accepts_report(reports, words)) << words;
  }
  EXPECT_EQ(reports.info(7000), "");
}

}  // namespace
}  // namespace holdfast::node
