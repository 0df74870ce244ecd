// SLOWLOG: shows and clears the log of slow commands. COMMANDLOG does so for large requests and replies too.
#include "common/command/command_replies.h"
#include "common/handlers/connection_commands.h"
#include "node/commands/support/arguments.h"
#include "node/engine/node.h"
#include "node/engine/statistics.h"

namespace holdfast::node {
namespace {

void reply_items(Call& call, const CommandLog& log, int64_t count) {
  const auto& items = log.items();
  const size_t shown = count < 0 ? items.size() : std::min<size_t>(items.size(), static_cast<size_t>(count));
  call.reply.array(shown);
  for (size_t i = 0; i < shown; ++i) {
    const CommandLog::Item& item = items[i];
    call.reply.array(6);
    call.reply.integer(static_cast<int64_t>(item.id));
    call.reply.integer(item.unix_seconds);
    call.reply.integer(item.amount);
    call.reply.array(item.args.size());
    for (const auto& arg : item.args) call.reply.bulk(arg);
    call.reply.bulk(item.address);
    call.reply.bulk(item.client_name);
  }
}

std::optional<int64_t> read_count(Call& call) {
  return read_integer_in(call, call.args[2], -1, INT64_MAX, "ERR count should be greater than or equal to -1");
}

void slowlog_get(Call& call) {
  if (call.argc() > 3) {
    return call.reply.error(command::wrong_subcommand_error("SLOWLOG", call.args[1]));
  }
  const auto count = call.argc() == 3 ? read_count(call) : 10;
  if (count) reply_items(call, call.node.statistics().slowlog, *count);
}

void slowlog_len(Call& call) {
  call.reply.integer(static_cast<int64_t>(call.node.statistics().slowlog.items().size()));
}

void slowlog_reset(Call& call) {
  call.node.statistics().slowlog.reset();
  call.reply.ok();
}

// Returns the log that the last argument names, or null after replying an error.
CommandLog* named_log(Call& call) {
  Statistics& statistics = call.node.statistics();
  const std::string_view name = call.args.back();
  if (iequals(name, "slow")) return &statistics.slowlog;
  if (iequals(name, "large-request")) return &statistics.large_requests;
  if (iequals(name, "large-reply")) return &statistics.large_replies;
  call.reply.error("ERR type should be one of the following: slow, large-request, large-reply");
  return nullptr;
}

void commandlog_get(Call& call) {
  const auto count = read_count(call);
  if (!count) return;
  if (const CommandLog* log = named_log(call)) reply_items(call, *log, *count);
}

void commandlog_len(Call& call) {
  if (const CommandLog* log = named_log(call)) call.reply.integer(static_cast<int64_t>(log->items().size()));
}

void commandlog_reset(Call& call) {
  CommandLog* log = named_log(call);
  if (log == nullptr) return;
  log->reset();
  call.reply.ok();
}

using namespace command;  // flags

constexpr CommandRow kSlowlogSubcommands[] = {
    {{.name = "get",
      .arity = -2,
      .flags = kAdmin | kRepeatable | kLoading | kStale,
      .group = "server",
      .since = "2.2.12",
      .tips = "request_policy:all_nodes nondeterministic_output"},
     slowlog_get},
    {{.name = "help", .arity = 2, .flags = kLoading | kStale, .group = "server", .since = "6.2.0"},
     server::adapted<Call, server::help_command>},
    {{.name = "len",
      .arity = 2,
      .flags = kAdmin | kRepeatable | kLoading | kStale,
      .group = "server",
      .since = "2.2.12",
      .tips = "request_policy:all_nodes response_policy:agg_sum nondeterministic_output"},
     slowlog_len},
    {{.name = "reset",
      .arity = 2,
      .flags = kAdmin | kLoading | kStale,
      .group = "server",
      .since = "2.2.12",
      .tips = "request_policy:all_nodes response_policy:all_succeeded"},
     slowlog_reset},
};

constexpr CommandRow kCommandlogSubcommands[] = {
    {{.name = "get",
      .arity = 4,
      .flags = kAdmin | kRepeatable | kLoading | kStale,
      .group = "server",
      .since = "8.1.0",
      .tips = "request_policy:all_nodes nondeterministic_output"},
     commandlog_get},
    {{.name = "help", .arity = 2, .flags = kLoading | kStale, .group = "server", .since = "8.1.0"},
     server::adapted<Call, server::help_command>},
    {{.name = "len",
      .arity = 3,
      .flags = kAdmin | kRepeatable | kLoading | kStale,
      .group = "server",
      .since = "8.1.0",
      .tips = "request_policy:all_nodes response_policy:agg_sum nondeterministic_output"},
     commandlog_len},
    {{.name = "reset",
      .arity = 3,
      .flags = kAdmin | kLoading | kStale,
      .group = "server",
      .since = "8.1.0",
      .tips = "request_policy:all_nodes response_policy:all_succeeded"},
     commandlog_reset},
};

constexpr CommandRow kSlowlogRows[] = {
    {{.name = "commandlog", .arity = -2, .group = "server", .since = "8.1.0"}, nullptr, kCommandlogSubcommands},
    {{.name = "slowlog", .arity = -2, .group = "server", .since = "2.2.12"}, nullptr, kSlowlogSubcommands},
};

constexpr std::string_view kSlowlogReference = R"(
commandlog
  Inspects commands that were slow or had large requests or replies
commandlog|get count type=(SLOW | LARGE-REQUEST | LARGE-REPLY)
  Returns the latest entries of a command log
  O(N), N the entries returned
commandlog|help
  Lists the subcommands
commandlog|len type=(SLOW | LARGE-REQUEST | LARGE-REPLY)
  Counts the entries of a command log
commandlog|reset type=(SLOW | LARGE-REQUEST | LARGE-REPLY)
  Deletes the entries of a command log
  O(N), N the entries
slowlog
  Inspects slow commands
slowlog|get [count]
  Lists the latest slow commands
  O(N), N the entries returned
slowlog|help
  Lists the subcommands
slowlog|len
  Counts the entries
slowlog|reset
  Deletes the entries
  O(N), N the entries
)";

}  // namespace

void add_slowlog_commands(CommandTable& table) { table.add(kSlowlogRows, kSlowlogReference); }

}  // namespace holdfast::node
