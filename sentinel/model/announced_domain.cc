#include "sentinel/model/announced_domain.h"

#include <algorithm>
#include <vector>

#include "common/base/ip_address.h"
#include "common/base/text.h"

namespace holdfast::sentinel {

bool needs_addresses(std::string_view client_name) {
  constexpr size_t kPurposeAt = std::string_view("sentinel-01234567").size();
  const bool is_sentinel = client_name.starts_with("sentinel-") && client_name.find("-cmd") == kPurposeAt;
  return is_sentinel || client_name == kProxyClientName;
}

std::string name_in_domain(std::string_view host, std::string_view domain) {
  std::string name(host);
  if (domain.empty() || host.contains(':') || is_unspecified_ip(host)) return name;
  // A plain number also parses as an address, but not in its canonical spelling.
  if (const auto address = parse_ip(host); !address || address->text != host) return name;
  std::ranges::replace(name, '.', '-');
  name += '.';
  name += domain;
  return name;
}

std::string with_names_in_domain(std::string_view payload, std::string_view domain) {
  if (domain.empty()) return std::string(payload);
  const std::vector<std::string_view> words = split(payload, ' ');
  std::string text;
  for (size_t i = 0; i < words.size(); ++i) {
    const bool has_port = i + 1 < words.size() && parse_uint64(words[i + 1]);
    if (i > 0) text += ' ';
    text += name_in_domain(words[i], has_port ? domain : "");
  }
  return text;
}

}  // namespace holdfast::sentinel
