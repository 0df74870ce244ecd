// Where a request is executed, by the state of its slot.
#include "node/cluster/routing/route.h"

#include <gtest/gtest.h>

#include "node/cluster/core/table_editor.h"

namespace holdfast::cluster {
namespace {

NodeId id(char digit) { return *NodeId::parse(std::string(NodeId::kLength, digit)); }

Member member(char name, uint16_t flags, const char* ip) {
  Member made;
  made.id = id(name);
  made.flags = flags;
  made.address = {.ip = ip, .port = 7000, .other_port = 0, .bus_port = 17000};
  return made;
}

// Slots of this node, a primary: 0 stays, 1 is migrating. Of the other: 10, 11 (importing here). Nobody has 20.
class Routes : public testing::Test {
 protected:
  Routes() {
    edit.begin(member('a', node_flag::kPrimary | node_flag::kMyself, "10.0.0.1"));
    Member& other = edit.add(member('b', node_flag::kPrimary, "10.0.0.2"));
    for (const unsigned slot : {0, 1}) edit.give(slot, &edit.myself());
    for (const unsigned slot : {10, 11}) edit.give(slot, &other);
    edit.set_migrating(1, other.id);
    edit.set_importing(11, other.id);
    edit.set_ok(true);
  }

  // With `missing` of `keys` not here.
  std::string ask(const SlotRequest& request, size_t keys = 1, size_t missing = 0) {
    Route found = route(table, request, options);
    if (found.kind == Route::Kind::by_keys) found = route_by_keys(table, request, keys, missing);
    EXPECT_NE(found.kind, Route::Kind::by_keys);
    return found.kind == Route::Kind::here ? "here" : error_text(found, request.slot, EndpointType::ip, {});
  }

  Table table;
  TableEditor edit{table};
  RoutingOptions options;
};

constexpr const char* kTryAgain = "TRYAGAIN Multiple keys request during rehashing of slot";

TEST_F(Routes, FollowTheOwner) {
  EXPECT_EQ(ask({.slot = 0}), "here");
  EXPECT_EQ(ask({.slot = 0, .writes = true}), "here");
  EXPECT_EQ(ask({.slot = 10}), "MOVED 10 10.0.0.2:7000");
  EXPECT_EQ(ask({.slot = 10, .asking = true}), "MOVED 10 10.0.0.2:7000") << "ASKING is for slots that are imported";
  EXPECT_EQ(ask({.slot = 20}), "CLUSTERDOWN Hash slot not served");
  EXPECT_EQ(ask({.slot = 0, .crosses = true}), "CROSSSLOT Keys in request don't hash to the same slot");
  EXPECT_EQ(ask({.slot = 20, .crosses = true}), "CLUSTERDOWN Hash slot not served");
}

TEST_F(Routes, OfASlotThatLeavesFollowItsKeys) {
  EXPECT_EQ(ask({.slot = 1}, 1, 0), "here");
  EXPECT_EQ(ask({.slot = 1}, 1, 1), "ASK 1 10.0.0.2:7000");
  EXPECT_EQ(ask({.slot = 1}, 2, 2), "ASK 1 10.0.0.2:7000");
  EXPECT_EQ(ask({.slot = 1}, 2, 1), kTryAgain);
  EXPECT_EQ(ask({.slot = 1, .migrates = true}, 2, 1), "here");
  EXPECT_EQ(ask({.slot = 1, .channels = true}, 1, 1), "here");
}

TEST_F(Routes, OfASlotThatComesNeedAsking) {
  EXPECT_EQ(ask({.slot = 11}, 1, 0), "MOVED 11 10.0.0.2:7000");
  EXPECT_EQ(ask({.slot = 11, .asking = true}, 1, 1), "here");
  EXPECT_EQ(ask({.slot = 11, .asking = true}, 2, 0), "here");
  EXPECT_EQ(ask({.slot = 11, .asking = true}, 2, 1), kTryAgain);
  EXPECT_EQ(ask({.slot = 11, .migrates = true}), "here");
  EXPECT_EQ(ask({.slot = 11, .channels = true, .asking = true}), "MOVED 11 10.0.0.2:7000");
}

TEST_F(Routes, EndWhileTheClusterIsDownUnlessAllowed) {
  edit.set_ok(false);
  EXPECT_EQ(ask({.slot = 0}), "CLUSTERDOWN The cluster is down");
  EXPECT_EQ(ask({.slot = 20}), "CLUSTERDOWN Hash slot not served");
  EXPECT_EQ(ask({.slot = 0, .channels = true}), "here");
  options = {.reads_when_down = true, .channels_when_down = false};
  EXPECT_EQ(ask({.slot = 0}), "here");
  EXPECT_EQ(ask({.slot = 10}), "MOVED 10 10.0.0.2:7000");
  EXPECT_EQ(ask({.slot = 0, .writes = true}), "CLUSTERDOWN The cluster is down and only accepts read commands");
  EXPECT_EQ(ask({.slot = 0, .channels = true}), "CLUSTERDOWN The cluster is down");
}

TEST_F(Routes, OfAReplicaServeReadsAfterReadonly) {
  Member& other = *edit.find(id('b'));
  for (const unsigned slot : {0, 1}) edit.give(slot, &other);
  edit.become_replica(edit.myself(), other.id);
  EXPECT_EQ(ask({.slot = 0}), "MOVED 0 10.0.0.2:7000");
  EXPECT_EQ(ask({.slot = 0, .reads_replicas = true}), "here");
  EXPECT_EQ(ask({.slot = 0, .writes = true, .reads_replicas = true}), "MOVED 0 10.0.0.2:7000");
  EXPECT_EQ(ask({.slot = 0, .channels = true}), "here");
}

TEST_F(Routes, OfAReplicaFollowTheKeysOfOpenSlots) {
  Member& primary = edit.add(member('c', node_flag::kPrimary, "10.0.0.3"));
  for (const unsigned slot : {0, 1}) edit.give(slot, &primary);
  edit.become_replica(edit.myself(), primary.id);
  EXPECT_EQ(ask({.slot = 1, .reads_replicas = true}, 1, 0), "here");
  EXPECT_EQ(ask({.slot = 1, .reads_replicas = true}, 1, 1), "ASK 1 10.0.0.2:7000");
  EXPECT_EQ(ask({.slot = 1, .reads_replicas = true}, 2, 1), kTryAgain);
  EXPECT_EQ(ask({.slot = 1}, 1, 0), "MOVED 1 10.0.0.3:7000");
  EXPECT_EQ(ask({.slot = 1, .writes = true, .migrates = true, .reads_replicas = true}), "MOVED 1 10.0.0.3:7000");
  EXPECT_EQ(ask({.slot = 1, .channels = true, .reads_replicas = true}, 1, 1), "here");
  EXPECT_EQ(ask({.slot = 11, .reads_replicas = true}), "MOVED 11 10.0.0.2:7000");
  EXPECT_EQ(ask({.slot = 11, .asking = true, .reads_replicas = true}), "here");
  EXPECT_EQ(ask({.slot = 11, .asking = true, .reads_replicas = true}, 2, 1), kTryAgain);
  EXPECT_EQ(ask({.slot = 11, .writes = true, .asking = true}), "ASK 11 10.0.0.3:7000");
  edit.set_migrating(1, id('d'));
  EXPECT_EQ(ask({.slot = 1, .reads_replicas = true}, 1, 1), "MOVED 1 10.0.0.3:7000") << "the target is not known yet";
}

TEST_F(Routes, AreAlwaysServedWhereNoQuestionIsLeft) {
  EXPECT_TRUE(always_served(table, 0));
  for (const unsigned slot : {1, 10, 11, 20}) EXPECT_FALSE(always_served(table, slot)) << slot;
  edit.set_ok(false);
  EXPECT_FALSE(always_served(table, 0));
}

TEST_F(Routes, NameTheHostThatClientsPrefer) {
  const Route moved = route(table, {.slot = 10}, options);
  const auto text = [&](EndpointType preferred, bool tls) {
    return error_text(moved, 10, preferred, {.tls = tls, .tls_bus = true});
  };
  EXPECT_EQ(text(EndpointType::hostname, false), "MOVED 10 ?:7000");
  edit.set_hostname(*edit.find(id('b')), "b.example");
  EXPECT_EQ(text(EndpointType::hostname, false), "MOVED 10 b.example:7000");
  EXPECT_EQ(text(EndpointType::unknown, false), "MOVED 10 :7000");
  edit.move(*edit.find(id('b')), {.ip = "10.0.0.2", .port = 7443, .other_port = 7000, .bus_port = 17000});
  EXPECT_EQ(text(EndpointType::ip, false), "MOVED 10 10.0.0.2:7000");
  EXPECT_EQ(text(EndpointType::ip, true), "MOVED 10 10.0.0.2:7443");
}

TEST_F(Routes, NameThePortAndAddressOfTheClientsKind) {
  const Route moved = route(table, {.slot = 10}, options);
  const auto text = [&](const Viewer& viewer) { return error_text(moved, 10, EndpointType::ip, viewer); };
  Member& owner = *edit.find(id('b'));
  edit.move(owner, {.ip = "10.0.0.2", .port = 7000, .other_port = 7443, .bus_port = 17000});
  EXPECT_EQ(text({}), "MOVED 10 10.0.0.2:7000");
  EXPECT_EQ(text({.tls = true}), "MOVED 10 10.0.0.2:7443");
  edit.set_client_address(owner, {.ipv4 = "192.0.2.1", .ipv6 = "2001:db8::1", .port = 30000});
  EXPECT_EQ(text({}), "MOVED 10 192.0.2.1:30000");
  EXPECT_EQ(text({.tls = true, .ipv6 = true}), "MOVED 10 2001:db8::1:7443");
}

}  // namespace
}  // namespace holdfast::cluster
