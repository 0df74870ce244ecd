#include "sentinel/page/pages.h"

#include <algorithm>
#include <span>
#include <vector>

#include "common/page/frame.h"
#include "common/page/words.h"
#include "sentinel/page/group_page.h"
#include "sentinel/page/member_table.h"

namespace holdfast::sentinel {

namespace {

using page::html;
using page::Html;

struct Entry {
  const MonitoredPrimaryFacts* group;
  GroupStatus status;
};

// The worst group is first.
Html summary_of(std::span<const Entry> entries) {
  if (entries.empty())
    return html("<section class=\"now\"><h1>No groups</h1><p>Add one with SENTINEL MONITOR.</p></section>");
  const auto count = [&](Health health) {
    return static_cast<size_t>(
        std::ranges::count(entries, health, [](const Entry& entry) { return entry.status.health; }));
  };
  const Health worst = entries.front().status.health;
  const std::string text = worst == Health::healthy ? fmt::format("All {} groups", entries.size())
                                                    : fmt::format("{} of {} groups", count(worst), entries.size());
  return html(
      "<section class=\"now {}\"><h1 aria-live=\"polite\" aria-atomic=\"true\">{}<span>{}</span> <strong>{}</strong></h1>"
      "<p class=\"where\">{} healthy, {} degraded and {} down.</p></section>",
      name_of(worst), health_sign(worst), text, name_of(worst), count(Health::healthy), count(Health::degraded),
      count(Health::down));
}

Html list_of(std::span<const Entry> entries) {
  Html shown = html("<section><h2>Groups</h2><ul class=\"groups\">");
  for (const auto& [group, status] : entries) {
    shown.add(
        "<li class=\"{}\">{}<a href=\"?group={}\">{}</a> <span>is {}.</span><p class=\"quiet\">{}</p></li>",
        name_of(status.health), health_sign(status.health), page::url_text(group->name), group->name,
        name_of(status.health),
        status.health == Health::healthy ? fmt::format("{} is the primary.", status.primary->member) : status.summary);
  }
  return shown.add("</ul></section>");
}

page::Page overview(const SentinelFacts& facts) {
  std::vector<Entry> entries;
  for (const MonitoredPrimaryFacts& group : facts.primaries)
    entries.push_back({&group, status_of(group, facts.now_unix_ms)});
  std::ranges::stable_sort(entries, std::ranges::greater(), [](const Entry& entry) { return entry.status.health; });
  return {.title = fmt::format("{} groups", facts.primaries.size()),
          .live = "live?all",
          .sections = {
              {"now", summary_of(entries)},
              {"list", list_of(entries)},
              {"foot",
               html("<footer><span>This is the view of sentinel {}.</span> <a href=\"api/v1/status\">JSON</a></footer>",
                    facts.run_id)}}};
}

// Returns the page that a request asks for; nothing if it names a group that there is not.
std::optional<page::Page> page_for(const SentinelFacts& facts, const http::Request& request) {
  if (request.parameter("all")) return overview(facts);
  const auto name = request.parameter("group");
  if (!name) return facts.primaries.size() == 1 ? group_page(facts, facts.primaries.front()) : overview(facts);
  const auto group = std::ranges::find(facts.primaries, *name, &MonitoredPrimaryFacts::name);
  if (group == facts.primaries.end()) return std::nullopt;
  return group_page(facts, *group);
}

page::Page not_found(std::string_view name) {
  return {.title = "No such group",
          .live = "",
          .sections = {{"now", html("<section class=\"now\"><h1>No group <span>{}</span></h1><p><a href=\"./\">All "
                                    "groups</a></p></section>",
                                    name)}}};
}

}  // namespace

void add_pages(http::Snapshot& snapshot, const std::shared_ptr<const SentinelFacts>& facts) {
  page::add_assets(snapshot);
  snapshot.add("/", [facts](const http::Request& request) {
    if (const auto page = page_for(*facts, request)) return page::document(*page);
    return page::document(not_found(request.parameter("group").value_or("")), 404);
  });
  snapshot.add_live("/live", [facts](const http::Request& request) -> std::optional<std::vector<http::Part>> {
    const auto page = page_for(*facts, request);
    if (!page) return std::nullopt;
    return page::parts_of(*page);
  });
}

}  // namespace holdfast::sentinel
