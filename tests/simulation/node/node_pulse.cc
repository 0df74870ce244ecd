// The slow commands of a HoldfastNode, and its pulse thread.
#include <algorithm>
#include <utility>

#include "tests/simulation/node/node_world.h"

namespace holdfast::simulation {

void HoldfastNode::run_slow_command(Nanos duration) {
  world_.note("{} is busy for {} ms", name(), count_ms(duration));
  running_->busy_until = stalled_until = world_.now() + duration;
  // Only the executor can open a pulse link, and any other stall stops the whole process.
  serves_while_stalled = [this](const ClientLink& client) {
    return world_.now() < running_->busy_until &&
           std::ranges::any_of(running_->pulse_links, [&](const auto& link) { return link.first == client; });
  };
}

sentinel::Reply HoldfastNode::pulse(const ClientLink& client, const Words& words) {
  const auto request = parse_pulse_request(argv_of(words));
  if (!request || acts_as_redis) {
    world_.fail("s{} sends {} a pulse request that it does not understand", client.sentinel, name());
    return sentinel::Reply::error("ERR wrong number of arguments for 'slaveof' command");
  }
  // When a world ends a stall early, a request that was waiting can run after one on a later link, and must not replace it.
  auto& links = running_->pulse_links;
  const auto order = [](const ClientLink& link) { return std::pair(link.incarnation, link.link); };
  const auto is_same_sentinel = [&](const auto& link) { return link.first.sentinel == client.sentinel; };
  std::erase_if(links, [&](const auto& link) { return is_same_sentinel(link) && order(link.first) <= order(client); });
  if (std::ranges::none_of(links, is_same_sentinel)) links.emplace_back(client, *request);
  const bool busy = world_.now() < running_->busy_until;
  return sentinel::Reply::status(pulse_text({pulse_stamp(world_.now()), busy ? "KEYS" : "", "10.0.9.1:5000"}));
}

std::vector<PulseRequest> HoldfastNode::pulse_requests() const {
  std::vector<PulseRequest> requests;
  requests.reserve(running_->pulse_links.size());
  for (const auto& [client, request] : running_->pulse_links) requests.push_back(request);
  return requests;
}

}  // namespace holdfast::simulation
