#include "node/engine/monitors.h"

#include <fmt/format.h>

#include <string>
#include <utility>

#include "common/base/text.h"
#include "common/server/client_address.h"
#include "common/session/broadcast.h"
#include "node/engine/node.h"
#include "node/engine/process_control.h"

namespace holdfast::node {
namespace {

// "10.0.0.1:5000", "unix:/run/redis.sock" or "lua".
std::string source(const server::Session& session) {
  const std::string address = server::client_address(session);
  return session.from_unix_socket() ? "unix:" + address.substr(0, address.rfind(':')) : address;
}

}  // namespace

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
