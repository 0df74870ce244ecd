#include "node/cluster/routing/endpoint.h"

namespace holdfast::cluster {

std::optional<std::string_view> endpoint_of(const Member& member, EndpointType preferred, const Viewer& viewer) {
  switch (preferred) {
    case EndpointType::ip:
      return viewer.ip_of(member);
    case EndpointType::hostname:
      return member.hostname.empty() ? std::string_view("?") : std::string_view(member.hostname);
    case EndpointType::unknown:
      break;
  }
  return std::nullopt;
}

}  // namespace holdfast::cluster
