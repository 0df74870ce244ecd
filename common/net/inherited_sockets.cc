#include "common/net/inherited_sockets.h"

#include <sys/un.h>

#include <cstring>

namespace holdfast::net {

namespace {

sockaddr_storage bound_address(const OwnedDescriptor& socket) {
  sockaddr_storage address{};
  socklen_t size = sizeof address;
  (void)::getsockname(socket.get(), reinterpret_cast<sockaddr*>(&address), &size);
  return address;
}

}  // namespace

OwnedDescriptor InheritedSockets::take(const void* address, size_t size) {
  for (OwnedDescriptor& socket : sockets_) {
    const sockaddr_storage bound = bound_address(socket);
    if (std::memcmp(&bound, address, size) == 0) return std::move(socket);
  }
  return {};
}

void InheritedSockets::discard_rest() {
  for (const OwnedDescriptor& socket : std::exchange(sockets_, {})) {
    const sockaddr_storage bound = bound_address(socket);
    if (bound.ss_family == AF_UNIX) (void)::unlink(reinterpret_cast<const sockaddr_un*>(&bound)->sun_path);
  }
}

}  // namespace holdfast::net
