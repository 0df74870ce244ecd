#include "node/options/site_rows.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "common/base/ip_address.h"
#include "common/base/member_address.h"
#include "node/sites/site_state.h"

namespace holdfast::node {

namespace {

using SitePeers = std::vector<SitePeer>;

constexpr size_t kMaxPeerAddresses = 16;
constexpr size_t kMaxPeerHostBytes = 255;
constexpr std::string_view kSiteNameRule = "a site's name has 1 to 64 letters, digits, dots, hyphens and underscores";
constexpr std::string_view kSitePeerRule =
    "each site's name must be followed by its addresses as host:port, with spaces between them";

Result<> check_site_name(const std::string& name) {
  if (name.empty() || sites::is_valid_site_name(name)) return {};
  return fail("{}", kSiteNameRule);
}

// The error does not repeat the text, which may be a URL with a password.
Result<> add_peer_address(SitePeer& peer, std::string_view text) {
  const std::optional<MemberAddress> parsed = parse_member_address(text);
  const bool has_one_port =
      parsed && parsed->node.port != 0 && parsed->sentinel_port == 0 && !parse_ip(text) && !text.ends_with(']');
  if (!has_one_port || parsed->node.host.size() > kMaxPeerHostBytes || !looks_like_host(parsed->node.host)) {
    return fail("address {} of site {} is not host:port or [IPv6 address]:port. Separate addresses with spaces",
                peer.addresses.size() + 1, peer.name);
  }
  if (std::ranges::count(peer.addresses, parsed->node) > 0) return {};
  if (peer.addresses.size() == kMaxPeerAddresses)
    return fail("site {} has more than {} addresses", peer.name, kMaxPeerAddresses);
  peer.addresses.push_back(parsed->node);
  return {};
}

// As with `save`, each line of a file adds to the earlier ones, and an empty one removes them.
Result<> parse_site_peers(SitePeers& value, const config::Words& words, size_t occurrence) {
  SitePeers peers = occurrence == 0 || words.empty() ? SitePeers() : value;
  const auto is_address = [&](size_t at) { return at < words.size() && words[at].contains(':'); };
  for (size_t at = 0; at < words.size();) {
    if (is_address(at) || !is_address(at + 1)) return fail("{}", kSitePeerRule);
    const std::string& name = words[at++];
    if (!sites::is_valid_site_name(name)) return fail("{}", kSiteNameRule);
    auto peer = std::ranges::find(peers, name, &SitePeer::name);
    if (peer == peers.end()) peer = peers.insert(peer, SitePeer{name, {}});
    if (peers.size() > sites::kMaxMembers) return fail("at most {} sites can share a dataset", sites::kMaxMembers);
    for (; is_address(at); ++at) {
      if (auto added = add_peer_address(*peer, words[at]); !added) return added;
    }
  }
  value = std::move(peers);
  return {};
}

std::vector<config::Option::Line> site_peer_lines(const SitePeers& peers) {
  std::vector<config::Option::Line> lines;
  for (const SitePeer& peer : peers) {
    lines.push_back({{peer.name}});
    for (const Endpoint& address : peer.addresses) lines.back().words.push_back(address_text(address));
  }
  if (lines.empty()) lines.push_back({{""}});
  return lines;
}

std::vector<config::Option::Line> overruling_site_peer_lines(const SitePeers& peers) {
  std::vector<config::Option::Line> lines = site_peer_lines(peers);
  if (!peers.empty()) lines.insert(lines.begin(), config::Option::Line{{""}});
  return lines;
}

std::string show_site_peers(const SitePeers& peers) {
  std::string text;
  for (const config::Option::Line& line : site_peer_lines(peers)) {
    for (const std::string& word : line.words) text.append(text.empty() ? "" : " ").append(word);
  }
  return text;
}

size_t count_other_sites(const SiteSettings& settings) {
  return settings.peers.size() - std::ranges::count(settings.peers, settings.name, &SitePeer::name);
}

}  // namespace

void add_site_rows(config::Registry& registry, SiteSettings& settings) {
  constexpr config::Flags kFlags = config::kOwn | config::kOmittedAtDefault;
  registry.text("site-name", settings.name, kFlags,
                "Name of this node's site for active-active replication; the same on all nodes of a group.",
                check_site_name);
  registry.custom<SitePeers>("site-peer", settings.peers,
                             {.parse = parse_site_peers,
                              .get = show_site_peers,
                              .lines = site_peer_lines,
                              .overruling_lines = overruling_site_peer_lines},
                             kFlags | config::kMultiArgument,
                             "Name of another site, and the host:port of its nodes, proxies or load balancer.");
  registry.text("site-user", settings.user, kFlags | config::kSensitive,
                "User name for authenticating to other sites.");
  registry.text("site-password", settings.password, kFlags | config::kSensitive,
                "Password for authenticating to other sites.");
  // It is protected because the node sends the file's content to an address that CONFIG SET can choose.
  registry.text("site-password-file", settings.password_file, kFlags | config::kProtected,
                "File with one or two passwords for other sites, in the format of requirepass-file. Both are tried.");
  registry.memory("site-metadata-limit", settings.metadata_limit, 0, INT64_MAX, kFlags,
                  "Memory for writes that other sites have yet to confirm; 0 is up to 25% of maxmemory, or else 1 GB.");
  registry.enumeration<SiteLimitAction>(
      "site-limit-action", settings.limit_action,
      {{"auto", SiteLimitAction::automatic}, {"refuse", SiteLimitAction::refuse}, {"forget", SiteLimitAction::forget}},
      kFlags,
      "Whether to refuse writes or forget a silent site at site-metadata-limit; auto forgets if any key may be lost.");
  registry.integer("site-start-timeout", settings.start_timeout, 0, INT32_MAX, kFlags,
                   "Milliseconds for which a new primary waits for an unreachable site, or for a stalled catch-up.");
  registry.integer("site-max-clock-skew", settings.max_clock_skew, 0, INT32_MAX, kFlags,
                   "Milliseconds by which another site's clock may be ahead before its writes are delayed.");
  registry.boolean(
      "site-forward-pubsub", settings.forward_pubsub, kFlags,
      "Whether PUBLISH and SPUBLISH also reach the subscribers at other sites. A replica then refuses them.");
  registry.boolean("site-leave", settings.leave, kFlags,
                   "Let a primary whose site-name does not match its data take that data out of its site for good.");
}

std::vector<config::LateMistake> check_site_options(const NodeOptions& options) {
  const SiteSettings& site = options.site;
  if (options.cluster.enabled && (!site.name.empty() || !site.peers.empty()))
    return {{{"site-name", "site-peer"}, "active-active replication is not available in cluster mode"}};
  if (!site.name.empty() && count_other_sites(site) >= sites::kMaxMembers)
    return {
        {{"site-peer"}, fmt::format("at most {} sites can share a dataset, including this one", sites::kMaxMembers)}};
  return {};
}

std::vector<config::LateMistake> site_option_warnings(const SiteSettings& settings) {
  if (settings.name.empty() && !settings.peers.empty())
    return {{{"site-peer"}, "site-peer has no effect without site-name"}};
  if (!settings.name.empty() && count_other_sites(settings) == 0)
    return {{{"site-name"}, "no site-peer names another site, so this site's writes reach no other"}};
  if (!settings.name.empty() && settings.leave)
    return {
        {{"site-leave"}, "with site-leave, a missing or misspelt site-name would take this site out of its dataset"}};
  if (!settings.user.empty() && settings.password.empty() && settings.password_file.empty())
    return {{{"site-user"}, "site-user has no effect without site-password or site-password-file"}};
  return {};
}

}  // namespace holdfast::node
