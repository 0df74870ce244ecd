// Users that are restricted to some databases, in every way in which a command can reach one.
#include "tests/unit/node/commands/node_fixture.h"

namespace holdfast::node {
namespace {

class DatabasePermissions : public testing::NodeTest {
 protected:
  static constexpr std::string_view kDenied = "-NOPERM No permissions to access database|";

  DatabasePermissions() {
    run("SET secret 1");
    run("ACL SETUSER app on nopass ~* &* +@all db=1,2");
    run(app, "AUTH app x");
  }

  server::Session& app = connect();
};

TEST_F(DatabasePermissions, TheDatabaseOfANewConnectionIsNoException) {
  for (const char* line :
       {"GET secret", "DBSIZE", "KEYS *", "SCAN 0", "RANDOMKEY", "FLUSHDB", "WATCH secret", "MEMORY USAGE secret",
        "MOVE secret 1", "COPY secret b DB 1", "SORT secret", "EVAL 'return 1' 0"}) {
    EXPECT_EQ(run(app, line), kDenied) << line;
  }
  EXPECT_EQ(run(app, "PING"), "+PONG|");
  EXPECT_EQ(run(app, "SPUBLISH c m"), ":0|");
  EXPECT_TRUE(run("ACL LOG 1").contains("|database|"));
}

TEST_F(DatabasePermissions, ArgumentsMayNameOnlyPermittedDatabases) {
  ASSERT_EQ(run(app, "SELECT 1"), "+OK|");
  ASSERT_EQ(run(app, "SET a 1"), "+OK|");
  for (const char* line : {"SELECT 0", "SWAPDB 0 1", "SWAPDB 1 0", "MOVE a 0", "COPY a b DB 0", "COPY a b REPLACE db 0",
                           "COPY a b DB 2 DB 0", "FLUSHALL"}) {
    EXPECT_EQ(run(app, line), kDenied) << line;
  }
  EXPECT_EQ(run(app, "COPY db 0"), ":0|");
  EXPECT_EQ(run(app, "COPY a b DB 2"), ":1|");
  EXPECT_EQ(run(app, "MOVE a 2"), ":1|");
  EXPECT_EQ(run(app, "SWAPDB 1 2"), "+OK|");
  EXPECT_EQ(run(app, "DBSIZE"), ":2|");
}

TEST_F(DatabasePermissions, ATransactionIsCheckedInTheDatabaseThatItSelects) {
  run(app, "MULTI");
  run(app, "SELECT 1");
  EXPECT_EQ(run(app, "GET secret"), "+QUEUED|");
  run(app, "DISCARD");
  run(app, "MULTI");
  EXPECT_EQ(run(app, "GET secret"), kDenied);
  EXPECT_TRUE(run(app, "EXEC").starts_with("-EXECABORT"));

  run("ACL SETUSER app db=1,99");
  run(app, "MULTI");
  run(app, "SELECT 99");  // which fails, and leaves the client in database 0
  run(app, "GET secret");
  EXPECT_TRUE(run(app, "EXEC").ends_with("no permission to access the database|"));

  run(app, "MULTI");
  run(app, "SELECT 1");
  run(app, "GET secret");
  EXPECT_EQ(run(app, "EXEC"), "*2|+OK|$-1|");
}

TEST_F(DatabasePermissions, AScriptIsCheckedInTheDatabaseThatItSelects) {
  run("ACL SETUSER app (db=0 ~* +select +get)");
  run(app, "SELECT 1");
  const auto after_select = [&](int db, std::string_view code) {
    return run(app, fmt::format("EVAL \"redis.call('select', {}) return {}\" 0", db, code));
  };
  EXPECT_EQ(after_select(0, "redis.call('get', 'secret')"), "$1|1|");
  EXPECT_TRUE(after_select(0, "redis.call('del', 'secret')").contains("can't access the database"));
  EXPECT_EQ(after_select(0, "redis.acl_check_cmd('del', 'secret')"), "$-1|");
  EXPECT_TRUE(after_select(3, "1").contains("can't access the database"));
}

TEST_F(DatabasePermissions, GetuserShowsARestriction) {
  EXPECT_TRUE(run("ACL GETUSER app").starts_with("*14|"));
  EXPECT_TRUE(run("ACL GETUSER app").contains("|databases|$6|db=1,2|"));
  EXPECT_TRUE(run("ACL GETUSER default").starts_with("*12|"));
}

}  // namespace
}  // namespace holdfast::node
