#include <gtest/gtest.h>

#include "node/proxy/deferred_receipts.h"
#include "node/proxy/heartbeat_pacer.h"
#include "node/proxy/quiet_period.h"

namespace holdfast::node {
namespace {

RunId id_of_digit(char digit) { return *RunId::parse(std::string(RunId::kLength, digit)); }

TEST(DeferredReceipts, AWithdrawalLeavesEarlierHandovers) {
  DeferredReceipts primary, replica;
  ReceiptTable table;
  for (const char digit : {'1', '2'}) {
    std::string record;
    primary.hand_over(id_of_digit(digit), table, record);
    replica.apply(record, table, {});
  }
  replica.apply({}, table, {});
  EXPECT_TRUE(replica.handed_over(id_of_digit('1')));
  EXPECT_FALSE(replica.handed_over(id_of_digit('2')));
}

TEST(DeferredReceipts, AMalformedRecordHandsNothingOver) {
  ReceiptTable table;
  std::string record;
  DeferredReceipts().hand_over(id_of_digit('1'), table, record);
  for (const std::string& body : {record.substr(0, 20), record.substr(0, record.size() - 1), record + "\x7f"}) {
    DeferredReceipts replica;
    replica.apply(body, table, {});
    EXPECT_FALSE(replica.handed_over(id_of_digit('1')));
  }
}

TEST(QuietPeriod, SaysNothingAboutTheStreamOfALaterPrimary) {
  const RunId first = id_of_digit('1'), second = id_of_digit('2');
  QuietPeriod quiet;
  quiet.begin({first, 10});
  quiet.load(quiet.text());
  EXPECT_EQ(quiet.since({first, 50}, {}), 10);
  EXPECT_EQ(quiet.since({second, 50}, {first, 50}), 10);
  EXPECT_EQ(quiet.since({second, 60}, {first, 50}), 60);
  quiet.load("malformed");
  EXPECT_EQ(quiet.since({first, 50}, {}), 50);
}

TEST(HeartbeatPacer, FollowsTheBytesButPausesForManySubscribers) {
  RecentMessages messages;
  messages.limit_memory(40'000);
  HeartbeatPacer pacer;
  const Instant now;
  const auto publish = [&](size_t bytes) {
    messages.add(0, RecentMessages::Kind::message, "busy", std::string(bytes, 'x'), now);
  };
  publish(6000);
  EXPECT_FALSE(pacer.is_due(messages, now));
  publish(6000);
  EXPECT_TRUE(pacer.is_due(messages, now));
  pacer.sent(messages, 10'000, now);
  publish(50'000);
  EXPECT_FALSE(pacer.is_due(messages, now + Millis(999)));
  EXPECT_TRUE(pacer.is_due(messages, now + Seconds(1)));
}

}  // namespace
}  // namespace holdfast::node
