#include "node/engine/monitors.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "common/base/text.h"
#include "common/log/log.h"
#include "common/server/client_address.h"
#include "common/server/client_line.h"
#include "common/server/connection.h"
#include "common/session/broadcast.h"
#include "node/engine/evictor.h"
#include "node/engine/node.h"
#include "node/engine/process_control.h"

namespace holdfast::node {
namespace {

// "10.0.0.1:5000", "unix:/run/redis.sock" or "lua".
std::string source(const server::Session& session) {
  const std::string address = server::client_address(session);
  return session.from_unix_socket() ? "unix:" + address.substr(0, address.rfind(':')) : address;
}

// The line is copied while it grows and when it is sent, and the command has yet to be propagated.
size_t memory_to_show(const Call& call) {
  constexpr size_t kCopiesOfLine = 4, kCopiesWhenPropagated = 3, kEscapeBytes = 3;
  size_t bytes = 0, escapes = 0;
  for (const std::string_view word : call.args) {
    bytes += word.size() + kEscapeBytes;
    escapes += static_cast<size_t>(
        std::ranges::count_if(word, [](char c) { return c < ' ' || c > '~' || c == '"' || c == '\\'; }));
  }
  return kCopiesOfLine * (bytes + escapes * kEscapeBytes) + kCopiesWhenPropagated * bytes;
}

}  // namespace

// A monitor must not miss a command without noticing, so it is disconnected, as at its output limit.
void Monitors::drop_those_without_room(Call& call) {
  using resp::MemoryRoom;
  MemoryGuard* const guard = call.node.evictor().guard();
  if (guard == nullptr) return;
  const size_t needed = memory_to_show(call);
  for (server::Session* monitor : sessions_) {
    if (monitor->closing || needed + monitor->output_bytes() <= MemoryRoom::kStep) continue;
    if (guard->has_ample_room(needed + MemoryRoom::kStep)) return;
    ++call.server.stats.output_limit_disconnections;
    log::warning("Closing a client that runs MONITOR, because its output would come too close to {}: {}",
                 call.node.evictor().hard_limit_text(), server::client_line(call.server, *monitor));
    monitor->close_now();
    // The rest of a transaction may need this memory.
    const auto& connections = call.server.connections();
    if (const auto found = connections.find(monitor->id); found != connections.end())
      found->second->free_buffers(false);
  }
}

void Monitors::add(server::Session& session) {
  if (session.monitor) return;
  session.monitor = true;
  sessions_.push_back(&session);
}

void Monitors::send(Call& call) {
  if (std::exchange(call.monitored, true)) return;
  const command::CommandSpec& spec = *call.command.spec;
  // A script is shown before its commands although its row says otherwise, as in Redis.
  if ((spec.has(command::kSkipMonitor) && !spec.has(command::kRunsScript | command::kRunsFunction)) ||
      spec.has(command::kAdmin))
    return;
  drop_those_without_room(call);
  if (std::ranges::all_of(sessions_, &server::Session::closing)) return;
  const int64_t micros = call.node.process().unix_micros();
  std::string line =
      fmt::format("{}.{:06} [{} {}]", micros / 1'000'000, micros % 1'000'000, call.db(), source(call.session));
  for (const std::string_view word : call.args_without_secrets()) {
    line += ' ';
    line += in_quotes(word);
  }
  server::broadcast(sessions_, line.size(), call.server.output_memory, [&](resp::Writer& to) { to.simple(line); });
}

}  // namespace holdfast::node
