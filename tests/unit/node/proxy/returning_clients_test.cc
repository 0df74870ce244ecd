#include "node/proxy/returning_clients.h"

#include <gtest/gtest.h>

namespace holdfast::node {
namespace {

using Sees = ReturningClients::Sees;

TEST(ReturningClients, TheLastSubscriberEndsTheWait) {
  ReturningClients clients;
  clients.expect(2);
  EXPECT_FALSE(clients.delays(Sees::nothing));
  EXPECT_FALSE(clients.resumed(true));
  EXPECT_FALSE(clients.resumed(false));
  EXPECT_TRUE(clients.delays(Sees::maybe_subscribers));
  EXPECT_TRUE(clients.resumed(true));
  EXPECT_FALSE(clients.delays(Sees::subscribers));
  EXPECT_TRUE(clients.delays(Sees::any_client));
}

TEST(ReturningClients, NothingWaitsForSubscribersIfThereWereNone) {
  ReturningClients clients;
  clients.expect(0);
  EXPECT_FALSE(clients.delays(Sees::subscribers));
}

TEST(ReturningClients, AnUnknownCountDelaysPubSubUntilItIsQuiet) {
  ReturningClients clients;
  clients.expect(std::nullopt);
  EXPECT_FALSE(clients.delays(Sees::maybe_subscribers));
  clients.pass(Seconds(10));
  EXPECT_TRUE(clients.delays(Sees::subscribers)) << "the node has only stalled";
  clients.pass(ReturningClients::kQuiet / 2);
  EXPECT_FALSE(clients.waiting());
}

TEST(ReturningClients, MissingSubscribersGetTimeForTheirHandshakes) {
  ReturningClients clients;
  clients.expect(1);
  for (Millis time{0}; time < ReturningClients::kQuietWithTls; time += Millis(100)) {
    EXPECT_TRUE(clients.delays(Sees::subscribers));
    clients.pass(Millis(100), true);
  }
  EXPECT_FALSE(clients.waiting());
}

TEST(ReturningClients, ResumesCannotExtendTheWaitForEver) {
  ReturningClients clients;
  clients.expect(1);
  for (Millis time{0}; time < ReturningClients::kLongest; time += Millis(100)) {
    clients.resumed(false);
    EXPECT_TRUE(clients.delays(Sees::subscribers));
    clients.pass(Millis(100));
  }
  clients.resumed(false);
  EXPECT_FALSE(clients.delays(Sees::subscribers));
}

TEST(ReturningClients, ALostSubscriberIsAwaitedOnlyIfLinksAreResumed) {
  ReturningClients clients;
  clients.subscriber_lost(7);
  EXPECT_FALSE(clients.delays(Sees::subscribers));
  clients.resumed(false);
  EXPECT_TRUE(clients.delays(Sees::subscribers));
  EXPECT_TRUE(clients.resumed(false, 7)) << "its proxy has not learned of the subscription";
}

}  // namespace
}  // namespace holdfast::node
