#include "node/sites/cell_list.h"

#include <gtest/gtest.h>

#include <random>
#include <set>

namespace holdfast::node::sites {
namespace {

TEST(SiteCellList, SortsLikeASetOfCells) {
  std::mt19937 random(1);
  for (const int count : {0, 1, 2, 50, 5000}) {
    CellList list;
    std::set<OwnedCell> expected;
    for (int i = 0; i < count; ++i) {
      std::string name(random() % 3 * 65, 'p');
      for (size_t left = random() % 14; left > 0; --left) name += random() % 4 == 0 ? '\xff' : '\0';
      const Cell cell{random() % 2 == 0 ? CellType::set : CellType::hash, name};
      list.add(cell);
      expected.emplace(cell);
    }
    list.sort();
    ASSERT_EQ(list.size(), expected.size());
    for (size_t i = 0; const Cell cell : expected) ASSERT_TRUE(list[i++] == cell) << i;
  }
}

}  // namespace
}  // namespace holdfast::node::sites
