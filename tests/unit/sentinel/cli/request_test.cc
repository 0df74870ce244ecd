#include "sentinel/cli/request.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/base/split_args.h"

namespace holdfast::sentinel::cli {
namespace {

using testing::HasSubstr;
using testing::Not;

Result<Request> parsed(std::string_view line) { return parse_request(*split_args(line)); }

std::string usage_error(std::string_view line) {
  const auto request = parsed(line);
  return request ? "" : request.error().text;
}

TEST(CliRequest, ReadsOptionsAnywhereAndInBothSpellings) {
  const Request request = parsed("init proxy db1 --port=7000 db2 --password-file pw --yes db3").value();
  EXPECT_EQ(request.command, Command::init_proxy);
  EXPECT_THAT(request.operands, testing::ElementsAre("db1", "db2", "db3"));
  EXPECT_EQ(request.port, 7000);
  EXPECT_EQ(request.password_file, "pw");
  EXPECT_TRUE(request.yes);
}

TEST(CliRequest, SeparatesTheLocationFromTheMembers) {
  const Request request = parsed("init archive store:shop db1 db2 --keep-days 0").value();
  EXPECT_EQ(request.location, "store:shop");
  EXPECT_THAT(request.operands, testing::ElementsAre("db1", "db2"));
  EXPECT_EQ(request.keep_days, 0);
  EXPECT_EQ(parsed("init archive /mnt db1").value().keep_days, std::nullopt);
  EXPECT_EQ(parsed("backup verify /mnt").value().location, "/mnt");
}

TEST(CliRequest, ARepeatedOptionAddsUpOrIsRefused) {
  const Request request = parsed("backup restore --before-flush --keys a* --db 0 --keys=b* --db 3 --yes --yes").value();
  EXPECT_THAT(request.keys, testing::ElementsAre("a*", "b*"));
  EXPECT_THAT(request.databases, testing::ElementsAre(0, 3));
  for (const char* line : {"backup restore --at @1 --at @2", "backup restore --before-flush --into a --into=b",
                           "status --group a --group b", "dev --port 7000 --port 8000", "top --count 1 --count 2",
                           "init archive /mnt db1 --keep-days 0 --keep-days 7"}) {
    EXPECT_THAT(usage_error(line), HasSubstr("takes one value, but is given twice")) << line;
  }
  EXPECT_THAT(usage_error("backup restore --before-flush --db 1 --output-aof b"), HasSubstr("writes all keys"));
}

TEST(CliRequest, CreatesNoPathThatAShellShouldHaveExpanded) {
  for (const char* line : {"init archive ~/backups db1", "init archive $HOME/backups db1", "init archive sftp:~/b db1",
                           "init archive store:backups/${HOSTNAME} db1", "dev --dir=~",
                           "backup restore --before-flush --output=~bob/x.rdb",
                           "backup restore --before-flush --output-aof /srv/$(hostname)"}) {
    EXPECT_THAT(usage_error(line), HasSubstr("Only a shell expands")) << line;
  }
  for (const char* line : {"init archive smb:share$/shop~1 db1", "dev --dir ./~", "backup list ~/backups"}) {
    EXPECT_EQ(usage_error(line), "") << line;
  }
}

TEST(CliRequest, SuggestsWhatWasMeant) {
  EXPECT_THAT(usage_error("stauts"), HasSubstr("Did you mean 'holdfast status'?"));
  EXPECT_THAT(usage_error("switch"), HasSubstr("Did you mean 'holdfast switchover'?"));
  EXPECT_THAT(usage_error("failover"), HasSubstr("Did you mean 'holdfast switchover'?"));
  EXPECT_THAT(usage_error("init memebr a b c"), HasSubstr("Did you mean 'holdfast init member'?"));
  EXPECT_THAT(usage_error("status --wach"), HasSubstr("Did you mean '--watch'?"));
  EXPECT_THAT(usage_error("xyzzy"), Not(HasSubstr("Did you mean")));
  EXPECT_THAT(usage_error("\"\\x1b[2J\""), Not(HasSubstr("\x1b")));
}

TEST(CliRequest, TakesNoPasswordAndDoesNotRepeatOne) {
  for (const char* line : {"status -a hunter2", "init member a b c --password=hunter2", "doctor --pass hunter2"}) {
    EXPECT_THAT(usage_error(line), testing::AllOf(HasSubstr("--password-file"), Not(HasSubstr("hunter2"))));
  }
}

TEST(CliRequest, RejectsMistakenArguments) {
  for (const auto& [line, message] : std::initializer_list<std::pair<const char*, const char*>>{
           {"init", "'member', 'proxy' or 'archive'"},
           {"init member db1 db2", "at least three"},
           {"init proxy", "List them all"},
           {"init member db1,db2,db3", "Separate the members by spaces"},
           {"init member db1:7000 db2 db3", "leave out ports"},
           {"init member db1 db2 DB1", "DB1 is listed twice"},
           {"init member a b c --tls-cert x", "all of --tls-cert"},
           {"init member a b c --ask-password --generate-password", "only one"},
           {"init proxy a --cache", "no option '--cache'"},
           {"init proxy a --port 70000", "from 1 to 65535"},
           {"init proxy a --port --yes", "needs a value"},
           {"init archive db1 db2 db3", "a directory's path or an rclone remote"},
           {"init archive /mnt", "and then the members"},
           {"init archive /mnt db1 --keep-days -1", "from 0 to"},
           {"backup", "'list', 'verify' or 'restore'"},
           {"backup lsit", "Did you mean 'holdfast backup list'?"},
           {"backup list a b", "does not take the argument 'b'"},
           {"backup restore", "--at latest or --before-flush"},
           {"backup restore --at 2027-01-03 09:41 UTC", "Put quotes"},
           {"backup restore --before-flush --replace --suffix x", "either --replace or --suffix"},
           {"backup restore --before-flush --into a --output b", "only one of --into"},
           {"backup restore --before-flush --replace --output b", "cannot be combined"},
           {"backup restore --before-flush --renew-ttl --output-aof b", "writes the archived expiries"},
           {"backup restore --before-flush --keys a --output-aof b", "writes all keys"},
           {"status db1", "does not take the argument 'db1'"},
           {"status --json=1", "takes no value"},
           {"status --history --wait", "either --history or --wait"},
           {"status --timeout 5", "only to --wait"},
           {"switchover db1 db2", "'db2'"}}) {
    EXPECT_THAT(usage_error(line), HasSubstr(message)) << line;
  }
}

TEST(CliRequest, HelpWinsOverOtherArguments) {
  EXPECT_THAT(parsed("").value().help, HasSubstr("init member HOST..."));
  EXPECT_THAT(parsed("help status").value().help, HasSubstr("--watch"));
  EXPECT_THAT(parsed("recover --yes -h").value().help, HasSubstr("Usage: holdfast recover"));
  EXPECT_THAT(parsed("init --help").value().help, testing::AllOf(HasSubstr("init member"), HasSubstr("init proxy")));
  EXPECT_EQ(parsed("recover --yes -h").value().command, Command::help);
}

}  // namespace
}  // namespace holdfast::sentinel::cli
