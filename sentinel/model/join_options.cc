#include "sentinel/model/join_options.h"

#include "common/base/ip_address.h"
#include "common/base/text.h"
#include "sentinel/model/host_names.h"

namespace holdfast::sentinel {

Result<MemberName> parse_member_name(std::string_view text) {
  const auto invalid = [&] {
    return fail("'{}' is not a member. Write host, host:node-port or host:node-port:sentinel-port", text);
  };
  MemberName member;
  std::string_view ports;
  if (const size_t bracket = text.find(']'); text.starts_with('[') && bracket != std::string_view::npos) {
    member.host = text.substr(1, bracket - 1);
    ports = text.substr(bracket + 1);
  } else {
    member.host = parse_ip(text) ? text : text.substr(0, text.find(':'));
    ports = text.substr(member.host.size());
  }
  if (!is_usable({member.host, 0}, {.resolve_hostnames = true}) || is_unspecified_ip(member.host)) return invalid();
  if (ports.empty()) return member;
  const auto words = split(ports.substr(1), ':');
  if (!ports.starts_with(':') || words.empty() || words.size() > 2) return invalid();
  for (size_t i = 0; i < words.size(); ++i) {
    const auto port = parse_uint64(words[i]);
    if (!port || (*port == 0 && i != 0) || *port > 65535) return invalid();
    (i == 0 ? member.node_port : member.sentinel_port) = static_cast<uint16_t>(*port);
  }
  return member;
}

}  // namespace holdfast::sentinel
