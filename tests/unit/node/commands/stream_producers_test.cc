// The producer state of streams (XADD IDMP): how files hold it, and when it is freed.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "node/formats/rdb/dump_payload.h"
#include "node/formats/rdb/rdb_reader.h"
#include "node/formats/rdb/rdb_writer.h"
#include "tests/support/value_reading.h"
#include "tests/unit/node/commands/node_fixture.h"

namespace holdfast::node::testing {
namespace {

// Returns a few bytes at a time, so that every record straddles the end of the reader's buffer.
class TricklingSource final : public ByteSource {
 public:
  explicit TricklingSource(std::string_view text) : source_(text) {}
  Result<size_t> read(std::span<char> buffer) override { return source_.read(buffer.first(7)); }

 private:
  StringSource source_;
};

class ProducerState : public NodeTest {
 protected:
  std::string saved(RdbDialect dialect = RdbDialect::redis) {
    StringSink sink;
    EXPECT_TRUE(save_rdb(node.keys(), sink, {.dialect = dialect}, {}));
    return sink.take();
  }
  std::string magic(RdbDialect dialect = RdbDialect::redis) { return saved(dialect).substr(0, rdb::kHeaderBytes); }
  bool load(std::string_view file) {
    node.keys().flush(-1);
    TricklingSource source(file);
    return load_rdb(source, node.keys(), RdbLoadOptions()).has_value();
  }
  void add_producers(int count) {
    for (int i = 0; i < count; ++i) run(fmt::format("XADD s MAXLEN 1 IDMP producer-{} a * f v", i));
  }
};

TEST_F(ProducerState, RaisesTheVersionOfAFileForAsLongAsAStreamHasIt) {
  run("XADD s * f v");
  EXPECT_EQ(magic(), "REDIS0010");
  run("XADD s IDMP p a * f v");
  EXPECT_EQ(magic(), "REDIS0013");
  EXPECT_EQ(magic(RdbDialect::valkey), "REDIS0010");
  for (const char* line : {"RENAME s t", "COPY t u", "DEL t", "MOVE u 1", "SWAPDB 0 1"}) {
    run(line);
    EXPECT_EQ(magic(), "REDIS0013") << line;
  }
  ASSERT_TRUE(load(saved()));
  run("HSETEX h EX 1000 FIELDS 1 f v");
  EXPECT_EQ(magic(), "REDIS0013");
  EXPECT_EQ(magic(RdbDialect::valkey), "VALKEY080");
  run("SET u text");
  EXPECT_EQ(magic(), "REDIS0012");
  run("XADD s IDMP p a * f v");
  run("FLUSHALL");
  EXPECT_EQ(magic(), "REDIS0010");
}

TEST_F(ProducerState, ResettingTheLimitsMakesAFileReadableForOlderServers) {
  run("XADD s * f v");
  run("XCFGSET s IDMP-DURATION 3600");
  EXPECT_EQ(magic(), "REDIS0013");
  run("XADD s IDMP p a * f v");
  run("XCFGSET s IDMP-MAXSIZE 1");
  run("XCFGSET s IDMP-MAXSIZE 100 IDMP-DURATION 100");
  EXPECT_EQ(magic(), "REDIS0010");
}

TEST_F(ProducerState, SurvivesFilesAndPayloadsOfBothDialects) {
  run("XADD plain * f v");
  run("XADD s * f v");
  run("XCFGSET s IDMP-DURATION 3600 IDMP-MAXSIZE 5000");
  const std::string retry = fmt::format("XADD s IDMP 12345 {} * f v", std::string(100, 'a'));
  const std::string id = run(retry);
  for (const auto dialect : {RdbDialect::redis, RdbDialect::valkey}) {
    const std::string info = run("XINFO STREAM s");
    ASSERT_TRUE(load(saved(dialect)));
    EXPECT_EQ(run("XINFO STREAM s"), info);
    const std::string payload = dump_payload(node.keys().find_raw(0, "s")->value(), true, dialect);
    ASSERT_EQ(test::call(node, client, {"RESTORE", "s", "0", payload, "REPLACE"}), "+OK\r\n");
    EXPECT_EQ(run("XINFO STREAM s"), info);
    EXPECT_EQ(run(retry), id);
  }
}

TEST_F(ProducerState, ADamagedAuxiliaryFieldIsRefused) {
  add_producers(2);
  std::string file = saved(RdbDialect::valkey);
  const std::string_view name = "stream-producers";
  const size_t length_at = file.find(name) + name.size();
  for (size_t size = length_at - name.size(); size < file.size(); ++size) EXPECT_FALSE(load(file.substr(0, size)));
  ++file[length_at];
  file.replace(file.size() - 8, 8, 8, '\0');  // no checksum
  EXPECT_FALSE(load(file));
}

TEST_F(ProducerState, IsFreedWithoutAnotherCommandOnPrimariesAndReplicas) {
  for (const bool replica : {false, true}) {
    replication.replica = false;
    run("DEL s");
    add_producers(1000);
    const size_t full = node.keys().memory_bytes(0);
    replication.replica = replica;
    effects();
    const int64_t changes = node.keys().changes();
    clock.advance(Seconds(99));
    node.tick();
    EXPECT_EQ(node.keys().memory_bytes(0), full);
    clock.advance(Seconds(10));
    node.tick();
    EXPECT_LT(node.keys().memory_bytes(0), full - 100'000);
    EXPECT_EQ(effects(), Lines{});
    EXPECT_EQ(node.keys().changes(), changes);
    EXPECT_EQ(magic(), "REDIS0010");
    ASSERT_TRUE(load(saved()));
    EXPECT_THAT(run("XINFO STREAM s"), ::testing::HasSubstr("iids-tracked|:0|$10|iids-added|:1000|"));
  }
}

TEST_F(ProducerState, IsFreedAfterALoad) {
  add_producers(3);
  ASSERT_TRUE(load(saved()));
  clock.advance(Seconds(100));
  node.tick();
  EXPECT_EQ(magic(), "REDIS0010");
}

TEST_F(ProducerState, IsReportedForEveryStreamSinceVersion86) {
  run("XADD s * f v");
  EXPECT_THAT(run("XINFO STREAM s"), ::testing::StartsWith("*20|"));
  config.answers_as = 0x080600;
  node.configure(config);
  EXPECT_THAT(run("XINFO STREAM s"), ::testing::StartsWith("*32|"));
  EXPECT_THAT(run("XINFO STREAM s FULL"), ::testing::HasSubstr("idmp-maxsize|:100|$12|pids-tracked|:0|"));
}

}  // namespace
}  // namespace holdfast::node::testing
