#include "sentinel/status/status_text.h"

#include <algorithm>
#include <map>

#include "common/page/words.h"
#include "sentinel/page/failover_bars.h"
#include "sentinel/status/terminal_text.h"
#include "sentinel/view/phrases.h"

namespace holdfast::sentinel {

namespace {

constexpr size_t kFailoversInStatus = 3;
constexpr size_t kNameWidth = 24;

std::string text_of(const Json& json, const char* field) { return printable(json.at(field).get<std::string>()); }

std::string address_of(const Json& json) {
  return printable(page::address_text({json.at("ip").get<std::string>(), json.at("port").get<uint16_t>()}));
}

// A joined sentinel reports port 0 while it knows no primary.
bool has_address(const Json& group) { return group.at("port") != 0; }

// Returns a field of an object that may be null, or lack it.
const Json& find(const Json& json, const char* field) {
  static const Json nothing;
  const auto found = json.is_object() ? json.find(field) : json.end();
  return json.is_object() && found != json.end() ? *found : nothing;
}

std::string percent_of(const Json& share) {
  return share.is_number() ? fmt::format(" {:.0f} %", share.get<double>() * 100) : "";
}

std::string for_how_long(const Json& service, const StatusView& view) {
  return page::span_words(Millis(view.now_unix_ms - service.at("since_unix_ms").get<int64_t>()));
}

struct State {
  std::string text;
  Tone tone;
  int rank;  // the worst first
};

State state_of(const Json& group) {
  const std::string state = group.at("service").at("state").get<std::string>();
  if (state == "writable") return {"writable", Tone::good, 3};
  if (state == "failing_over") return {"failing over", Tone::warning, 2};
  if (state == "unknown") return {"unknown", Tone::warning, 1};
  return {"NOT WRITABLE", Tone::bad, 0};
}

bool is_writable(const Json& group) { return group.at("service").at("state") == "writable"; }

// What the instance refuses this sentinel; "": nothing.
std::string refusal_of(const Json& instance) {
  const Json& refusal = find(instance, "refusal");
  return refusal.is_string() ? printable(refusal.get<std::string>()) : "";
}

std::string refusal_line(const Json& instance) {
  const std::string refusal = refusal_of(instance);
  return refusal.empty() ? ""
                         : fmt::format("{} {}: {}\n", refusal_phrase(refusal).heading, address_of(instance), refusal);
}

// Returns a line for each trouble of the group's nodes, after `prefix`.
std::string warning_lines(const Json& group, std::string_view prefix) {
  std::string text;
  const auto add = [&](const Json& node) {
    for (const Json& warning : find(node, "warnings")) {
      text += fmt::format("{}{} {}\n", prefix, address_of(node), printable(warning.get<std::string>()));
    }
  };
  add(find(group, "node"));
  for (const Json& replica : group.at("replicas")) add(replica);
  return text;
}

Table::Cell node_state(const Json& node) {
  const bool serves = node.at("up").get<bool>() && node.at("connected").get<bool>();
  if (!serves && !refusal_of(node).empty()) return {std::string(refusal_phrase(refusal_of(node)).state), Tone::bad};
  if (!node.at("up").get<bool>()) return {"down", Tone::bad};
  if (find(node, "busy").is_object()) return {"busy", Tone::warning};
  if (find(node, "answers") == false) return {"no reply", Tone::bad};
  if (find(node, "sick").is_object()) return {"sick", Tone::warning};
  if (!node.at("connected").get<bool>()) return {"no connection", Tone::warning};
  const Json& condition = find(node, "condition");
  if (find(condition, "loading") == true)
    return {"loading" + percent_of(find(condition, "loading_progress")), Tone::warning};
  if (const Json& membership = find(node, "membership"); membership.is_string()) {
    return {printable(membership_phrase(membership.get<std::string>())), Tone::warning};
  }
  const Json& link = find(node, "link");
  if (find(link, "syncing") == true) return {"full sync", Tone::warning};
  if (find(link, "up") == false) return {"link down", Tone::warning};
  return {"up", Tone::good};
}

Table::Cell disk_state(const Json& node) {
  const Json& disk = find(find(node, "condition"), "disk");
  if (!disk.is_object() || !node.at("up").get<bool>()) return {};
  if (disk.at("log_ok") == false) return {"AOF error", Tone::bad};
  if (disk.at("last_save_ok") == false) return {"save failed", Tone::bad};
  if (find(find(node, "sick"), "cause") == "disk") return {"slow", Tone::warning};
  if (disk.at("saving") == true) return {"saving" + percent_of(find(disk, "save_progress"))};
  return {"ok"};
}

std::string bytes_text(const Json& bytes) { return bytes.is_number() ? page::size_words(bytes.get<uint64_t>()) : "-"; }

std::vector<Table::Cell> headings(std::initializer_list<const char*> names) {
  std::vector<Table::Cell> row;
  for (const char* name : names) row.push_back({name, Tone::heading});
  return row;
}

// Without our own name, for which there is little room.
std::string version_of(const Json& node) {
  const Json& version = find(find(node, "condition"), "version");
  if (!version.is_string() || version.get<std::string>().empty()) return "-";
  std::string text = printable(version.get<std::string>());
  if (text.starts_with("Holdfast ")) text.erase(0, text.find(' ') + 1);
  return text;
}

void add_node(Table& table, const Json& node, const char* role) {
  const bool tells = node.at("up").get<bool>();
  table.add({{address_of(node)},
             {role},
             node_state(node),
             {bytes_text(find(node, "lag_bytes"))},
             {version_of(node)},
             {tells ? bytes_text(find(find(find(node, "condition"), "memory"), "used_bytes")) : "-"},
             disk_state(node)});
}

std::string nodes_text(const Json& group, const StatusView& view) {
  Table table;
  table.add(headings({"NODE", "ROLE", "STATE", "BEHIND", "VERSION", "MEMORY", "DISK"}));
  if (group.at("node").is_object() && has_address(group)) add_node(table, group.at("node"), "primary");
  std::string refusals = refusal_line(group.at("node"));
  for (const Json& replica : group.at("replicas")) {
    add_node(table, replica, has_address(group) ? "replica" : "-");
    refusals += refusal_line(replica);
  }
  return table.text(view.colours) + refusals + warning_lines(group, "");
}

// Which nodes another sentinel does not reach.
Table::Cell sight_of(const Json& sentinel) {
  std::string missed;
  for (const Json& sight : find(sentinel, "sees")) {
    if (sight.at("reaches") == false) missed += (missed.empty() ? "not " : ", ") + address_of(sight);
  }
  if (!missed.empty()) return {missed, Tone::warning};
  return {sentinel.at("up").get<bool>() ? "all nodes" : "-"};
}

std::string sentinels_text(const Json& group, const StatusView& view) {
  Table table;
  table.add(headings({"OTHER SENTINEL", "STATE", "REACHES"}));
  std::string refusals;
  for (const Json& sentinel : group.at("other_sentinels")) {
    const bool up = sentinel.at("up").get<bool>();
    const char* down = refusal_of(sentinel).empty() ? "down" : "no access";
    table.add({{address_of(sentinel)}, {up ? "up" : down, up ? Tone::good : Tone::bad}, sight_of(sentinel)});
    refusals += refusal_line(sentinel);
  }
  const Json& quorum = group.at("quorum");
  const int64_t spare = quorum.at("spare").get<int64_t>();
  std::string lost = spare > 0 ? fmt::format("{} can be lost", spare) : "none can be lost";
  if (spare < 0) lost = "no failover is possible";
  const std::string text =
      fmt::format("{} of {} sentinels are up; a failover needs {}: {}.\n", quorum.at("usable_sentinels").get<int>(),
                  quorum.at("sentinels").get<int>(), quorum.at("votes_needed").get<int>(), lost);
  const std::string rows = group.at("other_sentinels").empty() ? "" : table.text(view.colours) + refusals;
  return rows + (view.colours && spare <= 0 ? toned(text, spare < 0 ? Tone::bad : Tone::warning) : text);
}

// Who is waited for, and what it would cost not to.
std::string awaited_text(const Json& group, const StatusView& view) {
  const Json& wait = find(group, "data_wait");
  if (!wait.is_object()) return "";
  const auto endpoint = [&](const char* field) {
    return Endpoint{wait.at(field).at("ip").get<std::string>(), wait.at(field).at("port").get<uint16_t>()};
  };
  AwaitedFacts awaited{.holder = endpoint("holder"), .next = endpoint("next")};
  if (wait.at("lacking_bytes").is_number()) awaited.bytes = wait.at("lacking_bytes").get<uint64_t>();
  awaited.time = Millis(wait.at("lacking_ms").get<int64_t>());
  awaited.keys = wait.at("keys").get<uint64_t>();
  awaited.newest_keys = wait.at("newest_keys").get<uint64_t>();
  const std::string order = fmt::format("SENTINEL FAILOVER {}", text_of(group, "name"));
  const Json& until = wait.at("until_unix_ms");
  const Millis waited(view.now_unix_ms - wait.at("since_unix_ms").get<int64_t>());
  return fmt::format(
      "Waiting for {}, which has newer data, for {}.\n  {}.\n  It will be promoted {}.\n",
      printable(page::address_text(awaited.holder)), page::span_words(waited), printable(lack_phrase(awaited)),
      until.is_number()
          ? fmt::format("in {}, or immediately by {}",
                        page::span_words(Millis(std::max<int64_t>(0, until.get<int64_t>() - view.now_unix_ms))), order)
          : "only by " + order);
}

// What strict mode holds or waits for; "" for a plain group.
std::string strict_text(const Json& group, const StatusView& status) {
  const Json& strict = find(group, "strict");
  if (!strict.is_object()) return "";
  StrictView view{.state = strict.at("state").get<std::string>(),
                  .voters = strict.at("voters").get<size_t>(),
                  .copies_of_write = strict.at("copies_of_write").get<size_t>(),
                  .missing = strict.at("missing").get<std::string>()};
  if (const Json& loss = find(strict, "possible_loss"); loss.is_object()) {
    view.loss = {loss.at("epoch").get<uint64_t>(), loss.at("since_unix_s").get<int64_t>(),
                 loss.at("recovered_unix_s").get<int64_t>()};
  }
  return printable(strict_phrase(view, status.now_unix_ms)) + '\n';
}

// Returns the site links as the primary last reported them, or "" if it is down or belongs to no site.
std::string site_text(const Json& primary) {
  const Json& summary = find(find(primary, "condition"), "site_summary");
  return summary.is_string() && primary.at("up") == true ? printable(summary.get<std::string>()) + '\n' : "";
}

std::string successor_text(const Json& group, const StatusView& view) {
  const Json& successor = group.at("would_promote");
  const bool agreed = group.at("quorum").at("reachable").get<bool>();
  const std::string awaited = awaited_text(group, view);
  std::string text = awaited.empty() ? "If the primary failed now, " : awaited;
  if (!awaited.empty()) {
    // says it all
  } else if (!agreed) {
    text += "no replica would take over: too few sentinels are up.\n";
  } else if (successor.is_null()) {
    text += "no replica could take over.\n";
  } else {
    text += address_of(successor) + " would take over.\n";
  }
  for (const Json& candidate : group.at("candidates")) {
    const std::string verdict = candidate.at("verdict").get<std::string>();
    if (verdict == "chosen") continue;
    text += fmt::format("  {} {}\n", address_of(candidate), printable(verdict_phrase(verdict)));
  }
  return text;
}

std::string failover_text(const Json& json, const StatusView& view, bool with_group) {
  const auto record = record_of(json.dump());
  if (!record) return "";
  std::string text = local_time_text(record->started_unix_ms) + "  ";
  if (with_group) text += shortened(printable(record->primary), view.width == 0 ? 0 : kNameWidth) + "  ";
  text += record->from.port == 0 ? "no primary" : printable(page::address_text(record->from));
  const bool goes_on = record->result.empty();
  text += record->to ? " -> " + printable(page::address_text(*record->to)) : goes_on ? "" : " was not replaced";
  if (record->unavailable) text += fmt::format("  no writes for {}", page::span_words(*record->unavailable));
  std::vector<std::string> phrases = {printable(trigger_phrase(record->trigger))};
  if (!record->reason.empty()) phrases.push_back(printable(record->reason));
  for (const Stretch& stretch : stretches_of(*record)) {
    phrases.push_back(fmt::format("{} {}", stretch.says, page::span_words(stretch.time)));
  }
  if (goes_on) phrases.emplace_back("in progress");
  if (const auto result = result_phrase(record->result); !result.empty()) phrases.push_back(printable(result));
  return text + '\n' + paragraph(phrases, 4, view.width);
}

// With the one that goes on.
std::string last_failovers(const Json& group, const Json& history, const StatusView& view) {
  std::vector<const Json*> failovers;
  if (find(group, "failover").is_object()) failovers.push_back(&group.at("failover"));
  for (const Json& failover : history.at("failovers")) failovers.push_back(&failover);
  if (failovers.empty()) return "No failovers so far.\n";
  std::string text = "Last failovers\n";
  for (size_t i = 0; i < std::min(failovers.size(), kFailoversInStatus); ++i) {
    text += failover_text(*failovers[i], view, false);
  }
  return text;
}

// What the sentence on the state adds: why not, or how far a failover is.
std::string reason_of(const Json& group) {
  const Json& failover = find(group, "failover");
  if (failover.is_object() && !failover.at("phases").empty()) {
    return printable(phase_phrase(std::prev(failover.at("phases").end()).key()));
  }
  return text_of(group.at("service"), "reason");
}

// When the sentinels act if it goes on like this; "": nobody knows.
std::string failover_time(const Json& group, const StatusView& view) {
  const Json& at = find(group.at("service"), "failover_unix_ms");
  if (!at.is_number()) return "";
  const Millis left(std::max<int64_t>(at.get<int64_t>() - view.now_unix_ms, 0));
  return "; a replica takes over in " + page::span_words(left);
}

}  // namespace

bool all_writable(const Json& topology) {
  return std::ranges::all_of(topology.at("masters"), [](const Json& group) { return is_writable(group); });
}

std::string doubts_text(const Json& topology) {
  if (find(topology, "ready") == false)
    return "This sentinel is starting or shutting down, so its view may be out of date.\n\n";
  if (find(topology, "tilt") == true)
    return "This sentinel is in TILT mode after a stall or a clock jump, and starts no failovers for now.\n\n";
  return "";
}

std::string overview_text(const Json& topology, const StatusView& view) {
  std::map<int, std::pair<State, size_t>> counts;
  std::vector<const Json*> groups;
  for (const Json& group : topology.at("masters")) {
    groups.push_back(&group);
    const State state = state_of(group);
    ++counts.try_emplace(state.rank, state, 0).first->second.second;
  }
  if (groups.empty()) return "This sentinel monitors no groups yet. Add one with SENTINEL MONITOR.\n";
  std::ranges::stable_sort(groups, {}, [](const Json* group) { return state_of(*group).rank; });
  std::string text = page::count_words(groups.size(), "group") + ": ";
  for (const auto& [rank, count] : counts) {
    const std::string part = fmt::format("{} {}", count.second, count.first.text);
    text += (text.ends_with(": ") ? "" : ", ") + (view.colours ? toned(part, count.first.tone) : part);
  }
  Table table;
  table.add(headings({"GROUP", "STATE", "PRIMARY", "REPLICAS", "BEHIND", "SENTINELS"}));
  for (const Json* group : groups) {
    const State state = state_of(*group);
    size_t up = 0;
    Json most_behind;
    for (const Json& replica : group->at("replicas")) {
      if (!replica.at("up").get<bool>()) continue;
      ++up;
      const Json& lag = find(replica, "lag_bytes");
      if (lag.is_number() && (most_behind.is_null() || lag > most_behind)) most_behind = lag;
    }
    const size_t replicas = group->at("replicas").size();
    const Json& quorum = group->at("quorum");
    const std::string since = is_writable(*group) ? "" : " " + for_how_long(group->at("service"), view);
    table.add({{shortened(text_of(*group, "name"), view.width == 0 ? 0 : kNameWidth)},
               {state.text + since, state.tone},
               {has_address(*group) ? address_of(*group) : "-"},
               {fmt::format("{} of {}", up, replicas), up == replicas && up > 0 ? Tone::plain : Tone::warning},
               {bytes_text(most_behind)},
               {fmt::format("{} of {}", quorum.at("usable_sentinels").get<int>(), quorum.at("sentinels").get<int>()),
                quorum.at("spare").get<int64_t>() < 0 ? Tone::bad : Tone::plain}});
  }
  text += "\n\n" + table.text(view.colours);
  for (const Json* group : groups) text += warning_lines(*group, text_of(*group, "name") + ": ");
  return text;
}

std::string group_text(const Json& group, const Json& history, const StatusView& view) {
  const State state = state_of(group);
  const std::string reason = reason_of(group);
  std::string text =
      fmt::format("{}: {} for {}", text_of(group, "name"), view.colours ? toned(state.text, state.tone) : state.text,
                  for_how_long(group.at("service"), view));
  if (has_address(group)) text += ", at " + address_of(group);
  if (!reason.empty()) text += " (" + reason + failover_time(group, view) + ")";
  return text + "\n\n" + nodes_text(group, view) + '\n' + strict_text(group, view) + site_text(group.at("node")) +
         successor_text(group, view) + '\n' + sentinels_text(group, view) + '\n' + last_failovers(group, history, view);
}

std::string history_text(const Json& history, const StatusView& view) {
  if (history.at("failovers").empty()) return "No failovers so far.\n";
  std::string text;
  for (const Json& failover : history.at("failovers")) {
    text += failover_text(failover, view, true);
    for (const Json& candidate : failover.at("candidates")) {
      text += fmt::format("    {} {}\n", address_of(candidate),
                          printable(verdict_phrase(candidate.at("verdict").get<std::string>())));
    }
  }
  return text;
}

}  // namespace holdfast::sentinel
