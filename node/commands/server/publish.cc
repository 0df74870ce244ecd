// PUBLISH and SPUBLISH: delivered to subscribers here, and propagated to the replicas for theirs, but not to the log. In
// cluster mode the bus takes them to the other nodes, replicas included. A site can also forward them to its peers.
#include "common/base/text.h"
#include "common/hello/hello.h"
#include "common/server/server.h"
#include "node/commands/support/at_site.h"
#include "node/engine/atomic_unit.h"
#include "node/engine/client_state.h"
#include "node/engine/cluster_control.h"
#include "node/engine/link_control.h"
#include "node/engine/node.h"
#include "node/engine/process_control.h"
#include "node/engine/site_control.h"

namespace holdfast::node {
namespace {

struct Route {
  bool to_shard, to_sites, replayed;
};

// Returns the number of receivers on this node.
int64_t send_message(Node& node, std::string_view channel, std::string_view text, Route route) {
  if (route.to_sites) node.site().control->forward({channel, text, route.to_shard});
  server::PubSub& pubsub = node.server().pubsub;
  const int64_t receivers = route.to_shard ? pubsub.publish_shard(channel, text) : pubsub.publish(channel, text);
  if (LinkControl* links = node.links()) links->published(channel, text, route.to_shard, route.replayed);
  if (node.cluster() != nullptr) node.cluster()->publish(channel, text, route.to_shard);
  return receivers;
}

int64_t count_receivers(const server::PubSub& pubsub, std::string_view channel, bool to_shard) {
  using Kind = server::PubSub::Kind;
  size_t count = pubsub.subscriber_count(to_shard ? Kind::shard : Kind::channel, channel);
  if (to_shard) return static_cast<int64_t>(count);
  for (const std::string_view pattern : pubsub.channels(Kind::pattern, std::nullopt)) {
    if (glob_match(pattern, channel)) count += pubsub.subscriber_count(Kind::pattern, pattern);
  }
  return static_cast<int64_t>(count);
}

template <bool to_shard>
void publish(Call& call) {
  Node& node = call.node;
  const std::string_view channel = call.args[1], text = call.args[2];
  const Route route{.to_shard = to_shard,
                    .to_sites = at_site(call) && node.site().control->forwards(channel),
                    .replayed = call.origin != Origin::client};
  // A replica has no site links, and clients look for the primary after READONLY.
  if (route.to_sites && node.is_replica())
    return call.reply.error(
        "READONLY You can't publish on a replica, because the message would not reach the other sites.");
  int64_t receivers = 0;
  if (AtomicUnit* unit = AtomicUnit::of(call)) {
    receivers = count_receivers(call.server.pubsub, channel, to_shard);
    unit->defer([&node, route, name = std::string(channel), copy = std::string(text)] {
      send_message(node, name, copy, route);
    });
  } else {
    receivers = send_message(node, channel, text, route);
  }
  if (!to_shard && channel == kHelloChannel && call.origin == Origin::client) {
    ClientState::of(call.session).sent_hello = true;
    node.replication().heard_hello(call.session, text);
    node.process().heard_sentinel(text);
  }
  if (node.cluster() == nullptr) call.force_propagation(Effects::Reach::replicas);
  call.reply.integer(receivers);
}

using namespace command;  // flags

constexpr CommandRow kPublishRows[] = {
    {{.name = "publish",
      .arity = 3,
      .flags = kPubsub | kLoading | kStale | kFast | kMayReplicate,
      .group = "pubsub",
      .since = "2.0.0"},
     publish<false>},
    {{.name = "spublish",
      .arity = 3,
      .flags = kPubsub | kLoading | kStale | kFast | kMayReplicate,
      .keys = {1, 1, 1, kKeyNotKey},
      .group = "pubsub",
      .since = "7.0.0"},
     publish<true>},
};

constexpr std::string_view kPublishReference = R"(
publish channel message
  Sends a message to a channel and counts its receivers
  O(N+M), N the subscribers of the channel, M the patterns that any client has subscribed to
spublish shardchannel message
  Sends a message to a shard channel and counts its receivers
  O(N), N the subscribers
)";

}  // namespace

void add_publish_commands(CommandTable& table) { table.add(kPublishRows, kPublishReference); }

}  // namespace holdfast::node
