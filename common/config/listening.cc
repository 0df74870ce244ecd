#include "common/config/listening.h"

#include <algorithm>
#include <cstring>
#include <filesystem>

#include "common/base/ip_address.h"
#include "common/base/text.h"

namespace holdfast::config {

namespace {

// Under systemd the unit makes this folder when it starts.
constexpr std::string_view kMadeByTheUnit = "/run/holdfast-";

// Returns whether both lists have an address in common. The addresses for "any" have all of their family.
bool overlap(const std::vector<std::string>& some, const std::vector<std::string>& others) {
  const auto plain = [](std::string_view address) { return address.substr(address.starts_with('-') ? 1 : 0); };
  const auto is_any = [](std::string_view address, bool v6) {
    return v6 ? address == "::" || address == "::*" : address == "*" || address == "0.0.0.0";
  };
  return std::ranges::any_of(some, [&](std::string_view one) {
    return std::ranges::any_of(others, [&](std::string_view other) {
      const std::string_view a = plain(one), b = plain(other);
      const bool v6 = a.contains(':');
      return v6 == b.contains(':') && (a == b || is_any(a, v6) || is_any(b, v6));
    });
  });
}

// Returns whether this can be neither an address nor a host's name. Names are not looked up: that may take long, and they may
// be there at the start.
bool is_nonsense(std::string_view address) {
  const bool numeric = address.find_first_not_of("0123456789.") == std::string_view::npos || address.contains(':');
  return numeric && address != "::*" && !parse_ip(address);
}

}  // namespace

std::vector<LateMistake> check_listening(const ServerOptions& options, FileSystem& fs) {
  std::vector<LateMistake> mistakes;
  const bool binds = std::ranges::any_of(options.bind, [](const std::string& address) { return !address.empty(); });
  const bool has_port = options.port != 0 || options.tls_port != 0;
  if ((!binds || !has_port) && options.unixsocket.empty()) {
    mistakes.push_back({{binds ? "port" : "bind"}, "the server would listen nowhere"});
  }
  for (const std::string& address : options.bind) {  // a leading '-' tolerates whatever is wrong
    if (!address.empty() && !address.starts_with('-') && is_nonsense(address)) {
      mistakes.push_back({{"bind"}, fmt::format("invalid bind address '{}'", address)});
    }
  }
  if (binds && options.port != 0 && options.port == options.tls_port) {
    mistakes.push_back({{"tls-port"}, "port and tls-port are the same"});
  }
  std::vector<std::string> http_binds;
  for (const std::string_view address : split(options.http_bind, ' ')) {
    if (!address.empty()) http_binds.emplace_back(address);
  }
  const bool taken =
      options.http_port != 0 && (options.http_port == options.port || options.http_port == options.tls_port);
  if (taken && overlap(options.bind, http_binds)) {
    mistakes.push_back(
        {{"http-port"}, fmt::format("{} is the port for clients: HTTP needs another one", options.http_port)});
  }
  if (options.http_port != 0) {
    for (const std::string& address : http_binds) {
      if (parse_ip(address.substr(address.starts_with('-') ? 1 : 0))) continue;
      mistakes.push_back({{"http-bind"}, fmt::format("'{}' is not an IP address", address)});
    }
  }
  if (!options.unixsocket.empty() && fs.list(options.unixsocket)) {
    mistakes.push_back({{"unixsocket"}, "this is a directory"});
  }
  const std::string folder = std::filesystem::path(options.unixsocket).parent_path().string();
  if (!folder.empty() && !folder.starts_with(kMadeByTheUnit)) {
    if (const auto listed = fs.list(folder); !listed) {
      mistakes.push_back({{"unixsocket"}, fmt::format("{}: {}", folder, std::strerror(listed.error().code))});
    }
  }
  return mistakes;
}

}  // namespace holdfast::config
