#include "common/server/activity.h"

#include "common/session/session_link.h"

namespace holdfast::server {

void Activity::closed(const Session& client) {
  const std::lock_guard lock(reading_);
  if (client_.load(std::memory_order_relaxed) != &client) return;
  end();
  serve_primary();
}

std::optional<Activity::Running> Activity::running() const {
  const command::CommandInfo* command = command_.load(std::memory_order_acquire);
  if (command == nullptr) return std::nullopt;
  const std::lock_guard lock(reading_);
  if (const auto* link = link_.load(std::memory_order_acquire))
    return Running{command->id, std::string(link->origin())};
  const Session* client = client_.load(std::memory_order_acquire);
  return Running{command->id, client == nullptr ? "master" : client->remote_address()};
}

}  // namespace holdfast::server
