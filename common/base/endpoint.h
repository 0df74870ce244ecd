// A host (name or address text, IPv6 without brackets) and a TCP port.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace holdfast {

struct Endpoint {
  std::string host;
  uint16_t port = 0;
  auto operator<=>(const Endpoint&) const = default;
};

// Accepts 1 to 65535.
std::optional<uint16_t> parse_port(std::string_view text);
// Returns nothing if the host is empty or the port is invalid.
std::optional<Endpoint> parse_endpoint(std::string_view host, std::string_view port);
std::string address_text(const Endpoint& address);  // "127.0.0.1:6379", "[::1]:6379"

}  // namespace holdfast
