#include "common/tls/service.h"

#include <sys/stat.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <utility>

#include "common/base/assert.h"
#include "common/base/ip_address.h"
#include "common/log/log.h"
#include "common/time/clock.h"

namespace holdfast::tls {

namespace {

constexpr Nanos kLookPeriod = Seconds(2);

auto paths(auto& options) {
  return std::array{&options.cert_file,      &options.key_file,     &options.client_cert_file, &options.client_key_file,
                    &options.dh_params_file, &options.ca_cert_file, &options.ca_cert_dir};
}

}  // namespace

Service::Service(boost::asio::io_context& io) : handshakes_(io, kLookPeriod, [this] { look_at_files(); }) {}

std::expected<void, Problem> Service::use(const config::TlsOptions& options) {
  Stamps now = stamps(options);
  auto context = Context::load(options);
  if (!context) return std::unexpected(context.error());
  if (auto started = handshakes_.start(); !started) return std::unexpected(Problem{"tls-port", started.error().text});
  warn(**context);
  const std::lock_guard lock(mutex_);
  context_ = std::move(*context);
  options_ = options;
  for (std::string* path : paths(options_)) {  // CONFIG SET dir must not change what they mean
    if (!path->empty()) *path = std::filesystem::absolute(*path);
  }
  loaded_ = std::move(now);
  return {};
}

// Logs what it has not said yet: a warning of a certificate that soon expires changes with the days that are left.
void Service::warn(const Context& context) {
  const std::vector<std::string> now = context.warnings(SystemClock().wall_now());
  std::vector<std::string> told = now;
  {
    const std::lock_guard lock(mutex_);
    told_.swap(told);
  }
  for (const std::string& warning : now) {
    if (std::ranges::find(told, warning) == told.end()) log::warning("WARNING: {}", warning);
  }
}

Service::Stamps Service::stamps(const config::TlsOptions& options) {
  Stamps all;
  for (const std::string* path : paths(options)) {
    struct stat file{};
    if (path->empty() || ::stat(path->c_str(), &file) != 0) {
      all.emplace_back();
    } else {
      all.push_back({file.st_ino, file.st_size, file.st_mtim.tv_sec, file.st_mtim.tv_nsec});
    }
  }
  return all;
}

// On the thread of the handshakes. Waits until the files have stayed the same for a period: a certificate and its key
// are not replaced at the same moment.
void Service::look_at_files() {
  config::TlsOptions options;
  Stamps loaded;
  std::shared_ptr<const Context> used;
  {
    const std::lock_guard lock(mutex_);
    options = options_;
    loaded = loaded_;
    used = context_;
  }
  const Stamps now = stamps(options);
  const bool settled = std::exchange(seen_, now) == now;
  if (now == loaded || !settled) {
    if (used) warn(*used);
    return;
  }
  auto context = Context::load(options);
  {
    const std::lock_guard lock(mutex_);
    if (options_ != options || loaded_ != loaded) return;  // CONFIG SET was faster
    loaded_ = now;                                         // also if they are of no use, which is told once
    if (context) context_ = *context;
  }
  if (!context) {
    log::warning("The TLS files have changed but cannot be used, so the previous ones stay in use: {}",
                 context.error().text);
    return;
  }
  log::notice("The TLS files have changed: new connections use them");
  warn(**context);
}

std::unique_ptr<Channel> Service::channel(int fd, Channel::Role role) {
  std::shared_ptr<const Context> context;
  {
    const std::lock_guard lock(mutex_);
    context = context_;
  }
  HOLDFAST_ASSERT(context != nullptr);
  return std::make_unique<Channel>(fd, *context, role);
}

void Service::set_member_hosts(std::vector<std::string> hosts) {
  const std::lock_guard lock(mutex_);
  member_hosts_ = std::move(hosts);
}

// Returns none if any name will do.
std::vector<std::string> Service::names_required_of(const net::IntendedServer& server) {
  const std::lock_guard lock(mutex_);
  if (!options_.verify_names) return {};
  std::vector<std::string> names{server.host};
  const auto accept_too = [&](const std::vector<std::string>& more) {
    for (const std::string& name : more) {
      if (std::ranges::find(names, name) == names.end()) names.push_back(name);
    }
  };
  accept_too(server.aliases);
  if (parse_ip(server.host)) accept_too(member_hosts_);
  accept_too(options_.peer_names);
  return names;
}

// Every outgoing connection begins here.
std::unique_ptr<Channel> Service::channel_to(int fd, const net::IntendedServer& server) {
  auto outgoing = channel(fd, Channel::Role::connects);
  if (auto names = names_required_of(server); !names.empty()) outgoing->require_name(std::move(names));
  return outgoing;
}

Service::HandshakeId Service::connect(int fd, const net::IntendedServer& server, Done done) {
  return handshakes_.begin(channel_to(fd, server), Channel::Role::connects, Handshakes::kAnyNumber, std::move(done));
}

void Service::accept(int fd, std::string_view received, size_t room, Done done) {
  auto client = channel(fd, Channel::Role::accepts);
  client->put_back(received);
  handshakes_.begin(std::move(client), Channel::Role::accepts, room, std::move(done));
}

void Service::accept_member(int fd, Done done) {
  auto member = channel(fd, Channel::Role::accepts);
  member->require_certificate();
  handshakes_.begin(std::move(member), Channel::Role::accepts, Handshakes::kAnyNumber, std::move(done));
}

std::optional<WallSpan> Service::certificate_validity() {
  const std::lock_guard lock(mutex_);
  return context_ ? std::optional(context_->validity()) : std::nullopt;
}

std::unique_ptr<net::Transport> Service::connected(int fd, const net::IntendedServer& server) {
  return channel_to(fd, server);
}

std::unique_ptr<net::Transport> Service::accepted(int fd) { return channel(fd, Channel::Role::accepts); }

}  // namespace holdfast::tls
