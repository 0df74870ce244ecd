#include "sentinel/status/view_text.h"

#include <algorithm>

#include "common/page/words.h"
#include "sentinel/status/terminal_text.h"

namespace holdfast::sentinel {

namespace {

constexpr size_t kChangesPrinted = 5;

std::string text_at(const Json& json, const char* field) { return printable(json.at(field).get<std::string>()); }

Tone tone_of(const Json& json) {
  const Json& health = json.at("health");
  return health == "healthy" ? Tone::good : health == "degraded" ? Tone::warning : Tone::bad;
}

std::string coloured(const std::string& text, Tone tone, const StatusView& view) {
  return view.colours ? toned(text, tone) : text;
}

std::string size_text(const Json& bytes) { return bytes.is_number() ? page::size_words(bytes.get<uint64_t>()) : "-"; }

Table::Cell process_cell(const Json& process) {
  if (process.is_null()) return {"-"};
  return {text_at(process, "state") + (process.value("is_this", false) ? " (this one)" : ""), tone_of(process)};
}

std::string members_text(const Json& group, const StatusView& view) {
  Table table;
  std::vector<Table::Cell> headings;
  for (const char* name : {"MEMBER", "ROLE", "NODE", "SENTINEL", "BEHIND", "MEMORY", "DISK FREE", "VERSION"})
    headings.push_back({name, Tone::heading});
  table.add(std::move(headings));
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
  if (const Json& recovery = group.at("recovery"); !recovery.is_null())
    add("If you recover: ", text_at(recovery, "loss"));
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
         proxies_text(group, view) + changes_text(group, view);
}

// The groups in trouble come first.
std::string many_groups_text(const Json& groups, const StatusView& view) {
  Table table;
  table.add(
      {{"GROUP", Tone::heading}, {"HEALTH", Tone::heading}, {"PRIMARY", Tone::heading}, {"DETAILS", Tone::heading}});
  std::string counts;
  for (const char* health : {"down", "degraded", "healthy"}) {
    size_t count = 0;
    for (const Json& group : groups) {
      if (group.at("health") != health) continue;
      ++count;
      const Json& primary = group.at("primary");
      table.add({{text_at(group, "name")},
                 {health, tone_of(group)},
                 {primary.is_null() ? "-" : text_at(primary, "member")},
                 {tone_of(group) == Tone::good ? "" : text_at(group, "summary")}});
    }
    if (count > 0) counts += fmt::format("{}{} {}", counts.empty() ? "" : ", ", count, health);
  }
  return fmt::format("{} groups: {}.\n\n{}", groups.size(), counts, table.text(view.colours));
}

}  // namespace

std::string view_text(const Json& status, const StatusView& view) {
  const Json& groups = status.at("groups");
  if (groups.empty()) return "This sentinel monitors no groups yet. Add one with SENTINEL MONITOR.\n";
  return groups.size() == 1 ? one_group_text(groups.front(), view) : many_groups_text(groups, view);
}

std::string problems_text(const Json& group, const StatusView& view) { return problem_lines(group, view, ""); }

}  // namespace holdfast::sentinel
