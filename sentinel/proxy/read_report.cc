#include "sentinel/proxy/read_report.h"

#include <algorithm>

#include "common/page/frame.h"
#include "common/page/words.h"

namespace holdfast::sentinel::proxy {

bool ReadFacts::outlast_primary() const {
  return enabled && !nodes.empty() &&
         std::ranges::min_element(nodes, {}, &Node::standing)->standing == Standing::detached;
}

void add_read_metrics(metrics::MetricSet& set, const ReadFacts& facts, const std::string& group) {
  const auto labels = [&](std::string_view state) {
    return metrics::Labels{{"master_name", group}, {"state", std::string(state)}};
  };
  const auto add_clients = [&](std::string_view state, size_t count) {
    set.gauge("holdfast_proxy_read_clients",
              "Number of clients of the read port, by the state of their node, or held without one.",
              static_cast<double>(count), labels(state));
  };
  std::array<size_t, kStandings.size()> nodes{}, clients{};
  for (const ReadFacts::Node& node : facts.nodes) {
    ++nodes.at(static_cast<size_t>(node.standing));
    clients.at(static_cast<size_t>(node.standing)) += node.clients;
  }
  for (size_t i = 0; i < kStandings.size(); ++i) {
    set.gauge("holdfast_proxy_read_nodes", "Number of nodes in each state, as the read port sees them.",
              static_cast<double>(nodes[i]), labels(kStandings[i]));
  }
  for (size_t i = 0; i <= static_cast<size_t>(Standing::down); ++i) add_clients(kStandings[i], clients[i]);
  add_clients("held", facts.held);
  set.counter("holdfast_proxy_read_moves_total",
              "Number of times the read port has moved a client to rebalance its nodes.",
              static_cast<double>(facts.moves), {{"master_name", group}});
}

page::Html read_section(const ReadFacts& facts) {
  page::Html nodes;
  for (const ReadFacts::Node& node : facts.nodes) {
    std::string state(name_of(node.standing));
    std::ranges::replace(state, '_', ' ');
    nodes.add("<li>{}{}: {}, {}</li>", address_text(node.address), node.zone.empty() ? "" : " in " + node.zone, state,
              page::count_words(node.clients, "client"));
  }
  return page::html("<section><h2>Read port</h2><ul>{}</ul><p>Clients waiting for a node: {}</p></section>", nodes,
                    facts.held);
}

}  // namespace holdfast::sentinel::proxy
