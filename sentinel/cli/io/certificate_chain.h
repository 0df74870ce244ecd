// Checks a member's certificate as its peers will, before init installs it.
#pragma once

#include "common/base/result.h"
#include "common/config/tls_options.h"

namespace holdfast::sentinel::cli {

// Fails unless the authority accepts the certificate for servers and for clients. A member's sentinel connects to its own
// node, so nothing else can work.
Result<> check_member_certificate(const config::TlsOptions& files);

}  // namespace holdfast::sentinel::cli
