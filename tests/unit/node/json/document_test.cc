#include "node/json/document.h"

#include <gtest/gtest.h>

#include <thread>
#include <unordered_map>

#include "common/base/random.h"
#include "node/json/blocks.h"
#include "node/json/frozen_json.h"
#include "node/json/parser.h"
#include "node/json/text.h"

namespace holdfast::node::json {
namespace {

std::string compact_text(View value) {
  std::string text;
  append_text(text, value);
  return text;
}

// A document as a plain tree.
struct TreeModel {
  std::string name, scalar;  // A container has no scalar.
  bool object = false;
  std::vector<TreeModel> children;

  std::string text() const {
    if (!scalar.empty()) return scalar;
    std::string out = object ? "{" : "[";
    for (const TreeModel& child : children) {
      if (&child != children.data()) out += ',';
      if (object) out += '"' + child.name + "\":";
      out += child.text();
    }
    return out + (object ? '}' : ']');
  }
};

void expect_same(View value, const TreeModel& model) {
  ASSERT_EQ(text_size(value), model.text().size());
  if (!model.scalar.empty()) return;
  ASSERT_EQ(value.size(), model.children.size());
  for (const Child& child : value.children()) {
    ASSERT_EQ(value.at(child.position).bytes(), child.value.bytes());
    if (model.object) {
      const auto found = value.find(model.children[child.position].name);
      ASSERT_TRUE(found && found->position == child.position && found->value.bytes() == child.value.bytes());
    }
    ASSERT_TRUE(is_pointer(value.bytes()) || !is_pointer(child.value.bytes()));
    expect_same(child.value, model.children[child.position]);
  }
  if (tag_of(value.bytes()) == tag::kLongObject) {
    ASSERT_EQ(long_container(value.bytes()).index.size(), value.size());
  }
}

class MovesEveryBlock final : public BlockMover {
 public:
  void find_sparse(std::span<const void* const>, std::span<size_t> slab_bytes) override {
    std::ranges::fill(slab_bytes, 4096);
  }
  void* better_place(const void*, size_t, size_t bytes, size_t, BlockKind) override {
    moved_bytes += bytes;
    return std::malloc(bytes);
  }
  void release(void* block, BlockKind) override { std::free(block); }

  bool step(Document& document, uint64_t& offset) {
    CompactionCount count;
    Compaction work(*this, count);
    return document.compact(offset, work);
  }

  size_t moved_bytes = 0;
};

class RandomEdits {
 public:
  explicit RandomEdits(uint64_t seed) : random_(seed) {
    model = container(seed % 3 == 0 ? 1500 : 3, 0);
    document = *parse(model.text());
  }

  void edit() {
    std::vector<Position> location;
    TreeModel* at = &model;
    while (!at->children.empty() && random_.chance(0.65)) {
      location.push_back(below(at->children.size()));
      at = &at->children[location.back()];
    }
    TreeModel fresh = value(2);
    const Document parsed = *parse(fresh.text());
    auto& children = at->children;
    if (at->scalar.starts_with('"') && random_.chance(0.6)) {
      const std::string suffix = padding() + "\\t";
      at->scalar.insert(at->scalar.size() - 1, suffix);
      document.append(location, suffix);
      EXPECT_EQ(document.at(location).string_length(), unescaped_size(at->scalar) - 2);
    } else if (!children.empty() && random_.chance(0.05)) {
      edit_many(location, children);
    } else if (!at->scalar.empty() || (!location.empty() && random_.chance(0.1))) {
      fresh.name = at->name;
      *at = fresh;
      document.replace(location, parsed.root());
    } else if (!children.empty() && random_.chance(0.45)) {
      const Position first = below(children.size());
      const Position count = random_.chance(0.05) ? 1 + below(children.size() - first) : 1;
      children.erase(children.begin() + first, children.begin() + first + count);
      document.erase(location, first, count);
    } else if (at->object) {
      fresh.name = new_name();
      EXPECT_FALSE(document.at(location).find(fresh.name));
      children.push_back(fresh);
      document.add(location, fresh.name, parsed.root());
    } else {
      const Position before = below(children.size() + 1);
      const size_t count = fresh.text().size() < 30 && random_.chance(0.05) ? below(1500) : 1;
      children.insert(children.begin() + before, count, fresh);
      document.insert(location, before, std::vector(count, parsed.root()));
    }
  }

  TreeModel model;
  Document document;

 private:
  void edit_many(Location location, std::vector<TreeModel>& children) {
    const double share = random_.chance(0.3) ? 1 : 0.1, removals = random_.chance(0.2) ? 1 : 0.2;
    std::vector<Position> positions;
    for (Position i = 0; i < children.size(); ++i) {
      if (random_.chance(share)) positions.push_back(i);
    }
    size_t next = 0, removed = 0;
    document.edit_children(location, positions, [&](Document& child) {
      const auto old = children.begin() + (positions[next++] - removed);
      EXPECT_TRUE(compact_text(child.root()) == old->text());
      if (random_.chance(removals)) {
        children.erase(old);
        ++removed;
        return false;
      }
      const std::string name = std::exchange(*old, value(0)).name;
      old->name = name;
      child.replace({}, parse(old->text())->root());
      return true;
    });
  }

  Position below(size_t bound) { return static_cast<Position>(random_.below(bound)); }

  // Returns text that is short, or near one of the lengths at which an encoding changes.
  std::string padding() {
    constexpr size_t kLimits[] = {63, kMaxShortString, 255, 1000, kMaxPackedBytes};
    return std::string(random_.chance(0.93) ? below(12) : kLimits[below(5)] - 12 + below(16), 'x');
  }

  std::string new_name() { return std::to_string(++names_) + padding(); }

  TreeModel container(size_t size, int depth) {
    TreeModel made{.object = random_.chance(0.5)};
    const bool regular = random_.chance(0.5);
    for (size_t i = 0; i < size; ++i) {
      made.children.push_back(value(depth));
      made.children.back().name = regular ? "m" + std::to_string(i) : new_name();
    }
    return made;
  }

  TreeModel value(int depth) {
    if (depth > 0 && random_.chance(0.4))
      return random_.chance(0.1) ? container(below(130), 0) : container(below(5), depth - 1);
    if (random_.chance(0.5)) return {.scalar = '"' + padding() + '"'};
    constexpr const char* kScalars[] = {"null", "true", "7", "-70000", "19.99", "0.1234567891", "1e300", "\"\\n\""};
    return {.scalar = kScalars[below(std::size(kScalars))]};
  }

  SeededRandom random_;
  size_t names_ = 0;
};

TEST(JsonDocument, RandomEditsMatchATreeAndLeaveCopiesAlone) {
  for (uint64_t seed = 0; seed < 24 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    RandomEdits edits(seed);
    MovesEveryBlock mover;
    uint64_t offset = 0;
    for (int round = 0; round < 15; ++round) {
      const Document copy = round % 3 == 0 ? Document() : edits.document;
      const std::string copy_text = compact_text(copy.root());
      for (int step = 0; step < 60; ++step) {
        edits.edit();
        if (!mover.step(edits.document, offset)) offset = 0;
      }
      ASSERT_TRUE(compact_text(copy.root()) == copy_text);
      ASSERT_TRUE(compact_text(edits.document.root()) == edits.model.text());
      expect_same(edits.document.root(), edits.model);
    }
  }
}

Document numbered_members(size_t count) {
  Document document = Document::empty(Kind::object);
  for (size_t i = 0; i < count; ++i) document.add({}, std::to_string(i), Document::integer(i).root());
  document.shrink_to_fit();
  return document;
}

TEST(JsonDocument, ALargeObjectShrinksWithItsMembers) {
  Document document = numbered_members(20000);
  const size_t full = document.memory_bytes();
  for (Position kept = 1; kept <= 200; ++kept) document.erase({}, kept, 99);
  EXPECT_LT(document.memory_bytes(), full / 60);
  for (size_t i = 0; i < 20000; ++i) ASSERT_EQ(document.root().find(std::to_string(i)).has_value(), i % 100 == 0);
  document.erase({}, 2, 198);
  EXPECT_FALSE(is_pointer(document.root().bytes()));
  EXPECT_EQ(compact_text(document.root()), R"({"0":0,"100":100})");
}

TEST(JsonDocument, MembersWithTheSameHashAreToldApart) {
  std::unordered_map<uint64_t, size_t> seen;
  size_t number = 0;
  while (seen.emplace(index_key("n" + std::to_string(number), 0), number).second) ++number;
  const std::string second = "n" + std::to_string(number), first = "n" + std::to_string(seen[index_key(second, 0)]);
  Document document =
      *parse(fmt::format(R"({{"{0}":1,"{1}":2,"long":"{2}","{0}":3}})", first, second, std::string(5000, 'x')));
  EXPECT_TRUE(document.root().find(first)->value.integer() == 3);
  EXPECT_TRUE(document.root().find(second)->value.integer() == 2);
  document.erase({}, 0);
  EXPECT_FALSE(document.root().find(first));
  EXPECT_EQ(document.root().find(second)->position, 0U);
}

TEST(JsonDocument, MembersAreRenumberedWhenTheSerialNumbersRunOut) {
  const std::string name(2000, 'x');
  std::string member, key, object;
  append_word(member, Serial{UINT32_MAX});
  append_string(member, name);
  append_copy(member, View());
  append_word(key, index_key(name, UINT32_MAX));
  append_container(object, Kind::object, {{}, name.size() + 9, {Records::members, member}, {Records::index, key}});
  Document document{View(object.data())};
  release(object.data());
  document.add({}, "next", View());
  EXPECT_EQ(document.root().find(name)->position, 0U);
  EXPECT_EQ(document.root().find("next")->position, 1U);
}

TEST(JsonDocument, AnEditCopiesOnlyItsPathAndReportsIt) {
  Document document = numbered_members(20000);
  EXPECT_EQ(document.take_unshared_bytes(), 0U);
  const Document copy = document;
  document.replace(std::array<Position, 1>{12345}, View());
  const size_t path = document.take_unshared_bytes();
  EXPECT_TRUE(path > 0 && path < 5000) << path;
  document.replace({}, View());
  EXPECT_EQ(path + document.take_unshared_bytes() + sizeof(LongContainer), copy.memory_bytes());
}

TEST(JsonDocument, AFrozenDocumentIsExactUnderEditsAndMayBeAbandoned) {
  for (uint64_t seed = 0; seed < 30; seed += 3) {
    RandomEdits edits(seed);
    for (int step = 0; step < 30; ++step) edits.edit();
    const std::string expected = edits.model.text();
    if (!is_pointer(edits.document.root().bytes())) continue;
    FrozenJson frozen(edits.document.root()), abandoned(edits.document.root());
    std::string text, half;
    abandoned.write(half, expected.size() / 2);
    for (int step = 0; step < 101; ++step) {
      edits.edit();
      frozen.write(text, text.size() + expected.size() / 100 + 1);
    }
    EXPECT_TRUE(text == expected && expected.starts_with(half)) << seed;
    EXPECT_EQ(frozen.text_size(), expected.size());
    EXPECT_LT(frozen.memory_bytes(), 16U);
  }
}

TEST(JsonDocument, AFrozenDocumentSharesOnlyWhatItHasNotWritten) {
  Document document = Document::empty(Kind::object);
  document.add({}, "inner", numbered_members(20000).root());
  FrozenJson frozen(document.root());
  std::string text;
  frozen.write(text, frozen.text_size() / 2);
  document.replace(std::array<Position, 2>{0, 5000}, View());
  EXPECT_EQ(document.take_unshared_bytes(), 0U);
  document.replace(std::array<Position, 2>{0, 15000}, View());
  EXPECT_GT(document.take_unshared_bytes(), 0U);
}

TEST(JsonDocument, AGrowingStringRarelyMoves) {
  Document document = Document::string(std::string(5000, 'x'));
  size_t moves = 0;
  for (int i = 0; i < 10000; ++i) {
    const char* before = document.root().escaped().data();
    document.append({}, "0123456789");
    if (document.root().escaped().data() != before) ++moves;
  }
  EXPECT_LT(moves, 25U);
}

TEST(JsonDocument, CompactionMovesEachBlockOnceInShortSteps) {
  Document document = numbered_members(5000);
  document.add({}, "inner", numbered_members(5000).root());
  document.add({}, std::string(5000, 'n'), Document::string(std::string(6000, 'v')).root());
  MovesEveryBlock mover;
  size_t steps = 0;
  for (uint64_t offset = 0; mover.step(document, offset);) ++steps;
  EXPECT_EQ(mover.moved_bytes, document.memory_bytes());
  EXPECT_GT(steps, 4U);
}

TEST(JsonDocument, AnotherThreadMayFreeACopy) {
  RandomEdits edits(3);
  for (int round = 0; round < 50; ++round) {
    const std::jthread lazy_free([copy = std::make_unique<Document>(edits.document)]() mutable { copy.reset(); });
    for (int step = 0; step < 10; ++step) edits.edit();
  }
  EXPECT_TRUE(compact_text(edits.document.root()) == edits.model.text());
}

}  // namespace
}  // namespace holdfast::node::json
