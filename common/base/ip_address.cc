#include "common/base/ip_address.h"

#include <arpa/inet.h>

#include <algorithm>

#include "common/base/text.h"

namespace holdfast {

namespace {

constexpr size_t kLongestZone = 15;  // an interface's name

std::string text_of(const in_addr& address) {
  char text[INET_ADDRSTRLEN];
  return ::inet_ntop(AF_INET, &address, text, sizeof text);
}

std::string text_of(const in6_addr& address) {
  char text[INET6_ADDRSTRLEN];
  return ::inet_ntop(AF_INET6, &address, text, sizeof text);
}

bool is_zone(std::string_view text) {
  const auto in_names = [](char c) {
    const char low = to_lower(c);
    return (low >= 'a' && low <= 'z') || (c >= '0' && c <= '9') || c == '-' || c == '.' || c == '_';
  };
  return !text.empty() && text.size() <= kLongestZone && std::ranges::all_of(text, in_names);
}

}  // namespace

std::optional<IpAddress> parse_ip(std::string_view text) {
  const size_t percent = text.find('%');
  const std::string address(text.substr(0, percent));
  if (address.find(':') != std::string::npos) {
    in6_addr six{};
    if (::inet_pton(AF_INET6, address.c_str(), &six) != 1) return std::nullopt;
    if (percent != std::string_view::npos) {
      const std::string_view zone = text.substr(percent + 1);
      if (!is_zone(zone)) return std::nullopt;
      return IpAddress{text_of(six), std::string(zone)};
    }
    if (!IN6_IS_ADDR_V4MAPPED(&six)) return IpAddress{text_of(six), {}};
    in_addr four{};
    std::copy_n(six.s6_addr + 12, sizeof four, reinterpret_cast<uint8_t*>(&four));
    return IpAddress{text_of(four), {}};
  }
  if (percent != std::string_view::npos) return std::nullopt;
  in_addr four{};
  // inet_pton() accepts only the usual spelling, which need not be formatted again.
  if (::inet_pton(AF_INET, address.c_str(), &four) == 1 && !address.contains('\0')) return IpAddress{address, {}};
  // inet_aton() ignores everything after a space, so check the characters first.
  const bool digits = std::ranges::all_of(address, [](char c) {
    const char low = to_lower(c);
    return (c >= '0' && c <= '9') || (low >= 'a' && low <= 'f') || low == 'x' || c == '.';
  });
  if (!digits || ::inet_aton(address.c_str(), &four) == 0) return std::nullopt;
  return IpAddress{text_of(four), {}};
}

bool is_unspecified_ip(std::string_view text) {
  const auto address = parse_ip(text);
  return address && (address->text == "0.0.0.0" || address->text == "::");
}

Endpoint in_one_spelling(Endpoint place) {
  if (auto address = parse_ip(place.host)) place.host = std::move(address->text);
  return place;
}

}  // namespace holdfast
