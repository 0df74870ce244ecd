// Logs clients in as the users that their TLS certificates name (tls-auth-clients-user). Executor thread only.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/session/session.h"

namespace holdfast::server {

class Server;

// Logs the client in as the first of these users that exists and is enabled. Returns false if there is none.
bool log_in_as_any(Server& server, Session& session, std::span<const std::string> users);
void log_refused_certificate(Server& server, const Session& session, std::string_view user);  // in ACL LOG
// Returns whether the peer is a proxy whose word about its clients' certificates counts (tls-proxy-names).
bool is_trusted_proxy(const Server& server, const Session& session);

class CertificateLogins {
 public:
  explicit CertificateLogins(Server& server) : server_(server) {}

  void log_in(Session& session);  // a client that has just connected
  // Tries again for clients that connected while the users were still being loaded. A pooled connection would otherwise
  // stay without its user for good. Does nothing until the load is over.
  void retry();

 private:
  Server& server_;
  std::vector<uint64_t> waiting_;  // IDs of sessions
};

}  // namespace holdfast::server
