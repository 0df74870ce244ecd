// The steps in which the proxy passes a client to a new process, or drains it.
#include "sentinel/proxy/core/fields.h"
#include "tests/simulation/proxy/world.h"

namespace holdfast::simulation::proxy {

void World::take_over() {
  Client& client = any_client();
  if (client.ended || client.drain) return;
  sentinel::proxy::Fields saved;
  client.core.describe(saved);
  const std::string text = saved.take_text();
  sentinel::proxy::Fields fields(text);
  ProxiedClient restored(now());
  restored.describe(fields);
  if (const auto valid = fields.result(); !valid) return fail("a saved client was refused: {}", valid.error().text);
  if (restored != client.core) return fail("a member of ProxiedClient is missing from saved_state.cc");
  client.core = std::move(restored);
  if (client.connection != nullptr && client.connection->trunk != nullptr) client.connection->trunk->take_over();
}

// The Drain does not recognize the model's blocking command, so every drained client withdraws its requests.
void World::begin_drain() {
  Client& client = any_client();
  if (client.done() || client.drain) return;
  note("client {} is drained", number_of(client));
  client.drain.emplace(now() - sentinel::proxy::Drain::kLimit);
  client.core.withdraw();
}

void World::check_drained(const Client& client) {
  if (!client.drain || !client.ended || client.core.disconnect()) return;
  for (const Entry& entry : leader_->stream) {
    for (const Entry::Write& write : entry.writes) {
      if (write.client == number_of(client) && write.request >= client.answered) {
        return fail("a drained client got no reply to a write that was applied");
      }
    }
  }
}

}  // namespace holdfast::simulation::proxy
