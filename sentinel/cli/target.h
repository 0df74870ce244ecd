// Where a group's servers are and how to log in to them, according to this host's config files. Pure.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <vector>

#include "common/base/endpoint.h"
#include "common/base/result.h"
#include "common/config/tls_options.h"
#include "sentinel/cli/request.h"
#include "sentinel/cli/service.h"

namespace holdfast::sentinel::cli {

struct Server {
  std::string member;  // as configured; "" for this host's own sentinel
  Role role = Role::sentinel;
  Endpoint address;
  bool operator==(const Server&) const = default;
};

struct Credentials {
  std::string user, password, password_file;
  bool empty() const { return password.empty() && password_file.empty(); }
};

struct Target {
  std::string group;              // "": all groups that the sentinels monitor
  std::vector<Server> sentinels;  // in the order in which their views are preferred
  std::vector<Server> nodes;
  Credentials for_sentinels, for_nodes;
  std::optional<config::TlsOptions> tls;
};

// Returns where this host's applications reach its proxy without TLS. The port is 0 if they cannot.
Server proxy_server(const Service& proxy);

// Returns the node that --node names.
Result<Server> node_at(const std::string& address);

// The request's options override the files. Without any sentinel in them, the result has no sentinels. Its nodes
// are then those of an archiver's archive-node, if there is one.
Result<Target> target_of(std::span<const Service> services, const Request& request);

}  // namespace holdfast::sentinel::cli
