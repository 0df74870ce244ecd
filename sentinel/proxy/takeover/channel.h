// The socket pair over which a proxy passes its sockets and state to a new process. Its calls block.
//
// The new process gets the last argument --take-over, and its end of the pair as descriptor 3. A message consists of the
// lengths of its kind and its body (words), the kind, and the body (fields.h). Sockets are attached with SCM_RIGHTS.
//
//   offer     old  an Offer, with all listeners, and then the lifeline if there is an anchor
//   prepared  new  its Abilities
//   state     old  what all clients share, and the numbers of trunks and clients
//   trunk     old  one for each trunk, with its socket
//   client    old  one for each client, with its socket, and then its link's unless that is a channel or must be resumed
//   restored  new
//   commit    old
//   serving   new
//
// The new process may send `failed` with a reason in place of any message. It does not use the passed sockets before
// `commit`, and the old process does not after `state`, unless it cancels the reload. Only the old process has timeouts.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/result.h"
#include "common/net/owned_descriptor.h"
#include "common/time/clock.h"

namespace holdfast::sentinel::proxy {

using SocketPair = std::pair<net::OwnedDescriptor, net::OwnedDescriptor>;
Result<SocketPair> make_socket_pair(int type);  // non-blocking

class Channel {
 public:
  static constexpr Seconds kNoLimit{-1};
  static constexpr size_t kMaxSockets = 253;  // in one message, which is the kernel's limit

  struct Message {
    std::string kind, body;
    std::vector<net::OwnedDescriptor> sockets;
  };

  // A call fails if the other process makes no progress for `patience`.
  Channel(net::OwnedDescriptor socket, Seconds patience) : socket_(std::move(socket)), patience_(patience) {}

  Result<> send(std::string_view kind, std::string_view body = {}, std::span<const int> sockets = {});
  void send_failure(std::string_view reason);  // which the other process gets as the error of its next call
  Result<Message> receive(std::string_view kind);

  bool has_input() const;  // or has been closed
  bool peer_has_closed() const;

 private:
  Result<> write(std::string_view bytes, std::span<const int> sockets);
  Result<> read(std::string& to, size_t count, std::vector<net::OwnedDescriptor>& sockets);
  Result<> wait_to_retry(short event) const;
  int poll_for(short event, Millis timeout) const;

  net::OwnedDescriptor socket_;
  Seconds patience_;
};

}  // namespace holdfast::sentinel::proxy
