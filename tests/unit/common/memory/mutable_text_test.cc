#include "common/memory/mutable_text.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "common/base/random.h"
#include "common/memory/usage.h"

namespace holdfast::memory {
namespace {

constexpr size_t kMB = size_t{1} << 20;

// Over the bound where texts become mappings, and over the addresses that are kept for one at first.
TEST(MutableText, AgreesWithAStringWhateverItsLength) {
  SeededRandom random(11);
  for (int round = 0; round < 20; ++round) {
    std::string expected(random.below(round % 2 == 0 ? 100 : 5 * kMB), static_cast<char>(random.next()));
    MutableText text(expected);
    for (int step = 0; step < 40; ++step) {
      const size_t more = random.below(step % 8 == 7 ? 3 * kMB : 2000);
      switch (random.below(4)) {
        case 0:
          text.grow(expected.size() + more);
          expected.resize(expected.size() + more);
          break;
        case 1:
          if (expected.empty()) break;
          text.data()[more % expected.size()] = expected[more % expected.size()] = 'w';
          break;
        default: {
          const std::string part(more, static_cast<char>(random.next()));
          text += part;
          expected += part;
        }
      }
      ASSERT_EQ(text.size(), expected.size());
    }
    const MutableText moved(std::move(text));
    ASSERT_TRUE(std::string_view(moved) == expected);
    ASSERT_EQ(text.size(), 0u);  // NOLINT(bugprone-use-after-move)
  }
}

TEST(MutableText, KeepsNoMoreThanAMegabyteToSpare) {
  for (const size_t size : {100 * size_t{1}, 100'000 * size_t{1}, kMB, 3 * kMB, 7 * kMB / 2, 100 * kMB}) {
    MutableText text(std::string(size, 'x'));
    text += "y";
    EXPECT_GE(text.memory_bytes(), size + 1);
    EXPECT_LE(text.memory_bytes(), size + std::min(2 * size, kMB) + 64) << size;
  }
}

TEST(MutableText, WhatIsMappedCountsAsUsed) {
  const uint64_t before = used_bytes();
  {
    MutableText text(std::string(10 * kMB, 'x'));
    text.grow(40 * kMB);  // beyond the addresses it had
    EXPECT_GE(used_bytes(), before + 40 * kMB);
    std::thread([gone = std::move(text)]() mutable { gone = MutableText(); }).join();
  }
  EXPECT_LT(used_bytes(), before + kMB);
}

TEST(MutableText, KeepsWhatIsHeldAsItWas) {
  const std::string before(5 * kMB, 'a');
  MutableText text(before);
  const std::string_view bytes = std::as_const(text);
  auto held = hold(bytes.substr(kMB));
  ASSERT_NE(held, nullptr);
  text += "more";  // behind what is held: in place
  EXPECT_EQ(std::as_const(text).data(), bytes.data());
  text.data()[2 * kMB] = 'b';
  EXPECT_NE(std::as_const(text).data(), bytes.data());
  EXPECT_EQ(std::string_view(std::as_const(text)).substr(2 * kMB, 1), "b");
  EXPECT_TRUE(bytes.substr(kMB) == std::string_view(before).substr(kMB));
  for (int i = 0; i < 3; ++i) text += std::string(20 * kMB, 'c');  // beyond the addresses it had
  const uint64_t used = used_bytes();
  held.reset();
  EXPECT_LT(used_bytes() + 4 * kMB, used);
  EXPECT_EQ(hold(before), nullptr);                                                // the allocator's
  EXPECT_EQ(hold(std::string_view(std::as_const(text)).substr(0, 100)), nullptr);  // too little
}

TEST(MutableText, TellsWhatOnlyHoldersKeep) {
  MutableText text(std::string(5 * kMB, 'a'));
  auto changed = hold(std::as_const(text)), again = hold(std::string_view(std::as_const(text)).substr(kMB, kMB));
  text += "more";
  EXPECT_EQ(left_behind_bytes(), 0U);
  EXPECT_GE(text_bytes(again), 5 * kMB);
  text.data()[0] = 'b';
  EXPECT_EQ(left_behind_bytes(), text_bytes(again));
  auto gone = hold(std::as_const(text));
  EXPECT_EQ(claim_left_behind(gone), 0U);
  text = MutableText();
  const size_t each = text_bytes(gone);
  EXPECT_EQ(left_behind_bytes(), text_bytes(again) + each);
  EXPECT_EQ(claim_left_behind(gone), each);
  EXPECT_EQ(claim_left_behind(gone), 0U);
  EXPECT_EQ(left_behind_bytes(), text_bytes(again));
  gone.reset();
  changed.reset();
  EXPECT_GT(left_behind_bytes(), 0U);
  again.reset();
  EXPECT_EQ(left_behind_bytes(), 0U);
}

TEST(MutableText, AHeldBlockOfTheAllocatorIsNeitherChangedNorMovedNorFreed) {
  const std::string before(70'000, 'a');
  const std::array<void (*)(MutableText&), 3> changes = {[](MutableText& text) { text.data()[0] = 'b'; },
                                                         [](MutableText& text) { text.grow(kMB); },
                                                         [](MutableText& text) { text = MutableText(); }};
  for (const auto change : changes) {
    MutableText text(before);
    const std::string_view bytes = text;
    auto held = text.hold();
    EXPECT_EQ(text.block(), nullptr);
    EXPECT_FALSE(text.overwrite(std::string(before.size(), 'b')));
    text += "fits into the block";
    EXPECT_EQ(left_behind_bytes(), 0u);
    change(text);
    EXPECT_TRUE(bytes == before);
    EXPECT_EQ(left_behind_bytes(), MutableText::memory_bytes_for(before.size()));
    EXPECT_EQ(text_bytes(held), left_behind_bytes());
    std::thread([&] { held.reset(); }).join();
    EXPECT_EQ(left_behind_bytes(), 0u);
  }
}

TEST(MutableText, IsOverwrittenOnlyWithinItsSizeClass) {
  MutableText text(std::string(70'000, 'a'));
  text.hold().reset();
  std::free(text.move_block(std::malloc(text.memory_bytes())));
  const size_t room = 80 * 1024 - 16;
  EXPECT_FALSE(text.overwrite(std::string(room + 1, 'b')));
  EXPECT_FALSE(text.overwrite(std::string(60'000, 'b')));
  EXPECT_TRUE(std::string_view(text) == std::string(70'000, 'a'));
  EXPECT_TRUE(text.overwrite(std::string(room, 'c')));
  EXPECT_TRUE(text.overwrite(std::string(66'000, 'd')));
  text.grow(66'001);
  EXPECT_TRUE(std::string_view(text) == std::string(66'000, 'd') + '\0');
  EXPECT_FALSE(MutableText().overwrite("a"));
}

TEST(MutableText, TakesOverWhatIsOffered) {
  std::vector<MutableText> texts;
  texts.emplace_back(std::string(5 * kMB, 'a'));
  const std::string_view bytes = std::as_const(texts[0]);
  {
    const TextOffer offer(texts);
    const MutableText part(bytes.substr(1));
    EXPECT_NE(part.data(), bytes.data() + 1);
    {
      const MutableText taken(bytes);
      EXPECT_EQ(taken.data(), bytes.data());
      const MutableText second(bytes);
      EXPECT_NE(second.data(), bytes.data());
    }
    EXPECT_EQ(bytes.find_first_not_of('a'), std::string_view::npos);  // still there for who offered it
  }
  EXPECT_EQ(texts[0].size(), 0U);
}

TEST(MutableText, TakesMemoryAsItIsFilled) {
  const uint64_t before = used_bytes();
  MutableText text = MutableText::to_fill(500 * kMB);
  EXPECT_LT(used_bytes(), before + kMB);
  std::string expected;
  while (text.size() < 9 * kMB) {
    const auto room = text.room(300'000);
    ASSERT_FALSE(room.empty());
    ASSERT_LE(room.size(), 300'000U);
    std::ranges::fill(room, static_cast<char>('a' + expected.size() % 26));
    expected.append(room.data(), room.size());
    text.add(room.size());
    ASSERT_LT(used_bytes(), before + text.size() + expected.capacity() + 3 * kMB);
  }
  text.shorten(2);
  expected.resize(expected.size() - 2);
  EXPECT_TRUE(std::string_view(std::as_const(text)) == expected);
  text.grow(text.size() + 2);
  EXPECT_EQ(std::string_view(std::as_const(text)).substr(expected.size()), std::string_view("\0\0", 2));
}

TEST(MutableText, HasRoomToBeFilledWithoutAMapping) {
  std::vector<MutableText> others(8192);  // as many mappings as there may be
  for (MutableText& other : others) other.grow(MutableText::kMappedFrom);
  MutableText text = MutableText::to_fill(5 * kMB);
  std::string expected;
  while (text.size() < 12 * kMB) {
    const auto room = text.room(kMB);
    ASSERT_FALSE(room.empty()) << text.size();
    std::ranges::fill(room, static_cast<char>('a' + expected.size() % 26));
    expected.append(room.data(), room.size());
    text.add(room.size());
  }
  EXPECT_TRUE(std::string_view(std::as_const(text)) == expected);
}

}  // namespace
}  // namespace holdfast::memory
