#include "sentinel/model/join_options.h"

#include "common/base/ip_address.h"
#include "common/base/member_address.h"
#include "sentinel/model/host_names.h"

namespace holdfast::sentinel {

Result<MemberName> parse_member_name(std::string_view text) {
  const auto member = parse_member_address(text);
  if (!member || !is_usable({member->node.host, 0}, {.resolve_hostnames = true}) ||
      is_unspecified_ip(member->node.host)) {
    return fail("'{}' is not a member. Write host, host:node-port or host:node-port:sentinel-port", text);
  }
  return MemberName{member->node.host, member->node.port, member->sentinel_port};
}

}  // namespace holdfast::sentinel
