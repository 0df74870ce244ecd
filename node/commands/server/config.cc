// CONFIG: reads and changes options through ConfigControl.
#include "common/command/command_replies.h"
#include "common/handlers/connection_commands.h"
#include "node/commands/server/settings.h"
#include "node/commands/support/arguments.h"
#include "node/engine/node.h"
#include "node/engine/process_control.h"

namespace holdfast::node {
namespace {

void config_get(Call& call) {
  const auto found = call.node.config_control().get(call.args.subspan(2));
  call.reply.map(found.size());
  for (const auto& [name, value] : found) {
    call.reply.bulk(name);
    call.reply.bulk(value);
  }
}

void config_set(Call& call) {
  if (call.argc() % 2 != 0) return call.reply.error(kSyntaxError);
  Result<> set = check_still_primary(call);
  if (set) set = call.node.config_control().set(call.args.subspan(2), call.session.is_local());
  if (set && call.node.settings() != nullptr) set = call.node.settings()->changed(call, recorded_subjects(call));
  set ? call.reply.ok() : call.reply.error(set.error().text);
  if (call.node.settings() != nullptr) call.node.settings()->follow_users(call.session);
}

void config_rewrite(Call& call) {
  const Result<> rewritten = call.node.config_control().rewrite();
  rewritten ? call.reply.ok() : call.reply.error(rewritten.error().text);
}

void config_resetstat(Call& call) {
  call.node.reset_stats();
  call.reply.ok();
}

using namespace command;  // flags

constexpr CommandRow kConfigSubcommands[] = {
    {{.name = "get",
      .arity = -3,
      .flags = kAdmin | kRepeatable | kNoScript | kLoading | kStale,
      .group = "server",
      .since = "2.0.0"},
     config_get},
    {{.name = "help", .arity = 2, .flags = kLoading | kStale, .group = "server", .since = "5.0.0"},
     server::adapted<Call, server::help_command>},
    {{.name = "resetstat",
      .arity = 2,
      .flags = kAdmin | kNoScript | kLoading | kStale,
      .group = "server",
      .since = "2.0.0"},
     config_resetstat},
    {{.name = "rewrite",
      .arity = 2,
      .flags = kAdmin | kNoScript | kLoading | kStale,
      .group = "server",
      .since = "2.8.0"},
     config_rewrite},
    {{.name = "set",
      .arity = -4,
      .flags = kAdmin | kNoScript | kLoading | kStale,
      .group = "server",
      .since = "2.0.0",
      .tips = "request_policy:all_nodes response_policy:all_succeeded",
      .secrets = {2, Secrets::Which::of_options}},
     config_set},
};

constexpr CommandRow kConfigRows[] = {
    {{.name = "config", .arity = -2, .group = "server", .since = "2.0.0"}, nullptr, kConfigSubcommands},
};

constexpr std::string_view kConfigReference = R"(
config
  Reads and changes options at run time
config|get parameter=(parameter)...
  Reads the options whose names match
  O(N), N the options and patterns
config|help
  Lists the subcommands
config|resetstat
  Sets the counters of INFO back to zero
config|rewrite
  Writes the current configuration to the config file
  O(N), N the lines of the file
config|set parameter_value=(parameter value)...
  Changes options, all or none of them
  O(N), N the options given
)";

}  // namespace

void add_config_commands(CommandTable& table) { table.add(kConfigRows, kConfigReference); }

}  // namespace holdfast::node
