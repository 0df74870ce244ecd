#include "sentinel/proxy/proxy_report.h"

#include "common/base/version.h"
#include "common/metrics/process_metrics.h"
#include "common/page/frame.h"
#include "common/page/words.h"

namespace holdfast::sentinel::proxy {

namespace {

using page::html;

constexpr Seconds kSilent{5}, kHung{60};  // ages of the facts at which /readyz and /livez fail
constexpr std::string_view kStalled = "the event loop is stalled";

http::Response health(std::string_view reason) {
  if (reason.empty()) return {200, std::string(http::kJson), "{\"status\":\"ok\"}\n"};
  return {503, std::string(http::kJson), fmt::format("{{\"status\":\"unavailable\",\"reason\":\"{}\"}}\n", reason)};
}

std::string_view why_not_ready(const ProxyFacts& facts, const http::Request& request) {
  if (request.snapshot_age > kSilent) return kStalled;
  if (facts.stopping) return "the proxy is shutting down";
  // A rolling update must not replace working proxies by ones with a wrong password or group name.
  if (!facts.primary) return "no sentinel has named a primary yet";
  // If no proxy has a primary, taking them all out of the load balancer would only stop the reads too.
  if (facts.outage_confirmed && facts.reads.outlast_primary()) return "";
  return facts.given_up ? "no primary has served within proxy-hold-time" : "";
}

// Other sites connect through the proxies, so /readyz must not depend on the catch-up.
std::string_view why_not_caught_up(const ProxyFacts& facts, const http::Request& request) {
  if (const std::string_view reason = why_not_ready(facts, request); !reason.empty()) return reason;
  if (!facts.site_behind) return "the primary has not said whether its site has caught up";
  return *facts.site_behind ? "this site is behind a peer" : "";
}

page::Html state_section(const ProxyFacts& facts) {
  const std::string_view style = facts.serving ? "writable" : facts.given_up ? "not_writable" : "failing_over";
  const std::string_view state = facts.serving    ? "is connected"
                                 : facts.given_up ? "has no primary"
                                                  : "holds its clients";
  std::string where = facts.primary ? fmt::format("The primary is {}.", address_text(*facts.primary))
                                    : "No sentinel has named a primary yet.";
  if (!facts.serving && !facts.problem.empty()) where += fmt::format(" The proxy cannot use it: {}.", facts.problem);
  return html(
      "<section class=\"now {}\"><h1 aria-live=\"polite\" aria-atomic=\"true\"><span>Proxy for {}</span> "
      "<strong>{}</strong></h1><p class=\"where\">{} {} can be reached.</p></section>",
      style, facts.group, state, where, page::count_words(facts.sentinels_up, "sentinel"));
}

page::Page proxy_page(const ProxyFacts& facts) {
  page::Html events;
  for (const ProxyFacts::Event& event : facts.events) {
    events.add("<li>{} {}</li>", page::moment(event.unix_ms), event.text);
  }
  page::Page page{
      .title = fmt::format("Proxy for {}", facts.group),
      .live = "live",
      .sections = {
          {"now", state_section(facts)},
          {"clients", html("<section><h2>Clients</h2><p class=\"answer\">{} linked, {} relayed, {} held</p>"
                           "<p>Their buffers hold {}.</p></section>",
                           facts.linked, facts.relayed, facts.held, page::size_words(facts.buffer_bytes))},
          {"interruptions", html("<section><h2>Failovers and interruptions</h2>{}</section>",
                                 events.empty() ? html("<p>There has been none.</p>") : html("<ul>{}</ul>", events))}}};
  if (facts.reads.enabled) page.sections.insert(page.sections.end() - 1, {"reads", read_section(facts.reads)});
  return page;
}

}  // namespace

metrics::MetricSet proxy_metrics(const ProxyFacts& facts) {
  metrics::MetricSet set;
  const metrics::Labels group = {{"master_name", facts.group}};
  const auto with = [&](std::string name, std::string_view value) {
    return metrics::Labels{group.front(), {std::move(name), std::string(value)}};
  };
  const auto number = [](auto value) { return static_cast<double>(value); };
  for (const auto& [state, count] :
       {std::pair{"linked", facts.linked}, {"relayed", facts.relayed}, {"held", facts.held}}) {
    set.gauge("holdfast_proxy_clients", "Number of clients of the proxy in each state.", number(count),
              with("state", state));
  }
  set.gauge("holdfast_proxy_primary_up", "1 if the proxy has a primary that serves its clients.", facts.serving ? 1 : 0,
            group);
  set.gauge("holdfast_proxy_sentinels_up", "Number of sentinels that respond to the proxy.", number(facts.sentinels_up),
            group);
  set.gauge("holdfast_proxy_trunks", "Connections to the nodes that clients share.", number(facts.trunks), group);
  set.gauge("holdfast_proxy_buffer_bytes", "Memory of the requests and replies that the proxy holds.",
            number(facts.buffer_bytes), group);
  set.counter("holdfast_proxy_connections_total", "Number of clients that the proxy has accepted.",
              number(facts.connections), group);
  set.counter("holdfast_proxy_rejected_connections_total",
              "Number of clients that the proxy refused because of maxclients.", number(facts.rejected_connections),
              group);
  set.counter("holdfast_proxy_resumes_total", "Number of times a client has continued on a new link.",
              number(facts.resumes), group);
  set.counter("holdfast_proxy_recorded_replies_total",
              "Number of replies to writes that came from receipts. A batch of pipelined writes counts once.",
              number(facts.recorded_replies), group);
  set.counter(
      "holdfast_proxy_blamed_total",
      "Number of times the proxy has asked a new primary to reject a client's requests because they may have caused the failover.",
      number(facts.blamed), group);
  set.counter("holdfast_proxy_gave_up_total",
              "Number of clients that left after waiting 250 ms or more for the reply to a non-blocking command.",
              number(facts.gave_up), group);
  for (size_t i = 0; i < kDisconnects.size(); ++i) {
    set.counter("holdfast_proxy_disconnects_total", "Number of clients that the proxy has disconnected, by reason.",
                number(facts.disconnects[i]), with("reason", kDisconnects[i].name));
  }
  set.histogram(
      "holdfast_proxy_pause_seconds",
      "Time until a client was resumed, from its oldest unanswered request, or from the loss of its link if it was idle or blocked. A new client counts if its first request waited 250 ms or more for a primary.",
      facts.pauses, group);
  add_read_metrics(set, facts.reads, facts.group);
  metrics::add_build_info(set, "proxy", kRedisVersion);
  metrics::add_certificate(set, facts.certificate_validity);
  return set;
}

std::shared_ptr<const http::Snapshot> proxy_snapshot(std::shared_ptr<const ProxyFacts> facts) {
  auto snapshot = std::make_shared<http::Snapshot>();
  snapshot->add("/metrics", [facts](const http::Request&) {
    return http::Response{200, std::string(metrics::kContentType), proxy_metrics(*facts).text()};
  });
  snapshot->add_health_check(
      "/livez", [](const http::Request& request) { return health(request.snapshot_age > kHung ? kStalled : ""); });
  snapshot->add_health_check("/readyz",
                             [facts](const http::Request& request) { return health(why_not_ready(*facts, request)); });
  snapshot->add_health_check(
      "/caught-up", [facts](const http::Request& request) { return health(why_not_caught_up(*facts, request)); });
  snapshot->add("/", [facts](const http::Request&) { return page::document(proxy_page(*facts)); });
  snapshot->add_live("/live", [facts](const http::Request&) { return page::parts_of(proxy_page(*facts)); });
  page::add_assets(*snapshot);
  return snapshot;
}

}  // namespace holdfast::sentinel::proxy
