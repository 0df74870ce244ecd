#include "node/proxy/receipt_table.h"

#include <gtest/gtest.h>

#include "node/proxy/recent_messages.h"
#include "node/proxy/resume_verdict.h"

namespace holdfast::node {
namespace {

using link::Refusal;

const RunId kOld = *RunId::parse(std::string(40, 'a')), kNew = *RunId::parse(std::string(40, 'b'));

std::string frames(uint64_t first, uint64_t last) {
  std::string text;
  for (uint64_t number = first; number <= last; ++number) {
    const size_t begin = text.size();
    link::wrap_frame(text.append("reply"), begin, {.number = number});
  }
  return text;
}

class Receipts : public ::testing::Test {
 protected:
  void apply(link::LinkId link, uint64_t acknowledged, uint64_t first, uint64_t last, int64_t offset) {
    table.apply({link, acknowledged, last, offset, frames(first, last)}, now);
  }
  // The primary is at offset 1000, and its history parted from the old one at 500.
  std::expected<std::string, Refusal> judge(const link::Claim& claim) const {
    const auto resumption = judge_resume(claim, {kNew, 1000}, {kOld, 500}, table);
    if (!resumption) return std::unexpected(resumption.error());
    return std::string(resumption->frames);
  }

  ReceiptTable table;
  Instant now;
};

TEST_F(Receipts, AnEntryKeepsTheUnacknowledgedFrames) {
  apply(1, 0, 1, 2, 10);
  apply(1, 1, 3, 3, 20);
  apply(1, 1, 3, 5, 30);  // overlaps, as after the receipt of a message
  EXPECT_EQ(table.find(1)->frames, frames(2, 5));
  EXPECT_EQ(judge({.link = 1, .history = kOld, .frames = 3}), frames(4, 5));
  EXPECT_EQ(judge({.link = 1, .history = kOld, .frames = 9}), "");
}

TEST_F(Receipts, NoInputIsResentIfItsWritesMayReturnFromAnotherSite) {
  apply(1, 0, 1, 2, 10);
  link::Claim claim{.link = 1, .history = kOld, .frames = 1};
  EXPECT_TRUE(judge_resume(claim, {kNew, 1000}, {kOld, 500}, table, false));
  claim.in_flight = true;
  EXPECT_TRUE(judge(claim));
  EXPECT_EQ(judge_resume(claim, {kNew, 1000}, {kOld, 500}, table, false).error(), Refusal::receipt_gone);
}

TEST_F(Receipts, AClientWasAheadIfItsLastFrameLiesBeyondTheSharedHistory) {
  const auto was_ahead = [&](int64_t offset) {
    return judge_resume({.link = 1, .history = kOld, .offset = offset}, {kNew, 1000}, {kOld, 500}, table)->was_ahead;
  };
  EXPECT_FALSE(was_ahead(500));
  EXPECT_TRUE(was_ahead(501));
}

TEST_F(Receipts, AGapRefusesOnlyThoseWhoLackItsFrames) {
  apply(1, 0, 1, 1, 10);
  apply(1, 0, 3, 2, 20);  // without frames
  apply(1, 0, 3, 3, 30);
  EXPECT_EQ(judge({.link = 1, .history = kOld, .frames = 1}), std::unexpected(Refusal::receipt_gone));
  EXPECT_EQ(judge({.link = 1, .history = kOld, .frames = 2}), frames(3, 3));
}

TEST_F(Receipts, AnEntryOutlastsTheLongestPartitionUnlessTheTableIsCrowded) {
  for (link::LinkId link = 1; link <= ReceiptTable::kCrowded + 1; ++link) apply(link, 0, 1, 1, 100);
  table.expire(now + ReceiptTable::kLifetimeIfCrowded);
  EXPECT_NE(table.find(1), nullptr);
  table.expire(now + link::kLongestPartition);
  EXPECT_EQ(table.find(1), nullptr);
  EXPECT_EQ(judge({.link = 2, .history = kNew, .in_flight = true}), frames(1, 1));
}

TEST_F(Receipts, AnEvictionRaisesTheHorizon) {
  apply(1, 0, 1, 1, 100);
  now += ReceiptTable::kLifetime;
  apply(2, 0, 1, 1, 200);
  table.expire(now + Millis(1));
  EXPECT_EQ(table.size(), 1);
  EXPECT_EQ(judge({.link = 1, .history = kOld, .offset = 99, .in_flight = true}),
            std::unexpected(Refusal::receipt_gone));
  EXPECT_EQ(judge({.link = 1, .history = kOld, .offset = 100, .in_flight = true}), "");
  EXPECT_EQ(judge({.link = 1, .history = kOld, .offset = 99}), "");
  table.limit_memory(0);
  EXPECT_EQ(table.horizon(), 200);
  EXPECT_EQ(table.memory_bytes(), 0);
}

TEST_F(Receipts, ADeliveryOfTheLastFrameDeletesTheEntryAndKeepsTheHorizon) {
  apply(1, 0, 1, 2, 100);
  EXPECT_FALSE(table.release({1, 1}));
  EXPECT_TRUE(table.release({1, 2}));
  EXPECT_EQ(table.memory_bytes(), 0);
  EXPECT_EQ(table.horizon(), 0);
}

TEST_F(Receipts, AFullTableDropsOldFramesBeforeItRaisesTheHorizon) {
  apply(1, 0, 1, 200, 100);
  apply(2, 0, 1, 200, 200);
  table.limit_memory(table.memory_bytes() - 1);
  std::string saved;
  table.save(saved);
  EXPECT_EQ(saved.size(), table.saved_bytes());
  ASSERT_TRUE(table.load(saved, now));
  EXPECT_EQ(table.horizon(), 0);
  EXPECT_EQ(judge({.link = 1, .history = kOld, .frames = 199}), std::unexpected(Refusal::receipt_gone));
  EXPECT_EQ(judge({.link = 2, .history = kOld, .frames = 199}), frames(200, 200));
}

TEST_F(Receipts, OnlyThePresentAndTheFormerHistoryAreResumed) {
  EXPECT_EQ(judge({.history = kOld, .offset = 700, .written = 500}), "");
  EXPECT_EQ(judge({.history = kOld, .offset = 700, .written = 501}), std::unexpected(Refusal::write_lost));
  EXPECT_EQ(judge({.history = kNew, .offset = 700, .written = 700}), "");
  EXPECT_EQ(judge_resume({}, {kNew, 0}, {}, table).error(), Refusal::unknown_history);
}

TEST(SharedHistory, ReachesBackOverSeveralFailoversButNotOverARestore) {
  const RunId between = RunId::parse(std::string(RunId::kLength, '7')).value_or(RunId());
  History history{{{kOld}, {between, 500}, {kNew, 800}}, 1000, 1000};
  EXPECT_EQ(shared_with(history, between).offset, 800);
  EXPECT_EQ(shared_with(history, kOld).offset, 500);
  history.branches[2].from = 400;  // a replica was promoted before it had caught up
  EXPECT_EQ(shared_with(history, kOld).offset, 400);
  history.branches[1].supersedes = true;
  EXPECT_EQ(shared_with(history, between).id, between);
  EXPECT_TRUE(shared_with(history, kOld).id.is_zero());
}

TEST_F(Receipts, ASavedTableLoadsWholeOrNotAtAll) {
  table.reset(5, now);
  apply(1, 0, 1, 2, 10);
  std::string text;
  table.save(text);
  ReceiptTable loaded;
  ASSERT_TRUE(loaded.load(text, now));
  EXPECT_EQ(loaded.horizon(), 5);
  EXPECT_EQ(loaded.find(1)->frames, frames(1, 2));
  text.pop_back();
  EXPECT_FALSE(loaded.load(text, now));
  EXPECT_EQ(loaded.horizon(), ReceiptTable::kUnknown);
  loaded.limit_to(77, now);
  EXPECT_EQ(loaded.horizon(), 77);
}

TEST_F(Receipts, ThoseOfAHistoryWithHigherOffsetsAreDropped) {
  apply(1, 0, 1, 1, 100);
  table.limit_to(100, now);
  EXPECT_EQ(table.size(), 1);
  table.limit_to(0, now);
  EXPECT_EQ(table.size(), 0);
  EXPECT_EQ(table.horizon(), 0);
}

TEST(RecentMessages, ReachBackOnlyAsFarAsNoneIsMissing) {
  RecentMessages messages;
  const Instant start;
  EXPECT_FALSE(messages.reach_back_to(10));
  messages.limit_to(10);
  messages.add(10, RecentMessages::Kind::message, "a", "1", start);
  messages.add(20, RecentMessages::Kind::message, "a", "2", start + Seconds(1));
  EXPECT_TRUE(messages.reach_back_to(10));
  EXPECT_EQ(messages.since(11).front().text, "2");
  messages.expire(start + RecentMessages::kLifetime + Millis(1));
  EXPECT_FALSE(messages.reach_back_to(10));
  EXPECT_TRUE(messages.reach_back_to(11));
  for (int64_t offset = 30; offset < 50; ++offset)
    messages.add(offset, RecentMessages::Kind::message, "a", std::string(1 << 20, 'x'), start);
  EXPECT_LE(messages.memory_bytes(), RecentMessages::kMaxBytes);
  EXPECT_FALSE(messages.reach_back_to(40));
}

}  // namespace
}  // namespace holdfast::node
