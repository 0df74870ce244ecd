// What links and listeners know of TLS: it turns connected sockets into encrypted transports. common/tls implements it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "common/net/transport.h"

namespace holdfast::net {

// The server that an outgoing connection is meant for. With tls-verify-names, its certificate must name it.
struct IntendedServer {
  std::string host;                    // a name or an IP address, as it was before any DNS lookup of the connection
  std::vector<std::string> aliases{};  // the names from which the caller has resolved that address
};

class Encryption {
 public:
  // Receives the transport once the handshake is over, or why it failed.
  using Done = std::function<void(Result<std::unique_ptr<Transport>>)>;

  using HandshakeId = uint64_t;

  virtual ~Encryption() = default;

  // Perform the handshake with a server that we have connected to, or with a client that we have accepted. Take over
  // `fd`. The handshake runs on a thread of its own and has a deadline; `done` is called on the executor, never from
  // within the call. Failures are logged already.
  virtual HandshakeId connect(int fd, const IntendedServer& server, Done done) = 0;
  // Closes the socket of a handshake that nobody waits for any more. Its `done` is called all the same. Does nothing if it
  // is over.
  virtual void give_up(HandshakeId handshake) = 0;
  // At most `room` clients are in their handshake: one more replaces the one that came first. `received` has the bytes that
  // were read from the client before it was known to speak TLS.
  virtual void accept(int fd, std::string_view received, size_t room, Done done) = 0;

  // Accepts another server of the same cluster. It must show a certificate, whatever is asked of clients.
  virtual void accept_member(int fd, Done done) = 0;

  // Return a transport that performs its handshake within the first reads and writes, for a thread that may wait.
  virtual std::unique_ptr<Transport> connected(int fd, const IntendedServer& server) = 0;
  virtual std::unique_ptr<Transport> accepted(int fd) = 0;
};

}  // namespace holdfast::net
