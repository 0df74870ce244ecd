// What XNACK, XCLAIM and trimming leave behind is the same after the AOF is replayed or a file is loaded.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <ranges>

#include "common/resp/request_parser.h"
#include "node/formats/rdb/dump_payload.h"
#include "node/formats/values/value_codec.h"
#include "tests/support/value_reading.h"
#include "tests/unit/node/commands/node_fixture.h"

namespace holdfast::node::testing {
namespace {

using ::testing::HasSubstr;

class StreamCopies : public NodeTest {
 protected:
  // The stream "s" has the entries 1-1 to 6-1, all pending for the consumer "c" of the group "g".
  StreamCopies() {
    config.answers_as = 0x080800;
    node.configure(config);
    for (int i = 1; i <= 6; ++i) run(fmt::format("XADD s {}-1 a b", i));
    run("XGROUP CREATE s g 0");
    run("XREADGROUP GROUP g c STREAMS s >");
  }
  ~StreamCopies() override { node.closed(replay_); }

  void apply(const std::vector<std::string_view>& words) { EXPECT_TRUE(node.execute_from_log(replay_, words)); }
  // Replaces the stream by what the effects so far make of it.
  void replay_effects() {
    const Lines lines = effects();
    run("DEL s");
    for (const std::string& line : lines) {
      std::vector<std::string_view> words;
      for (const auto word : std::views::split(line, ' ')) words.emplace_back(word.begin(), word.end());
      words.erase(words.begin());  // the database
      apply(words);
    }
  }
  void reload_payload() {
    const std::string payload = dump_payload(node.keys().find_raw(0, "s")->value(), true);
    EXPECT_EQ(test::call(node, client, {"RESTORE", "s", "0", payload, "REPLACE"}), "+OK\r\n");
  }
  void replay_rewrite() {
    StringSink sink;
    CommandOutput out(sink);
    put_value_commands(out, "s", node.keys().find_raw(0, "s")->value());
    EXPECT_TRUE(out.flush());
    run("DEL s");
    resp::RequestParser parser;
    for (std::string_view rest = sink.text(); !rest.empty(); rest.remove_prefix(parser.consumed())) {
      ASSERT_EQ(parser.parse(rest, {}), resp::RequestParser::Status::request);
      apply({parser.args().begin(), parser.args().end()});
    }
  }

 private:
  server::Session replay_{1};
};

TEST_F(StreamCopies, ReleasedEntriesAreClaimedInTheOrderOfTheirRelease) {
  run("XNACK s g FAIL IDS 3 4-1 5-1 2-1");
  run("XNACK s g FAIL IDS 1 4-1");
  const std::string info = run("XINFO STREAM s FULL");
  EXPECT_THAT(info, HasSubstr("pel-count|:6|$12|nacked-count|:3|"));
  replay_effects();
  reload_payload();
  replay_rewrite();
  EXPECT_EQ(run("XINFO STREAM s FULL"), info);
  for (const char* id : {"|5-1|", "|2-1|", "|4-1|"}) {
    EXPECT_THAT(run("XREADGROUP GROUP g d CLAIM 1000 COUNT 1 STREAMS s >"), HasSubstr(id));
  }
  EXPECT_EQ(run("XREADGROUP GROUP g d CLAIM 1000 STREAMS s >"), "*-1|");
}

TEST_F(StreamCopies, ADeletedEntryStaysPendingWhenItIsReleased) {
  run("XDEL s 1-1 2-1");
  EXPECT_EQ(run("XNACK s g SILENT IDS 2 1-1 2-1"), ":2|");
  EXPECT_EQ(run("XCLAIM s g c 0 2-1"), "*0|");  // removes that one
  const std::string pending = "*1|*4|$3|1-1|$0||:-1|:0|";
  EXPECT_EQ(run("XPENDING s g - 2-1 10"), pending);
  replay_effects();
  EXPECT_EQ(run("XPENDING s g - 2-1 10"), pending);
  EXPECT_EQ(run("XREADGROUP GROUP g d CLAIM 1000 STREAMS s >"), "*-1|");
}

TEST_F(StreamCopies, AConsumerWithAnEmptyNameDoesNotOwnTheReleasedEntries) {
  const auto unnamed = [&](const std::vector<std::string>& words) {
    std::string reply = test::call(node, client, words);
    std::erase(reply, '\r');
    std::ranges::replace(reply, '\n', '|');
    return reply;
  };
  run("XNACK s g FAIL IDS 2 4-1 2-1");
  EXPECT_EQ(unnamed({"XGROUP", "DELCONSUMER", "s", "g", ""}), ":0|");
  EXPECT_EQ(unnamed({"XGROUP", "CREATECONSUMER", "s", "g", ""}), ":1|");
  EXPECT_EQ(unnamed({"XCLAIM", "s", "g", "", "0", "3-1", "JUSTID"}), "*1|$3|3-1|");
  run("XNACK s g FAIL IDS 1 1-1");
  const std::string info = run("XINFO STREAM s FULL");
  EXPECT_THAT(info, HasSubstr("pel-count|:6|$12|nacked-count|:3|"));
  replay_effects();
  reload_payload();
  replay_rewrite();
  EXPECT_EQ(run("XINFO STREAM s FULL"), info);

  EXPECT_EQ(run("XPENDING s g"), "*4|:6|$3|1-1|$3|6-1|*2|*2|$0||$1|1|*2|$1|c|$1|2|");
  EXPECT_EQ(unnamed({"XPENDING", "s", "g", "-", "+", "9", ""}), "*1|*4|$3|3-1|$0||:0|:1|");
  EXPECT_EQ(unnamed({"XREADGROUP", "GROUP", "g", "", "STREAMS", "s", "0"}), "*1|*2|$1|s|*1|*2|$3|3-1|*2|$1|a|$1|b|");
  EXPECT_EQ(unnamed({"XGROUP", "DELCONSUMER", "s", "g", ""}), ":1|");
  EXPECT_THAT(run("XINFO GROUPS s"), HasSubstr("consumers|:1|$7|pending|:5|"));
  for (const char* id : {"|4-1|", "|2-1|", "|1-1|"}) {
    EXPECT_THAT(run("XREADGROUP GROUP g d CLAIM 1000 COUNT 1 STREAMS s >"), HasSubstr(id));
  }
  EXPECT_THAT(run("XINFO STREAM s FULL"), HasSubstr("nacked-count|:0|"));
}

TEST_F(StreamCopies, AClientsDeletionIsNeverTakenForTrimming) {
  EXPECT_EQ(run("XDEL s 00-00 3-1"), ":1|");
  replay_effects();
  EXPECT_THAT(run("XINFO STREAM s"), HasSubstr("max-deleted-entry-id|$3|3-1|"));
}

TEST_F(StreamCopies, ClaimsThatFindNothingCreateTheConsumerSinceVersion72) {
  run("XCLAIM s g d 1000 1-1");
  run("XAUTOCLAIM s g e 1000 0");
  replay_effects();
  EXPECT_THAT(run("XINFO GROUPS s"), HasSubstr("consumers|:3|"));
  clock.advance(Millis(5));
  run("XAUTOCLAIM s g e 1000 0");
  EXPECT_THAT(run("XINFO CONSUMERS s g"), HasSubstr("|e|$7|pending|:0|$4|idle|:0|$8|inactive|:-1|"));

  config.answers_as = 0x070000;
  node.configure(config);
  run("XCLAIM s g f 1000 1-1");
  run("XAUTOCLAIM s g f 1000 0");
  EXPECT_THAT(run("XINFO GROUPS s"), HasSubstr("consumers|:3|"));
}

TEST_F(StreamCopies, RereadingPendingEntriesCountsAsADelivery) {
  run("XDEL s 2-1");
  clock.advance(Millis(5));
  run("XREADGROUP GROUP g c COUNT 3 STREAMS s 0");
  run("XREADGROUP GROUP g c NOACK STREAMS s 2-1");
  const std::string pending = run("XPENDING s g - + 10");
  EXPECT_THAT(pending, HasSubstr("|1-1|$1|c|:0|:2|*4|$3|2-1|$1|c|:5|:1|*4|$3|3-1|$1|c|:0|:3|"));
  replay_effects();
  EXPECT_EQ(run("XPENDING s g - + 10"), pending);
}

TEST_F(StreamCopies, EveryChangeOfAGroupTriggersWatch) {
  server::Session& watcher = connect();
  const auto triggers = [&](const char* line) {
    run(watcher, "WATCH s");
    run(line);
    run(watcher, "MULTI");
    return run(watcher, "EXEC") == "*-1|";
  };
  for (const char* line :
       {"XACK s g 1-1", "XREADGROUP GROUP g c STREAMS s 0", "XCLAIM s g d 0 2-1", "XAUTOCLAIM s g d 0 0",
        "XNACK s g FAIL IDS 1 2-1", "XGROUP CREATE s h 0", "XGROUP CREATECONSUMER s h c", "XACKDEL s g ACKED IDS 1 3-1",
        "XGROUP SETID s h 6-1", "XGROUP DESTROY s h", "XSETID s 9-1", "XDEL s 4-1", "XDELEX s DELREF IDS 1 4-1"})
    EXPECT_TRUE(triggers(line)) << line;
  for (const char* line : {"XACK s g 1-1", "XREADGROUP GROUP g c STREAMS s >", "XREADGROUP GROUP g c STREAMS s 9",
                           "XDELEX s DELREF IDS 1 4-1"})
    EXPECT_FALSE(triggers(line)) << line;
}

TEST_F(StreamCopies, AGroupHasNotReadMoreThanWasAdded) {
  run("XTRIM s MAXLEN 1");
  run("XSETID s 6-1 ENTRIESADDED 2");
  EXPECT_THAT(run("XINFO GROUPS s"), HasSubstr("entries-read|:2|$3|lag|:0|"));
}

TEST_F(StreamCopies, AMissingEntryIsNotReportedAsReferenced) {
  run("XGROUP CREATE s behind 0");
  run("XDEL s 1-1");
  EXPECT_EQ(run("XDELEX s ACKED IDS 3 1-1 2-1 9-1"), "*3|:-1|:2|:-1|");
  EXPECT_EQ(run("XACKDEL s g ACKED IDS 2 1-1 2-1"), "*2|:1|:2|");
}

TEST_F(StreamCopies, TrimmingContinuesPastReferencedEntriesUnlessAnOlderRedisDidNot) {
  config.encodings.stream_node_entries = 2;
  node.configure(config);
  for (const std::string key : {"ours", "theirs"}) {
    for (int i = 1; i <= 6; ++i) run(fmt::format("XADD {} {}-1 a b", key, i));
    run("XGROUP CREATE " + key + " g 0");
    run("XREADGROUP GROUP g c STREAMS " + key + " >");
    run("XACK " + key + " g 1-1 2-1 5-1 6-1");
  }
  EXPECT_EQ(run("XTRIM ours MAXLEN 3 ACKED"), ":3|");
  apply({"XTRIM", "theirs", "MAXLEN", "3", "ACKED"});
  EXPECT_EQ(run("XLEN theirs"), ":4|");
}

TEST_F(StreamCopies, TrimmingAcknowledgedEntriesIsNotADeletion) {
  run("XACK s g 1-1 2-1 4-1");
  EXPECT_EQ(run("XTRIM s MAXLEN 0 ACKED"), ":3|");
  const std::string info = run("XINFO STREAM s FULL");
  EXPECT_THAT(info, HasSubstr("max-deleted-entry-id|$3|0-0|"));
  replay_effects();
  EXPECT_EQ(run("XINFO STREAM s FULL"), info);
}

TEST_F(StreamCopies, ApproximateTrimmingOfReferencesRemovesAPartOfABlock) {
  EXPECT_EQ(run("XTRIM s MINID ~ 3 DELREF"), ":2|");
  const std::string info = run("XINFO STREAM s FULL");
  replay_effects();
  EXPECT_EQ(run("XINFO STREAM s FULL"), info);
}

}  // namespace
}  // namespace holdfast::node::testing
