#include "common/config/open_access.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>

namespace holdfast::config {
namespace {

bool binds_loopback(std::string_view address) {
  if (address.starts_with('-')) address.remove_prefix(1);
  return address.starts_with("127.") || address == "::1" || address == "localhost";
}

bool admits_other_hosts(const ServerOptions& options) {
  const bool asks_for_certificate = options.tls.auth_clients == TlsAuthClients::yes;
  const bool listens = options.port != 0 || (options.tls_port != 0 && !asks_for_certificate);
  return listens && !options.protected_mode && !std::ranges::all_of(options.bind, binds_loopback);
}

}  // namespace

std::optional<std::string> open_access_warning(const ServerOptions& options, const access::Users& users) {
  if (!users.open_to_all()) return std::nullopt;
  const bool exposed = admits_other_hosts(options);
  if (!exposed && options.aclfile.empty()) return std::nullopt;
  return fmt::format(
      "WARNING: This node does not require authentication, so any client {} can log in as the default "
      "user. {}.",
      exposed ? "that can reach it over the network" : "that it accepts",
      options.aclfile.empty() ? "Set a password with requirepass, or set protected-mode yes"
                              : "Give that user a password in the aclfile, or turn it off there");
}

}  // namespace holdfast::config
