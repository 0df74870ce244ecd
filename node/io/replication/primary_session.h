// The primary as a client of this replica. The commands of its stream run as this client, so that CLIENT LIST and
// MONITOR show where they come from. Executor thread only.
#pragma once

#include <string>

#include "common/base/endpoint.h"
#include "common/net/socket.h"
#include "common/session/session.h"

namespace holdfast::node {

class PrimarySession final : public server::Session {
 public:
  PrimarySession(uint64_t id, const Endpoint& primary, Instant now)
      : Session(id), remote_(fmt::format("{}:{}", primary.host, primary.port)) {
    type = server::ClientType::primary;
    created = last_interaction = now;
  }

  // Call when the stream arrives over a new socket.
  void connected(int descriptor) {
    descriptor_ = descriptor;
    remote_ = net::peer_name(descriptor);
    local_ = net::local_name(descriptor);
  }

  std::string remote_address() const override { return remote_; }
  std::string local_address() const override { return local_; }
  int file_descriptor() const override { return descriptor_; }
  bool from_loopback() const override { return false; }
  size_t object_bytes() const override { return sizeof *this; }

 private:
  std::string remote_, local_ = "?:0";
  int descriptor_ = -1;
};

}  // namespace holdfast::node
