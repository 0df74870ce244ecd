#include "common/server/client_address.h"

#include <arpa/inet.h>
#include <fmt/format.h>

#include <cstdint>
#include <optional>

#include "common/base/text.h"
#include "common/session/session_link.h"

namespace holdfast::server {

namespace {

struct TcpAddress {
  std::string host;  // An IPv6 address has brackets.
  uint64_t port = 0;
  bool loopback = false;
};

std::optional<TcpAddress> parse_tcp_address(std::string_view text) {
  const size_t colon = text.rfind(':');
  if (colon == std::string_view::npos) return std::nullopt;
  const std::string host(text.substr(0, colon));
  const uint64_t port = parse_uint64(text.substr(colon + 1)).value_or(0);
  const bool v6 = host.starts_with('[') && host.ends_with(']');
  const std::string ip = v6 ? host.substr(1, host.size() - 2) : host;
  in6_addr parsed{};
  if (port == 0 || port > UINT16_MAX || ::inet_pton(v6 ? AF_INET6 : AF_INET, ip.c_str(), &parsed) != 1)
    return std::nullopt;
  return TcpAddress{host, port, ip == "::1" || ip.starts_with("127.")};
}

}  // namespace

std::string client_address(const Session& session) {
  if (session.link == nullptr || session.from_unix_socket()) return session.remote_address();
  return proxied_address(session.link->origin(), session.remote_address());
}

std::string proxied_address(std::string_view origin, std::string_view proxy) {
  const auto client = parse_tcp_address(origin), peer = parse_tcp_address(proxy);
  if (!client || !peer) return std::string(proxy);
  return fmt::format("{}:{}", client->loopback && !peer->loopback ? peer->host : client->host, client->port);
}

}  // namespace holdfast::server
