// PUBLISH and SPUBLISH: delivered to subscribers here, and propagated to the replicas for theirs, but not to the log. In
// cluster mode the bus takes them to the other nodes, replicas included. A site can also forward them to its peers.
#include "common/hello/hello.h"
#include "common/server/server.h"
#include "node/commands/support/at_site.h"
#include "node/engine/client_state.h"
#include "node/engine/cluster_control.h"
#include "node/engine/link_control.h"
#include "node/engine/node.h"
#include "node/engine/process_control.h"
#include "node/engine/site_control.h"

namespace holdfast::node {
namespace {

// Returns false after replying an error. A replica has no site links, and clients look for the primary after READONLY.
bool forward_to_sites(Call& call, bool to_shard) {
  if (!at_site(call) || !call.node.site().control->forwards(call.args[1])) return true;
  if (call.node.is_replica()) {
    call.reply.error("READONLY You can't publish on a replica, because the message would not reach the other sites.");
    return false;
  }
  call.node.site().control->forward({call.args[1], call.args[2], to_shard});
  return true;
}

void pass_on(Call& call, bool to_shard) {
  if (LinkControl* links = call.node.links())
    links->published(call.args[1], call.args[2], to_shard, call.origin != Origin::client);
  if (call.node.cluster() == nullptr) return call.force_propagation(Effects::Reach::replicas);
  call.node.cluster()->publish(call.args[1], call.args[2], to_shard);
}

void publish(Call& call) {
  if (!forward_to_sites(call, false)) return;
  const int64_t receivers = call.server.pubsub.publish(call.args[1], call.args[2]);
  if (call.args[1] == kHelloChannel && call.origin == Origin::client) {
    ClientState::of(call.session).sent_hello = true;
    call.node.replication().heard_hello(call.session, call.args[2]);
    call.node.process().heard_sentinel(call.args[2]);
  }
  pass_on(call, false);
  call.reply.integer(receivers);
}

void spublish(Call& call) {
  if (!forward_to_sites(call, true)) return;
  const int64_t receivers = call.server.pubsub.publish_shard(call.args[1], call.args[2]);
  pass_on(call, true);
  call.reply.integer(receivers);
}

using namespace command;  // flags

constexpr CommandRow kPublishRows[] = {
    {{.name = "publish",
      .arity = 3,
      .flags = kPubsub | kLoading | kStale | kFast | kMayReplicate,
      .group = "pubsub",
      .since = "2.0.0"},
     publish},
    {{.name = "spublish",
      .arity = 3,
      .flags = kPubsub | kLoading | kStale | kFast | kMayReplicate,
      .keys = {1, 1, 1, kKeyNotKey},
      .group = "pubsub",
      .since = "7.0.0"},
     spublish},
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
