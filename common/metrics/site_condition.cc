#include "common/metrics/site_condition.h"

#include <fmt/format.h>

#include "common/base/text.h"
#include "common/metrics/info_text.h"

namespace holdfast::metrics {

std::string SiteCondition::summary() const {
  if (unnamed)
    return fmt::format("The primary refuses writes until it has site-name {} again, or site-leave yes.", name);
  std::string text = "Site " + name;
  if (!caught_up) text += serving ? " is behind" : " is behind, and its clients are waiting";
  for (const Peer& peer : peers) {
    text += fmt::format("{} {} is {}", &peer == &peers.front() ? ":" : ",", peer.name, peer.state);
  }
  if (rounds_stalled) text += "; the rounds are waiting for " + waiting_for;
  return text + '.';
}

std::optional<SiteCondition> site_condition_of(const InfoText& info) {
  const bool unnamed = !info.text("site_missing_name").empty();
  if (info.text("site_name").empty() && !unnamed) return std::nullopt;
  const auto number = [&](std::string_view field) { return parse_uint64(info.text(field)).value_or(0); };
  SiteCondition site{.name = info.text(unnamed ? "site_missing_name" : "site_name"),
                     .round = number("site_round"),
                     .rounds_stalled = number("site_rounds_stalled") != 0,
                     .waiting_for = info.text("site_waiting_for"),
                     .metadata_keys = number("site_metadata_keys"),
                     .metadata_bytes = number("site_metadata_bytes"),
                     .metadata_limit = number("site_metadata_limit"),
                     .syncs = number("site_syncs"),
                     .caught_up = info.text("site_caught_up") != "0",
                     .serving = info.text("site_serving") != "0",
                     .unnamed = unnamed};
  info.each_with_prefix("site_peer", [&](std::string_view, std::string_view line) {
    const auto part = [&](std::string_view key) { return std::string(InfoText::part(line, key).value_or("")); };
    site.peers.push_back({.name = part("name"),
                          .state = part("state"),
                          .reason = part("reason"),
                          .lag_ms = parse_int64(part("lag_ms")).value_or(0),
                          .clock_difference_ms = parse_int64(part("clock_difference_ms")).value_or(0)});
  });
  return site;
}

}  // namespace holdfast::metrics
