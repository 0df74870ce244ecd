#include "sentinel/cli/memory_plan.h"

#include <algorithm>
#include <array>

#include "sentinel/cli/terminal_text.h"

namespace holdfast::sentinel::cli {

namespace {

std::string hex_of_name(std::string_view name) {
  std::string hex;
  for (const char byte : name) hex += fmt::format("{:02x}", static_cast<unsigned char>(byte));
  return hex;
}

}  // namespace

Server node_of_member(const Json& member) {
  const Json& node = member.at("node");
  return {member.at("name"), Role::node, {node.at("ip"), node.at("port")}};
}

std::vector<Server> nodes_to_analyze(const Json& group) {
  std::vector<Server> nodes;
  for (const std::string_view role : {"replica", "follower", "primary"}) {
    for (const Json& member : group.at("members")) {
      const Json& node = member.at("node");
      if (node.is_null() || node.value("ip", "").empty() || member.value("role", "") != role) continue;
      // A replica that is not connected to its primary may have old data, or none.
      if (role == "primary" || node.value("health", "") == "healthy") nodes.push_back(node_of_member(member));
    }
  }
  return nodes;
}

// RESP2 sends a map as an array. Only a map begins with a string, because the report has no lists of strings.
Json analysis_json(const resp::Reply& fields) {
  if (fields.type == resp::Reply::Type::integer) return fields.integer;
  if (fields.is_text()) return printable(fields.text);
  if (!fields.is_aggregate()) return nullptr;
  const std::vector<resp::Reply>& items = fields.items;
  if (items.empty() || !items.front().is_text()) {
    Json list = Json::array();
    for (const resp::Reply& item : items) list.push_back(analysis_json(item));
    return list;
  }
  Json object = Json::object();
  for (size_t i = 0; i + 1 < items.size(); i += 2) {
    const std::string name = printable(items[i].text);
    const resp::Reply& value = items[i + 1];
    object[name] = name == "disturbed" ? Json(value.integer != 0) : analysis_json(value);
    if (value.is_text() && object[name] != value.text) object[name + "_hex"] = hex_of_name(value.text);
  }
  return object;
}

AnalysisFailure explain_failed_analysis(const Probe& probe, bool had_started, std::string_view password_file) {
  const std::string member = printable(probe.server.member);
  const auto replied = [&](std::string_view code) {
    return probe.fault == Fault::rejected && probe.detail.starts_with(code);
  };
  if (replied("ERR unknown subcommand")) {
    return {fmt::format("The node of {} does not have MEMORY ANALYZE. Upgrade it, or analyze its RDB file with --rdb.",
                        member)};
  }
  if (replied("ERR unknown command")) {
    return {fmt::format("{} has no MEMORY command. It may be a sentinel, or have renamed the command.", member)};
  }
  const auto [cause, next_step] = explain(probe, password_file);
  if (std::ranges::any_of(std::array{"TRYAGAIN", "LOADING", "BUSY", "MASTERDOWN"}, replied)) return {cause, true};
  const bool is_lost = probe.fault == Fault::closed || probe.fault == Fault::silent || probe.fault == Fault::refused;
  if (is_lost && had_started) return {fmt::format("The node of {} has stopped replying.", member), true};
  if (replied("ERR")) return {cause};
  return {fmt::format("{} {}", cause, next_step)};
}

}  // namespace holdfast::sentinel::cli
