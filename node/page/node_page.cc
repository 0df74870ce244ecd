#include "node/page/node_page.h"

#include <string_view>

#include "common/metrics/info_text.h"
#include "common/page/frame.h"
#include "common/page/node_words.h"
#include "common/page/words.h"
#include "common/quorum/identity.h"
#include "node/page/cluster_section.h"
#include "node/page/sites_section.h"
#include "node/replication/obstacle_name.h"

namespace holdfast::node {

namespace {

using metrics::InfoText;
using metrics::NodeCondition;
using page::html;
using page::Html;

struct State {
  std::string_view look;  // as the style names it
  page::Sign sign;
  std::string_view role, text;
  std::string reason;
};

State state_of(const NodeFacts& facts) {
  const NodeHealth& health = facts.health;
  const bool primary = health.role == NodeHealth::Role::primary;
  const std::string_view role = primary ? "Primary" : "Replica";
  if (health.stopping) return {"not_writable", page::Sign::bad, role, "SHUTTING DOWN", ""};
  if (health.loading()) {
    const int percent = static_cast<int>(health.loading_progress.value_or(0) * 100);
    return {"failing_over", page::Sign::moving, role, "loading its data", fmt::format("It has loaded {} %", percent)};
  }
  if (health.waits.slow() && (primary ? health.writes.accepted() : health.link_up)) {
    return {"failing_over", page::Sign::moving, role, "SLOW",
            fmt::format("Writes wait {} ms for the {}", health.waits.longest().count(), health.waits.cause())};
  }
  if (!primary) {
    if (health.link_up) return {"writable", page::Sign::well, role, "in sync", ""};
    return {"not_writable", page::Sign::bad, role, "DISCONNECTED", "It is not connected to its primary"};
  }
  if (health.writes.accepted()) return {"writable", page::Sign::well, role, "writable", ""};
  const std::string_view obstacle = obstacle_name(health.writes), reason = metrics::explain_write_obstacle(obstacle);
  if (obstacle == "paused") return {"failing_over", page::Sign::moving, role, reason, ""};
  return {"not_writable", page::Sign::bad, role, "NOT WRITABLE", fmt::format("It refuses writes: {}", reason)};
}

// Returns "" if no sentinel has named the node's group.
std::string group_of(const InfoText& info) {
  const auto identity = parse_identity(info.text("identity"));
  return identity ? identity->name : "";
}

Html now_section(const State& state, const NodeFacts& facts, const InfoText& info, const NodeCondition& condition) {
  Html shown = html(
      "<section class=\"now {}\"><h1 aria-live=\"polite\" aria-atomic=\"true\">{}<span>{}</span> <strong>{}</strong></h1>",
      state.look, page::sign(state.sign), state.role, state.text);
  if (!state.reason.empty()) shown.add("<p class=\"where\">{}.</p>", state.reason);
  shown.add("<p class=\"where\">This node runs {} on <b>{}</b>, port <b>{}</b>", condition.version, facts.host_name,
            info.text("tcp_port"));
  if (const std::string group = group_of(info); !group.empty()) shown.add(", in the group <b>{}</b>", group);
  return shown.add(".</p></section>");
}

Html links_section(const NodeFacts& facts, const InfoText& info, const NodeCondition& condition) {
  if (facts.health.role == NodeHealth::Role::replica) {
    Html shown = html("<section><h2>Its primary</h2><p class=\"answer\"><b>{}:{}</b> is {}.</p>",
                      info.text("master_host"), info.text("master_port"),
                      condition.syncing   ? "sending a full sync"
                      : condition.link_up ? "connected"
                                          : "disconnected");
    if (facts.health.lag_bytes) shown.add("<p>This replica is {}.</p>", page::lag_words(*facts.health.lag_bytes));
    return shown.add("</section>");
  }
  Html shown = html("<section><h2>Its replicas</h2>");
  if (condition.replicas.empty()) return shown.add("<p class=\"answer\">No replica is connected.</p></section>");
  shown.add("<ul class=\"others\">");
  for (const NodeCondition::Replica& replica : condition.replicas) {
    shown.add("<li><b>{}</b> is {}.</li>", address_text(replica.address), page::lag_words(replica.behind_bytes));
  }
  return shown.add("</ul></section>");
}

page::Page node_page(const NodeFacts& facts) {
  const InfoText info(facts.info);
  const NodeCondition condition = metrics::condition_of(facts.info);
  const State state = state_of(facts);
  std::vector<page::Section> sections{{"now", now_section(state, facts, info, condition)},
                                      {"links", links_section(facts, info, condition)}};
  if (facts.cluster) sections.push_back({"cluster", cluster_section(*facts.cluster)});
  // An open page cannot gain or lose a section, and CONFIG SET can change site-name.
  const bool primary = facts.health.role == NodeHealth::Role::primary;
  sections.push_back({"sites", condition.site ? sites_section(*condition.site, primary) : Html()});
  std::string clients = "It has " + page::count_words(condition.clients, "client");
  if (const double links = info.number("proxy_links").value_or(0); links > 0) {
    clients += fmt::format(", {:.0f} of them from proxies", links);
  }
  sections.push_back({"memory", html("<section><h2>Memory</h2><p class=\"answer\">{}</p><p>{}.</p></section>",
                                     page::memory_words(condition), clients)});
  sections.push_back(
      {"disk", html("<section><h2>Disk</h2><p class=\"answer\">{}</p></section>", page::disk_words(condition))});
  sections.push_back({"foot", html("<footer><a href=\"metrics\">Metrics</a></footer>")});
  return {.title = fmt::format("{}:{}: {} {}", facts.host_name, info.text("tcp_port"), state.role, state.text),
          .live = "live",
          .sections = std::move(sections)};
}

}  // namespace

void add_page(http::Snapshot& snapshot, const std::shared_ptr<const NodeFacts>& facts) {
  page::add_assets(snapshot);
  snapshot.add("/", [facts](const http::Request&) { return page::document(node_page(*facts)); });
  snapshot.add_live("/live", [facts](const http::Request&) { return page::parts_of(node_page(*facts)); });
}

}  // namespace holdfast::node
