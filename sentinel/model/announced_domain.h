// Gives clients host names that a certificate can cover (option announce-domain): 10.0.0.5 becomes 10-0-0-5.<domain>.
// Sentinels and proxies still get addresses, so that no failover depends on DNS. Pure.
#pragma once

#include <string>
#include <string_view>

namespace holdfast::sentinel {

inline constexpr std::string_view kProxyClientName = "holdfast-proxy";

// Returns whether a connection with this client name comes from another sentinel or from a proxy.
bool needs_addresses(std::string_view client_name);

// Returns `host` unchanged if the domain is empty, or if it is not the IPv4 address of an instance.
std::string name_in_domain(std::string_view host, std::string_view domain);

// Replaces the host of each "<ip> <port>" in the payload of an event.
std::string with_names_in_domain(std::string_view payload, std::string_view domain);

}  // namespace holdfast::sentinel
