// How much one call of SCAN and its relatives looks at and returns, and that a whole walk meets every element.
#include <set>

#include "common/base/text.h"
#include "tests/unit/node/commands/node_fixture.h"

namespace holdfast::node {
namespace {

class Scans : public testing::NodeTest {
 protected:
  struct Walk {
    size_t calls = 0, fewest = SIZE_MAX, most = 0;  // replies of a call but the last
    std::multiset<std::string> found;
  };
  // Goes on with `command` (a "{}" is the cursor) to the end. `words`: for each element.
  Walk walk(const std::string& command, size_t words) {
    Walk walk;
    std::string cursor = "0";
    do {
      const std::string reply = run(fmt::format(fmt::runtime(command), cursor));
      std::vector<std::string> parts;
      for (size_t at = 0; at < reply.size(); at = reply.find('|', at) + 1) {
        parts.push_back(reply.substr(at, reply.find('|', at) - at));
      }
      cursor = parts[2];
      ++walk.calls;
      const size_t count = (parts.size() - 4) / 2 / words;
      if (cursor != "0") walk.fewest = std::min(walk.fewest, count), walk.most = std::max(walk.most, count);
      for (size_t i = 5; i < parts.size(); i += 2 * words) walk.found.insert(parts[i]);
    } while (cursor != "0" && walk.calls < 100'000);
    return walk;
  }
};

constexpr size_t kBucket = 63;  // more than one bucket and what was displaced from it can hold

TEST_F(Scans, CountIsWhatOneCallLooksAt) {
  for (int i = 0; i < 20'000; ++i) run(fmt::format("SET key:{} 1", i));
  for (const char* filter : {"MATCH nosuch*", "TYPE list"}) {
    const Walk none = walk(fmt::format("SCAN {{}} COUNT 1000 {}", filter), 1);
    EXPECT_TRUE(none.found.empty());
    EXPECT_GE(none.calls, 20'000 / (1000 + kBucket)) << filter;
    EXPECT_LE(none.calls, 20u) << filter;
  }
  const Walk all = walk("SCAN {} COUNT 100", 1);
  EXPECT_GE(all.fewest, 100u);
  EXPECT_LE(all.most, 100 + kBucket);
  EXPECT_EQ(std::set(all.found.begin(), all.found.end()).size(), 20'000u);
}

TEST_F(Scans, SwapdbNeitherHidesKeysNorStartsTheScanOver) {
  for (const char* db : {"1", "0"}) {
    run(fmt::format("SELECT {}", db));
    for (int i = 0; i < 1000; ++i) run(fmt::format("SET key:{} 1", i));
  }
  std::set<std::string> seen;
  std::string cursor = "0";
  int calls = 0;
  do {
    const std::string reply = run("SCAN " + cursor + " COUNT 100");
    const auto words = split(reply, '|');
    cursor = words[2];
    for (size_t i = 5; i < words.size(); i += 2) seen.emplace(words[i]);
    run("SWAPDB 0 1");
    ASSERT_LE(++calls, 11);
  } while (cursor != "0");
  EXPECT_EQ(seen.size(), 1000u);
}

TEST_F(Scans, CountIsAsManyPairs) {
  for (int i = 0; i < 5000; ++i) {
    run(fmt::format("HSET h field:{} {}", i, i));
    run(fmt::format("ZADD z {} member:{}", i, i));
    run(fmt::format("SADD s member:{}", i));
  }
  for (const auto& [command, words] : {std::pair("HSCAN h", 2), std::pair("ZSCAN z", 2), std::pair("SSCAN s", 1)}) {
    const Walk all = walk(std::string(command) + " {} COUNT 100", static_cast<size_t>(words));
    EXPECT_GE(all.fewest, 100u) << command;
    EXPECT_LE(all.most, 100 + kBucket) << command;
    EXPECT_EQ(std::set(all.found.begin(), all.found.end()).size(), 5000u) << command;
    const Walk none = walk(std::string(command) + " {} COUNT 100 MATCH nosuch*", static_cast<size_t>(words));
    EXPECT_GE(none.calls, 5000 / (100 + kBucket)) << command;
  }
}

}  // namespace
}  // namespace holdfast::node
