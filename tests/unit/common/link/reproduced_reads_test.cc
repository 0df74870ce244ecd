#include "common/link/reproduced_reads.h"

#include <gtest/gtest.h>

#include <deque>

#include "common/link/node_end.h"

namespace holdfast::link {
namespace {

class ReproducedReads : public ::testing::Test {
 protected:
  ReproducedReads() { budget_->table_room = SIZE_MAX; }

  static Reproduce replying(const std::string& reply) {
    return [&reply](std::string_view) { return std::string_view(reply); };
  }
  static void pipeline_a_write(NodeEnd& end) { ASSERT_TRUE(end.may_write(1)); }
  static void read(NodeEnd& end, std::string reply, bool reproducible = true) {
    if (reproducible) end.add_read({0, reply.size(), "get"});
    end.close_frame(reply, 0, 0);
  }
  void acknowledge(uint64_t number) {
    auto bytes = bytes_of({.acknowledged = number});
    ASSERT_TRUE(end_.unwrap(bytes));
  }
  // Returns whether the receipt is abridged if the reads now give this reply.
  bool write(const std::string& reply) {
    std::string output = ":1\r\n";
    Receipt receipt = end_.close_frame_with_receipt(output, 0, 0, true, true);
    const bool done = put_abridged(abridged_ = "", receipt, true, end_.kept().unrecorded_reads(true), replying(reply));
    frames_ = std::exchange(receipt.frames, {});
    put_receipt(receipt_ = "", receipt);
    end_.receipt_written(true);
    return done;
  }
  std::string restored(const std::string& reply) const {
    ReceiptAssembler assembler;
    if (const auto abridged = parse_abridged(abridged_)) assembler.restore(*abridged, replying(reply));
    std::string storage;
    return std::string(assembler.assemble(receipt_, storage).value().frames);
  }

  const std::string first_ = std::string(50'000, 'a') + "\r\n", second_ = std::string(50'000, 'b') + "\r\n";
  const std::string value_ = first_ + second_;
  const std::shared_ptr<FrameBudget> budget_ = std::make_shared<FrameBudget>();
  NodeEnd end_{1, false, budget_};
  std::string frames_, abridged_, receipt_;
};

TEST_F(ReproducedReads, RestoreTheUnacknowledgedFramesOrNone) {
  pipeline_a_write(end_);
  for (int i = 0; i < 3; ++i) read(end_, value_);
  acknowledge(1);
  ASSERT_TRUE(write(value_));
  EXPECT_LT(abridged_.size(), 100);
  EXPECT_EQ(budget_->used, 0);
  EXPECT_EQ(first_number(frames_, 0), 2);
  EXPECT_EQ(restored(value_), frames_);
  EXPECT_EQ(restored(second_ + first_).size(), frames_.size()) << "the order of the elements may differ";
  EXPECT_EQ(restored(first_ + first_), "");
  receipt_[0] ^= 2;
  EXPECT_EQ(restored(value_), "") << "the receipt is another link's";
  receipt_[0] ^= 2;
  while (!abridged_.empty()) {
    abridged_.pop_back();
    EXPECT_EQ(restored(value_), "");
  }
}

TEST_F(ReproducedReads, AReplyThatHasChangedIsRecorded) {
  pipeline_a_write(end_);
  read(end_, value_);
  EXPECT_FALSE(write(second_ + first_));
}

TEST_F(ReproducedReads, AWriteWaitsAfterALargeReplyThatCannotBeReproduced) {
  pipeline_a_write(end_);
  read(end_, first_, false);
  EXPECT_FALSE(end_.may_write(0));
}

TEST_F(ReproducedReads, AWriteWaitsRatherThanHaveManyLargeReadsReproduced) {
  pipeline_a_write(end_);
  const size_t reads = KeptFrames::kMaxReproduced / first_.size() + 1;
  ASSERT_GE(reads, KeptFrames::kManyReads);
  for (size_t i = 0; i < reads; ++i) {
    EXPECT_TRUE(end_.may_write(0));
    read(end_, first_);
  }
  EXPECT_FALSE(end_.may_write(0));
  acknowledge(reads);
  EXPECT_TRUE(end_.may_write(0));
  EXPECT_FALSE(write(first_)) << "the receipt has no read to reproduce";
}

TEST_F(ReproducedReads, AWriteDoesNotWaitAfterAFewVeryLargeReads) {
  pipeline_a_write(end_);
  for (size_t i = 1; i < KeptFrames::kManyReads; ++i) read(end_, std::string(KeptFrames::kMaxReproduced, 'v'));
  EXPECT_TRUE(end_.may_write(0));
}

TEST_F(ReproducedReads, APipelineWaitsOnceAndThenOnlyForItsWindow) {
  read(end_, value_);
  EXPECT_EQ(budget_->used, 0);
  EXPECT_FALSE(end_.may_write(0));
  acknowledge(1);
  size_t writes = 0;
  for (; writes < 100 && end_.may_write(0); ++writes) {
    write(value_);
    read(end_, value_);
  }
  EXPECT_EQ(writes, 1 + KeptFrames::kWideWindow / value_.size());
}

TEST_F(ReproducedReads, TheWindowIsNarrowWhileTheTableIsFull) {
  budget_->table_room = 0;
  pipeline_a_write(end_);
  read(end_, first_);
  EXPECT_TRUE(end_.may_write(0));
  read(end_, first_);
  EXPECT_FALSE(end_.may_write(0));
}

TEST_F(ReproducedReads, LinksShareOneBudgetAndReturnItWhenIdleOrClosed) {
  budget_->limit = 5 * value_.size();
  std::deque<NodeEnd> ends;
  for (int i = 0; i < 10; ++i) {
    pipeline_a_write(ends.emplace_back(2, false, budget_));
    read(ends.back(), value_);
    EXPECT_LE(budget_->used, budget_->limit);
  }
  EXPECT_TRUE(ends[0].may_write(0));
  EXPECT_FALSE(ends[9].may_write(0));
  const size_t used = budget_->used;
  ends[0].free_memory();
  EXPECT_LT(budget_->used, used);
  EXPECT_FALSE(ends[0].may_write(0));
  ends.clear();
  EXPECT_EQ(budget_->used, 0);
}

}  // namespace
}  // namespace holdfast::link
