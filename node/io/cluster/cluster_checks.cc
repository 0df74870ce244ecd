#include "node/io/cluster/cluster_checks.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <boost/asio/io_context.hpp>
#include <optional>
#include <utility>

#include "common/base/ip_address.h"
#include "common/net/listener.h"
#include "node/cluster/core/nodes_file.h"
#include "node/io/process/settings.h"

namespace holdfast::node {
namespace {

using config::LateMistake;

constexpr int kBusAbove = 10000, kLastPort = 65535;

std::string nodes_path(const NodeOptions& options) { return join_path(options.dir, options.cluster.config_file); }

// Returns where the node was that has written this file; nothing if it does not say.
std::optional<cluster::Address> writer_of(const Result<cluster::SavedNodes>& saved) {
  if (!saved) return std::nullopt;
  const auto me = std::ranges::find(saved->members, saved->myself, &cluster::Member::id);
  return me == saved->members.end() || me->address.port == 0 ? std::nullopt : std::optional(me->address);
}

bool in_use(FileSystem& fs, const std::string& path) {
  const auto file = fs.open(path, FileSystem::Mode::read);
  return file && !(*file)->lock();
}

std::vector<LateMistake> at_fault(std::string reason) {
  return {{{"cluster-config-file", "cluster-enabled"}, std::move(reason)}};
}

}  // namespace

std::vector<LateMistake> check_cluster(const NodeOptions& options) {
  std::vector<LateMistake> mistakes;
  if (!options.cluster.enabled) return mistakes;
  if (options.replicaof) mistakes.push_back({{"replicaof"}, "replicaof directive not allowed in cluster mode"});
  const bool tls = options.tls.cluster || options.port == 0;
  if (options.cluster.port == 0 && (tls ? options.tls_port : options.port) > kLastPort - kBusAbove) {
    mistakes.push_back(
        {{tls ? "tls-port" : "port"},
         fmt::format("with a port above {}, the cluster bus needs cluster-port", kLastPort - kBusAbove)});
    return mistakes;
  }
  const int bus = cluster_bus_port(options);
  for (const auto& [option, port] :
       {std::pair{"port", options.port}, {"tls-port", options.tls_port}, {"http-port", options.http_port}}) {
    if (port != bus) continue;
    mistakes.push_back({{"cluster-port", option},
                        fmt::format("{} is the {} as well: the cluster bus needs a port of its own", bus, option)});
  }
  return mistakes;
}

std::vector<LateMistake> check_nodes_file(const NodeOptions& options, FileSystem& fs) {
  if (!options.cluster.enabled) return {};
  const std::string path = nodes_path(options);
  const bool existed = fs.exists(path);
  if (const auto file = fs.open(path, FileSystem::Mode::update); !file) {
    return at_fault(fmt::format("{}: {}", path, file.error().text));
  }
  if (!existed) {
    (void)fs.remove(path);
    return {};
  }
  const auto text = read_whole_file(fs, path);
  if (!text) return at_fault(fmt::format("{}: {}", path, text.error().text));
  if (text->empty()) return {};
  const auto saved = cluster::read_nodes(*text, options.tls.cluster);
  if (!saved) return at_fault(fmt::format("{}: {}", path, saved.error().text));
  const auto writer = writer_of(saved);
  // With the same port it is this node that runs.
  if (!writer || writer->port == cluster_options(options).port || !in_use(fs, path)) return {};
  return at_fault(fmt::format("{} belongs to the node at port {}, which is running: each needs a file of its own", path,
                              writer->port));
}

std::vector<LateMistake> doubts_in_cluster(const NodeOptions& options, FileSystem& fs) {
  std::vector<LateMistake> doubts;
  if (!options.cluster.enabled) return doubts;
  const ClusterOptions& cluster = options.cluster;
  const bool requires_password = !options.requirepass.empty() || !options.requirepass_file.empty();
  if (requires_password && options.replication.primary_password.empty() && options.masterauth_file.empty()) {
    doubts.push_back({{"requirepass", "requirepass-file"},
                      "without masterauth this node cannot replicate a primary that has the same password"});
  }
  if (cluster.preferred_endpoint == cluster::EndpointType::hostname && cluster.announce_hostname.empty()) {
    doubts.push_back({{"cluster-preferred-endpoint-type"},
                      "without cluster-announce-hostname, redirections to this node contain no host name"});
  }
  if (cluster.announce_ip.contains(':') && !parse_ip(cluster.announce_ip)) {
    doubts.push_back(
        {{"cluster-announce-ip"}, "is neither an address nor a name: set the port with cluster-announce-port"});
  }
  const cluster::Options announced = cluster_options(options);
  if ((cluster.announce_port != 0 || cluster.announce_tls_port != 0) && cluster.announce_bus_port == 0) {
    doubts.push_back(
        {{"cluster-announce-port", "cluster-announce-tls-port"},
         fmt::format("without cluster-announce-bus-port the other nodes are told bus port {}", announced.bus_port)});
  }
  if (const auto text = read_whole_file(fs, nodes_path(options)); text && !text->empty()) {
    const auto writer = writer_of(cluster::read_nodes(*text, options.tls.cluster));
    if (writer && writer->port != announced.port) {
      doubts.push_back(
          {{"port", "cluster-enabled"},
           fmt::format("{} was written by a node at port {}: if that is a different node, delete this file",
                       nodes_path(options), writer->port)});
    }
  }
  return doubts;
}

std::vector<process::Finding> check_bus_port(const NodeOptions& options, FileSystem& fs) {
  if (!options.cluster.enabled || !check_cluster(options).empty()) return {};
  const uint16_t port = cluster_bus_port(options);
  using Verdict = process::Finding::Verdict;
  boost::asio::io_context io;
  const auto opened = net::Listener::all(io, options.bind, port, 1, [](int fd) { ::close(fd); });
  if (opened) return {{Verdict::good, "bus port", fmt::format("{} is free", port), {}, {}}};
  if (in_use(fs, nodes_path(options))) {
    return {{Verdict::good, "bus port", fmt::format("{} belongs to this node, which is running", port), {}, {}}};
  }
  return {{Verdict::lacking, "bus port", fmt::format("{}: {}", port, opened.error().text),
           fmt::format("ss -ltnp sport = :{}", port),
           "shows which process uses the port; or give the node another cluster-port"}};
}

}  // namespace holdfast::node
