#include "node/types/listpack_search.h"

#include <gtest/gtest.h>

#include <string>

#include "common/base/random.h"

namespace holdfast::node {
namespace {

std::string searched_text(uint64_t number) {
  return std::string(number % 3 == 0 ? 0 : number % 90, 'x') + std::to_string(number);
}

TEST(ListpackSearch, FindsWhatALinearSearchFindsWhileTheListpackGrows) {
  for (const size_t step : {1u, 2u}) {
    SeededRandom random(step);
    Listpack pack;
    ListpackSearch search(2000);
    for (int i = 0; i < 2000; ++i) {
      const std::string text = searched_text(random.below(400));
      const auto expected = pack.find(pack.first(), text, step);
      ASSERT_EQ(search.find(pack, text, step), expected) << text;
      if (expected != Listpack::kEnd || random.below(2) == 0) continue;
      pack.append(text);
      if (step == 2) pack.append(searched_text(random.below(400)));
    }
    EXPECT_TRUE(search.indexed());
  }
}

TEST(ListpackSearch, BuildsAnIndexOnlyIfThatIsCheaper) {
  const auto indexed = [](uint64_t elements, uint64_t first, uint64_t searches) {
    Listpack pack;
    for (uint64_t i = 0; i < elements; ++i) pack.append("m" + std::to_string(i));
    ListpackSearch search(searches);
    for (uint64_t i = first; i < first + searches; ++i) search.find(pack, "m" + std::to_string(i));
    return search.indexed();
  };
  EXPECT_TRUE(indexed(100, 50, 100));
  EXPECT_TRUE(indexed(100, 0, 100));
  EXPECT_FALSE(indexed(100, 90, 4)) << "few searches";
  EXPECT_FALSE(indexed(500, 0, 20)) << "short searches";
  EXPECT_FALSE(indexed(5, 0, 100)) << "few elements";
}

}  // namespace
}  // namespace holdfast::node
