#include "node/commands/support/replica_wait.h"

#include <optional>
#include <utility>

#include "node/engine/link_control.h"
#include "node/engine/node.h"

namespace holdfast::node {

void wait_for_replicas(Call& call, ClientState::Wait command, const AckTarget& target, int64_t timeout_ms,
                       std::function<void(server::Session&, size_t)> answer) {
  Node& node = call.node;
  const uint64_t id = call.session.id;
  if (call.session.link != nullptr) timeout_ms = node.links()->blocks(call.session, Millis(timeout_ms), {}).count();
  call.session.answer_later();
  ClientState& client = ClientState::of(call.session);
  client.waits_in = command;
  client.wait_ends = timeout_ms != 0;
  client.wait_token = node.acknowledgements().wait(
      target, timeout_ms == 0 ? std::nullopt : std::optional(Millis(timeout_ms)),
      [&node, id, answer = std::move(answer)](std::optional<size_t> count) {
        server::Session* session = node.server().find(id);
        if (session == nullptr) return;
        ClientState& client = ClientState::of(*session);
        client.wait_token = 0;
        client.wait_ends = false;
        session->answer([&](resp::Writer& reply) {
          if (count || client.waits_in == ClientState::Wait::setslot) return answer(*session, count.value_or(0));
          reply.error("UNBLOCKED force unblock from blocking operation, instance state changed (master -> replica?)");
        });
      });
}

}  // namespace holdfast::node
