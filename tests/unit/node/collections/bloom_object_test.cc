#include "node/collections/bloom_object.h"

#include <gtest/gtest.h>

#include <atomic>
#include <list>
#include <thread>

#include "common/base/random.h"
#include "node/types/murmur_hash.h"
#include "tests/unit/node/keyspace/test_movers.h"

namespace holdfast::node {
namespace {

using FilterPtr = std::unique_ptr<BloomObject>;

FilterPtr new_filter(double error_rate, uint64_t capacity, uint32_t expansion = 2) {
  return std::make_unique<BloomObject>(BloomHeader::create(error_rate, capacity, expansion, true).value());
}

FilterPtr as_filter(std::unique_ptr<Object> object) { return FilterPtr(static_cast<BloomObject*>(object.release())); }

std::string saved_bitmaps(const BloomObject& filter) {
  std::string all, scratch;
  for (size_t i = 0; i < filter.piece_count(); ++i) all += filter.piece_to_save(i, scratch);
  return all;
}

void add_numbers(BloomObject& filter, int from, int to) {
  for (int i = from; i < to; ++i) filter.add(std::to_string(i));
}

// A filter with all its bitmaps in one string.
struct PlainFilter {
  bool add(std::string_view item) {
    const uint64_t a = murmur_hash(item, 0xc6a4a7935bd1e995), b = murmur_hash(item, a);
    const auto probe = [&](size_t start, const BloomLayer& layer, int value) {
      bool all = true;
      for (uint64_t i = 0; i < layer.hashes; ++i) {
        const uint64_t bit = start * 8 + (a + i * b) % layer.bits;
        all = all && (bitmaps[bit / 8] >> bit % 8 & 1) != 0;
        bitmaps[bit / 8] |= static_cast<char>(value << bit % 8);
      }
      return all;
    };
    size_t start = 0;
    for (const BloomLayer& layer : header.layers) {
      if (probe(start, layer, 0)) return false;
      start += layer.bytes();
    }
    if (header.layers.back().room() == 0) header.layers.push_back(*header.layers.back().next(header.expansion));
    bitmaps.resize(header.bytes());
    probe(bitmaps.size() - header.layers.back().bytes(), header.layers.back(), 1);
    ++header.layers.back().items;
    return true;
  }

  BloomHeader header;
  std::string bitmaps = std::string(header.bytes(), '\0');
};

TEST(BloomFilter, CopiesAndSnapshotsMatchAModelUnderRandomChanges) {
  struct Modelled {
    FilterPtr filter;
    PlainFilter model;
    size_t next_piece = 0, next_byte = 0;
  };
  for (uint64_t seed = 1; seed <= 12; ++seed) {
    SCOPED_TRACE(seed);
    SeededRandom dice(seed);
    std::array<Modelled, 2> keys;
    for (Modelled& key : keys) {
      key.filter = new_filter(0.001, 30, seed % 2 == 0 ? 2 : 3000);
      key.model = {key.filter->header()};
    }
    std::list<Modelled> snapshots;
    std::string scratch;
    for (int step = 0; step < 1500; ++step) {
      Modelled& key = keys[dice.below(2)];
      const uint64_t action = dice.below(100);
      if (action < 1) {
        keys[dice.below(2)] = {as_filter(key.filter->clone()), key.model};
      } else if (action < 4) {
        snapshots.push_back({as_filter(key.filter->freeze()), key.model});
      } else if (action < 6) {
        const uint64_t offset = dice.below(key.model.bitmaps.size());
        const std::string bytes(1 + dice.below(key.filter->rest_of_layer(offset)), static_cast<char>(dice.below(2)));
        ASSERT_EQ(key.filter->write(offset, bytes), key.model.bitmaps.substr(offset, bytes.size()) != bytes);
        ASSERT_TRUE(key.filter->read(offset, bytes.size()) == bytes);
        key.model.bitmaps.replace(offset, bytes.size(), bytes);
      } else if (action < 20 && !snapshots.empty()) {
        Modelled& saved = snapshots.front();
        const std::string_view piece = saved.filter->piece_to_save(saved.next_piece++, scratch);
        ASSERT_EQ(saved.filter->header().encode(), saved.model.header.encode());
        ASSERT_TRUE(piece == saved.model.bitmaps.substr(saved.next_byte, piece.size()));
        saved.next_byte += piece.size();
        if (saved.next_byte == saved.model.bitmaps.size() || action == 6) snapshots.pop_front();
      } else {
        const std::string item = std::to_string(dice.below(2000));
        ASSERT_EQ(key.filter->add(item) == BloomObject::Added::yes, key.model.add(item));
        ASSERT_TRUE(key.filter->contains(item));
      }
    }
    for (const Modelled& key : keys) EXPECT_TRUE(saved_bitmaps(*key.filter) == key.model.bitmaps);
  }
}

TEST(BloomFilter, ASnapshotCostsLittleMemoryUnderAdditionsAndNoneForWrittenPieces) {
  const FilterPtr filter = new_filter(0.01, 1'000'000);
  add_numbers(*filter, 0, 1000);
  const std::string before = saved_bitmaps(*filter);
  const FilterPtr frozen = as_filter(filter->freeze());
  std::atomic<size_t> held = 0;
  const memory::CloneAccount account(frozen->memory_bytes(), held);
  filter->report_to(account);
  add_numbers(*filter, 1000, 2000);
  const size_t for_lists = held;
  EXPECT_GT(for_lists, 30'000);
  EXPECT_LT(for_lists, before.size() / 20);
  EXPECT_TRUE(saved_bitmaps(*frozen) == before);
  add_numbers(*filter, 2000, 9000);
  EXPECT_EQ(held, for_lists);
}

TEST(BloomFilter, ASnapshotOutlivesAFilterThatAnotherThreadFrees) {
  FilterPtr filter = new_filter(0.01, 1'000'000);
  add_numbers(*filter, 0, 1000);
  const std::string before = saved_bitmaps(*filter);
  const FilterPtr frozen = as_filter(filter->freeze());
  std::atomic<size_t> held = 0;
  const memory::CloneAccount account(frozen->memory_bytes(), held);
  filter->report_to(account);
  add_numbers(*filter, 1000, 2000);
  std::thread freeing([&] {
    EXPECT_TRUE(filter->clear_some());
    filter.reset();
  });
  EXPECT_TRUE(saved_bitmaps(*frozen) == before);
  freeing.join();
  EXPECT_EQ(held, frozen->memory_bytes());
}

TEST(BloomFilter, MemoryIsCloseToTheSizeOfTheBitmaps) {
  EXPECT_EQ(new_filter(0.01, 100)->memory_bytes(), 320);
  const FilterPtr large = new_filter(0.01, 100, 30'000);
  add_numbers(*large, 0, 200);
  EXPECT_GT(large->memory_bytes(), large->header().bytes());
  EXPECT_LT(large->memory_bytes(), large->header().bytes() / 100 * 101);
}

TEST(BloomFilter, ItPredictsWhatAdditionsAllocate) {
  const FilterPtr filter = new_filter(0.01, 2, 32'768);
  const std::string_view items[] = {"a", "a", "b", "c", "d"};
  EXPECT_EQ(filter->bytes_to_add(std::span(items, 3)), 0);
  const auto predicted = filter->bytes_to_add(items);
  for (const auto item : std::span(items, 4)) filter->add(item);
  EXPECT_EQ(predicted, filter->header().layers.at(1).bytes());
  const auto copy = filter->clone();
  EXPECT_EQ(filter->bytes_to_add(items), 0);
}

TEST(BloomFilter, CompactionVisitsEveryBlockThatIsNotShared) {
  FilterPtr filter = new_filter(0.01, 10, 1);
  add_numbers(*filter, 0, 1000);
  const std::string before = saved_bitmaps(*filter);
  const size_t bytes = filter->memory_bytes();
  const auto visited_blocks = [&] {
    SeededRandom dice(1);
    testing::DiceMover mover(dice, 100);
    CompactionCount count;
    CompactionCursor cursor;
    Compaction(mover, count).relocate(filter);
    for (bool more = true; more;) {
      Compaction work(mover, count);
      more = filter->compact(cursor, work);
    }
    EXPECT_GT(count.moved_blocks, 0);
    return count.moved_blocks + count.kept_blocks;
  };
  const FilterPtr frozen = as_filter(filter->freeze());
  EXPECT_EQ(visited_blocks(), 3);
  EXPECT_TRUE(saved_bitmaps(*frozen) == before);
  EXPECT_EQ(visited_blocks(), 3 + filter->piece_count());
  EXPECT_TRUE(saved_bitmaps(*filter) == before);
  EXPECT_EQ(filter->memory_bytes(), bytes);
}

}  // namespace
}  // namespace holdfast::node
