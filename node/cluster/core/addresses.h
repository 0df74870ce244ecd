// Which of a member's addresses and ports a connection has to use.
#pragma once

#include <cstdint>
#include <string_view>

#include "node/cluster/core/table.h"

namespace holdfast::cluster {

// Returns the port for a connection with or without TLS. If only one port is known, returns that one.
inline uint16_t port_of(const Address& address, bool tls, bool tls_bus) {
  const bool other = address.port == 0 || (tls != tls_bus && address.other_port != 0);
  return other ? address.other_port : address.port;
}

// A client that is shown the addresses of members.
struct Viewer {
  bool tls = false, ipv6 = false;  // how it is connected
  bool tls_bus = false;            // tls-cluster

  std::string_view ip_of(const Member& member) const {
    const std::string& announced = ipv6 ? member.client.ipv6 : member.client.ipv4;
    return announced.empty() ? member.address.ip : announced;
  }
  // Returns the member's port of one kind, or 0 if none is known.
  uint16_t known_port_of(const Member& member, bool with_tls) const {
    const uint16_t announced = with_tls ? member.client.tls_port : member.client.port;
    if (announced != 0) return announced;
    return with_tls == tls_bus ? member.address.port : member.address.other_port;
  }
  // Returns the member's port of this client's kind, or else its only one.
  uint16_t port_of(const Member& member) const {
    const uint16_t port = known_port_of(member, tls);
    return port != 0 ? port : known_port_of(member, !tls);
  }
  bool operator==(const Viewer&) const = default;
};

}  // namespace holdfast::cluster
