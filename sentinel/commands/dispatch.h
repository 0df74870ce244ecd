// A sentinel's requests: what common/handlers/dispatcher.h leaves to the binary. Requests that speak of primaries are
// held until the sentinel has caught up. Executor thread only.
#pragma once

#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/handlers/command_context.h"
#include "common/handlers/dispatcher.h"
#include "common/server/server.h"
#include "sentinel/commands/host.h"

namespace holdfast::sentinel {

// What INFO's stats section counts beside the server's own numbers.
struct DispatchStats : server::CommandCounters {
  // Over the time between the last two calls of Dispatcher::sample_rates.
  double commands_per_second = 0;
  double input_kbps = 0;
  double output_kbps = 0;
};

struct Context : server::CommandContext {
  Host& host;
  const DispatchStats& stats;
};

using CommandRow = command::CommandRow<Context>;

class Dispatcher final : public server::RequestHandler {
 public:
  explicit Dispatcher(Host& host);

  // Before the first request: the server that its commands work on.
  void attach(server::Server& server);

  // rename-command; "" switches the command off. False: no such command, or the new name is taken.
  bool rename(std::string_view from, std::string_view to) { return commands_.rename(from, to); }

  server::Outcome handle(server::Session& session, std::span<const std::string_view> args, size_t number) override;
  // The held requests are taken up again: call it when Host::catching_up() has become false.
  void resume_held();
  std::string_view mode() const override { return "sentinel"; }

  const command::CommandTable<Context>& table() const { return commands_.table(); }
  const DispatchStats& stats() const { return stats_; }
  // Called about once a second.
  void sample_rates(Instant now);

  // A proxy asks for its group's primary every second, which is how the sentinel knows it.
  struct Proxy {
    std::string group, host;
    int64_t since_unix_ms = 0;
    Instant asked_at;
  };
  const std::map<uint64_t, Proxy>& proxies() const { return proxies_; }  // by session
  void forget_silent_proxies(Instant now);

 private:
  using Command = server::Dispatcher<Context>::Command;

  bool must_wait(const server::Session& session, const Command& command) const;
  void note_proxy(const server::Session& session, std::string_view group);

  Host& host_;
  server::Server* server_ = nullptr;
  server::Dispatcher<Context> commands_;
  DispatchStats stats_;
  std::vector<uint64_t> held_;  // sessions
  std::map<uint64_t, Proxy> proxies_;
  struct Sample {
    Instant at;
    uint64_t commands = 0, input_bytes = 0, output_bytes = 0;
  };
  Sample last_sample_;
};

}  // namespace holdfast::sentinel
