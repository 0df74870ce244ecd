// Takes a small and a large value of every row of the codec table through everything that copies values.
#include <gtest/gtest.h>

#include <map>

#include "common/resp/request_parser.h"
#include "node/commands/server/digest.h"
#include "node/formats/aof/aof_command_writer.h"
#include "node/formats/rdb/rdb_reader.h"
#include "node/formats/values/value_codec.h"
#include "node/snapshot/snapshot_cut.h"
#include "node/snapshot/snapshot_replay.h"
#include "tests/support/value_reading.h"
#include "tests/unit/node/commands/node_fixture.h"

namespace holdfast::node::testing {
namespace {

// In these commands, {0} is the key, {1} a new number, {2} a long text, and {3} a thousand times the number of elements.
struct CodecSample {
  std::string_view create, add_element;
};

const std::map<ValueType, CodecSample> kCodecSamples = {
    {ValueType::string, {"SET {0} first", "APPEND {0} {1}{2}"}},
    {ValueType::list, {"RPUSH {0} first", "RPUSH {0} {1}{2}"}},
    {ValueType::set, {"SADD {0} first", "SADD {0} {1}{2}"}},
    {ValueType::zset, {"ZADD {0} 0.5 first", "ZADD {0} {1} {1}{2}"}},
    {ValueType::hash, {"HSETEX {0} EX 1000 FIELDS 1 first 1", "HSET {0} {1} {2}"}},
    {ValueType::stream, {"XGROUP CREATE {0} group 0 MKSTREAM", "XADD {0} * {1} {2}"}},
    {ValueType::json, {R"(JSON.SET {0} $ '{{"a":[]}}')", R"(JSON.ARRAPPEND {0} $.a '{{"n":{1}.25,"é\n":"{2}"}}')"}},
    {ValueType::bloom, {"BF.RESERVE {0} 0.01 {3}", "BF.ADD {0} {1}"}},
};

// Each reading takes a microsecond, so that a snapshot's step ends after a known amount of work.
class CountingClock final : public Clock {
 public:
  Instant now() const override { return now_ += Micros(1); }
  WallTime wall_now() const override { return {}; }

 private:
  mutable Instant now_{};
};

class CodecTable : public NodeTest, public ::testing::WithParamInterface<size_t> {
 protected:
  using Format = SnapshotRequest::Format;
  static constexpr int kLargeElements = 600;  // Each has a kilobyte.
  static constexpr size_t kMaxSliceBytes = 256 * 1024;

  void SetUp() override {
    ASSERT_EQ(static_cast<size_t>(codec.type), GetParam());
    ASSERT_TRUE(kCodecSamples.contains(codec.type)) << "Add a sample for " << type_name(codec.type);
    for (const auto& [key, elements] : {std::pair{"fresh", 0}, {"small", 2}, {"large", kLargeElements}}) {
      apply(kCodecSamples.at(codec.type).create, key, elements);
      for (int i = 0; i < elements; ++i) add_element(key, elements);
      ASSERT_EQ(run(fmt::format("TYPE {}", key)), fmt::format("+{}|", type_name(codec.type)));
    }
    ASSERT_EQ(run("EXPIRE large 1000"), ":1|");
  }

  void apply(std::string_view form, std::string_view key, int elements) {
    const std::string text(elements == kLargeElements ? 1000 : 5, 'x');
    const std::string reply = run(fmt::format(fmt::runtime(form), key, ++serial_, text, 1000 * std::max(elements, 1)));
    ASSERT_FALSE(reply.starts_with('-')) << reply;
  }
  void add_element(std::string_view key, int elements = 1) {
    apply(kCodecSamples.at(codec.type).add_element, key, elements);
  }
  std::string digest(std::string_view key) { return to_hex(value_digest(node.keys().find_raw(0, key))); }
  std::string digest() { return to_hex(data_set_digest(node.keys())); }

  // Calls `between(step)` before each of the smallest possible steps.
  std::string snapshot(SnapshotRequest request, const std::function<void(int)>& between = [](int) {}) {
    request.header.version = rdb_version_for(node.keys(), request.header.dialect);
    const std::vector<SnapshotWriter::DatabaseSize> sizes = {
        {0, node.keys().key_count(0), node.keys().expire_count(0)}};
    StringSink sink;
    const SnapshotReplay::Progress progress;
    const auto replay = SnapshotReplay::make(sink, request, sizes, progress);
    replay->begin();
    SnapshotCut cut(node.keys(), request.format == Format::rdb ? SnapshotFormat::rdb(request.header.dialect)
                                                               : SnapshotFormat::commands());
    const CountingClock time;
    size_t bytes = 0;
    bool done = false;
    for (int step = 0; !done; ++step) {
      between(step);
      done = cut.step(time, time.now() + Micros(2), 100);
      EXPECT_LE(cut.out().bytes(), kMaxSliceBytes);
      bytes += cut.out().bytes();
      while (!cut.out().empty()) EXPECT_TRUE(replay->replay(cut.out().take().text()));
    }
    EXPECT_GT(bytes, 2 * kMaxSliceBytes) << "The large sample is too small to show that it is written in slices";
    EXPECT_TRUE(replay->finish());
    return sink.take();
  }

  // Replaces the dataset, and returns its digest or an error.
  std::string load(std::string_view file, const RdbLoadOptions& terms = {}) {
    run("FLUSHALL");
    if (begins_as_rdb(file)) {
      StringSource source(file);
      const auto loaded = load_rdb(source, node.keys(), terms);
      return loaded ? digest() : loaded.error().text;
    }
    for (resp::RequestParser parser; !file.empty(); file.remove_prefix(parser.consumed())) {
      if (parser.parse(file, {}) != resp::RequestParser::Status::request) return "invalid RESP";
      (void)node.handle(client, parser.args());
      if (std::string reply = std::exchange(client.reply().buffer(), {}); reply.starts_with('-')) return reply;
    }
    return digest();
  }

  const ValueCodec& codec = *kValueCodecs[GetParam()];

 private:
  int serial_ = 0;
};

TEST_P(CodecTable, RestoreRecreatesADumpedValue) {
  run("PERSIST large");
  for (const std::string key : {"fresh", "small", "large"}) {
    const std::string reply = test::call(node, client, {"DUMP", key});
    const size_t start = reply.find('\n') + 1;
    const std::string payload = reply.substr(start, reply.size() - start - 2);
    ASSERT_EQ(test::call(node, client, {"RESTORE", "copy", "0", payload, "REPLACE"}), "+OK\r\n") << key;
    EXPECT_EQ(digest("copy"), digest(key)) << key;
  }
}

TEST_P(CodecTable, ACopyIsEqualAndIndependent) {
  for (const std::string key : {"fresh", "small", "large"}) {
    const std::string before = digest(key);
    ASSERT_EQ(run("COPY " + key + " copy REPLACE"), ":1|");
    add_element(key);
    EXPECT_NE(digest(key), before) << key;
    EXPECT_EQ(digest("copy"), before) << key;
  }
}

TEST_P(CodecTable, TheRowAndTheKeyspaceRequireTheSameFeatures) {
  EXPECT_TRUE(codec.required_features(node.keys().find_raw(0, "large")->value()) == node.keys().required_features());
}

TEST_P(CodecTable, BothAofBasesRecreateTheDataset) {
  const std::string before = digest();
  RdbHeader header;
  header.aof_base = true;
  StringSink rdb, commands;
  ASSERT_TRUE(save_rdb(node.keys(), rdb, header, {}));
  ASSERT_TRUE(save_commands(node.keys(), commands, header));
  EXPECT_EQ(load(rdb.text()), before);
  EXPECT_EQ(load(commands.text()), before);
}

TEST_P(CodecTable, AFullSyncRecreatesTheDatasetInEitherDialect) {
  const std::string before = digest();
  for (const RdbDialect dialect : {RdbDialect::redis, RdbDialect::valkey}) {
    SnapshotRequest request;
    request.header.dialect = dialect;
    request.header.replication = ReplicationPosition{.id = *RunId::parse(std::string(40, 'a')), .offset = 7};
    RdbLoadOptions terms;
    terms.decode_aside = true;
    EXPECT_EQ(load(snapshot(request), terms), before);
  }
}

TEST_P(CodecTable, ASnapshotIgnoresLaterWrites) {
  const std::string before = digest();
  for (const Format format : {Format::rdb, Format::commands}) {
    SnapshotRequest request;
    request.format = format;
    // The writes begin either before the snapshot reaches the large value, or in its middle.
    for (const int first : {0, 4}) {
      const std::string file = snapshot(request, [&](int step) {
        if (step < first || step > first + 2) return;
        for (const char* key : {"fresh", "small", "large"}) add_element(key);
        if (step == first + 2) run("DEL large");
      });
      EXPECT_EQ(run("EXISTS large"), ":0|");
      ASSERT_EQ(load(file), before) << first;
    }
  }
}

INSTANTIATE_TEST_SUITE_P(EveryRow, CodecTable, ::testing::Range(size_t{0}, std::size(kValueCodecs)));

}  // namespace
}  // namespace holdfast::node::testing
