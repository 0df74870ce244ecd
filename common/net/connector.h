// Makes one outgoing TCP connection: resolves the name, tries its addresses in turn, and performs the TLS handshake.
// Executor thread only; nothing blocks.
#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/endpoint.h"
#include "common/net/encryption.h"
#include "common/net/resolver.h"
#include "common/net/socket.h"
#include "common/net/timer.h"

namespace holdfast::net {

class Connector final : public std::enable_shared_from_this<Connector> {
 public:
  static constexpr std::string_view kDnsError = "the DNS lookup";  // Errors that DNS has caused begin with this.

  struct Options {
    Endpoint address;
    std::string source_address;               // numeric address of this end; "" = the system's choice
    bool resolve = true;                      // false: accepts numeric addresses only
    Millis timeout{0};                        // for all steps together; 0 = the system's
    int keepalive_seconds = 0;                // 0 = off
    Encryption* encryption = nullptr;         // null: the connection is not encrypted
    std::vector<std::string> aliases{};       // see IntendedServer
    std::function<void()> on_handshake = {};  // the peer has accepted the connection, and the TLS handshake begins
  };

  // Calls `done` once from the event loop, unless cancel() comes first.
  static std::shared_ptr<Connector> start(boost::asio::io_context& io, Options options, Encryption::Done done);
  void cancel();
  // Does the same, but a TLS handshake that has begun continues until the timeout, and the connection closes after it.
  // The server would otherwise warn that its certificate may have been rejected.
  void cancel_after_handshake();

 private:
  using Tcp = boost::asio::ip::tcp;

  Connector(boost::asio::io_context& io, Options options, Encryption::Done done);
  void begin();
  void resolve();
  void try_next();
  Result<> open_socket(const Tcp::endpoint& endpoint);
  void connected();
  void fail_later(Error error);
  void finish(Result<std::unique_ptr<Transport>> result);

  const Options options_;
  Encryption::Done done_;  // null once it is over
  Socket socket_;
  std::optional<Encryption::HandshakeId> handshake_;
  Resolver resolver_;
  bool resolving_ = false;
  Timer timer_, address_timer_;
  std::vector<Tcp::endpoint> candidates_;  // addresses still to try, the next one last
  Error last_error_{"no address to connect to"};
};

}  // namespace holdfast::net
