#include "node/replication/backup_reports.h"

#include <gtest/gtest.h>

#include "common/base/text.h"

namespace holdfast::node {
namespace {

bool accepts_report(BackupReports& reports, std::string_view words) {
  return reports.report(split(words, ' '), 7000).kind == ProtocolReply::Kind::status;
}

TEST(BackupReports, KeepTheNewestArchivedSecondUntilNoBackupIsExpected) {
  BackupReports reports;
  EXPECT_EQ(reports.info(), "");
  EXPECT_TRUE(accepts_report(reports, "archived 0"));
  EXPECT_EQ(reports.info(), "backup_archived_until_ms:0\r\n");
  EXPECT_TRUE(accepts_report(reports, "ARCHIVED 5000"));
  EXPECT_TRUE(accepts_report(reports, "ARCHIVED 4000"));
  EXPECT_TRUE(accepts_report(reports, "OK"));
  EXPECT_EQ(reports.info(),
            "backup_archived_until_ms:5000\r\nbackup_last_success_ms:7000\r\nbackup_last_failure_ms:0\r\n");
  EXPECT_TRUE(accepts_report(reports, "NONE"));
  EXPECT_EQ(reports.info(), "backup_last_success_ms:0\r\nbackup_last_failure_ms:0\r\n");
}

TEST(BackupReports, AMalformedReportChangesNothing) {
  BackupReports reports;
  for (const char* words : {"ARCHIVED", "ARCHIVED -1", "ARCHIVED soon", "ARCHIVED 1 2", "OK 1", "maybe"}) {
    EXPECT_FALSE(accepts_report(reports, words)) << words;
  }
  EXPECT_EQ(reports.info(), "");
}

}  // namespace
}  // namespace holdfast::node
