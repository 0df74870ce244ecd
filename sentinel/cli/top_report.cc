#include "sentinel/cli/top_report.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <string_view>
#include <vector>

#include "sentinel/cli/terminal_text.h"

namespace holdfast::sentinel::cli {

namespace {

constexpr std::array<const char*, 3> kTopLists = {"keys", "commands", "clients"};
constexpr std::array<size_t, 3> kTopRowSizes = {9, 4, 5};

const resp::Reply& live_field(const resp::Reply& map, std::string_view name) {
  static const resp::Reply kMissing;
  for (size_t i = 0; i + 1 < map.items.size(); i += 2) {
    if (map.items[i].text == name) return map.items[i + 1];
  }
  return kMissing;
}

double live_number(const resp::Reply& reply) { return static_cast<double>(std::max<int64_t>(reply.integer, 0)); }

NodeLoad::Cost live_cost(const resp::Reply& row) {
  return {live_number(row.items[0]), live_number(row.items[1]), live_number(row.items[2])};
}

double weight_of(const NodeLoad::Cost& cost, const NodeLoad::Cost& total, std::string_view sort) {
  const double cpu = cost.nanos / std::max(total.nanos, 1.0), bytes = cost.bytes / std::max(total.bytes, 1.0);
  return sort == "cpu" ? cpu : sort == "bytes" ? bytes : std::max(cpu, bytes);
}

// Returns the positions of the `count` heaviest entries of a map, the heaviest first.
template <class Map, class Weigh>
std::vector<typename Map::const_iterator> heaviest_of(const Map& map, size_t count, const Weigh& weigh) {
  std::vector<typename Map::const_iterator> order;
  for (auto at = map.begin(); at != map.end(); ++at) order.push_back(at);
  std::ranges::stable_sort(order, [&](const auto& a, const auto& b) { return weigh(a->second) > weigh(b->second); });
  order.resize(std::min(count, order.size()));
  return order;
}

// Keeps a long measurement in bounded memory.
template <class Map, class Weigh>
void drop_lightest(Map& map, size_t limit, const Weigh& weigh) {
  if (map.size() <= limit) return;
  Map kept;
  for (const auto& at : heaviest_of(map, limit / 2, weigh)) kept.insert(*at);
  map = std::move(kept);
}

void add_live_row(NodeLoad::List& list, size_t kind, const resp::Reply& row) {
  const std::vector<resp::Reply>& items = row.items;
  NodeLoad::Subject subject{.name = items[3].text};
  if (kind == NodeLoad::keys) subject = {.name = items[3].text, .length = items[4].integer, .db = items[5].integer};
  if (kind == NodeLoad::clients) subject = {.name = items[4].text, .address = items[3].text};
  NodeLoad::Row& sum = list[subject];
  sum.cost.add(live_cost(row));
  if (kind != NodeLoad::keys || items[8].integer <= 0) return;
  sum.clients[{.name = items[7].text, .address = items[6].text}] += live_number(items[8]);
  drop_lightest(sum.clients, NodeLoad::kMostClientsOfKey, [](double calls) { return calls; });
}

bool add_live_interval(NodeLoad& node, const resp::Reply& interval) {
  const resp::Reply& total = live_field(interval, "total");
  if (total.items.size() < 3) return false;
  node.total.add(live_cost(total));
  node.nanos += live_number(live_field(interval, "duration-ns"));
  node.main_thread_nanos += live_number(live_field(interval, "main-thread-cpu-ns"));
  for (size_t kind = 0; kind < kTopLists.size(); ++kind) {
    for (const resp::Reply& row : live_field(interval, kTopLists[kind]).items) {
      if (row.items.size() < kTopRowSizes[kind]) return false;
      add_live_row(node.lists[kind], kind, row);
    }
    drop_lightest(node.lists[kind], NodeLoad::kMostRows,
                  [&](const NodeLoad::Row& row) { return weight_of(row.cost, node.total, ""); });
  }
  return true;
}

// A node's intervals may cover more than the report's time, as after a stall, or less, if it has failed or joined meanwhile.
double per_second_factor(const NodeLoad& node, Nanos elapsed) {
  constexpr double kUsualShortfall = 3e8;  // Another observer may have ended the last interval a moment earlier.
  const auto whole = static_cast<double>(elapsed.count());
  return 1e9 / std::max(node.nanos + kUsualShortfall >= whole ? node.nanos : whole, 1.0);
}

double in_hundredths(double number) { return std::round(number * 100) / 100; }

void put_cost(Json& json, const NodeLoad::Cost& sum, const NodeLoad::Cost& rate) {
  json["calls"] = std::llround(sum.calls);
  json["cpu_us"] = std::llround(sum.nanos / 1000);
  json["bytes"] = std::llround(sum.bytes);
  json["calls_per_second"] = in_hundredths(rate.calls);
  json["cpu_percent"] = in_hundredths(rate.nanos / 1e7);
  json["bytes_per_second"] = std::llround(rate.bytes);
}

Json top_node_json(const NodeLoad& node, Nanos elapsed) {
  Json json = {{"member", printable(node.server.member)},
               {"ip", printable(node.server.address.host)},
               {"port", node.server.address.port},
               {"role", node.role == "master" ? "primary" : printable(node.role)},
               {"problem", node.problem},
               {"measured_ms", std::llround(node.nanos / 1e6)},
               {"main_thread_cpu_percent", in_hundredths(100 * node.main_thread_nanos / std::max(node.nanos, 1.0))}};
  NodeLoad::Cost rate;
  rate.add(node.total, per_second_factor(node, elapsed));
  put_cost(json, node.total, rate);
  return json;
}

struct GroupRow {
  NodeLoad::Row sum;
  NodeLoad::Cost rate;
  std::vector<std::string> members;
};

void put_key_details(Json& json, const NodeLoad::Subject& key, const NodeLoad::Row& row) {
  if (printable(key.name) != key.name) {
    std::string hex;
    for (const char byte : key.name) hex += fmt::format("{:02x}", static_cast<unsigned char>(byte));
    json["name_hex"] = hex;
  }
  json["name_bytes"] = key.length;
  json["truncated"] = std::cmp_greater(key.length, key.name.size());
  json["db"] = key.db;
  json["client"] = nullptr;
  for (const auto& client : heaviest_of(row.clients, 1, [](double calls) { return calls; })) {
    json["client"] = {{"address", printable(client->first.address)},
                      {"name", printable(client->first.name)},
                      {"calls", std::llround(client->second)}};
  }
}

Json top_list_json(std::span<const NodeLoad> nodes, size_t kind, const TopOptions& options, Nanos elapsed) {
  std::map<NodeLoad::Subject, GroupRow> rows;
  NodeLoad::Cost total;
  for (const NodeLoad& node : nodes) {
    const double factor = per_second_factor(node, elapsed);
    total.add(node.total, factor);
    for (const auto& [subject, row] : node.lists[kind]) {
      GroupRow& merged = rows[subject];
      merged.sum.cost.add(row.cost);
      merged.rate.add(row.cost, factor);
      merged.members.push_back(printable(node.server.member));
      for (const auto& [client, calls] : row.clients) merged.sum.clients[client] += calls;
    }
  }
  Json list = Json::array();
  const auto weigh = [&](const GroupRow& row) { return weight_of(row.rate, total, options.sort); };
  for (const auto& at : heaviest_of(rows, options.count, weigh)) {
    const auto& [subject, row] = *at;
    Json json = {{"name", printable(subject.name)}};
    if (kind == NodeLoad::keys) put_key_details(json, subject, row.sum);
    if (kind == NodeLoad::clients) json["address"] = printable(subject.address);
    put_cost(json, row.sum.cost, row.rate);
    json["members"] = row.members;
    list.push_back(std::move(json));
  }
  return list;
}

}  // namespace

void NodeLoad::Cost::add(const Cost& more, double factor) {
  calls += more.calls * factor;
  nanos += more.nanos * factor;
  bytes += more.bytes * factor;
}

std::optional<int64_t> NodeLoad::add(const resp::Reply& reply) {
  const resp::Reply& cursor = live_field(reply, "cursor");
  if (cursor.type != resp::Reply::Type::integer) return std::nullopt;
  role = live_field(reply, "role").text;
  for (const resp::Reply& interval : live_field(reply, "intervals").items) {
    if (!add_live_interval(*this, interval)) return std::nullopt;
  }
  return cursor.integer;
}

Json top_report(std::span<const NodeLoad> nodes, const TopOptions& options, Nanos elapsed, int64_t now_unix_ms) {
  Json report = {{"group", printable(options.group)},
                 {"now_unix_ms", now_unix_ms},
                 {"duration_ms", count_ms(elapsed)},
                 {"nodes", Json::array()}};
  for (const NodeLoad& node : nodes) report["nodes"].push_back(top_node_json(node, elapsed));
  for (size_t kind = 0; kind < kTopLists.size(); ++kind) {
    report[kTopLists[kind]] = top_list_json(nodes, kind, options, elapsed);
  }
  return report;
}

}  // namespace holdfast::sentinel::cli
