// TLS for all connections of a process: the certificates in use, and handshakes.
//
// Executor thread only, except for connected() and accepted(). Looks at the files every two seconds, and loads them
// again when they have been replaced; connections keep what they began with. Warns each day of a certificate that soon
// expires, and when it does.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <ctime>
#include <expected>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/config/tls_options.h"
#include "common/net/encryption.h"
#include "common/tls/context.h"
#include "common/tls/handshakes.h"

namespace holdfast::tls {

class Service final : public net::Encryption {
 public:
  explicit Service(boost::asio::io_context& io);

  // Loads the files and uses them for new connections. If that fails, the former ones stay in use. To be called before
  // any of the functions below.
  std::expected<void, Problem> use(const config::TlsOptions& options);
  // Returns from when to when the process's own certificate is valid; of two, the one that expires first. Nothing before
  // use().
  std::optional<WallSpan> certificate_validity();

  // Sets the hosts that the config file lists as the group's members. Members report each other by IP address, so
  // tls-verify-names accepts any of these from a server that is dialed by address.
  void set_member_hosts(std::vector<std::string> hosts);

  HandshakeId connect(int fd, const net::IntendedServer& server, Done done) override;
  void give_up(HandshakeId handshake) override { handshakes_.give_up(handshake); }
  void accept(int fd, std::string_view received, size_t room, Done done) override;
  void accept_member(int fd, Done done) override;
  std::unique_ptr<net::Transport> connected(int fd, const net::IntendedServer& server) override;
  std::unique_ptr<net::Transport> accepted(int fd) override;

 private:
  struct Stamp {  // of a file: changes when it is written or replaced
    ino_t inode = 0;
    off_t size = 0;
    time_t seconds = 0;
    long nanoseconds = 0;
    bool operator==(const Stamp&) const = default;
  };
  using Stamps = std::vector<Stamp>;

  static Stamps stamps(const config::TlsOptions& options);
  std::unique_ptr<Channel> channel(int fd, Channel::Role role);
  std::unique_ptr<Channel> channel_to(int fd, const net::IntendedServer& server);
  std::vector<std::string> names_required_of(const net::IntendedServer& server);
  void look_at_files();
  void warn(const Context& context);

  std::mutex mutex_;
  std::shared_ptr<const Context> context_;
  config::TlsOptions options_;
  std::vector<std::string> member_hosts_;
  Stamps loaded_;
  Stamps seen_;                    // when the thread looked last
  std::vector<std::string> told_;  // warnings, which are repeated when they say something new
  Handshakes handshakes_;          // destroyed first: its thread uses the others
};

}  // namespace holdfast::tls
