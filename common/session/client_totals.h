// What all clients take together, gathered one by one.
#pragma once

#include <algorithm>
#include <cstddef>

#include "common/session/session.h"

namespace holdfast::server {

struct ClientTotals {
  size_t clients = 0, replicas = 0, subscribed = 0;
  size_t client_bytes = 0, replica_bytes = 0;  // see Session::memory_bytes()
  size_t most_input = 0, most_output = 0;      // waiting bytes of one client that is no replica

  void add(const Session& session) {
    if (session.type == ClientType::replica) {
      ++replicas;
      replica_bytes += session.memory_bytes();
      return;
    }
    ++clients;
    if (session.subscribed()) ++subscribed;
    client_bytes += session.memory_bytes();
    most_input = std::max(most_input, session.input_bytes());
    most_output = std::max(most_output, session.output_bytes());
  }
};

}  // namespace holdfast::server
