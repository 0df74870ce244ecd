#include "node/analysis/prefix_tree.h"

#include <fmt/format.h>

#include <functional>
#include <map>

#include "common/base/random.h"

namespace holdfast::node {
namespace {

class Prefixes : public ::testing::Test {
 protected:
  using Counts = std::map<std::string, uint64_t>;

  std::string token(std::string_view alphabet, size_t length) {
    std::string text;
    while (text.size() < length) text += alphabet[random.below(alphabet.size())];
    return text;
  }
  std::string word(size_t length = 9) { return token("ghijklmnopqrstuvwxyz", length); }

  void add(std::string key, uint64_t bytes = 100) { keys.emplace_back(std::move(key), bytes); }
  void add(int count, const std::function<std::string(int)>& name, uint64_t bytes = 100) {
    for (int i = 0; i < count; ++i) add(name(i), bytes);
  }

  // Counts the keys in random order, as a hash table has them, and returns their number by prefix.
  Counts counts() {
    for (size_t i = keys.size(); i > 1; --i) std::swap(keys[i - 1], keys[random.below(i)]);
    PrefixTree tree({random.next(), random.next()});
    KeyUsage total;
    for (const auto& [key, bytes] : keys) {
      const KeyUsage usage = KeyUsage::of_key(bytes, random.chance(0.5));
      tree.add(0, key, ValueType::string, usage);
      total += usage;
      while (tree.busy()) tree.tidy();
    }
    for (tree.finish(); tree.busy();) tree.tidy();
    EXPECT_LT(tree.memory_bytes(), 3U << 20);
    const PrefixRows rows = tree.rows(1000);
    KeyUsage listed = rows.others;
    Counts found;
    for (const PrefixRow& row : rows.largest) {
      listed += row.usage;
      EXPECT_TRUE(found.emplace(row.prefix, row.usage.keys).second) << row.prefix;
    }
    EXPECT_EQ(listed, total);
    return found;
  }

  SeededRandom random{7};
  std::vector<std::pair<std::string, uint64_t>> keys;
};

TEST_F(Prefixes, UserNamesCollapseHoweverManyThereAre) {
  for (const uint64_t users : {12, 300, 20'000}) {
    keys.clear();
    for (uint64_t i = 0; i < users; ++i) {
      const std::string names[] = {word(), word(4) + "." + word(), word(5) + "_" + word(3), word() + "42",
                                   word() + "1987"};
      add("user:" + names[i % 5] + ":cart");
      add("user:" + names[i % 5] + ":profile", i == 0 ? 1 << 30 : 100);
    }
    add("queue:default");
    add("queue:mailers");
    EXPECT_EQ(counts(),
              (Counts{{"user:*:cart", users}, {"user:*:profile", users}, {"queue:default", 1}, {"queue:mailers", 1}}));
  }
}

TEST_F(Prefixes, ANameInsideAPartKeepsTheWordsBeforeIt) {
  add(5000, [&](int) { return ":1:user_profile_" + word(); });
  add(500, [&](int) { return ":1:basket_" + word(); });
  const Counts found = counts();
  // A crowded branch admits a name when it sees it for the second time.
  EXPECT_GE(found.at(":1:user_profile_*"), 4999U);
  EXPECT_GE(found.at(":1:basket_*"), 499U);
}

TEST_F(Prefixes, TenantsCollapseButKindsOfKeysDoNot) {
  for (int tenant = 0; tenant < 50; ++tenant) {
    add(20, [name = word()](int i) { return fmt::format("tenant:{}:order:{}", name, i); });
  }
  Counts expected = {{"tenant:*:order:*", 1000}};
  for (int kind = 0; kind < 100; ++kind) {
    for (const std::string& prefix : {word(), "shop:" + word()}) {
      add(20, [&](int i) { return fmt::format("{}:{}", prefix, i); });
      expected[prefix + ":*"] = 20;
    }
  }
  EXPECT_EQ(counts(), expected);
}

TEST_F(Prefixes, RandomTokensLeaveNoRowsOfTheirOwn) {
  const std::string base36 = "0123456789abcdefghijklmnopqrstuvwxyz", base62 = base36 + "ABCDEFGHIJKLMNOPQRSTUVWXYZ";
  add(3000, [&](int) { return "short:" + token(base62, 7); });
  add(3000, [&](int) { return "sess:" + token(base62 + "-_", 21); });
  add(3000, [&](int) { return "laravel_cache_" + token(base62, 40); });
  add(3000, [&](int) { return ":1:django.contrib.sessions.cache" + token(base36, 32); });
  add(3000, [&](int) { return "hex:" + token(base36.substr(0, 16), 6); });
  add(3000, [&](int i) { return fmt::format("key{}", i); });
  EXPECT_EQ(counts(), (Counts{{"short:*", 3000},
                              {"sess:*", 3000},
                              {"laravel_cache_*", 3000},
                              {":1:django.contrib.sessions.*", 3000},
                              {"hex:*", 3000},
                              {"key*", 3000}}));
}

TEST_F(Prefixes, RealPrefixesAreFoundAmongKeysThatEachHaveAnother) {
  add(100'000, [&](int i) { return fmt::format("{}:{}", word(), i); });
  add(300, [](int i) { return fmt::format("session:{}", i); });
  add(5, [](int i) { return fmt::format("report:{}", i); }, 100'000);
  add("leaderboard", 1'000'000);
  const Counts found = counts();
  EXPECT_EQ(found.size(), 4U);
  EXPECT_NEAR(static_cast<double>(found.at("session:*")), 300, 3);
  EXPECT_EQ(found.at("report:*"), 5U);
  EXPECT_EQ(found.at("leaderboard"), 1U);
}

TEST_F(Prefixes, ATreeThatIsBushyAtEveryLevelStaysBounded) {
  add(40'000, [&](int) {
    std::string key = "tree";
    for (int level = 0; level < 10; ++level) key += ":" + token("uvwxyz", 1);
    return key;
  });
  add(1000, [](int i) { return fmt::format("session:{}", i); });
  EXPECT_EQ(counts().at("session:*"), 1000U);
}

// Nothing can be folded here, because every part is already a `*`.
TEST_F(Prefixes, KeysThatFindNoRoomAreStillCounted) {
  add(20'000, [&](int) {
    std::string key;
    for (int level = 0; level < 10; ++level) key += token(":/|#", 1) + "123";
    return key;
  });
  EXPECT_EQ(counts().size(), 1000U);
}

TEST_F(Prefixes, AnyBytesAreCounted) {
  using namespace std::string_view_literals;
  add(20'000, [&](int) { return token("aZ09:/*_-.@{}\0\xff"sv, random.below(random.chance(0.1) ? 400 : 12)); });
  EXPECT_FALSE(counts().empty());
}

}  // namespace
}  // namespace holdfast::node
