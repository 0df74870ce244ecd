// The proxy's listening sockets. They accept clients up to maxclients, and complete their TLS handshakes. Executor thread
// only.
#pragma once

#include <array>
#include <boost/asio/io_context.hpp>
#include <memory>
#include <optional>
#include <vector>

#include "common/net/listener.h"
#include "common/net/stream.h"
#include "common/tls/service.h"
#include "sentinel/proxy/proxy_options.h"

namespace holdfast::sentinel::proxy {

class Listeners {
 public:
  class Owner {
   public:
    virtual size_t client_count() const = 0;
    virtual void add_client(std::unique_ptr<net::Transport> transport, bool read_only) = 0;

   protected:
    ~Owner() = default;
  };

  Listeners(boost::asio::io_context& io, const Clock& clock, const ProxyOptions& options, tls::Service& tls,
            Owner& owner);

  Result<> open(net::InheritedSockets* inherited = nullptr);
  void close();  // after accepting the connections that are already queued
  // Sets whether the main ports and the read ports refuse connections as a stopped server does. Call it regularly, because
  // the other process of a takeover shares the sockets.
  void refuse(bool main, bool reads);
  uint64_t rejected_connections() const { return rejected_connections_; }
  bool has_handshakes() const { return handshakes_ > 0; }

  // --- A takeover.
  std::vector<int> sockets() const;
  void abandon();  // closes the sockets, and leaves their queues and files to the new process
  void adopt(uint64_t rejected_connections);  // the old process has abandoned them

 private:
  // The sockets for one kind of client.
  struct Ports {
    std::vector<std::unique_ptr<net::Listener>> listeners;
    bool refusing = false;
  };

  Ports& ports_for(bool read_only) { return ports_[read_only ? 1 : 0]; }
  std::vector<net::Listener*> all() const;
  void set_refusing(bool read_only, bool refusing);
  void accept(int fd, bool encrypted, bool read_only);

  boost::asio::io_context& io_;
  const Clock& clock_;
  const ProxyOptions& options_;
  tls::Service& tls_;
  Owner& owner_;
  const size_t max_clients_;
  std::array<Ports, 2> ports_;
  bool told_of_lost_port_ = false;
  std::optional<Instant> told_of_limit_;
  uint64_t rejected_connections_ = 0;
  size_t handshakes_ = 0;
};

}  // namespace holdfast::sentinel::proxy
