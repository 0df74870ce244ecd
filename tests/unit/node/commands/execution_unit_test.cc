// Commands that run others, as EXEC does and scripts will.
#include "node/engine/execution_unit.h"

#include "node/engine/admission.h"
#include "node/engine/debug_switches.h"
#include "tests/unit/node/commands/node_fixture.h"

namespace holdfast::node {
namespace {

// A command of the client that runs others in the name of a session of its own.
class NestedUnit : public testing::NodeTest {
 protected:
  using Args = std::vector<std::string_view>;

  template <class Body>
  void run_container(Body&& body) {
    const Args echo{"ECHO", "script"};
    const Request request(client, echo, *node.look_up(echo), Origin::client);
    ExecutionUnit outer(node, request);
    Call container(node, server, node.keys(), request);
    ExecutionUnit unit(container);
    body(unit);
  }
  std::string call(ExecutionUnit& unit, const Args& args) {
    unit.run({script, args, *node.look_up(args), Origin::client, Request::From::script});
    return shown(std::exchange(script.reply().buffer(), {}));
  }

  server::Session script{7};
};

TEST_F(NestedUnit, TheOutermostUnitTellsTheLogOfAllAtOnce) {
  run_container([&](ExecutionUnit& unit) {
    EXPECT_EQ(call(unit, {"SET", "a", "1"}), "+OK|");
    EXPECT_EQ(call(unit, {"INCR", "a"}), ":2|");
    EXPECT_EQ(effects(), Lines{});
    EXPECT_TRUE(node.in_transaction());
  });
  EXPECT_EQ(effects(), (Lines{"0: MULTI", "0: SET a 1", "0: INCR a", "-1: EXEC"}));
  EXPECT_FALSE(node.in_transaction());
  EXPECT_TRUE(client.write_unanswered) << "the client is answered for what ran in its name";
}

TEST_F(NestedUnit, ARequestLetInBetweenNeitherFlushesNorMovesTheTime) {
  server::Session& other = connect();
  run("SET soon x PX 10");
  effects();
  run_container([&](ExecutionUnit& unit) {
    EXPECT_EQ(call(unit, {"SET", "a", "1"}), "+OK|");
    clock.advance(Millis(20));
    server.refresh_now();
    EXPECT_EQ(run(other, "PING"), "+PONG|");
    expire_actively();
    EXPECT_EQ(call(unit, {"GET", "soon"}), "$1|x|") << "keys' time stands still";
    EXPECT_EQ(effects(), Lines{});
  });
  EXPECT_EQ(effects(), Lines{"0: SET a 1"});
  EXPECT_EQ(run("GET soon"), "$-1|");
}

TEST_F(NestedUnit, WaitingClientsAreServedWhenItIsOver) {
  server::Session& waiting = connect();
  EXPECT_EQ(run(waiting, "BLPOP l 0"), "");
  run_container([&](ExecutionUnit& unit) {
    EXPECT_EQ(call(unit, {"RPUSH", "l", "x"}), ":1|");
    EXPECT_EQ(shown(waiting.reply().buffer()), "");
    EXPECT_EQ(call(unit, {"BLPOP", "none", "0"}), "*-1|") << "nobody can wait in the middle of a unit";
  });
  EXPECT_EQ(shown(waiting.reply().buffer()), "*2|$1|l|$1|x|");
}

TEST_F(NestedUnit, MonitorsSeeItBeforeItsCommands) {
  server::Session& watcher = connect();
  run(watcher, "MONITOR");
  run_container([&](ExecutionUnit& unit) { call(unit, {"SET", "a", "1"}); });
  const std::string seen = watcher.reply().buffer();
  EXPECT_LT(seen.find("\"ECHO\" \"script\""), seen.find("\"SET\" \"a\" \"1\""));
  EXPECT_LT(seen.find("\"SET\""), seen.size());
}

TEST_F(NestedUnit, AScriptIsRefusedInRedissOrder) {
  ScriptRights rights;
  const auto refused = [&](const Args& args) {
    return node.admission().script_refusal(rights, client, node.look_up(args), args).value_or("");
  };
  EXPECT_EQ(refused({"NOPE"}), "ERR Unknown Redis command called from script");
  EXPECT_EQ(refused({"CONFIG", "NOPE"}), "ERR Unknown Redis command called from script");
  EXPECT_EQ(refused({"CONFIG"}), "ERR Wrong number of args calling Redis command from script");
  EXPECT_EQ(refused({"MULTI", "x"}), "ERR Wrong number of args calling Redis command from script");
  EXPECT_EQ(refused({"MULTI"}), "ERR This Redis command is not allowed from script");
  node.debug().deny_scripts = false;
  EXPECT_EQ(refused({"MULTI"}), "");
  EXPECT_EQ(refused({"GET", "a"}), "");

  replication.replica = true;
  EXPECT_EQ(refused({"SET", "a", "1"}), "READONLY You can't write against a read only replica.");
  replication.replica = false;
  persistence.refusal = "MISCONF the disk is full";
  EXPECT_EQ(refused({"SET", "a", "1"}), "MISCONF the disk is full");
  persistence.refusal.reset();
  replication.enough = false;
  EXPECT_EQ(refused({"SET", "a", "1"}), "NOREPLICAS Not enough good replicas to write.");
  replication.enough = true;
  EXPECT_FALSE(rights.has_written);
  EXPECT_EQ(refused({"SET", "a", "1"}), "");
  EXPECT_TRUE(rights.has_written);
  replication.enough = false;
  EXPECT_EQ(refused({"SET", "a", "1"}), "") << "what has begun to write goes on";

  rights = {.read_only = true};
  EXPECT_EQ(refused({"SET", "a", "1"}), "ERR Write commands are not allowed from read-only scripts.");
  EXPECT_EQ(refused({"PUBLISH", "c", "x"}), "ERR Write commands are not allowed from read-only scripts.");
}

TEST_F(NestedUnit, AScriptMayDoWhatItsCallerMay) {
  server::Session& few = connect();
  EXPECT_EQ(run("ACL SETUSER few on >x ~a* &ch +@all -del"), "+OK|");
  EXPECT_EQ(run(few, "AUTH few x"), "+OK|");
  ScriptRights rights;
  const auto refused = [&](const Args& args) {
    return node.admission().script_refusal(rights, few, node.look_up(args), args).value_or("");
  };
  EXPECT_EQ(refused({"SET", "a", "1"}), "");
  EXPECT_EQ(refused({"DEL", "a"}), "ERR The user executing the script can't run this command or subcommand");
  EXPECT_EQ(
      refused({"GET", "b"}),
      "ERR The user executing the script can't access at least one of the keys mentioned in the command arguments");
  EXPECT_EQ(refused({"PUBLISH", "other", "x"}),
            "ERR The user executing the script can't publish to the channel mentioned in the command");
}

}  // namespace
}  // namespace holdfast::node
