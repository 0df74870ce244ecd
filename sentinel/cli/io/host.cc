#include "sentinel/cli/io/host.h"

#include <fcntl.h>
#include <ifaddrs.h>
#include <netinet/in.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <boost/asio/ip/tcp.hpp>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <filesystem>

#include "common/base/text.h"
#include "common/config/directives.h"
#include "common/config/text_file.h"
#include "common/fs/file_system.h"
#include "common/net/owned_descriptor.h"
#include "common/net/resolver.h"
#include "sentinel/cli/io/children.h"
#include "sentinel/cli/terminal_text.h"

namespace holdfast::sentinel::cli {

namespace {

constexpr const char* kChartDirectory = "/etc/holdfast/config";

Result<> read_config(Service& service) {
  PosixFileSystem fs;
  auto text = config::read_text_file(fs, service.config_file);
  if (!text) {
    const int code = text.error().code;
    return std::unexpected(
        Error{fmt::format("Cannot read {}: {}.{}", printable(service.config_file), std::strerror(code),
                          code == EACCES ? " Run this command as root, or with sudo." : ""),
              code});
  }
  const config::Sources sources{*std::move(text), "", service.directory};
  for (const config::Directive& directive : config::read_directives(sources, config::Registry(), fs).directives) {
    if (!directive.overruled) service.config.append(config::write_line(directive.whole()));
  }
  return {};
}

Service plain_service(Role role, const std::string& config_file) {
  std::error_code error;
  return {role, "", std::filesystem::absolute(config_file, error), std::filesystem::current_path(error), ConfigText()};
}

// Members and proxies all have the same three files, so the container's first process tells which of them apply. The
// archiver's pod has only its own file.
std::vector<Service> pod_services() {
  PosixFileSystem fs;
  const auto in_chart = [](Role role) {
    return plain_service(role, fmt::format("{}/{}.conf", kChartDirectory, name_of(role)));
  };
  const std::string first = read_whole_file(fs, "/proc/1/cmdline").value_or("");
  if (first.contains("--proxy") || first.contains("[proxy")) return {in_chart(Role::proxy)};
  std::vector<Service> services = {in_chart(Role::sentinel), in_chart(Role::archive), in_chart(Role::node)};
  std::erase_if(services, [&](const Service& service) { return !fs.exists(service.config_file); });
  return services;
}

std::vector<Service> installed_services() {
  std::vector<Service> services;
  std::map<std::string, UnitState> units;
  (void)read_units(units);  // The enabled units are enough to find the group.
  for (const auto& [unit, state] : units) services.push_back(*service_of_unit(unit));
  if (services.empty() && ::access(kChartDirectory, F_OK) == 0) services = pod_services();
  const std::string dev = default_dev_directory();
  struct stat status{};
  if (services.empty() && ::lstat(dev.c_str(), &status) == 0 && status.st_uid == ::geteuid()) {
    services = {plain_service(Role::proxy, dev + "/proxy.conf")};
  }
  return services;
}

bool is_own_address(const boost::asio::ip::address& address) {
  ifaddrs* interfaces = nullptr;
  if (address.is_loopback() || ::getifaddrs(&interfaces) != 0) return address.is_loopback();
  bool own = false;
  for (const ifaddrs* interface = interfaces; interface != nullptr; interface = interface->ifa_next) {
    const sockaddr* its = interface->ifa_addr;
    if (its == nullptr || (its->sa_family != AF_INET && its->sa_family != AF_INET6)) continue;
    boost::asio::ip::tcp::endpoint endpoint;
    std::memcpy(endpoint.data(), its, its->sa_family == AF_INET ? sizeof(sockaddr_in) : sizeof(sockaddr_in6));
    own |= endpoint.address() == address;
  }
  ::freeifaddrs(interfaces);
  return own;
}

}  // namespace

std::string programs_directory() {
  std::error_code error;
  return std::filesystem::read_symlink("/proc/self/exe", error).parent_path();
}

std::string default_dev_directory() {
  const char* temporary = std::getenv("TMPDIR");
  return fmt::format("{}/holdfast-dev-{}", temporary != nullptr && *temporary == '/' ? temporary : "/tmp", ::geteuid());
}

bool has_systemd() { return ::access("/run/systemd/system", F_OK) == 0; }

Result<> read_units(std::map<std::string, UnitState>& units) {
  if (!has_systemd()) return {};
  for (const std::string& name :
       PosixFileSystem().list("/etc/systemd/system/multi-user.target.wants").value_or(std::vector<std::string>())) {
    if (const auto service = service_of_unit(name)) units[service->unit].enabled = true;
  }
  const Finished listed =
      run_child({{"systemctl", "list-units", "--plain", "--no-legend", "--full", "holdfast-*@*.service"}});
  if (!listed.succeeded) return fail("systemd could not list its running units: {}", printable(trim(listed.output)));
  for (const std::string_view line : split(listed.output, '\n')) {
    const config::Words columns = config::split_line(line).value_or(config::Words());
    const auto service = columns.size() > 2 ? service_of_unit(columns[0]) : std::nullopt;
    if (!service || columns[2] == "inactive") continue;
    // A node that loads its data is still starting.
    units[service->unit].active =
        columns[2] != "failed" && !(columns.size() > 3 && columns[3].starts_with("auto-restart"));
  }
  return {};
}

Result<std::vector<Service>> find_services(const Request& request) {
  const bool given = !request.config.empty(), has_address = !request.host.empty() || !request.node.empty();
  std::vector<Service> services = given ? std::vector{plain_service(Role::node, request.config)} : installed_services();
  for (Service& service : services) {
    const auto read = read_config(service);
    // A unit without its file is for `holdfast doctor` to report, and must not hide the others.
    if (!read && (given || (read.error().code == EACCES && !has_address))) return std::unexpected(read.error());
    if (given) service.role = role_of_config(service.config, service.config_file);
  }
  return services;
}

std::string rereadable_path(const std::string& path) {
  struct stat status{};
  if (::stat(path.c_str(), &status) != 0 || !S_ISFIFO(status.st_mode)) return path;
  const net::OwnedDescriptor pipe(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  const int copy = ::memfd_create("pipe", MFD_CLOEXEC);  // It stays open until the process ends.
  if (copy < 0) return path;
  std::array<char, 8192> bytes{};  // more than a password file may have
  size_t size = 0;
  for (ssize_t count = 0; (count = ::read(pipe.get(), bytes.data() + size, bytes.size() - size)) > 0;) size += count;
  return ::write(copy, bytes.data(), size) == static_cast<ssize_t>(size) ? fmt::format("/proc/self/fd/{}", copy) : path;
}

bool is_port_in_use(uint16_t port) {
  const net::OwnedDescriptor socket(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  const int on = 1;
  ::setsockopt(socket.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  const sockaddr_in any{.sin_family = AF_INET, .sin_port = htons(port)};
  return ::bind(socket.get(), reinterpret_cast<const sockaddr*>(&any), sizeof any) != 0 && errno == EADDRINUSE;
}

Whereabouts locate_host(const std::string& name) {
  const net::Resolver::Addresses addresses = net::Resolver::ask_system(name);
  if (!addresses) return Whereabouts::unresolved;
  return std::ranges::any_of(*addresses, is_own_address) ? Whereabouts::here : Whereabouts::elsewhere;
}

}  // namespace holdfast::sentinel::cli
