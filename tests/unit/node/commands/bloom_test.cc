#include <gtest/gtest.h>

#include <cmath>

#include "common/base/text.h"
#include "node/collections/bloom_header.h"
#include "tests/support/payload_footer.h"
#include "tests/unit/node/commands/node_fixture.h"

namespace holdfast::node::testing {
namespace {

class BloomCommands : public NodeTest {
 protected:
  std::string raw(std::vector<std::string_view> args) {
    node.handle(client, args);
    return std::exchange(client.reply().buffer(), {});
  }
  // Returns the bulk string that ends a reply.
  static std::string bulk_in(const std::string& reply) {
    const size_t start = reply.find('\n', reply.find('$')) + 1;
    return reply.substr(start, reply.size() - start - 2);
  }
  std::string dump(std::string_view key) { return bulk_in(raw({"DUMP", key})); }
  void replay(std::string_view line) { node.execute_from_log(connect(), split(line, ' ')); }
  bool out_of_memory(std::string_view line) { return run(line).starts_with("-OOM not enough memory for the Bloom"); }
};

TEST_F(BloomCommands, AFilterGrowsAndDescribesItself) {
  EXPECT_EQ(run("BF.RESERVE f 0.002 2 expansion 10"), "+OK|");
  EXPECT_EQ(run("TYPE f"), "+MBbloom--|");
  EXPECT_EQ(run("BF.ADD f ant"), ":1|");
  EXPECT_EQ(run("BF.MADD f ant bee cat cat"), "*4|:0|:1|:1|:0|");
  EXPECT_EQ(run("BF.MEXISTS f ant cat dog"), "*3|:1|:1|:0|");
  EXPECT_EQ(run("BF.CARD f"), ":3|");
  EXPECT_EQ(run("BF.INFO f"),
            "*10|+Capacity|:22|+Size|:208|+Number of filters|:2|+Number of items inserted|:3|+Expansion rate|:10|");
  EXPECT_EQ(run("BF.INFO f size"), "*1|:208|");
  EXPECT_EQ(run("BF.DEBUG f"),
            "*3|$6|size:3|$68|bytes:8 bits:64 hashes:10 hashwidth:64 capacity:2 size:2 ratio:0.001|"
            "$72|bytes:40 bits:320 hashes:11 hashwidth:64 capacity:20 size:1 ratio:0.0005|");
  run("HELLO 3");
  EXPECT_EQ(run("BF.INSERT g NONSCALING ITEMS ant ant"), "*2|#t|#f|");
  EXPECT_EQ(run("BF.EXISTS g ant"), "#t|");
  EXPECT_EQ(run("BF.INFO g EXPANSION"), "%1|+Expansion rate|_|");
}

// Stored filters would lose their items if these bits ever changed.
TEST_F(BloomCommands, ItemsAlwaysSelectTheSameBits) {
  run("BF.INSERT f CAPACITY 3 ITEMS ant 'a rather long item' ''");
  EXPECT_EQ(bulk_in(raw({"BF.SCANDUMP", "f", "1"})), std::string("\x08\x24\xb2\xe3\x02\x41\xac\x9a", 8));
}

TEST_F(BloomCommands, InvalidRequestsChangeNothing) {
  run("SET text v");
  run("BF.ADD f ant");
  effects();
  const std::pair<std::string_view, std::string_view> cases[] = {
      {"BF.RESERVE f 0.1 5", "-ERR item exists"},
      {"BF.RESERVE text nan 0", "-ERR bad error rate"},
      {"BF.RESERVE n inf 0", "-ERR error rate must be"},
      {"BF.RESERVE n 0.1 1.5", "-ERR bad capacity"},
      {"BF.RESERVE n 0.1 1073741825", "-ERR capacity must be"},
      {"BF.RESERVE n 0.1 5 NONSCALING EXPANSION", "-ERR no expansion"},
      {"BF.RESERVE n 0.1 5 EXPANSION many", "-ERR bad expansion"},
      {"BF.RESERVE n 0.1 5 EXPANSION 32769", "-ERR expansion must be"},
      {"BF.RESERVE n 0.1 5 NONSCALING EXPANSION 1", "-Nonscaling filters cannot expand"},
      {"BF.RESERVE n 1e-300 1073741824", "-ERR could not create filter"},
      {"BF.INSERT n NOCREATE ITEMS a", "-ERR not found"},
      {"BF.INSERT n ERROR 0 ITEMS a", "-Bad error rate"},
      {"BF.INSERT n CAPACITY -1 ITEMS a", "-Bad capacity"},
      {"BF.INSERT n EXPANSION -1 ITEMS a", "-Bad expansion"},
      {"BF.INSERT n TIGHTENING 0.5 ITEMS a", "-Unknown argument received"},
      {"BF.INSERT n NONSCALING ERROR", "-ERR wrong number of arguments for 'bf.insert'"},
      {"BF.INFO f SIZE ITEMS", "-ERR wrong number of arguments for 'bf.info'"},
      {"BF.INFO f colour", "-Invalid information value"},
      {"BF.MADD text a", "-WRONGTYPE"},
      {"BF.CARD text", "-WRONGTYPE"},
      {"BF.EXISTS text a", ":0|"},
      {"BF.SCANDUMP f -9223372036854775808", "*2|:0|$0||"},
      {"BF.LOADCHUNK n 4 abc", "-ERR not found"},
      {"BF.LOADCHUNK f 2 abc", "-ERR received bad data"},
      {"BF.LOADCHUNK f -9223372036854775808 abc", "-ERR received bad data"},
      {"BF.LOADCHUNK f 146 abc", "-ERR invalid chunk"},
      {"BF.LOADCHUNK f 148 abc", "-ERR invalid offset"},
  };
  for (const auto& [request, reply] : cases) EXPECT_EQ(run(request).substr(0, reply.size()), reply) << request;
  EXPECT_EQ(effects(), Lines{});
  EXPECT_EQ(run("DBSIZE"), ":2|");
}

TEST_F(BloomCommands, OnlyChangesArePropagated) {
  run("BF.ADD f ant");
  EXPECT_EQ(effects(), (Lines{"0: MULTI", "0: BF.RESERVE f 0.01 100 EXPANSION 2", "0: BF.ADD f ant", "-1: EXEC"}));
  run("BF.RESERVE g 0.001 2 NONSCALING");
  EXPECT_EQ(run("BF.MADD g ant bee cat ant"), "*3|:1|:1|-ERR non scaling filter is full|");
  EXPECT_EQ(effects(), (Lines{"0: BF.RESERVE g 0.001 2 NONSCALING", "0: BF.MADD g ant bee"}));
  EXPECT_EQ(run("BF.ADD g cat"), "-ERR non scaling filter is full|");
  EXPECT_EQ(run("BF.ADD g ant"), ":0|");
  EXPECT_EQ(raw({"BF.LOADCHUNK", "g", "9", bulk_in(raw({"BF.SCANDUMP", "g", "1"}))}), "+OK\r\n");
  EXPECT_EQ(effects(), Lines{});
}

TEST_F(BloomCommands, AReplayWithOtherDefaultsBuildsTheSameFilter) {
  for (const std::string_view request :
       {"BF.MADD f a b c d", "BF.RESERVE f 0.9 7", "BF.RESERVE f 0.1 7 NONSCALING", "BF.RESERVE f 0.1 7 EXPANSION 0",
        "BF.INSERT f EXPANSION 9 NONSCALING ITEMS a b c", "BF.INSERT f ERROR 1e-7 EXPANSION 3 ITEMS a b c"}) {
    for (const uint64_t expansion : {0, 5}) {
      run("DEL f");
      effects();
      config.bloom = {.error_rate = 0.1 / 3, .capacity = 2, .expansion = expansion};
      node.configure(config);
      run(request);
      const std::string original = dump("f");
      const Lines stream = effects();
      ASSERT_EQ(run("DEL f"), ":1|");
      config.bloom = {.expansion = 5 - expansion};
      node.configure(config);
      for (const std::string& line : stream) run(line.substr(line.find(' ')));
      EXPECT_EQ(dump("f"), original) << request;
    }
  }
}

TEST_F(BloomCommands, GrowthBeyondMaxmemoryRefusesTheWholeCommand) {
  process.measure = [] { return 950'000; };
  config.max_memory_bytes = 1'000'000;
  node.configure(config);
  run("BF.RESERVE f 0.001 2 EXPANSION 32768");
  effects();
  EXPECT_TRUE(out_of_memory("BF.RESERVE n 0.01 100000"));
  EXPECT_TRUE(out_of_memory("BF.INSERT n CAPACITY 2 EXPANSION 32768 ITEMS a b c"));
  EXPECT_TRUE(out_of_memory("BF.MADD f a b c"));
  EXPECT_EQ(effects(), Lines{});
  EXPECT_EQ(run("BF.MADD f a b a"), "*3|:1|:1|:0|");
  replay("BF.ADD f c");
  EXPECT_EQ(run("BF.INFO f FILTERS"), "*1|:2|");
  EXPECT_TRUE(out_of_memory("COPY f copy"));
  EXPECT_EQ(run("EXISTS copy"), ":0|");
  replay("COPY f copy");
  EXPECT_EQ(run("BF.MADD copy c d"), "*2|:0|:1|");

  config.eviction_policy = EvictionPolicy::allkeys_lru;
  node.configure(config);
  EXPECT_TRUE(out_of_memory("BF.RESERVE n 0.01 1000000"));
  EXPECT_EQ(run("BF.RESERVE n 0.01 100000"), "+OK|");
}

TEST_F(BloomCommands, AVolatilePolicyMakesRoomOnlyFromKeysWithAnExpiry) {
  run("SETRANGE large 300000 x");
  run("SET small x EX 100");
  process.measure = [] { return 950'000; };
  config.max_memory_bytes = 1'000'000;
  config.eviction_policy = EvictionPolicy::volatile_lru;
  node.configure(config);
  EXPECT_TRUE(out_of_memory("BF.RESERVE f 0.01 100000"));
  run("EXPIRE large 100");
  EXPECT_EQ(run("BF.RESERVE f 0.01 100000"), "+OK|");
}

TEST_F(BloomCommands, TheMachineLimitsAFilterWithoutMaxmemory) {
  EXPECT_TRUE(out_of_memory("BF.RESERVE f 0.01 1000000000"));
  EXPECT_TRUE(out_of_memory("BF.LOADCHUNK f 1 " + in_quotes(BloomHeader::create(0.01, 1 << 30, 2, true)->encode())));
  EXPECT_EQ(run("EXISTS f"), ":0|");
}

TEST_F(BloomCommands, AFilterStopsGrowingWhenItsRateReachesZero) {
  run("BF.RESERVE f 1e-307 1 EXPANSION 1");
  std::string reply;
  for (int i = 0; i < 100; ++i) reply = run(fmt::format("BF.ADD f {}", i));
  EXPECT_EQ(reply, "-ERR problem inserting into filter|");
  replay("BF.ADD f 99");
  EXPECT_EQ(raw({"RESTORE", "g", "0", dump("f")}), "+OK\r\n");
  EXPECT_EQ(run("BF.MEXISTS g 0 99"), "*2|:1|:0|");
}

TEST_F(BloomCommands, ChunksAndPayloadsRecreateAFilter) {
  run("BF.INSERT f CAPACITY 3 EXPANSION 32768 ITEMS a b c d e f");
  std::string cursor = "0";
  for (int chunk = 0; chunk < 3; ++chunk) {
    const std::string reply = raw({"BF.SCANDUMP", "f", cursor});
    cursor = reply.substr(5, reply.find('\r', 5) - 5);
    ASSERT_EQ(raw({"BF.LOADCHUNK", "g", cursor, bulk_in(reply)}), "+OK\r\n");
  }
  EXPECT_EQ(run("BF.SCANDUMP f " + cursor), "*2|:0|$0||");
  ASSERT_EQ(raw({"RESTORE", "h", "0", dump("g")}), "+OK\r\n");
  EXPECT_TRUE(dump("h") == dump("f"));
  EXPECT_EQ(run("BF.MEXISTS h a f z"), "*3|:1|:1|:0|");
}

TEST_F(BloomCommands, InvalidAndOldHeadersAreRefused) {
  using Damage = void (*)(BloomHeader&);
  const auto load = [&](Damage damage) {
    BloomHeader header = BloomHeader::create(0.01, 10, 2, true).value();
    damage(header);
    return shown(raw({"BF.LOADCHUNK", "f", "1", header.encode()}));
  };
  const Damage damages[] = {
      [](BloomHeader& h) { h.layers.clear(); },
      [](BloomHeader& h) { h.layers.resize(2000, h.layers[0]); },
      [](BloomHeader& h) { h.expansion = 0; },
      [](BloomHeader& h) { h.flags |= 64; },
      [](BloomHeader& h) { h.layers[0].bits = 0; },
      [](BloomHeader& h) { h.layers[0].bits = UINT64_MAX; },
      [](BloomHeader& h) { h.layers[0].capacity = 0; },
      [](BloomHeader& h) { h.layers[0].hashes = 0; },
      [](BloomHeader& h) { h.layers[0].hashes = 1'000'000; },
      [](BloomHeader& h) { h.layers[0].error_rate = NAN; },
  };
  for (const Damage& damage : damages) EXPECT_EQ(load(damage), "-ERR received bad data|") << &damage - damages;
  EXPECT_TRUE(load([](BloomHeader& h) { h.flags = BloomHeader::kExactSize; }).contains("32-bit hashes"));
  EXPECT_TRUE(load([](BloomHeader& h) { h.flags = BloomHeader::kWideHashes; }).contains("power-of-two sizes"));
  EXPECT_EQ(load([](BloomHeader&) {}), "+OK|");
}

TEST_F(BloomCommands, ADamagedPayloadIsRefusedOrGivesAWorkingFilter) {
  run("BF.INSERT f CAPACITY 1 ITEMS a b c");
  std::string body = dump("f");
  body.resize(body.size() - test::kFooterBytes);
  const auto restores = [&](const std::string& value) {
    return raw({"RESTORE", "g", "0", test::sealed(value), "REPLACE"}) == "+OK\r\n";
  };
  ASSERT_TRUE(restores(body));
  for (size_t at = 1; at < body.size(); ++at) {
    SCOPED_TRACE(at);
    EXPECT_FALSE(restores(body.substr(0, at)));
    for (const char byte : {'\x00', '\x3f', '\x81', '\xff'}) {
      if (!restores(std::string(body).replace(at, 1, 1, byte))) continue;
      run("BF.ADD g new");
      EXPECT_EQ(run("BF.EXISTS g new"), ":1|");
      EXPECT_EQ(raw({"RESTORE", "h", "0", dump("g"), "REPLACE"}), "+OK\r\n");
    }
  }
}

}  // namespace
}  // namespace holdfast::node::testing
