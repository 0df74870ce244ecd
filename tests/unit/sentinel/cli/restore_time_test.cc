#include "sentinel/cli/restore_time.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <ctime>

#include "sentinel/cli/backup_text.h"
#include "sentinel/cli/terminal_text.h"

namespace holdfast::sentinel::cli {
namespace {

class CliRestoreTime : public testing::Test {
 protected:
  static constexpr archive::Second kWinter = 1'798'965'660;                            // 2027-01-03 08:41:00 UTC
  static constexpr archive::Second kSummer = kWinter + 181 * archive::Second{86'400};  // July 3, at the same time
  static constexpr archive::Second kTyped = kWinter + 7500;

  CliRestoreTime() {
    if (const char* zone = std::getenv("TZ")) former_zone_ = zone;
    live_in("CET-1CEST,M3.5.0,M10.5.0/3");
  }
  ~CliRestoreTime() override {
    former_zone_ ? ::setenv("TZ", former_zone_->c_str(), 1) : ::unsetenv("TZ");
    ::tzset();
  }

  static void live_in(const char* zone) {
    ::setenv("TZ", zone, 1);
    ::tzset();
  }
  static void expect_time(archive::Second time, std::initializer_list<std::string> texts) {
    for (const std::string& text : texts) EXPECT_EQ(parse_restore_time(text, kTyped).value_or(0), time) << text;
  }
  static void expect_refusal(const char* message, std::initializer_list<const char*> texts) {
    for (const char* text : texts) {
      const auto parsed = parse_restore_time(text, kTyped);
      EXPECT_THAT(parsed ? "" : parsed.error().text, testing::HasSubstr(message)) << text;
    }
  }

 private:
  std::optional<std::string> former_zone_;
};

TEST_F(CliRestoreTime, ReadsWhatPeopleType) {
  expect_time(kWinter, {"2027-01-03 09:41 +01:00", "2027-01-03T08:41:00Z", "2027-01-03t08:41z", "2027-1-3 8:41 utc",
                        "@1798965660", "2027-01-03 09:41:00 +0100", "2027-01-03 09:41:00.5 +0100 CET",
                        "2027-01-03 09:41:00.987+01", "2027-01-03 09:41 UTC+1", " 2027-01-03  14:11 +0530 ",
                        "2027-01-02 23:11 -09:30", "3 January 2027 8:41 am GMT", "2027-01-03 03:41 America/New_York",
                        "2027-01-03 0:41 us/pacific", "2027-01-03 08:41 Etc/UTC", "125 minutes ago", "2h5m ago",
                        "7500 seconds ago"});
  expect_time(kTyped - 5400, {"1.5 hours ago"});
  expect_time(kTyped - 8 * archive::Second{86'400}, {"1 week 1 day ago"});
  expect_time(kSummer, {"2027-07-03 10:41 Europe/Berlin", "2027-07-03 10:41 CEST", "2027-07-03 04:41 EDT"});
  EXPECT_EQ(parse_restore_time("latest", kTyped).value(), std::nullopt);
}

TEST_F(CliRestoreTime, ReadsTheOutputOfDateAndSystemctl) {
  expect_time(kWinter, {"Sun Jan  3 08:41:00 UTC 2027", "Sun Jan  3 09:41:00 CET 2027", "Sun Jan  3 05:41:00 -03 2027",
                        "Sun Jan  3 05:41:00 PM JST 2027", "Sun 03 Jan 2027 09:41:00 AM CET",
                        "Sun  3 Jan 08:41:00 GMT 2027", "Sun, 03 Jan 2027 09:41:00 +0100",
                        "2027-01-03T09:41:00,123456789+01:00", "Sun 2027-01-03 09:41:00 CET"});
}

TEST_F(CliRestoreTime, ReadsEveryTimeThatHoldfastPrints) {
  const std::string in_status = local_time_text(kWinter * 1000);
  expect_time(kWinter,
              {archive::time_text(kWinter), time_and_age(kWinter, kTyped), age_words(kWinter, kTyped), in_status,
               "03 Jan 2027 09:41:00.118", "2027-01-03T09:41:00.118+01:00", "1798965660118", "1798965660",
               "1798965660.250000", "@1798965660.250000", "20270103T084100Z", "20270103-084100", "2027-01-03T084100"});
  expect_time(kSummer, {local_time_text(kSummer * 1000), "03 Jul 2027 10:41:00.118"});
  live_in("CST-8");
  expect_time(kWinter, {in_status, "03 Jan 2027 16:41:00.118", "Sun Jan  3 16:41:00 CST 2027"});
}

TEST_F(CliRestoreTime, RefusesATimeThatIsAmbiguousOrDoesNotExist) {
  expect_refusal("needs a zone, as in '2027-01-03 09:41 UTC'", {"2027-01-03 09:41"});
  expect_refusal("could mean several times", {"2027-01-03 09:41 CST", "2027-01-03 09:41 IST",
                                              "2027-10-31 02:30 Europe/Berlin", "31 Oct 2027 02:30:00.000"});
  expect_refusal("has an unknown zone, or does not occur",
                 {"2027-01-03 09:41 +15:00", "2027-01-03 09:41 +01:00 x", "2027-01-03 09:41 +100",
                  "2027-01-03 09:41 Europe/Nowhere", "2027-03-28 02:30 Europe/Berlin", "28 Mar 2027 02:30:00.000"});
  expect_refusal("is not a time",
                 {"2027-02-29 09:41 UTC", "2027-01-03 24:00 UTC", "2027-01-03 09:41:60 UTC", "2027-01-03", "09:41 UTC",
                  "Jan 3 09:41 UTC", "27-01-03 09:41 UTC", "20270103", "@-1", "@", "ago", "10 ago", "-5 minutes ago",
                  "2 months ago", "inf s ago", "nan s ago", "99999999999999999999 weeks ago"});
  expect_refusal("'\\x1b[2J' is not a time", {"\x1b[2J"});
}

}  // namespace
}  // namespace holdfast::sentinel::cli
