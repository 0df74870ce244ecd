// Clients whose next request waits for the site.
#pragma once

#include <cstdint>

#include "common/server/server.h"

namespace holdfast::node {

// Makes a client try its request again. Returns false if it has disconnected.
inline bool resume_held_client(server::Server& server, uint64_t client) {
  server::Session* session = server.find(client);
  if (session == nullptr) return false;
  session->blocked = false;
  session->resume();
  return true;
}

}  // namespace holdfast::node
