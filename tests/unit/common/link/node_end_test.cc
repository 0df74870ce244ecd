#include "common/link/node_end.h"

#include <gtest/gtest.h>

#include "common/link/delivery.h"

namespace holdfast::link {
namespace {

std::string chunk(std::string_view body, uint64_t acknowledged = 0, ChunkHead::Kind kind = ChunkHead::Kind::input) {
  const auto head = bytes_of({kind, body.size(), acknowledged});
  return std::string(head.begin(), head.end()).append(body);
}

Result<std::string> receive(NodeEnd& end, std::string bytes) {
  const auto count = end.unwrap(bytes);
  if (!count) return std::unexpected(count.error());
  return bytes.substr(0, *count);
}

Frame frame_of(std::string_view text) { return *take_frame(text).value(); }

// Returns the frame that answers a request of one byte.
std::string answer_read(NodeEnd& end, std::string reply) {
  end.executed(1);
  end.answered(false);
  end.close_frame(reply, 0, 0);
  return reply;
}

struct Recorded {
  uint64_t last;
  std::string frames;
};

Recorded answer_write(NodeEnd& end, bool logged = true, std::string reply = ":1\r\n") {
  end.executed(1);
  end.answered(false);
  const Receipt receipt = end.close_frame_with_receipt(reply, 0, 7, logged, logged);
  Recorded recorded{receipt.last, std::string(receipt.frames)};
  end.receipt_written(logged);
  return recorded;
}

TEST(NodeEnd, InputMayArriveInPiecesOfAnySize) {
  const std::string bytes = chunk("abc") + chunk("") + chunk("defg") + chunk("", 0, ChunkHead::Kind::last);
  for (size_t piece = 1; piece <= bytes.size(); ++piece) {
    NodeEnd end(1, false);
    std::string input;
    for (size_t at = 0; at < bytes.size(); at += piece) input += receive(end, bytes.substr(at, piece)).value();
    EXPECT_EQ(input, "abcdefg");
    EXPECT_TRUE(end.input_ended());
  }
}

TEST(NodeEnd, RejectsWhatNoProxySends) {
  const auto problem = [](bool resumed, std::string bytes) {
    NodeEnd end(1, resumed);
    const auto input = receive(end, std::move(bytes));
    return input ? "" : input.error().text;
  };
  std::string flood;
  while (flood.size() < 2 * NodeEnd::kWindow) flood += chunk(std::string(ChunkHead::kMaxBody, 'x'));
  EXPECT_EQ(problem(false, flood), "the input exceeds the window");
  EXPECT_EQ(problem(false, chunk("a", 1)), "a chunk acknowledges a frame that was not sent");
  EXPECT_EQ(problem(false, chunk(text_of(link::Setup{}), 0, ChunkHead::Kind::setup)), "a chunk is out of order");
  EXPECT_EQ(problem(true, chunk("a")), "a chunk is out of order");
  EXPECT_EQ(problem(true, chunk(text_of(link::Setup{.keep = 1}), 0, ChunkHead::Kind::setup)), "the setup is invalid");
}

TEST(NodeEnd, LongInputStaysUnreadOnlyWhileDeliveriesCanEndTheWait) {
  NodeEnd end(1, false);
  ASSERT_TRUE(receive(end, chunk(std::string(Delivery::kLongInput, 'x'))));
  end.keep_secret();
  answer_read(end, "+OK\r\n");
  ASSERT_FALSE(end.may_write(0));
  EXPECT_FALSE(end.may_pause_input()) << "the proxy may not count this input as long";
  ASSERT_TRUE(receive(end, chunk("x")));
  end.each_second();
  EXPECT_TRUE(end.may_pause_input());
  end.each_second();
  EXPECT_FALSE(end.may_pause_input());

  end.take_delivery(0);
  end.take_delivery(2);  // There is no such frame.
  EXPECT_TRUE(end.may_pause_input());
  EXPECT_FALSE(end.wait_is_over());
  end.take_delivery(1);
  EXPECT_TRUE(end.may_write(0));
  EXPECT_TRUE(receive(end, chunk("x", 0))) << "the delivery has overtaken this chunk";
}

TEST(NodeEnd, ReplaysNotesAndKeptInputBeforeTheUnansweredRequests) {
  NodeEnd end(1, true);
  const link::Setup setup{.note_bytes = 5, .keep = 2, .answered = 4, .sent = 6, .waited_ms = 900};
  ASSERT_TRUE(receive(end, chunk(text_of(setup), 0, ChunkHead::Kind::setup) + chunk("notes2345")));
  EXPECT_TRUE(end.replaying());
  EXPECT_FALSE(end.sent_before(5)) << "a note is no request of the client";
  end.executed(7);
  EXPECT_FALSE(end.replaying());
  EXPECT_EQ(end.waited_ms(), 900);
  EXPECT_TRUE(end.sent_before(2));
  EXPECT_FALSE(end.sent_before(3)) << "no node has had all of it";
  const Frame frame = frame_of(answer_read(end, "+OK\r\n"));
  EXPECT_EQ(frame.answered, 5);
  EXPECT_EQ(end.waited_ms(), 0);
}

TEST(NodeEnd, AReceiptHasTheFramesThatAreNeitherAcknowledgedNorRecorded) {
  NodeEnd end(1, false);
  answer_read(end, "a");
  answer_read(end, "b");
  ASSERT_TRUE(receive(end, chunk("", 1)));
  EXPECT_EQ(first_number(answer_write(end).frames, 0), 2);
  EXPECT_EQ(first_number(answer_write(end, false).frames, 0), 4);
  EXPECT_EQ(first_number(answer_write(end, false).frames, 0), 5);
  EXPECT_EQ(first_number(answer_write(end).frames, 0), 4) << "the AOF lacks the receipts of the messages";
}

TEST(NodeEnd, AWriteWaitsUntilASecretIsAcknowledged) {
  NodeEnd end(1, false);
  end.keep_secret();
  EXPECT_FALSE(end.may_write(5));
  EXPECT_TRUE(frame_of(answer_read(end, "+OK\r\n")).has(Frame::kAcknowledge));
  EXPECT_FALSE(end.may_write(0));
  ASSERT_TRUE(receive(end, chunk("", 1)));
  EXPECT_TRUE(end.may_write(0));
  EXPECT_EQ(first_number(answer_write(end).frames, 0), 2);
}

TEST(NodeEnd, AFlowOfLongMessagesDoesNotStarveAWrite) {
  NodeEnd end(1, false);
  const std::string message(2 * KeptFrames::kMaxLiteral, 'm');
  answer_read(end, message);
  EXPECT_FALSE(end.may_write(0));
  answer_read(end, message);
  ASSERT_TRUE(receive(end, chunk("", 1)));
  EXPECT_TRUE(end.may_write(0));
}

TEST(NodeEnd, AMessageThatArrivesWhileAWriteWaitsForTheWindowIsRecorded) {
  NodeEnd end(1, false);
  answer_write(end, true, std::string(KeptFrames::kNarrowWindow, 'x'));
  EXPECT_FALSE(end.may_write(0));
  answer_read(end, "message");
  ASSERT_TRUE(receive(end, chunk("", 1)));
  EXPECT_TRUE(end.may_write(0));
  EXPECT_EQ(first_number(answer_write(end).frames, 0), 2);
}

TEST(NodeEnd, AReplyThatIsTooLongIsRecordedAsMissing) {
  NodeEnd end(1, false);
  const Recorded receipt = answer_write(end, true, std::string(KeptFrames::kMaxFrame, 'x'));
  EXPECT_EQ(receipt.last, 1);
  EXPECT_EQ(receipt.frames, "");
}

TEST(FrameStart, RejectsALengthThatWouldOverflowAMemoryCount) {
  std::string text;
  put_number(text, UINT64_MAX);
  text.append(32, '\0');
  std::string_view input = text;
  uint64_t missing_bytes = 0;
  EXPECT_FALSE(take_frame_start(input, missing_bytes).has_value());
}

TEST(NodeEnd, ABlockedLinkIsSilentFromAnUnansweredProbeUntilItsNextChunk) {
  NodeEnd end(1, false);
  for (int i = 0; i < 10; ++i) end.each_second();
  EXPECT_FALSE(end.has_news() || end.is_silent()) << "an idle link is not probed";
  for (const bool answers : {true, false}) {
    for (int i = 0; i < 2; ++i) end.each_second(true);
    ASSERT_TRUE(end.has_news());
    std::string probe;
    end.close_frame(probe, 0, 0);
    EXPECT_TRUE(frame_of(probe).has(Frame::kAcknowledge));
    ASSERT_TRUE(receive(end, answers ? chunk("") : ""));
    EXPECT_FALSE(end.is_silent());
  }
  for (int i = 0; i < 300; ++i) end.each_second(true);
  EXPECT_TRUE(end.is_silent());
  ASSERT_TRUE(receive(end, chunk("")));
  EXPECT_FALSE(end.is_silent());
}

TEST(NodeEnd, AWriteAfterATimeoutWaitsForASilentProxy) {
  NodeEnd end(1, false);
  for (int i = 0; i < 4; ++i) end.each_second(true);
  EXPECT_FALSE(end.may_write(5));
  answer_read(end, "*-1\r\n");
  ASSERT_TRUE(receive(end, chunk("", 1)));
  EXPECT_TRUE(end.may_write(0));
}

}  // namespace
}  // namespace holdfast::link
