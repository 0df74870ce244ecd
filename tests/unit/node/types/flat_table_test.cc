#include "node/types/flat_table.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "common/base/random.h"

namespace holdfast::node {
namespace {

struct FlatElement {
  std::string name, value;
  std::optional<int64_t> word;
  bool operator==(const FlatElement&) const = default;
};
using FlatModel = std::vector<FlatElement>;

FlatModel elements_of(const FlatTable& table) {
  FlatModel all;
  table.for_each(0, [&](std::string_view name, std::string_view value, size_t index) {
    EXPECT_EQ(table.find(name), index);
    all.push_back({std::string(name), std::string(value), std::nullopt});
    if (index < table.ordered()) all.back().word = table.word(index);
  });
  return all;
}

// Returns a text in any of the encodings of a listpack.
std::string any_encoding(RandomSource& random) {
  const std::string number = std::to_string(random.below(100));
  switch (random.below(6)) {
    case 0:
      return number;
    case 1:
      return std::to_string(static_cast<int64_t>(random.next()) >> random.below(64));
    case 2:
      return std::string(random.below(50) == 0 ? 4200 : 60 + random.below(80), 'x') + number;
    case 3:
      return "";
    default:
      return "e" + number;
  }
}

void change_flat(FlatTable& table, FlatModel& model, RandomSource& random) {
  const std::string name = any_encoding(random), value = any_encoding(random);
  const bool present = std::ranges::find(model, name, &FlatElement::name) != model.end();
  ASSERT_EQ(table.find(name) != FlatTable::kNone, present);
  if (!present && (model.empty() || random.below(2) == 0)) {
    if (table.append(name, value)) model.push_back({name, value, std::nullopt});
    return;
  }
  const size_t index = random.below(model.size()), ordered = table.ordered();
  const auto move_to = [&](size_t to, std::optional<int64_t> word) {
    FlatElement element = model[index];
    element.word = word;
    model.erase(model.begin() + static_cast<ptrdiff_t>(index));
    model.insert(model.begin() + static_cast<ptrdiff_t>(to), element);
  };
  switch (random.below(4)) {
    case 0:
      table.erase(index);
      model.erase(model.begin() + static_cast<ptrdiff_t>(index));
      break;
    case 1:
      if (table.set_value(index, value)) model[index].value = value;
      break;
    case 2: {
      const size_t before = random.below(ordered + 1);
      const auto word = static_cast<int64_t>(random.next());
      table.order(index, before, word);
      move_to(index < before ? before - 1 : before, word);
      break;
    }
    default:
      if (index >= ordered) break;
      table.unorder(index);
      move_to(ordered - 1, std::nullopt);
  }
}

TEST(FlatTable, AgreesWithAVectorThroughRandomChangesInOwnAndLentMemory) {
  for (uint64_t seed = 1; seed <= 6; ++seed) {
    SCOPED_TRACE(seed);
    SeededRandom random(seed);
    PackRoom room;
    FlatTable table;
    if (seed % 2 == 0) table = FlatTable(LentBytes({ValueForm::flat_hash, table.bytes()}, room));
    FlatModel model;
    for (int step = 0; step < 1500; ++step) {
      ASSERT_NO_FATAL_FAILURE(change_flat(table, model, random));
      if (step % 10 != 0) continue;
      ASSERT_EQ(elements_of(table), model) << step;
    }
    EXPECT_EQ(elements_of(table.clone()), model);
    while (table.size() > 0) table.erase(0);
    table.own_bytes();
    EXPECT_LE(table.memory_bytes(), 16u);
  }
}

TEST(FlatTable, ComesFromAListpack) {
  SeededRandom random(1);
  Listpack pairs;
  FlatModel model;
  for (int i = 0; i < 60; ++i) {
    const std::string name = any_encoding(random), value = any_encoding(random);
    if (name.size() + value.size() > 1000 || pairs.find(pairs.first(), name, 2) != Listpack::kEnd) continue;
    pairs.append_pair(name, value);
    model.push_back({name, value, std::nullopt});
  }
  const auto table = FlatTable::of_pairs(pairs);
  ASSERT_TRUE(table);
  EXPECT_EQ(elements_of(*table), model);
  EXPECT_FALSE(table->marked());
}

TEST(FlatTable, RefusesAListpackWhoseIntegersAreTooLongAsText) {
  Listpack pairs;
  for (int i = 0; i < 250; ++i) pairs.append_pair(std::to_string(INT64_MAX - i), std::to_string(INT64_MIN + i));
  ASSERT_LT(pairs.size_bytes(), FlatTable::kMaxRecordBytes);
  EXPECT_FALSE(FlatTable::of_pairs(pairs));
}

TEST(FlatTable, WideBoundsUseAllOfTheOffsets) {
  FlatTable table;
  FlatModel model;
  const std::string value(120, 'v');
  while (table.append(std::to_string(model.size()), value, FlatTable::kWide)) {
    model.push_back({std::to_string(model.size()), value, std::nullopt});
  }
  ASSERT_GT(table.bytes().size(), UINT16_MAX);
  table.erase(1);
  model.erase(model.begin() + 1);
  ASSERT_TRUE(table.set_value(400, value + value, FlatTable::kWide));
  model[400] = {"401", value + value, std::nullopt};
  EXPECT_EQ(elements_of(table.clone()), model);
  EXPECT_FALSE(FlatTable().append("name", std::string(40'000, 'v'), FlatTable::kWide));
}

TEST(FlatTable, RefusesToExceedItsLimits) {
  FlatTable many;
  for (size_t i = 0; i < FlatTable::kMaxElements; ++i) ASSERT_TRUE(many.append(std::to_string(i)));
  EXPECT_FALSE(many.append("more"));
  const std::string half(FlatTable::kMaxRecordBytes / 2, 'x');
  FlatTable wide;
  ASSERT_TRUE(wide.append("a", half));
  ASSERT_TRUE(wide.append("b", "short"));
  EXPECT_FALSE(wide.append("c", half));
  EXPECT_FALSE(wide.set_value(1, half));
  EXPECT_TRUE(wide.set_value(0, half + "y"));
  EXPECT_EQ(elements_of(wide), (FlatModel{{"a", half + "y", {}}, {"b", "short", {}}}));
}

}  // namespace
}  // namespace holdfast::node
