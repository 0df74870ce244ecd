// The certificate that the peer of an accepted connection has presented, and that our authority has signed. common/tls
// implements it. It never changes, so any thread may use it.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace holdfast::net {

class PeerCertificate {
 public:
  virtual ~PeerCertificate() = default;

  // Returns the users as whom it may log in, in order. That is none unless tls-auth-clients-user was set for the handshake.
  virtual std::vector<std::string> user_names() const = 0;
  // Returns whether it has exactly this host name or IP address. Wildcards do not count.
  virtual bool is_for(std::string_view host) const = 0;
};

}  // namespace holdfast::net
