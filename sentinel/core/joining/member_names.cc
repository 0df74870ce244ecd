#include "sentinel/core/joining/member_names.h"

#include <algorithm>

#include "common/base/ip_address.h"
#include "common/base/text.h"

namespace holdfast::sentinel {

MemberNames::MemberNames(const std::vector<MemberName>& members) {
  for (const MemberName& member : members) {
    Entry& entry = entries_.emplace_back(Entry{.name = member});
    if (auto address = parse_ip(member.host)) {
      entry.is_address = true;
      entry.addresses = {std::move(address->text)};
    }
  }
}

void MemberNames::look_up(Step& step, Millis period) {
  std::vector<std::string>& resolves = step.actions.resolves;
  for (Entry& entry : entries_) {
    if (entry.is_address || entry.in_progress || !step.due(entry.answered_at + period)) continue;
    entry.in_progress = true;
    if (std::ranges::find(resolves, entry.name.host) == resolves.end()) resolves.push_back(entry.name.host);
  }
}

bool MemberNames::answered(Step& step, const std::string& name, const std::vector<std::string>& addresses) {
  std::vector<std::string> usable;
  for (const std::string& text : addresses) {
    const auto address = parse_ip(text);
    if (address && !is_unspecified_ip(address->text)) usable.push_back(address->text);
  }
  bool found = false;
  for (Entry& entry : entries_) {
    if (entry.is_address || entry.name.host != name) continue;
    found = true;
    entry.in_progress = false;
    entry.answered_at = step.now;
    if (!usable.empty()) entry.addresses = usable;
  }
  return found;
}

Listing MemberNames::listing(const Setup& setup) const {
  Listing listing;
  for (const Entry& entry : entries_) {
    std::string host = to_lower(entry.name.host);
    if (host.ends_with('.')) host.pop_back();
    listing.names.push_back(address_text({std::move(host), entry.name.node_port}));
    for (const std::string& address : entry.addresses) {
      (entry.is_balancer() ? listing.balancers : listing.sentinels).push_back({address, entry.sentinel_port(setup)});
      if (!entry.is_balancer()) listing.nodes.push_back({address, entry.name.node_port});
    }
  }
  return listing;
}

std::vector<ListedMember> MemberNames::listed(const Setup& setup) const {
  std::vector<ListedMember> members;
  for (const Entry& entry : entries_) {
    if (entry.is_balancer()) continue;
    members.push_back({.name = {entry.name.host, entry.name.node_port, entry.sentinel_port(setup)},
                       .addresses = entry.addresses,
                       .looked_up = entry.is_address || entry.answered_at != kLongAgo});
  }
  return members;
}

bool MemberNames::is_exhaustive(size_t size) const {
  return entries_.size() >= size &&
         std::ranges::all_of(entries_, [](const Entry& entry) { return entry.is_address && !entry.is_balancer(); });
}

bool MemberNames::has_looked_up() const {
  return std::ranges::all_of(entries_,
                             [](const Entry& entry) { return entry.is_address || entry.answered_at != kLongAgo; });
}

std::vector<Endpoint> MemberNames::nodes_beside(const Endpoint& sentinel, const Setup& setup) const {
  std::vector<Endpoint> all;
  for (const Entry& entry : entries_) {
    if (entry.is_address || entry.is_balancer() || entry.sentinel_port(setup) != sentinel.port) continue;
    all.push_back({sentinel.host, entry.name.node_port});
  }
  return all;
}

std::string MemberNames::unresolved() const {
  std::string text;
  for (const Entry& entry : entries_) {
    if (entry.addresses.empty()) text += (text.empty() ? "" : ", ") + entry.name.host;
  }
  return text;
}

}  // namespace holdfast::sentinel
