#include "sentinel/core/joining/member_names.h"

#include <algorithm>

#include "common/base/ip_address.h"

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

std::vector<Endpoint> MemberNames::nodes() const {
  std::vector<Endpoint> all;
  for (const Entry& entry : entries_) {
    if (entry.is_balancer()) continue;
    for (const std::string& address : entry.addresses) all.push_back({address, entry.name.node_port});
  }
  return all;
}

std::vector<Endpoint> MemberNames::sentinels(const Setup& setup) const {
  std::vector<Endpoint> all;
  for (const Entry& entry : entries_) {
    if (entry.is_balancer()) continue;
    for (const std::string& address : entry.addresses) all.push_back({address, entry.sentinel_port(setup)});
  }
  return all;
}

std::vector<Endpoint> MemberNames::balancers(const Setup& setup) const {
  std::vector<Endpoint> all;
  for (const Entry& entry : entries_) {
    if (!entry.is_balancer()) continue;
    for (const std::string& address : entry.addresses) all.push_back({address, entry.sentinel_port(setup)});
  }
  return all;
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
