#include "sentinel/model/host_names.h"

#include <algorithm>
#include <cctype>

#include "common/base/ip_address.h"
#include "common/base/text.h"

namespace holdfast::sentinel {

namespace {

constexpr Millis kRefresh{10000};
constexpr Millis kRetry{1000};        // of a name that has no address yet
constexpr size_t kLongestName = 253;  // RFC 1035
constexpr size_t kMaxNames = 10000;   // names also come from hello messages, which anybody may publish

}  // namespace

bool is_ip_address(const std::string& host) { return parse_ip(host).has_value(); }

bool is_loopback(const std::string& host) { return host == "::1" || (host.starts_with("127.") && is_ip_address(host)); }

Endpoint as_meant_by(const Endpoint& reporter, Endpoint told) {
  const bool elsewhere = is_ip_address(reporter.host) && !is_loopback(reporter.host);
  if (elsewhere && is_loopback(told.host)) told.host = reporter.host;
  return told;
}

bool is_usable(const Endpoint& told, const Globals& globals) {
  if (is_ip_address(told.host)) return true;
  const auto in_names = [](unsigned char c) { return std::isalnum(c) != 0 || c == '-' || c == '.' || c == '_'; };
  return globals.resolve_hostnames && !told.host.empty() && told.host.size() <= kLongestName &&
         std::ranges::all_of(told.host, in_names);
}

bool HostNames::IgnoringCase::operator()(std::string_view a, std::string_view b) const {
  return std::ranges::lexicographical_compare(a, b, [](char x, char y) { return to_lower(x) < to_lower(y); });
}

std::string HostNames::in_one_spelling(const std::string& address) {
  auto read = parse_ip(address);
  if (!read) return "";
  if (is_unspecified_ip(read->text)) return read->text == "::" ? "::1" : "127.0.0.1";  // a connection there comes here
  if (zone_.empty()) zone_ = read->zone;
  return std::move(read->text);
}

std::string HostNames::zone_of(const Endpoint& instance) const {
  return instance.host.starts_with("fe80:") ? zone_ : std::string();
}

Endpoint HostNames::with_zone(Endpoint instance) const {
  if (const std::string zone = zone_of(instance); !zone.empty()) instance.host += '%' + zone;
  return instance;
}

Endpoint HostNames::known(const Endpoint& given, const Globals& globals) {
  if (std::string address = in_one_spelling(given.host); !address.empty()) return {std::move(address), given.port};
  if (!globals.resolve_hostnames || given.host.empty()) return given;
  auto found = names_.find(given.host);
  if (found == names_.end()) {
    if (names_.size() >= kMaxNames) return given;
    found = names_.emplace(given.host, Name{.address = {}, .due = Instant{}}).first;
    next_ = Instant{};
  }
  if (found->second.address.empty()) return {found->first, given.port};
  const Endpoint instance{found->second.address, given.port};
  instances_[instance] = found->first;
  return instance;
}

Endpoint HostNames::known_already(const Endpoint& given, const Globals& globals) const {
  if (auto address = parse_ip(given.host)) return {std::move(address->text), given.port};
  const auto found = globals.resolve_hostnames ? names_.find(given.host) : names_.end();
  if (found == names_.end()) return given;
  return {found->second.address.empty() ? found->first : found->second.address, given.port};
}

Endpoint HostNames::shown(const Endpoint& instance, const Globals& globals) const {
  if (!globals.announce_hostnames || !globals.resolve_hostnames) return instance;
  const auto found = instances_.find(instance);
  return found == instances_.end() ? instance : Endpoint{found->second, instance.port};
}

bool HostNames::named(const Endpoint& instance, std::string_view name) const {
  if (iequals(instance.host, name)) return true;
  const auto found = instances_.find(instance);
  return found != instances_.end() && iequals(found->second, name);
}

std::string HostNames::answered(const std::string& name, const std::vector<std::string>& answers, Instant now) {
  std::vector<std::string> addresses;
  for (const std::string& answer : answers) {
    if (std::string address = in_one_spelling(answer); !address.empty()) addresses.push_back(std::move(address));
  }
  const auto found = names_.find(name);
  if (found == names_.end()) return "";
  Name& entry = found->second;
  entry.answered_at = now;
  entry.due = now + (addresses.empty() && entry.address.empty() ? kRetry : kRefresh);
  next_ = std::min(next_, entry.due);
  if (addresses.empty() || std::ranges::find(addresses, entry.address) != addresses.end()) return "";
  entry.address = addresses.front();
  std::erase_if(instances_, [&](const auto& instance) { return iequals(instance.second, name); });
  return entry.address;
}

void HostNames::hurry(const Endpoint& instance, Nanos period) {
  const auto given = instances_.find(instance);
  const auto found = given == instances_.end() ? names_.end() : names_.find(given->second);
  if (found == names_.end() || found->second.due == Instant::max()) return;
  Name& entry = found->second;
  entry.due = std::min(entry.due, entry.answered_at + period);
  next_ = std::min(next_, entry.due);
}

std::vector<std::string> HostNames::take_due(Instant now) {
  std::vector<std::string> due;
  if (next_ > now) return due;
  for (auto& [name, entry] : names_) {
    if (entry.due > now) continue;
    entry.due = Instant::max();
    due.push_back(name);
  }
  find_next();
  return due;
}

void HostNames::find_next() {
  next_ = Instant::max();
  for (const auto& [name, entry] : names_) next_ = std::min(next_, entry.due);
}

}  // namespace holdfast::sentinel
