#include "node/scripting/script_cache.h"

#include <gtest/gtest.h>

#include "tests/unit/node/scripting/script_fixture.h"

namespace holdfast::node::scripting::testing {
namespace {

class ScriptCaches : public ScriptTest {};

TEST_F(ScriptCaches, ThoseUsedLastStayAndThoseLoadedAlways) {
  const Digest loaded = (*scripts.load("return 'loaded'"))->digest;
  const Digest first = (*scripts.evaluate("return 'first'"))->digest;
  const Digest second = (*scripts.evaluate("return 'second'"))->digest;
  for (size_t i = 2; i < ScriptCache::kMaxEvaluated; ++i) ASSERT_TRUE(scripts.evaluate(fmt::format("return {}", i)));
  EXPECT_NE(scripts.find(first), nullptr);
  ASSERT_TRUE(scripts.evaluate("return 'one more'"));
  EXPECT_TRUE(scripts.knows(loaded) && scripts.knows(first));
  EXPECT_FALSE(scripts.knows(second));
  EXPECT_EQ(scripts.size(), ScriptCache::kMaxEvaluated + 1);
  // An evaluated script that is loaded as well leaves its place to others.
  ASSERT_TRUE(scripts.load("return 'first'"));
  for (size_t i = 0; i < 2 * ScriptCache::kMaxEvaluated; ++i)
    ASSERT_TRUE(scripts.evaluate(fmt::format("return -{}", i)));
  EXPECT_TRUE(scripts.knows(first));
}

TEST_F(ScriptCaches, ManyDifferentTextsTakeLittleMemory) {
  for (int i = 0; i < 100'000; ++i)
    ASSERT_TRUE(scripts.evaluate(fmt::format("return redis.call('set', 'key', '{}')", i)));
  EXPECT_LT(interpreter.memory_bytes() + scripts.script_bytes(), 4u << 20);
}

TEST_F(ScriptCaches, DigestsAreReadInEitherCase) {
  const Digest digest = sha1("x");
  EXPECT_EQ(parse_digest(to_hex(digest)), digest);
  EXPECT_EQ(parse_digest("11F6AD8EC52A2984ABAAFD7C3B516503785C2072"), digest);
  EXPECT_EQ(parse_digest("abc"), std::nullopt);
  EXPECT_EQ(parse_digest(std::string(40, 'x')), std::nullopt);
  EXPECT_EQ(parse_digest("11f6ad8ec52a2984abaafd7c3b516503785c207 "), std::nullopt);
}

}  // namespace
}  // namespace holdfast::node::scripting::testing
