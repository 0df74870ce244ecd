// The names in certificates: of the hosts that they are valid for, and of the users as whom they log in.
#pragma once

#include <openssl/types.h>

#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "common/config/tls_options.h"
#include "common/net/peer_certificate.h"

namespace holdfast::tls {

// `host` is a host name or an IP address. A name that begins with a dot stands for all names in that domain.
bool is_valid_for(X509* certificate, std::string_view host);

// Returns "" if the certificate is valid for one of the hosts. Otherwise it says what was expected and what was found.
std::string name_mismatch(X509* certificate, std::span<const std::string> hosts);

// Returns null unless the peer has presented a certificate that has passed verification.
std::shared_ptr<const net::PeerCertificate> verified_certificate(const SSL* ssl, config::TlsUserField user_field);

}  // namespace holdfast::tls
