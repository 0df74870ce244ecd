// Listening sockets that another process has passed to this one. A listener uses the socket for its address instead of
// opening one, so that no connection is refused or lost in between.
#pragma once

#include <sys/socket.h>

#include <utility>
#include <vector>

#include "common/net/owned_descriptor.h"

namespace holdfast::net {

class InheritedSockets {
 public:
  void add(OwnedDescriptor socket) { sockets_.push_back(std::move(socket)); }
  // Returns the socket that is bound to this address, or a closed descriptor. Unused bytes of the address must be zero.
  OwnedDescriptor take(const void* address, size_t size);
  // Closes the sockets that no listener has taken, and removes the files of the unix sockets among them.
  void discard_rest();

 private:
  std::vector<OwnedDescriptor> sockets_;
};

}  // namespace holdfast::net
