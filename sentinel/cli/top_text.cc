#include "sentinel/cli/top_text.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/text.h"
#include "common/page/words.h"

namespace holdfast::sentinel::cli {

namespace {

constexpr size_t kTopRatesWidth = 28;  // of the three columns with which each row begins
constexpr size_t kTopPlainWidth = 160, kTopClientWidth = 60;

// The numbers come first and have fixed widths, so that they stay in place when the names change.
std::vector<Table::Cell> top_row(std::array<std::string, 3> rates, std::vector<Table::Cell> rest, Tone tone) {
  rest.insert(rest.begin(), {fmt::format("{:>6}  {:>8}  {:>8}", rates[0], rates[1], rates[2]), tone});
  return rest;
}

std::vector<Table::Cell> top_heading(const std::vector<std::string>& names) {
  std::vector<Table::Cell> cells;
  for (const std::string& name : names) cells.push_back({name, Tone::heading});
  return top_row({"CPU", "CALLS/S", "BYTES/S"}, std::move(cells), Tone::heading);
}

std::vector<Table::Cell> top_rates(const Json& row, std::vector<Table::Cell> rest) {
  const double calls = row.at("calls_per_second");
  return top_row({fmt::format("{:.1f}%", row.at("cpu_percent").get<double>()),
                  fmt::format("{:.{}f}", calls, calls < 10 ? 1 : 0), page::size_words(row.at("bytes_per_second"))},
                 std::move(rest), Tone::plain);
}

std::string top_nodes_text(const Json& nodes, const StatusView& view) {
  Table table;
  std::string problems;
  table.add(top_heading({"MEMBER", "ROLE", "MAIN THREAD"}));
  for (const Json& node : nodes) {
    const std::string member = node.at("member"), role = node.at("role"), problem = node.at("problem");
    const double busy = node.at("main_thread_cpu_percent");
    if (!problem.empty()) problems += wrapped(problem, 0, 2, view.width);
    if (node.at("measured_ms") == 0) {
      table.add(top_row({"-", "-", "-"}, {{member}, {role}, {"no data", Tone::warning}}, Tone::plain));
    } else {
      table.add(
          top_rates(node, {{member}, {role}, {fmt::format("{:.0f}%", busy), busy >= 90 ? Tone::bad : Tone::plain}}));
    }
  }
  return table.text(view.colours) + problems;
}

std::string key_client_text(const Json& key) {
  const Json& client = key.at("client");
  if (client.is_null()) return "several";
  const double share = 100 * client.at("calls").get<double>() / std::max(key.at("calls").get<double>(), 1.0);
  const std::string text(trim(fmt::format("{} {}", client.value("address", ""), client.value("name", ""))));
  return share >= 99.5 ? text : fmt::format("{} ({:.0f}%)", text, share);
}

std::string top_keys_text(const Json& keys, size_t count, size_t room, bool colours) {
  size_t client_width = 0;
  for (size_t i = 0; i < count; ++i) client_width = std::max(client_width, key_client_text(keys[i]).size());
  client_width = std::min({client_width, room / 2, kTopClientWidth});
  Table table;
  table.add(top_heading({"KEY", "MAIN CLIENT"}));
  for (size_t i = 0; i < count; ++i) {
    const Json& key = keys[i];
    const std::string name = key.at("name"), db = key.at("db") == 0 ? "" : fmt::format("[db {}] ", key.value("db", 0));
    const std::string shown = db + (name.empty() ? "\"\"" : name) + (key.at("truncated") ? "..." : "");
    table.add(
        top_rates(key, {{shortened(shown, room - client_width - 2)}, {shortened(key_client_text(key), client_width)}}));
  }
  return table.text(colours);
}

std::string top_list_text(const Json& rows, const std::string& title, size_t count, size_t room, bool colours) {
  Table table;
  table.add(top_heading({title}));
  for (size_t i = 0; i < count; ++i) {
    const std::string name = fmt::format("{} {}", rows[i].value("address", ""), rows[i].value("name", ""));
    table.add(top_rates(rows[i], {{shortened(std::string(trim(name)), room)}}));
  }
  return table.text(colours);
}

}  // namespace

std::string top_text(const Json& report, const StatusView& view, size_t height) {
  const std::string title =
      fmt::format("{}  {}  over {:.1f} s", report.value("group", ""), local_time_text(view.now_unix_ms),
                  report.at("duration_ms").get<double>() / 1000);
  std::string text = fmt::format("{}\n{}", trim(title), top_nodes_text(report.at("nodes"), view));
  const Json &keys = report.at("keys"), &commands = report.at("commands"), &clients = report.at("clients");
  std::array counts{keys.size(), commands.size(), clients.size()};
  // Each list has an empty line and a heading, and the cursor needs the last line.
  const size_t fixed_lines = static_cast<size_t>(std::ranges::count(text, '\n')) + counts.size() * 2 + 1;
  while (height != 0 && fixed_lines + counts[0] + counts[1] + counts[2] > height && std::ranges::max(counts) > 1) {
    --*std::max_element(counts.rbegin(), counts.rend());
  }
  const size_t room = std::max<size_t>(view.width == 0 ? kTopPlainWidth : view.width, 60) - kTopRatesWidth;
  text += "\n" + top_keys_text(keys, counts[0], room, view.colours);
  text += "\n" + top_list_text(commands, "COMMAND", counts[1], room, view.colours);
  return text + "\n" + top_list_text(clients, "CLIENT", counts[2], room, view.colours);
}

}  // namespace holdfast::sentinel::cli
