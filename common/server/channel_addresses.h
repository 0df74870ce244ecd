// Gives each channel of a trunk an address of its own, because CLIENT KILL and many tools identify a client by that. It
// has the trunk's IP address, and a port below those that Linux assigns to connections. Executor thread only.
#pragma once

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

namespace holdfast::server {

class ChannelAddresses {
 public:
  static constexpr size_t kPorts = 32768;

  // Both addresses are "host:port". The port is 0 if the host has no other left.
  std::string take(std::string_view trunk_address);
  void release(std::string_view address);

 private:
  using Ports = std::bitset<kPorts>;
  struct Host {
    Ports taken;
    size_t count = 0;
  };

  std::map<std::string, Host, std::less<>> hosts_;
  size_t last_port_ = 0;  // Ports rotate, so that a stale address rarely names another client.
};

}  // namespace holdfast::server
