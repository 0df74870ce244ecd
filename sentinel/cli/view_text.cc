#include "sentinel/cli/view_text.h"

#include <fmt/ranges.h>

#include <algorithm>

#include "common/page/words.h"
#include "sentinel/page/failover_bars.h"
#include "sentinel/view/phrases.h"

namespace holdfast::sentinel::cli {

namespace {

constexpr size_t kChangesPrinted = 5;
constexpr size_t kGroupNameWidth = 24;

std::string text_at(const Json& json, const char* field) { return printable(json.at(field).get<std::string>()); }

Tone tone_of(const Json& json) {
  const Json& health = json.at("health");
  return health == "healthy" ? Tone::good : health == "degraded" ? Tone::warning : Tone::bad;
}

std::string coloured(const std::string& text, Tone tone, const StatusView& view) {
  return view.colours ? toned(text, tone) : text;
}

std::string size_text(const Json& bytes) { return bytes.is_number() ? page::size_words(bytes.get<uint64_t>()) : "-"; }

std::string group_label(const std::string& name, const StatusView& view) {
  return shortened(printable(name), view.width == 0 ? 0 : kGroupNameWidth);
}

Table table_with(std::initializer_list<const char*> headings) {
  std::vector<Table::Cell> row;
  for (const char* heading : headings) row.push_back({heading, Tone::heading});
  Table table;
  table.add(std::move(row));
  return table;
}

Table::Cell process_cell(const Json& process) {
  if (process.is_null()) return {"-"};
  return {text_at(process, "state") + (process.value("is_this", false) ? " (this one)" : ""), tone_of(process)};
}

std::string members_text(const Json& group, const StatusView& view) {
  Table table = table_with({"MEMBER", "ROLE", "NODE", "SENTINEL", "BEHIND", "MEMORY", "DISK FREE", "VERSION"});
  for (const Json& member : group.at("members")) {
    const std::string role = text_at(member, "role");
    std::string version = text_at(member, "version");
    if (version.starts_with("Holdfast ")) version.erase(0, version.find(' ') + 1);
    table.add({{text_at(member, "name")},
               {role.empty() ? "-" : role},
               process_cell(member.at("node")),
               process_cell(member.at("sentinel")),
               {size_text(member.at("lag_bytes"))},
               {size_text(member.at("used_memory_bytes"))},
               {size_text(member.at("disk_free_bytes"))},
               {version.empty() ? "-" : version}});
  }
  return table.text(view.colours);
}

// `said` is a next step that the reader has seen already.
std::string problem_lines(const Json& group, const StatusView& view, const std::string& said) {
  std::string text;
  for (const Json& member : group.at("members")) {
    for (const Json& problem : member.at("problems")) {
      text += wrapped(text_at(member, "name") + ": " + text_at(problem, "cause"), 0, 2, view.width);
      const std::string step = text_at(problem, "next_step");
      if (!step.empty() && step != said) text += wrapped(step, 2, 2, view.width);
    }
  }
  return text;
}

std::string headline_text(const Json& group, const StatusView& view) {
  std::string text = text_at(group, "name") + " is " + coloured(text_at(group, "health"), tone_of(group), view) + ".\n";
  const auto add = [&](const std::string& label, const std::string& sentences) {
    if (!sentences.empty()) text += wrapped(label + sentences, 0, 0, view.width);
  };
  add("", text_at(group, "summary"));
  add("", text_at(group, "outlook"));
  add("Next step: ", text_at(group, "next_step"));
  if (const Json& recovery = group.at("recovery"); !recovery.is_null()) {
    add("If you recover: ", text_at(recovery, "loss"));
    const auto command = recovery.at("command").get<std::vector<std::string>>();
    text += printable(fmt::format("The sentinel's own command for that is: {}", fmt::join(command, " "))) + '\n';
  }
  if (group.at("may_stop_host") == true) {
    add("", "Any one host may be stopped now.");
  } else if (group.at("health") != "down") {
    add("",
        "Do not stop a host now." + (group.at("health") == "healthy" ? " " + text_at(group, "may_stop_reason") : ""));
  }
  for (const Json& note : group.at("notes")) add("", printable(note.get<std::string>()));
  if (const Json& archive = group.at("archive"); !archive.is_null()) {
    add(archive.at("stale") == true ? "Warning: " : "", text_at(archive, "summary"));
    add("", text_at(archive, "next_step"));
  }
  return text;
}

// A sentinel of 0.6.0 reports no details.
std::string details_text(const Json& group, const StatusView& view) {
  std::string text;
  for (const Json& detail : group.value("details", Json::array()))
    text += wrapped(printable(detail.get<std::string>()), 0, 2, view.width);
  return text.empty() ? "" : '\n' + text;
}

std::string proxies_text(const Json& group, const StatusView& view) {
  std::string names;
  for (const Json& proxy : group.at("proxies")) names += (names.empty() ? "" : ", ") + text_at(proxy, "name");
  return names.empty() ? "" : '\n' + wrapped("Proxies: " + names, 0, 2, view.width);
}

std::string changes_text(const Json& group, const StatusView& view) {
  const Json& history = group.at("history");
  if (history.empty()) return "";
  std::string text = '\n' + coloured("Changes of primary", Tone::heading, view) + '\n';
  for (size_t i = 0; i < std::min(history.size(), kChangesPrinted); ++i) {
    const Json& change = history.at(i);
    text += local_time_text(change.at("unix_ms").get<int64_t>()) + "  " + text_at(change, "text") + '\n';
  }
  return text;
}

std::string one_group_text(const Json& group, const StatusView& view) {
  const std::string problems = problem_lines(group, view, text_at(group, "next_step"));
  return headline_text(group, view) + '\n' + members_text(group, view) + (problems.empty() ? "" : '\n' + problems) +
         details_text(group, view) + proxies_text(group, view) + changes_text(group, view);
}

// Returns the summary of one group among many, and its members' problems with their next steps.
std::string trouble_text(const Json& group, const StatusView& view) {
  std::string text = wrapped(text_at(group, "name") + ": " + text_at(group, "summary"), 0, 2, view.width);
  for (const Json& member : group.at("members")) {
    for (const Json& problem : member.at("problems")) {
      const std::string step = text_at(problem, "next_step");
      text += wrapped(text_at(problem, "cause") + (step.empty() ? "" : " " + step), 2, 2, view.width);
    }
  }
  return text;
}

// The groups in trouble come first.
std::string many_groups_text(const Json& groups, const StatusView& view) {
  Table table = table_with({"GROUP", "HEALTH", "PRIMARY", "BEHIND"});
  std::string counts, troubles;
  for (const char* health : {"down", "degraded", "healthy"}) {
    size_t count = 0;
    for (const Json& group : groups) {
      if (group.at("health") != health) continue;
      ++count;
      Json most_behind;  // Null is less than any number.
      for (const Json& member : group.at("members")) most_behind = std::max(most_behind, member.at("lag_bytes"));
      const Json& primary = group.at("primary");
      table.add({{group_label(group.at("name"), view)},
                 {health, tone_of(group)},
                 {primary.is_null() ? "-" : text_at(primary, "member")},
                 {size_text(most_behind)}});
      if (tone_of(group) != Tone::good) troubles += trouble_text(group, view);
    }
    if (count > 0) counts += fmt::format("{}{} {}", counts.empty() ? "" : ", ", count, health);
  }
  return fmt::format("{} groups: {}.\n\n{}{}", groups.size(), counts, table.text(view.colours),
                     troubles.empty() ? "" : '\n' + troubles);
}

std::string failover_text(const FailoverRecord& record, const StatusView& view) {
  const auto address = [](const Endpoint& node) { return printable(address_text(node)); };
  std::string text =
      fmt::format("{}  {}  {}", local_time_text(record.started_unix_ms), group_label(record.primary, view),
                  record.from.port == 0 ? "no primary" : address(record.from));
  text += record.to ? " -> " + address(*record.to) : " was not replaced";
  if (record.unavailable) text += "  no writes for " + page::span_words(*record.unavailable);
  std::vector<std::string> phrases = {printable(trigger_phrase(record.trigger))};
  if (!record.reason.empty()) phrases.push_back(printable(record.reason));
  for (const Stretch& stretch : stretches_of(record))
    phrases.push_back(fmt::format("{} {}", stretch.says, page::span_words(stretch.time)));
  if (const auto result = result_phrase(record.result); !result.empty()) phrases.push_back(printable(result));
  text += '\n' + wrapped(fmt::format("{}", fmt::join(phrases, ", ")), 4, 4, view.width);
  for (const CandidateVerdict& candidate : record.candidates)
    text += fmt::format("    {} {}\n", address(candidate.address), printable(verdict_phrase(candidate.verdict)));
  return text;
}

}  // namespace

std::string view_text(const Json& status, const StatusView& view) {
  const Json& groups = status.at("groups");
  if (groups.empty()) return "This sentinel monitors no groups yet. Add one with SENTINEL MONITOR.\n";
  return groups.size() == 1 ? one_group_text(groups.front(), view) : many_groups_text(groups, view);
}

std::string problems_text(const Json& group, const StatusView& view) { return problem_lines(group, view, ""); }

std::string history_text(const Json& history, const StatusView& view) {
  std::string text;
  for (const Json& failover : history.at("failovers")) {
    if (const auto record = record_of(failover.dump())) text += failover_text(*record, view);
  }
  return text.empty() ? "No failovers so far.\n" : text;
}

}  // namespace holdfast::sentinel::cli
