#include "common/base/member_address.h"

#include <algorithm>
#include <boost/crc.hpp>
#include <cctype>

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

std::vector<std::string> member_hosts(std::span<const std::string> entries) {
  std::vector<std::string> hosts;
  for (const std::string& entry : entries) {
    for (const Endpoint& node : parse_member_nodes(entry)) hosts.push_back(node.host);
  }
  return hosts;
}

bool looks_like_host(std::string_view text) {
  // parse_ip() would read the port 7001 as 0.0.27.89.
  if (const auto number = parse_uint64(text); text.empty() || (number && *number <= UINT16_MAX)) return false;
  const auto in_names = [](unsigned char c) { return std::isalnum(c) != 0 || c == '-' || c == '.' || c == '_'; };
  return parse_ip(text) || std::ranges::all_of(text, in_names);
}

std::string member_list_warning(std::span<const std::string> arguments) {
  for (const std::string& argument : arguments) {
    for (const std::string_view entry : split(argument, ' ')) {
      const auto member = parse_member_address(entry);
      if (entry.empty() || (member && looks_like_host(member->node.host))) continue;
      return "'" + std::string(entry) +
             "' is not a host, so no member will be found there. Write each member as host or host:port, with spaces between the members";
    }
  }
  return "";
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
