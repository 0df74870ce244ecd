#include "common/server/channel_addresses.h"

#include <fmt/format.h>

#include "common/base/text.h"

namespace holdfast::server {

std::string ChannelAddresses::take(std::string_view trunk_address) {
  const std::string name(trunk_address.substr(0, trunk_address.rfind(':')));
  Host& host = hosts_[name];
  if (host.count == kPorts - 1) return name + ":0";
  do {
    last_port_ = last_port_ % (kPorts - 1) + 1;
  } while (host.taken[last_port_]);
  host.taken.set(last_port_);
  ++host.count;
  return fmt::format("{}:{}", name, last_port_);
}

void ChannelAddresses::release(std::string_view address) {
  const size_t colon = address.rfind(':');
  const auto host = hosts_.find(address.substr(0, colon));
  const uint64_t port = parse_uint64(address.substr(colon + 1)).value_or(0);
  if (host == hosts_.end() || port == 0) return;
  host->second.taken.reset(port);
  if (--host->second.count == 0) hosts_.erase(host);
}

}  // namespace holdfast::server
