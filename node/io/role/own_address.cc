#include "node/io/role/own_address.h"

#include <arpa/inet.h>
#include <ifaddrs.h>

#include <algorithm>

#include "common/base/ip_address.h"
#include "common/base/text.h"

namespace holdfast::node {

namespace {

// Returns an address in its normalized spelling, and any other name as it is.
std::string normalized_host(std::string_view host) {
  if (iequals(host, "localhost")) return "127.0.0.1";
  const auto address = parse_ip(host);
  return address ? address->text : std::string(host);
}

bool is_ipv6(std::string_view address) { return address.find(':') != std::string_view::npos; }

}  // namespace

bool is_own_address(std::string_view host) {
  const auto address = parse_ip(host);
  if (address) host = address->text;
  if (iequals(host, "localhost") || host.substr(0, 4) == "127." || host == "::1") return true;
  ifaddrs* list = nullptr;
  if (::getifaddrs(&list) != 0) return false;
  bool found = false;
  for (const ifaddrs* item = list; item && !found; item = item->ifa_next) {
    if (!item->ifa_addr) continue;
    char text[INET6_ADDRSTRLEN] = "";
    if (item->ifa_addr->sa_family == AF_INET) {
      ::inet_ntop(AF_INET, &reinterpret_cast<const sockaddr_in*>(item->ifa_addr)->sin_addr, text, sizeof text);
    } else if (item->ifa_addr->sa_family == AF_INET6) {
      ::inet_ntop(AF_INET6, &reinterpret_cast<const sockaddr_in6*>(item->ifa_addr)->sin6_addr, text, sizeof text);
    }
    found = host == text;
  }
  ::freeifaddrs(list);
  return found;
}

bool is_bound_address(std::string_view host, std::span<const std::string> bind) {
  const std::string address = normalized_host(host);
  return std::ranges::any_of(bind, [&](std::string_view bound) {
    if (bound.starts_with('-')) bound.remove_prefix(1);
    const bool wildcard = bound == "*" || bound == "::*" || is_unspecified_ip(bound);
    if (wildcard) return is_ipv6(bound) == is_ipv6(address) && is_own_address(address);
    return iequals(normalized_host(bound), address);
  });
}

}  // namespace holdfast::node
