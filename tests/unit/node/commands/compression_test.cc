// value-compression: which strings are compressed and when, and that no command shows it.
#include <gtest/gtest.h>

#include "node/keyspace/compression_cycle.h"
#include "tests/unit/node/commands/node_fixture.h"

namespace holdfast::node {
namespace {

class Compression : public testing::NodeTest {
 protected:
  Compression() { cycle.set_enabled(true); }

  std::string session() {
    return fmt::format(
        "user:{},locale:en-GB,theme:dark,roles:[customer,reviewer],agent:Mozilla/5.0_(X11;_Linux_x86_64)_Firefox,"
        "last_page:/catalogue/garden/tools?page={},consent:[essential,statistics],csrf:{:x}",
        random.below(100'000), random.below(50), random.next());
  }
  std::string noise(size_t length) {
    std::string bytes(length, '\0');
    for (char& byte : bytes) byte = static_cast<char>(random.next());
    return bytes;
  }
  void put(std::string_view key, std::string_view text) { node.keys().set(0, key, Value::borrowed_string(text)); }
  // Lets the time pass until the next round, and does that. Returns whether there was one.
  bool round() {
    clock.advance(CompressionCycle::kMinRest);
    for (bool walked = false;; walked = true) {
      if (const auto training = cycle.take_training()) cycle.trained(training->run());
      if (!cycle.tick(clock.now())) return walked;
      cycle.slice(clock, clock.now());
    }
  }
  void settle() {
    while (round()) {
    }
  }
  const Entry& entry(std::string_view key) { return *node.keys().find_raw(0, key); }

  bool loading = false;
  CompressionCycle cycle{node.keys(), node.compression(), [this] { return loading; }};
};

TEST_F(Compression, ADictionaryIsTrainedAndSimilarStringsShrink) {
  for (int i = 0; i < 1000; ++i) put(fmt::format("s{}", i), session());
  const std::string digest = run("DEBUG DIGEST");
  const size_t before = node.keys().memory_bytes(0);
  const int64_t changes = node.keys().changes();
  settle();
  EXPECT_LT(node.keys().memory_bytes(0), before / 2);
  EXPECT_EQ(node.compression().values, 1000u);
  EXPECT_EQ(node.compression().saved_bytes, before - node.keys().memory_bytes(0));
  EXPECT_EQ(run("DEBUG DIGEST"), digest);
  EXPECT_EQ(node.keys().changes(), changes);
  EXPECT_NE(run("INFO memory").find("compressed_values:1000|"), std::string::npos);
}

TEST_F(Compression, StringsOfAnEarlierDictionaryAreStillRead) {
  for (int i = 0; i < 1000; ++i) put(fmt::format("s{}", i), session());
  settle();
  const std::string reply = run("GET s1");
  const size_t dictionaries = TextCompressor::published();
  const std::string preamble = noise(150);  // shrinks only with a dictionary that has it
  put("early", preamble + "early");
  settle();
  ASSERT_FALSE(entry("early").is_compressed());

  clock.advance(Seconds(60));
  for (int i = 0; i < 1000; ++i) put(fmt::format("o{}", i), preamble + noise(8));
  settle();
  EXPECT_EQ(TextCompressor::published(), dictionaries + 1);
  EXPECT_TRUE(entry("early").is_compressed());
  EXPECT_EQ(node.compression().values, 2001u);
  EXPECT_EQ(run("GET s1"), reply);
}

TEST_F(Compression, SimilarNewStringsNeedNoNewDictionary) {
  for (int i = 0; i < 1000; ++i) put(fmt::format("s{}", i), session());
  settle();
  const size_t dictionaries = TextCompressor::published();
  clock.advance(Seconds(60));
  for (int i = 0; i < 1000; ++i) put(fmt::format("t{}", i), session());
  settle();
  EXPECT_EQ(TextCompressor::published(), dictionaries);
  EXPECT_EQ(node.compression().values, 2000u);
}

TEST_F(Compression, AStringThatIsWrittenAllTheTimeStaysPlain) {
  const std::string text(500, 'a'), longer(5000, 'a');
  put("quiet", text);
  put("appended", longer);
  for (int i = 0; i < 5; ++i) {
    put("busy", text);
    run("APPEND appended a");
    round();
    EXPECT_FALSE(entry("busy").is_compressed());
    EXPECT_FALSE(entry("appended").is_compressed());
  }
  EXPECT_TRUE(entry("quiet").is_compressed());
}

TEST_F(Compression, WhatDoesNotShrinkOrIsOutOfTheLimitsStaysPlain) {
  put("noise", noise(1000));
  put("short", std::string(CompressionCycle::kShortest - 1, 'a'));
  put("shortest", std::string(CompressionCycle::kShortest, 'a'));
  put("longest", std::string(CompressionCycle::kLongest, 'a'));
  put("long", std::string(CompressionCycle::kLongest + 1, 'a'));
  put("still_long", noise(Entry::kMaxEmbedded) + std::string(10'000, 'a'));
  run("SETBIT bitmap 8000 1");
  settle();
  for (const char* key : {"noise", "short", "long", "still_long", "bitmap"})
    EXPECT_FALSE(entry(key).is_compressed()) << key;
  for (const char* key : {"shortest", "longest"}) EXPECT_TRUE(entry(key).is_compressed()) << key;
}

TEST_F(Compression, EachCommandAnswersAsForThePlainString) {
  run("PFADD sketch a b c");
  run("PFDEBUG TODENSE sketch");
  Value::Scratch scratch;
  const std::string sketch(entry("sketch").bytes(scratch));
  const std::string texts[] = {std::string(1000, 'a') + "z", std::string(1024, 'b'), std::string(5000, 'c'),
                               "1." + std::string(100, '0'), sketch};
  const char* commands[] = {"GET {}",
                            "MGET {} none",
                            "STRLEN {}",
                            "GETRANGE {} 5 -2",
                            "GETBIT {} 9",
                            "BITCOUNT {}",
                            "BITPOS {} 1",
                            "BITFIELD_RO {} GET u8 8",
                            "BITFIELD {} SET u8 8 7",
                            "BITOP XOR out {0} {0}",
                            "LCS {0} {0} LEN",
                            "DUMP {}",
                            "OBJECT ENCODING {}",
                            "MEMORY USAGE {}",
                            "TYPE {}",
                            "APPEND {} x",
                            "APPEND {} ''",
                            "SETRANGE {} 3 xy",
                            "SETBIT {} 3 1",
                            "INCR {}",
                            "INCRBYFLOAT {} 1",
                            "GETEX {} EX 9",
                            "EXPIRE {} 9",
                            "SET {} new GET",
                            "GETDEL {}",
                            "COPY {} out REPLACE",
                            "RENAME {} out",
                            "PFCOUNT {}",
                            "PFCOUNT {0} {0}",
                            "PFADD {} d",
                            "PFMERGE out2 {}",
                            "SORT one BY nosort GET {}*",
                            "LPUSH {} a",
                            "EVAL \"return redis.call('get', KEYS[1])\" 1 {}"};
  run("RPUSH one ''");
  for (const std::string& text : texts) {
    for (const char* command : commands) {
      run("DEL k1 k2");
      put("k1", text);
      settle();
      ASSERT_TRUE(entry("k1").is_compressed());
      put("k2", text);
      const auto outcome = [&](std::string_view key) {
        run("DEL out out2");
        const std::string reply = run(fmt::format(fmt::runtime(command), key));
        return reply + run(fmt::format("DEBUG DIGEST-VALUE {} out out2", key));
      };
      EXPECT_EQ(outcome("k1"), outcome("k2")) << command << " of " << text.size() << " bytes";
    }
  }
}

TEST_F(Compression, ALoadCompressesAsItGoes) {
  loading = true;
  size_t plain_bytes = 0;
  for (int i = 0; i < 30'000; ++i) {
    const std::string text = session();
    plain_bytes += text.size();
    ASSERT_TRUE(node.keys().insert(0, fmt::format("s{}", i), Value::borrowed_string(text), std::nullopt));
  }
  EXPECT_LT(node.keys().memory_bytes(0), plain_bytes * 2 / 3);
  put("logged", session());
  EXPECT_TRUE(entry("logged").is_compressed());
  loading = false;
  put("written", session());
  EXPECT_FALSE(entry("written").is_compressed());
}

TEST_F(Compression, ALoadLearnsAgainWhereItsStringsAreOfAnotherKind) {
  loading = true;
  for (int i = 0; i < 3000; ++i) put(fmt::format("noise{}", i), noise(500));
  const size_t before = node.keys().memory_bytes(0);
  const std::string preamble = noise(500);
  for (int i = 0; i < 20'000; ++i) put(fmt::format("s{}", i), preamble + noise(8));
  EXPECT_LT(node.keys().memory_bytes(0) - before, 20'000u * 500 / 3);
}

TEST_F(Compression, LoadingTheSameDataAgainUsesTheSameDictionaries) {
  const std::string preambles[] = {noise(1000), noise(1000)};
  const auto load = [&] {
    run("FLUSHALL");
    loading = true;
    for (int i = 0; i < 6000; ++i) put(fmt::format("s{}", i), preambles[i / 3000] + std::to_string(i));
    loading = false;
    cycle.tick(clock.now());
    return node.keys().memory_bytes(0);
  };
  const size_t first_bytes = load();
  load();  // its first strings meet another dictionary than those of the first load
  const size_t dictionaries = TextCompressor::published();
  EXPECT_LT(load(), first_bytes * 11 / 10);
  EXPECT_EQ(TextCompressor::published(), dictionaries);
  EXPECT_EQ(run("GET s2999"), shown("$1004\r\n" + preambles[0] + "2999\r\n"));
}

TEST_F(Compression, StringsAreCompressedAgainByABetterDictionary) {
  for (int i = 0; i < 200; ++i) put(fmt::format("noise{}", i), noise(100));
  settle();
  const std::string preamble = noise(200) + std::string(200, 'a');
  put("first", preamble);
  settle();
  ASSERT_TRUE(entry("first").is_compressed());
  ASSERT_GT(entry("first").memory_bytes(), 200u);
  for (int i = 0; i < 1000; ++i) put(fmt::format("s{}", i), preamble + noise(8));
  settle();
  EXPECT_LT(entry("first").memory_bytes(), 100u);
  EXPECT_EQ(run("GET first"), shown("$400\r\n" + preamble + "\r\n"));
}

TEST_F(Compression, SwitchedOffItCountsWhatIsLeftAndThenRests) {
  put("old", std::string(500, 'a'));
  settle();
  cycle.set_enabled(false);
  put("new", std::string(500, 'a'));
  settle();
  EXPECT_EQ(node.compression().values, 1u);
  EXPECT_EQ(run("STRLEN old"), ":500|");
  run("DEL old");
  settle();
  EXPECT_EQ(node.compression().values, 0u);
  put("newer", std::string(500, 'a'));
  EXPECT_FALSE(round());
}

}  // namespace
}  // namespace holdfast::node
