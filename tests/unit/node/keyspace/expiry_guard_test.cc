#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/unit/node/keyspace/test_util.h"

namespace holdfast::node {
namespace {

class ExpiryGuardTest : public ::testing::Test, private ExpiryGuard {
 protected:
  static constexpr int kKept = 5000;
  static constexpr int64_t kExpiredAt = kNow - 100;

  ExpiryGuardTest() {
    keys.begin(at(kNow), ExpiryMode::remove);
    keys.set_expiry_guard(this);
    for (int i = 0; i < kKept; ++i) keys.set(0, std::to_string(i), Value::integer(i), at(kExpiredAt));
  }

  int64_t kept_from_ms() const override { return kept_from; }
  void passed_over(int64_t expires_ms) override { awaited = expires_ms; }
  bool releases(int, const Entry&) override {
    ++questions;
    return releasing;
  }
  void replacing(int, std::string_view key) override { replaced.emplace_back(key); }

  SeededRandom random{3};
  Keyspace keys{2, random};
  int64_t kept_from = kExpiredAt, awaited = 0;
  bool releasing = false;
  int questions = 0;
  std::vector<std::string> replaced;
};

TEST_F(ExpiryGuardTest, TheActiveExpiryReportsKeptKeysWithoutVisitingThem) {
  EXPECT_EQ(expire_all(keys, 0), 1);
  EXPECT_EQ(questions, 0);
  EXPECT_EQ(awaited, kExpiredAt);
}

TEST_F(ExpiryGuardTest, AKeyThatIsNotReleasedIsVisitedAgainOnlyWhenTheGuardsTimeAdvances) {
  ++kept_from;
  expire_all(keys, 0);
  expire_all(keys, 0);
  EXPECT_EQ(questions, kKept);
  ++kept_from;
  releasing = true;
  expire_all(keys, 0);
  EXPECT_EQ(keys.key_count(0), 0);
}

TEST_F(ExpiryGuardTest, ReadsDoNotFindKeptKeys) {
  EXPECT_EQ(keys.read(0, "1"), nullptr);
  EXPECT_EQ(keys.random_key(0, random), nullptr);
  keys.set(0, "live", Value::integer(1));
  EXPECT_EQ(keys.random_key(0, random), keys.find_raw(0, "live"));
  EXPECT_EQ(keys.key_count(0), kKept + 1);
}

TEST_F(ExpiryGuardTest, WritesRemoveAKeptKeyAsExpired) {
  EXPECT_FALSE(keys.erase(0, "1"));
  keys.set(0, "2", Value::integer(1), Keyspace::Expiry::keep);
  keys.rename(0, "2", "3");
  keys.set(1, "4", Value::integer(1));
  keys.move(1, "4", 0);
  EXPECT_EQ(replaced, (std::vector<std::string>{"1", "2", "3", "4"}));
  EXPECT_EQ(keys.stats().expired_keys, 4);
  EXPECT_EQ(keys.expire_count(0), kKept - 4);
}

}  // namespace
}  // namespace holdfast::node
