#include "sentinel/page/pages.h"

#include <algorithm>

#include "common/page/frame.h"
#include "common/page/words.h"
#include "sentinel/page/group_page.h"

namespace holdfast::sentinel {

namespace {

using page::html;
using page::Html;

// What needs attention although clients can write.
Html warnings_of(const MonitoredPrimaryFacts& group) {
  Html warnings;
  if (group.ok_sentinels < group.votes_needed) warnings.add("<li>no failover possible</li>");
  if (group.ok_replicas < group.replicas) {
    warnings.add("<li>{} down</li>", page::count_words(group.replicas - group.ok_replicas, "replica"));
  }
  if (group.replicas == 0) warnings.add("<li>no replica</li>");
  const auto fails = [](const InstanceFacts& node) {
    return node.condition != nullptr && !(node.condition->last_save_ok && node.condition->log_ok);
  };
  if (std::ranges::any_of(group.instances, fails)) warnings.add("<li>disk errors</li>");
  for (const InstanceFacts& node : group.instances) {
    const std::string address = page::address_text(node.address);
    if (!node.troubles.state().empty()) warnings.add("<li>{} is {}</li>", address, node.troubles.state());
    if (!node.troubles.differences.empty()) warnings.add("<li>{} has other settings</li>", address);
  }
  return warnings;
}

Html summary_of(const SentinelFacts& facts) {
  Html names;
  size_t troubled = 0, unknown = 0;
  for (const MonitoredPrimaryFacts& group : facts.primaries) {
    if (group.service.state == "writable") continue;
    ++troubled;
    if (group.service.state == "unknown") ++unknown;
    names.add("<li><a href=\"?group={}\">{}</a> {}</li>", page::url_text(group.name), group.name,
              page::time_since(group.service.since_unix_ms));
  }
  const auto warned =
      std::ranges::count_if(facts.primaries, [](const auto& group) { return !warnings_of(group).empty(); });
  const size_t all = facts.primaries.size();
  if (all == 0) return html("<section class=\"now\"><h1>No groups</h1><p>SENTINEL MONITOR adds one.</p></section>");
  const std::string_view state = troubled == 0 ? "writable" : troubled == unknown ? "unknown" : "not_writable";
  const std::string text =
      troubled == 0 ? fmt::format("All {} groups", all) : fmt::format("{} of {} groups", troubled, all);
  Html shown = html(
      "<section class=\"now {}\"><h1 aria-live=\"polite\" aria-atomic=\"true\">{}<span>{}</span> <strong>{}</strong></h1>",
      state, state_words({.state = state}).sign, text, state_words({.state = state}).text);
  if (!names.empty()) shown.add("<ul class=\"troubled\">{}</ul>", names);
  return shown.add("<p class=\"where\">{}</p></section>",
                   warned == 0 ? "Every group can fail over."
                               : page::count_words(static_cast<size_t>(warned), "group") + " with warnings");
}

Html list_of(const SentinelFacts& facts) {
  Html shown = html("<section><h2>Groups</h2><ul class=\"groups\">");
  for (const MonitoredPrimaryFacts& group : facts.primaries) {
    const StateWords state = state_words(group.service);
    shown.add("<li class=\"{}\">{}<a href=\"?group={}\">{}</a> <span>{}</span> <span class=\"quiet\">{}</span>",
              group.service.state, state.sign, page::url_text(group.name), group.name, state.text,
              page::address_text(group.address));
    const Html warnings = warnings_of(group);
    if (!warnings.empty()) shown.add("<ul>{}</ul>", warnings);
    shown.add("</li>");
  }
  return shown.add("</ul></section>");
}

page::Page overview(const SentinelFacts& facts) {
  return {.title = fmt::format("{} groups", facts.primaries.size()),
          .live = "live?all",
          .sections = {{"now", summary_of(facts)},
                       {"list", list_of(facts)},
                       {"foot", html("<footer><span>As sentinel {} sees them.</span> <a href=\"api/v1/topology\">As "
                                     "JSON</a></footer>",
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
