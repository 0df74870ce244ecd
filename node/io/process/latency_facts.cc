#include "node/io/process/latency_facts.h"

#include "node/engine/statistics.h"

namespace holdfast::node {

namespace {

std::vector<CommandLatencies> latencies_of(Node& node) {
  std::vector<CommandLatencies> all;
  const auto add = [&](const command::CommandInfo& info) {
    const CommandHistogram* histogram = node.statistics().latency.command(info.id);
    if (histogram == nullptr) return;
    all.push_back({.command = info.name,
                   .calls = histogram->count(),
                   .microseconds = info.stats.microseconds,
                   .counts = histogram->counts_up_to_us(CommandLatencies::kBoundsMicros)});
  };
  for (const command::CommandInfo* info : node.table().commands()) {
    add(*info);
    for (const command::CommandInfo* child : info->subcommands) add(*child);
  }
  return all;
}

}  // namespace

void LatencyFacts::fill(NodeFacts& facts, Node& node, Instant now) {
  const Statistics& statistics = node.statistics();
  const auto& slow = statistics.slowlog.items();
  facts.slowlog_length = static_cast<int64_t>(slow.size());
  facts.slowlog_last_id =
      statistics.slowlog.next_id() == 0 ? 0 : static_cast<int64_t>(statistics.slowlog.next_id()) - 1;
  if (!slow.empty()) facts.slowlog_last_seconds = static_cast<double>(slow.front().amount) / 1e6;
  for (const auto& [name, event] : statistics.latency.events()) {
    facts.latency_spikes.push_back({name, event.samples.back().unix_seconds, event.samples.back().milliseconds});
  }
  if (commands_ == nullptr || now - counted_ >= Seconds(1)) {
    commands_ = std::make_shared<const std::vector<CommandLatencies>>(latencies_of(node));
    counted_ = now;
  }
  facts.command_latencies = commands_;
}

}  // namespace holdfast::node
