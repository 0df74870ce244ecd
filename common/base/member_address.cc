#include "common/base/member_address.h"

#include <boost/crc.hpp>

#include "common/base/ip_address.h"
#include "common/base/text.h"

namespace holdfast {

std::optional<MemberAddress> parse_member_address(std::string_view text) {
  MemberAddress member;
  std::string_view ports;
  if (const size_t bracket = text.find(']'); text.starts_with('[') && bracket != std::string_view::npos) {
    member.node.host = text.substr(1, bracket - 1);
    ports = text.substr(bracket + 1);
  } else {
    member.node.host = parse_ip(text) ? text : text.substr(0, text.find(':'));
    ports = text.substr(member.node.host.size());
  }
  if (ports.empty()) return member;
  const auto words = split(ports.substr(1), ':');
  if (!ports.starts_with(':') || words.empty() || words.size() > 2) return std::nullopt;
  for (size_t i = 0; i < words.size(); ++i) {
    const auto port = parse_uint64(words[i]);
    if (!port || (*port == 0 && i != 0) || *port > 65535) return std::nullopt;
    (i == 0 ? member.node.port : member.sentinel_port) = static_cast<uint16_t>(*port);
  }
  return member;
}

std::vector<Endpoint> parse_member_nodes(std::string_view line) {
  std::vector<Endpoint> nodes;
  for (const std::string_view entry : split(line, ' ')) {
    const auto member = entry.empty() ? std::nullopt : parse_member_address(entry);
    if (member && member->node.port != 0) nodes.push_back(member->node);
  }
  return nodes;
}

uint32_t member_digest(const Endpoint& node) {
  std::string text = to_lower(node.host);
  if (text.ends_with('.')) text.pop_back();
  text += ':' + std::to_string(node.port);
  boost::crc_32_type crc;
  crc.process_bytes(text.data(), text.size());
  return crc.checksum();
}

}  // namespace holdfast
