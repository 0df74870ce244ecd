#include "sentinel/commands/dispatch.h"

#include <chrono>
#include <utility>

#include "common/base/text.h"
#include "common/command/command_replies.h"
#include "common/handlers/acl_commands.h"
#include "common/handlers/command_reference.h"
#include "common/handlers/connection_rows.h"
#include "common/server/http_guard.h"
#include "sentinel/commands/rows.h"
#include "sentinel/model/announced_domain.h"

namespace holdfast::sentinel {

namespace {

command::CommandTable<Context> all_commands() {
  command::CommandTable<Context> table;
  const auto common = server::connection_rows<Context>();
  for (size_t i = 0; i < common.size(); ++i) {
    if (!common[i].spec.has(command::kNodeOnly)) table.add(common.subspan(i, 1), server::command_reference());
  }
  table.add(server::acl_rows<Context>(), server::command_reference());
  table.add(sentinel_rows(), sentinel_reference());
  return table;
}

constexpr size_t kMasterDownWords = 6;

// Returns whether this is an IS-MASTER-DOWN-BY-ADDR with more than redis-sentinel knows: [RECORD [record]].
bool asks_record(std::span<const std::string_view> args) {
  return args.size() > kMasterDownWords && args.size() <= kMasterDownWords + 2 &&
         iequals(args[kMasterDownWords], "record") && iequals(args[0], "sentinel") &&
         (iequals(args[1], "is-master-down-by-addr") || iequals(args[1], "is-primary-down-by-addr"));
}

}  // namespace

Dispatcher::Dispatcher(Host& host) : host_(host), commands_(all_commands()) {}

void Dispatcher::attach(server::Server& server) {
  server_ = &server;
  commands_.attach(server);
}

server::Outcome Dispatcher::handle(server::Session& session, std::span<const std::string_view> args, size_t) {
  Command* command = commands_.look_up(asks_record(args) ? args.first(kMasterDownWords) : args);
  if (command == nullptr) {
    if (server::is_http_word(args[0])) return server_->refuse_http(session), server::Outcome::done;
    const command::LookupError error = commands_.lookup_error(args);
    stats_.reject(session, error.command, command::lookup_error_text(error, args));
    return server::Outcome::done;
  }
  session.last_command = command->name;
  if (const auto refused = server::refusal(*server_, session, *command, args)) {
    stats_.reject(session, command, *refused);
    return server::Outcome::done;
  }
  if (host_.catching_up() && must_wait(session, *command)) {
    session.blocked = true;
    held_.push_back(session.id);
    return server::Outcome::retry_later;
  }
  if (session.name == kProxyClientName && command->name == "sentinel|master") note_proxy(session, args[2]);
  const size_t begin = session.reply().buffer().size();
  const Instant started = server_->clock().now();
  Context context{{*server_, session, args, session.reply()}, host_, stats_};
  command->handler(context);
  stats_.count(*command, std::chrono::duration_cast<Micros>(server_->clock().now() - started));
  stats_.count_failure(*command, session.reply().buffer(), begin);
  return server::Outcome::done;
}

// Sentinels themselves do not wait: two that start together would wait for each other. Their links are known by their
// names.
bool Dispatcher::must_wait(const server::Session& session, const Command& command) const {
  if (!command.spec->has(command::kAwaitsCatchUp)) return false;
  return !(session.name.starts_with("sentinel-") && session.name.ends_with("-cmd"));
}

void Dispatcher::note_proxy(const server::Session& session, std::string_view group) {
  if (!host_.core().knows(group)) return;
  const auto [entry, is_new] = proxies_.try_emplace(session.id);
  Proxy& proxy = entry->second;
  proxy.asked_at = server_->now();
  if (!is_new) return;
  const std::string address = session.remote_address();
  proxy.group = group;
  proxy.host = address.substr(0, address.rfind(':'));
  proxy.since_unix_ms = to_unix_ms(server_->clock().wall_now());
}

void Dispatcher::forget_silent_proxies(Instant now) {
  constexpr Seconds kSilence{5};
  std::erase_if(proxies_, [&](const auto& entry) {
    return server_->find(entry.first) == nullptr || now - entry.second.asked_at > kSilence;
  });
}

void Dispatcher::resume_held() {
  for (const uint64_t id : std::exchange(held_, {})) {
    server::Session* session = server_->find(id);
    if (session == nullptr) continue;
    session->blocked = false;
    session->resume();
  }
}

void Dispatcher::sample_rates(Instant now) {
  const Sample sample{now, stats_.commands_processed, server_->stats.input_bytes, server_->stats.output_bytes};
  const double seconds = std::chrono::duration<double>(now - last_sample_.at).count();
  if (seconds <= 0) return;
  stats_.commands_per_second = static_cast<double>(sample.commands - last_sample_.commands) / seconds;
  stats_.input_kbps = static_cast<double>(sample.input_bytes - last_sample_.input_bytes) / 1024 / seconds;
  stats_.output_kbps = static_cast<double>(sample.output_bytes - last_sample_.output_bytes) / 1024 / seconds;
  last_sample_ = sample;
}

}  // namespace holdfast::sentinel
