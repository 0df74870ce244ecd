// What the node at the other end of a link may be sent. Older servers misread some of what newer ones announce.
#pragma once

#include <cstdint>

#include "node/cluster/wire/message.h"

namespace holdfast::cluster {

// Each dialect understands everything that those before it do.
enum class Dialect : uint8_t {
  // Also any node that has not spoken yet. Redis 7.0 logs a warning about each extension except the host name.
  redis_7_0,
  redis_7_2,  // knows shard IDs and both ports; Redis 8 would take a client address for its internal secret
  valkey,     // knows client addresses, as Holdfast does
};

inline Dialect dialect_of(const Header& header, const Gossip& gossip) {
  const bool knows_client_addresses = header.takes_client_address || gossip.client != ClientAddress();
  if (knows_client_addresses && !gossip.has_secret) return Dialect::valkey;
  return gossip.shard ? Dialect::redis_7_2 : Dialect::redis_7_0;
}

}  // namespace holdfast::cluster
