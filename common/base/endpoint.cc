#include "common/base/endpoint.h"

#include "common/base/text.h"

namespace holdfast {

std::optional<uint16_t> parse_port(std::string_view text) {
  const auto value = parse_uint64(text);
  if (!value || *value == 0 || *value > UINT16_MAX) return std::nullopt;
  return static_cast<uint16_t>(*value);
}

std::optional<Endpoint> parse_endpoint(std::string_view host, std::string_view port) {
  const auto number = parse_port(port);
  if (host.empty() || !number) return std::nullopt;
  return Endpoint{std::string(host), *number};
}

std::string address_text(const Endpoint& address) {
  return (address.host.contains(':') ? "[" + address.host + "]" : address.host) + ":" + std::to_string(address.port);
}

}  // namespace holdfast
