#include "common/resp/memory_room.h"

#include <gtest/gtest.h>

#include <string>

#include "common/memory/mutable_text.h"
#include "common/memory/pages.h"
#include "common/resp/writer.h"

namespace holdfast::resp {
namespace {

// The process has room until the reply's buffer and what the test has `used` reach `most`.
class LimitedReply : public testing::Test, public MemoryRoom {
 protected:
  static constexpr size_t kMegabyte = size_t{1} << 20;

  LimitedReply() {
    reply.gather(parts);
    reply.limit(*this, replying);
  }
  bool has_room(size_t bytes, Use use, bool) override {
    ++questions;
    last_use = use;
    return text.size() + used + bytes <= most;
  }
  bool has_room_for_request(std::string_view, size_t, size_t) override { return true; }
  bool is_crowded() override { return crowded; }
  void write_megabytes(size_t count) {
    for (size_t i = 0; i < count * 1024; ++i) reply.bulk(element);
  }

  const std::string element = std::string(1015, 'x');  // 1 KB with its framing
  std::string text;
  LongParts parts;
  Writer reply{text};
  bool replying = true, crowded = false;
  size_t most = 20 * kMegabyte, used = 0, questions = 0;
  Use last_use = Use::long_argument;
};

TEST_F(LimitedReply, AnOrdinaryReplyAsksForNothing) {
  most = 0;
  write_megabytes(3);
  EXPECT_TRUE(reply.claim(kUnaskedInCrowd));
  EXPECT_FALSE(reply.refused());
  EXPECT_EQ(questions, 0U);
}

TEST_F(LimitedReply, AMediumReplyAsksInACrowd) {
  most = 0;
  crowded = true;
  for (int i = 0; i < 60; ++i) reply.bulk(element);
  EXPECT_EQ(questions, 0U);
  write_megabytes(1);
  EXPECT_TRUE(reply.refused());
}

TEST_F(LimitedReply, ASmallRequestNeedsLittleMoreThanItTakes) {
  most = kMegabyte / 2;
  crowded = true;
  for (int i = 0; i < 100; ++i) reply.bulk(element);
  EXPECT_TRUE(reply.claim(100'000));
  EXPECT_FALSE(reply.refused());
  EXPECT_EQ(last_use, Use::small);
  EXPECT_FALSE(reply.claim(kMegabyte));
}

TEST_F(LimitedReply, ALaterCommandOfATransactionAsksAgain) {
  write_megabytes(1);
  reply.end_reply(true);
  used = most;
  write_megabytes(2);
  EXPECT_TRUE(reply.refused());
}

TEST_F(LimitedReply, CanUseNearlyAllOfTheRoomAlthoughItsBufferMoves) {
  write_megabytes(18);
  EXPECT_FALSE(reply.refused());
  ASSERT_EQ(text.size(), 18 * kMegabyte);
  const std::string framed = "$1015\r\n" + element + "\r\n";
  for (size_t at = 0; at < text.size(); at += framed.size()) ASSERT_EQ(text.compare(at, framed.size(), framed), 0);
  EXPECT_LT(questions, 30U);
}

TEST_F(LimitedReply, StopsGrowingBeforeTheLimitAndCanBeTakenBack) {
  reply.ok();
  const size_t begin = text.size();
  write_megabytes(100);
  EXPECT_TRUE(reply.refused());
  EXPECT_LE(text.size(), most);
  reply.take_back(begin);
  reply.end_reply(false);
  EXPECT_EQ(text, "+OK\r\n");
  EXPECT_LT(text.capacity(), kMegabyte);
  write_megabytes(10);
  EXPECT_FALSE(reply.refused());
}

TEST_F(LimitedReply, TheRepliesOfATransactionAddUpButShortOnesAlwaysFit) {
  size_t refusals = 0;
  for (int i = 0; i < 30; ++i) {
    const size_t begin = text.size();
    write_megabytes(1);
    refusals += reply.refused() ? 1 : 0;
    if (reply.refused()) reply.take_back(begin);
    reply.end_reply(true);
    reply.integer(i);
    ASSERT_TRUE(text.ends_with(":" + std::to_string(i) + "\r\n"));
    reply.end_reply(true);
  }
  EXPECT_GE(refusals, 10U);
  EXPECT_LE(text.size(), most);
}

TEST_F(LimitedReply, WorkingMemoryCountsToo) {
  while (reply.claim(1000)) used += 1000;
  EXPECT_TRUE(reply.refused());
  EXPECT_GT(used, most / 2);
  EXPECT_LT(used, most);
}

TEST_F(LimitedReply, SharedValuesCountOnlyByTheirNumber) {
  const memory::MutableText value(std::string(kMegabyte, 'v'));
  for (int i = 0; i < 1000; ++i) reply.shared_bulk(value);
  EXPECT_FALSE(reply.refused());
  EXPECT_EQ(parts.back().total, 1000 * kMegabyte);
  for (int i = 0; i < 100'000; ++i) reply.shared_bulk(value);
  EXPECT_TRUE(reply.refused());
  reply.take_back(0);
  EXPECT_TRUE(parts.empty());
}

TEST_F(LimitedReply, MessagesOutsideOfACommandAreNeverRefused) {
  replying = false;
  write_megabytes(25);
  EXPECT_EQ(text.size(), 25 * kMegabyte);
}

TEST_F(LimitedReply, AnUnreadReplyIsTruncatedWithoutARefusal) {
  reply.truncate_large_replies();
  write_megabytes(25);
  reply.error("ERR late");
  EXPECT_FALSE(reply.refused());
  EXPECT_TRUE(text.ends_with("-ERR late\r\n"));
  EXPECT_LT(text.size(), 5 * kMegabyte);
}

TEST(Pages, ReleasingSparePagesKeepsTheText) {
  std::string text(100'000, 'x');
  text.resize(10'001);
  memory::release_spare_pages(text);
  EXPECT_EQ(text, std::string(10'001, 'x'));
}

}  // namespace
}  // namespace holdfast::resp
