#include "sentinel/proxy/core/link_silence.h"

#include <gtest/gtest.h>

namespace holdfast::sentinel::proxy {
namespace {

bool is_replaced(int unheard, int unanswered, bool retransmits) {
  return LinkSilence{Seconds(unheard), Seconds(unanswered), retransmits}.outlasts_partition();
}

TEST(LinkSilence, OnlyALinkThatHasBackedOffIsReplaced) {
  EXPECT_FALSE(is_replaced(4, 4, true)) << "a short partition";
  EXPECT_FALSE(is_replaced(9, 0, false)) << "a short partition that began just before a heartbeat";
  EXPECT_FALSE(is_replaced(4, 20, false)) << "the node holds the request";
  EXPECT_TRUE(is_replaced(1, 7, true)) << "the request is lost, but heartbeats arrive";
  EXPECT_TRUE(is_replaced(7, 7, false)) << "the reply is lost";
  EXPECT_TRUE(is_replaced(12, 0, false)) << "a heartbeat or a message is lost";
}

}  // namespace
}  // namespace holdfast::sentinel::proxy
