// LATENCY: shows the latency monitor's events, and histograms of the commands.
#include "common/handlers/connection_commands.h"
#include "node/commands/server/latency_report.h"
#include "node/engine/node.h"
#include "node/engine/process_control.h"
#include "node/engine/statistics.h"

namespace holdfast::node {
namespace {

void latency_latest(Call& call) {
  const auto& events = call.node.statistics().latency.events();
  call.reply.array(events.size());
  for (const auto& [name, event] : events) {
    call.reply.array(4);
    call.reply.bulk(name);
    call.reply.integer(event.samples.back().unix_seconds);
    call.reply.integer(event.samples.back().milliseconds);
    call.reply.integer(event.most_ms);
  }
}

void latency_history(Call& call) {
  const auto& events = call.node.statistics().latency.events();
  const auto found = events.find(call.args[2]);
  if (found == events.end()) return call.reply.array(0);
  call.reply.array(found->second.samples.size());
  for (const auto& sample : found->second.samples) {
    call.reply.array(2);
    call.reply.integer(sample.unix_seconds);
    call.reply.integer(sample.milliseconds);
  }
}

void latency_graph(Call& call) {
  const auto& events = call.node.statistics().latency.events();
  const auto found = events.find(call.args[2]);
  if (found == events.end()) {
    return call.reply.error(fmt::format("ERR No samples available for event '{}'", call.args[2]));
  }
  call.reply.verbatim(node::latency_graph(found->first, found->second, call.node.process().unix_micros() / 1'000'000));
}

void latency_doctor(Call& call) {
  const NodeConfig& config = call.node.config();
  call.reply.verbatim(node::latency_doctor(call.node.statistics().latency.events(),
                                           {.unix_seconds = call.node.process().unix_micros() / 1'000'000,
                                            .threshold_ms = config.latency_threshold_ms,
                                            .slowlog_slower_than_us = config.slowlog_slower_than_us}));
}

void latency_reset(Call& call) {
  size_t gone = 0;
  if (call.argc() == 2) gone = call.node.statistics().latency.forget("");
  for (const std::string_view event : call.args.subspan(2)) {
    if (!event.empty()) gone += call.node.statistics().latency.forget(event);
  }
  call.reply.integer(static_cast<int64_t>(gone));
}

// Replies a command's number of calls, and how many took at most 1, 2, 4 ... microseconds where that count grows.
void reply_histogram(Call& call, const command::CommandInfo& info, const CommandHistogram& histogram) {
  call.reply.bulk(info.name);
  call.reply.map(2);
  call.reply.bulk("calls");
  call.reply.integer(static_cast<int64_t>(histogram.count()));
  call.reply.bulk("histogram_usec");
  const size_t mark = call.reply.begin_deferred();
  size_t rows = 0;
  uint64_t before = 0;
  for (uint64_t bound = 1; before < histogram.count() && bound < (uint64_t{1} << 40); bound *= 2) {
    const uint64_t count = histogram.count_up_to_us(bound);
    if (count == before) continue;
    call.reply.integer(static_cast<int64_t>(bound));
    call.reply.integer(static_cast<int64_t>(count));
    before = count;
    ++rows;
  }
  call.reply.end_deferred_map(mark, rows);
}

void latency_histogram(Call& call) {
  std::vector<const command::CommandInfo*> shown;
  const auto add = [&](const command::CommandInfo* info) {
    if (call.node.statistics().latency.command(info->id) != nullptr) shown.push_back(info);
  };
  const auto add_all = [&](const command::CommandInfo* info) {
    add(info);
    for (const auto* child : info->subcommands) add(child);
  };
  if (call.argc() == 2) {
    for (const auto* info : call.node.table().commands()) add_all(info);
  }
  for (const std::string_view name : call.args.subspan(2)) {
    const size_t bar = name.find('|');
    auto* entry = call.node.table().find(name.substr(0, bar));
    if (entry == nullptr) continue;
    if (bar == std::string_view::npos) {
      add_all(entry);
    } else if (const auto* child = entry->find_child(name.substr(bar + 1))) {
      add(child);
    }
  }
  call.reply.map(shown.size());
  for (const auto* info : shown) reply_histogram(call, *info, *call.node.statistics().latency.command(info->id));
}

using namespace command;  // flags

constexpr CommandRow kLatencySubcommands[] = {
    {{.name = "doctor",
      .arity = 2,
      .flags = kAdmin | kRepeatable | kNoScript | kLoading | kStale,
      .group = "server",
      .since = "2.8.13",
      .tips = "nondeterministic_output request_policy:all_nodes response_policy:special"},
     latency_doctor},
    {{.name = "graph",
      .arity = 3,
      .flags = kAdmin | kRepeatable | kNoScript | kLoading | kStale,
      .group = "server",
      .since = "2.8.13",
      .tips = "nondeterministic_output request_policy:all_nodes response_policy:special"},
     latency_graph},
    {{.name = "help", .arity = 2, .flags = kLoading | kStale, .group = "server", .since = "2.8.13"},
     server::adapted<Call, server::help_command>},
    {{.name = "histogram",
      .arity = -2,
      .flags = kAdmin | kRepeatable | kNoScript | kLoading | kStale,
      .group = "server",
      .since = "7.0.0",
      .tips = "nondeterministic_output request_policy:all_nodes response_policy:special"},
     latency_histogram},
    {{.name = "history",
      .arity = 3,
      .flags = kAdmin | kRepeatable | kNoScript | kLoading | kStale,
      .group = "server",
      .since = "2.8.13",
      .tips = "nondeterministic_output request_policy:all_nodes response_policy:special"},
     latency_history},
    {{.name = "latest",
      .arity = 2,
      .flags = kAdmin | kRepeatable | kNoScript | kLoading | kStale,
      .group = "server",
      .since = "2.8.13",
      .tips = "nondeterministic_output request_policy:all_nodes response_policy:special"},
     latency_latest},
    {{.name = "reset",
      .arity = -2,
      .flags = kAdmin | kNoScript | kLoading | kStale,
      .group = "server",
      .since = "2.8.13",
      .tips = "request_policy:all_nodes response_policy:all_succeeded"},
     latency_reset},
};

constexpr CommandRow kLatencyRows[] = {
    {{.name = "latency", .arity = -2, .group = "server", .since = "2.8.13"}, nullptr, kLatencySubcommands},
};

constexpr std::string_view kLatencyReference = R"(
latency
  Inspects slow commands and events
latency|doctor
  Explains what took long and what may help
latency|graph event
  Draws the latency of an event as text
latency|help
  Lists the subcommands
latency|histogram [command...]
  Shows how the run times of commands are spread
  O(N), N the commands
latency|history event
  Lists the latest times that an event took long
latency|latest
  Shows the latest time of each event
latency|reset [event...]
  Forgets the times of some or all events
)";

}  // namespace

void add_latency_commands(CommandTable& table) { table.add(kLatencyRows, kLatencyReference); }

}  // namespace holdfast::node
