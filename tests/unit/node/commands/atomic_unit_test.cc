// A transaction or script that finds no memory halfway leaves no trace.
#include <gtest/gtest.h>

#include "node/commands/server/digest.h"
#include "tests/unit/node/commands/node_fixture.h"
#include "tests/unit/node/commands/workload.h"

namespace holdfast::node {
namespace {

using testing::Workload;

class AtomicUnitTest : public testing::NodeTest {
 protected:
  static constexpr std::string_view kAborted = "-EXECABORT Transaction discarded because of: OOM not enough memory";

  std::string transaction(const Lines& commands) {
    run("MULTI");
    for (const std::string& command : commands) EXPECT_EQ(run(command), "+QUEUED|") << command;
    return run("EXEC");
  }
  bool is_undone(Lines commands) {
    commands.emplace_back(Workload::kFindsNoMemory);
    return transaction(commands).starts_with(kAborted);
  }
  // Returns the data, and the counts that the keyspace keeps beside it.
  std::string dataset() {
    Keyspace& keys = node.keys();
    keys.begin(clock.wall_now(), ExpiryMode::ignore);
    std::string text = fmt::format("{} db {} dirty {}", to_hex(data_set_digest(keys)), client.db, keys.dirty());
    for (int db = 0; db < 3; ++db) {
      size_t bytes = keys.index_bytes(db);
      keys.for_each_key(db, [&](const Entry& entry) { bytes += entry.memory_bytes(); });
      EXPECT_EQ(keys.memory_bytes(db), bytes);
      text += fmt::format(" {} {} {} {}", keys.key_count(db), keys.expire_count(db),
                          keys.keys_with_expiring_elements(db), keys.has_streams(db));
    }
    return text;
  }
  // Adds the types and commands that the shared workload does not have.
  std::string random_write(Workload& workload) {
    static constexpr const char* kForms[] = {"BF.INSERT b%d CAPACITY 4 ITEMS %n %n %v",
                                             "BF.ADD b%d %n",
                                             "JSON.SET j%d $ '{\"a\":[1,\"%k%k%k%k%k\"],\"n\":1}'",
                                             "JSON.ARRAPPEND j%d $.a %n '\"%k\"'",
                                             "JSON.ARRPOP j%d $.a 0",
                                             "JSON.NUMINCRBY j%d $.n 2",
                                             "RENAME j%d b%d",
                                             "BITFIELD %s SET u16 %n 7 INCRBY u8 900000 1",
                                             "SPOP %e 2500",
                                             "LPOP %l 2900",
                                             "LTRIM %l 40 -50",
                                             "LTRIM %l -2 -1",
                                             "RPUSH %l %k%k%k%k%k%k%k%k%k",
                                             "LREM %l 0 %n",
                                             "HSET %h %n %k%k%k%k%k",
                                             "ZREMRANGEBYSCORE %z -inf %n",
                                             "XAUTOCLAIM %x g d 0 0",
                                             "EVAL \"for i = 1, 300 do redis.pcall('INCR', 'n' .. i) end\" 0"};
    const uint64_t choice = random.below(20);
    if (choice == 0) return workload.upheaval();
    return choice < 6 ? workload.fill(kForms[random.below(std::size(kForms))]) : workload.command();
  }
};

TEST_F(AtomicUnitTest, RandomTransactionsLeaveNoTrace) {
  for (int round = 0; round < 400; ++round) {
    Workload workload(random);
    for (uint64_t i = random.below(15); i > 0; --i) run(random_write(workload));
    clock.advance(Millis(random.below(20)));
    Lines commands(1 + random.below(random.below(5) == 0 ? 150 : 25));
    for (std::string& command : commands) command = random_write(workload);
    const std::string before = dataset();
    effects();
    replication.stream.take();
    ASSERT_TRUE(is_undone(commands)) << round;
    ASSERT_EQ(dataset(), before) << round;
    ASSERT_EQ(effects(), Lines{}) << round;
    ASSERT_EQ(replication.stream.take(), Lines{}) << round;
    ASSERT_TRUE(transaction(commands).starts_with('*')) << round;
  }
}

TEST_F(AtomicUnitTest, RandomChangesOfConsumerGroupsLeaveNoTrace) {
  static constexpr const char* kForms[] = {"XADD x 1-* f v",
                                           "XADD x MAXLEN 30 DELREF 1-* f v",
                                           "XADD x IDMP p {1} * f v",
                                           "XDEL x 1-{1}",
                                           "XREADGROUP GROUP g c{0} COUNT 3 STREAMS x >",
                                           "XREADGROUP GROUP g c{0} STREAMS x 0",
                                           "XREADGROUP GROUP g c{0} COUNT 2 CLAIM 0 STREAMS x >",
                                           "XACK x g 1-{1}",
                                           "XACKDEL x g IDS 1 1-{1}",
                                           "XCLAIM x g c{0} 0 1-{1} FORCE",
                                           "XAUTOCLAIM x g c{0} 0 0 COUNT 2",
                                           "XNACK x g FAIL IDS 1 1-{1}",
                                           "XGROUP DELCONSUMER x g c{0}",
                                           "XGROUP CREATECONSUMER x g c{0}",
                                           "XGROUP SETID x g 1-{1}",
                                           "XGROUP CREATE x h{0} 0",
                                           "XGROUP DESTROY x h{0}",
                                           "XSETID x 1-{1} ENTRIESADDED 900",
                                           "XTRIM x MAXLEN {1}"};
  const auto draw = [&] {
    return fmt::format(fmt::runtime(kForms[random.below(std::size(kForms))]), random.below(4), random.below(30));
  };
  for (int round = 0; round < 600; ++round) {
    if (round % 5 == 0) {
      run("DEL x");
      for (int i = 0; i < 20; ++i) run("XADD x 1-* f v");
      run("XGROUP CREATE x g 0");
    }
    for (int i = 0; i < 10; ++i) run(draw());
    Lines commands(1 + random.below(8));
    for (std::string& command : commands) command = draw();
    const auto state = [&] { return dataset() + run("XINFO STREAM x FULL COUNT 0"); };
    clock.advance(Millis(1));
    const std::string before = state();
    ASSERT_TRUE(is_undone(commands));
    ASSERT_EQ(state(), before) << fmt::format("{}", fmt::join(commands, "; "));
  }
}

TEST_F(AtomicUnitTest, AScriptThatAFullNodeRefusesUndoesItsTransaction) {
  run("RPUSH jobs job");
  process.measure = [] { return 200'000'000; };
  config.max_memory_bytes = 100'000'000;
  node.configure(config);
  EXPECT_TRUE(transaction({"LPOP jobs", "EVAL \"return redis.call('RPUSH', 'done', 1)\" 0"}).starts_with("-EXECABORT"));
  EXPECT_EQ(run("LLEN jobs"), ":1|");
}

TEST_F(AtomicUnitTest, AListThatShrinksToAPackedValueGetsItsElementsBack) {
  for (const std::string repacks : {"EXPIRE list 100", "RENAME list other", "MOVE list 1"}) {
    run("DEL list");
    for (int i = 0; i < 3000; ++i) run(fmt::format("RPUSH list element:{}", i));
    const std::string before = dataset();
    EXPECT_TRUE(is_undone({"LPOP list 2998", repacks, "RPUSH list more"}));
    EXPECT_EQ(dataset(), before);
  }
}

TEST_F(AtomicUnitTest, AListMayBeEmptyHalfwayThroughACommand) {
  run("RPUSH list " + std::string(1000, 'x'));
  const std::string before = dataset();
  EXPECT_TRUE(is_undone({"LMOVE list list LEFT RIGHT"}));
  EXPECT_EQ(dataset(), before);
}

TEST_F(AtomicUnitTest, AnEditOfALargeValueRecordsOnlyThatEdit) {
  std::string numbers;
  for (int i = 0; i < 40'000; ++i) numbers += fmt::format(" {}", i);
  for (const char* command : {"HSET h", "SADD s", "ZADD z", "RPUSH l"}) run(command + numbers);
  run("SETRANGE string 1000000 x");
  run("BF.RESERVE b 0.01 1000000");
  UndoLog& log = node.keys().undo_log();
  log.begin([](size_t) { return true; });
  for (const char* command : {"HSET h 0 x", "SPOP s", "ZINCRBY z 1 1", "LMOVE l l LEFT RIGHT", "LTRIM l 0 -3",
                              "APPEND string x", "SETBIT string 9 1", "BITFIELD string SET u8 0 1 SET u8 7000000 1",
                              "BF.ADD b x", "EXPIRE h 9", "RENAME z y", "DEL s", "SET l x", "FLUSHALL"}) {
    EXPECT_FALSE(run(command).starts_with('-')) << command;
  }
  EXPECT_LT(log.memory_bytes(), 4000U);
  log.undo();
  EXPECT_EQ(run("HGET h 0") + run("SCARD s") + run("ZSCORE z 1") + run("LLEN l") + run("BITCOUNT string") +
                run("BF.EXISTS b x"),
            "$1|1|:40000|$1|0|:40000|:4|:0|");
}

TEST_F(AtomicUnitTest, AScriptCannotCatchTheRefusal) {
  run("RPUSH jobs job");
  const std::string refused = "redis.pcall('BF.RESERVE', 'huge', 0.001, 900000000)";
  for (const std::string rest : {"return 'done'", "return redis.pcall('SET', 'after', 1)", "while true do end"}) {
    effects();
    EXPECT_TRUE(run(fmt::format("EVAL \"redis.call('LPOP', 'jobs') {} {}\" 0", refused, rest)).starts_with("-OOM "));
    EXPECT_EQ(effects(), Lines{});
    EXPECT_EQ(run("LLEN jobs") + run("DBSIZE"), ":1|:1|");
  }
}

TEST_F(AtomicUnitTest, TheLimitOfTheInterpreterUndoesAScriptAndItsTransaction) {
  config.script_memory_limit = 4 << 20;
  node.configure(config);
  const std::string script = "EVAL \"redis.call('INCR', 'n') return #string.rep('y', 1e7)\" 0";
  EXPECT_TRUE(run(script).ends_with("The script has reached 'script-memory-limit'. This command changed nothing.|"));
  EXPECT_TRUE(transaction({"INCR n", script, "INCR n"}).starts_with("-EXECABORT"));
  EXPECT_EQ(run("DBSIZE"), ":0|");
}

TEST_F(AtomicUnitTest, OtherErrorsUndoNothingAsInRedis) {
  EXPECT_TRUE(transaction({"SET k text", "INCR k"}).starts_with("*2|+OK|-ERR"));
  EXPECT_TRUE(run("EVAL \"redis.call('SET', 'n', 1) error('stop')\" 0").starts_with("-ERR"));
  EXPECT_EQ(run("DBSIZE"), ":2|");
}

TEST_F(AtomicUnitTest, SubscribersHearOnlyOfUnitsThatSucceed) {
  config.notify_events = kNotifyKeyevent | kNotifyAll | kNotifyNew;
  node.configure(config);
  server::Session& listener = connect();
  run(listener, "PSUBSCRIBE *");
  run(listener, "SUBSCRIBE channel");
  run("SET old 1");
  listener.reply().buffer().clear();
  const Lines commands{"DEL old", "PUBLISH channel text", "FLUSHALL"};
  EXPECT_TRUE(is_undone(commands));
  EXPECT_EQ(listener.reply().buffer(), "");
  EXPECT_EQ(persistence.flushes, 0);

  EXPECT_EQ(transaction(commands), "*3|:1|:2|+OK|");
  EXPECT_EQ(shown(listener.reply().buffer()),
            "*4|$8|pmessage|$1|*|$18|__keyevent@0__:del|$3|old|*3|$7|message|$7|channel|$4|text|"
            "*4|$8|pmessage|$1|*|$7|channel|$4|text|");
  EXPECT_EQ(persistence.flushes, 1);
}

TEST_F(AtomicUnitTest, ATransactionThatCannotBeUndoneRunsToItsEnd) {
  EXPECT_TRUE(transaction({"SET before 1", "FUNCTION FLUSH", std::string(Workload::kFindsNoMemory), "SET after 1"})
                  .starts_with("*4|+OK|+OK|-OOM"));
  EXPECT_EQ(run("DBSIZE"), ":2|");
}

TEST_F(AtomicUnitTest, ALogWithoutRoomEndsAndKeepsTheChanges) {
  const std::string large(2 << 20, 'x');
  for (int i = 0; i < 600; ++i) run(fmt::format("HSET h {} {}", i, i == 0 ? large : "v"));
  UndoLog& log = node.keys().undo_log();
  log.begin([](size_t) { return false; });
  EXPECT_EQ(run("HDEL h 1 0 2"), ":3|");
  EXPECT_FALSE(log.can_undo());
  EXPECT_EQ(run("HLEN h"), ":597|");
}

}  // namespace
}  // namespace holdfast::node
