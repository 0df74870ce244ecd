#include "node/commands/server/site_info.h"

#include <fmt/format.h>

#include <algorithm>

namespace holdfast::node {

namespace {

// A reason can quote the peer. Clients would fail to parse INFO if it had separators or invalid UTF-8.
std::string parsable_reason(std::string_view reason) {
  constexpr size_t kMaxLength = 256;
  std::string text(reason.substr(0, kMaxLength));
  std::erase(text, ',');
  std::ranges::replace_if(text, [](char c) { return c < ' ' || c > '~' || c == '='; }, ' ');
  return text;
}

std::string peers_without_publications(const SiteFacts& facts) {
  std::string names;
  for (const SitePeerFacts& peer : facts.peers) {
    if (!peer.gets_publications) names.append(names.empty() ? "" : " ").append(peer.name);
  }
  return names;
}

}  // namespace

std::string site_info(const SiteFacts& facts) {
  const auto peers_in = [&](std::string_view state) {
    return std::ranges::count(facts.peers, state, &SitePeerFacts::state);
  };
  std::string text;
  const auto field = [&](std::string_view name, const auto& value) { text += fmt::format("{}:{}\r\n", name, value); };
  field("site_name", facts.name);
  // The prefix keeps clients from parsing the ID as a number.
  field("site_dataset", facts.dataset == 0 ? "" : fmt::format("x{:016x}", facts.dataset));
  field("site_round", facts.round);
  field("site_merge_version", 2);  // Scripts for upgrades wait for this value.
  field("site_links_up", peers_in("linked"));
  field("site_links_diverged", peers_in("diverged"));
  field("site_caught_up", facts.service == SiteService::caught_up ? 1 : 0);
  field("site_serving", facts.service == SiteService::caught_up || facts.service == SiteService::behind ? 1 : 0);
  field("site_missing_name", facts.missing_name);
  field("site_metadata_keys", facts.metadata_keys);
  field("site_metadata_bytes", facts.metadata_bytes);
  field("site_metadata_limit", facts.metadata_limit);
  field("site_rounds_stalled", facts.rounds_stalled ? 1 : 0);
  field("site_waiting_for", facts.rounds_stalled ? facts.laggard : "");
  field("site_syncs", facts.syncs);
  field("site_input_bytes", facts.received_bytes);
  field("site_output_bytes", facts.sent_bytes);
  field("site_pubsub_sent", facts.publications.sent);
  field("site_pubsub_received", facts.publications.received);
  field("site_pubsub_dropped", facts.publications.dropped);
  field("site_pubsub_not_forwarded_to", peers_without_publications(facts));
  for (size_t i = 0; i < facts.peers.size(); ++i) {
    const SitePeerFacts& peer = facts.peers[i];
    text += fmt::format(
        "site_peer{}:name={},state={},member={:d},protocol={},lag_ms={},clock_difference_ms={},reason={}\r\n", i,
        peer.name, peer.state, peer.member, peer.protocol, peer.lag.count(), peer.clock_ahead_by.count(),
        parsable_reason(peer.reason));
  }
  return text;
}

}  // namespace holdfast::node
