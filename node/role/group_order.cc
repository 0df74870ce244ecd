#include "node/role/group_order.h"

#include <fmt/format.h>

#include "common/base/text.h"

namespace holdfast::node {

namespace {

constexpr size_t kLongestMemberHost = 255;

std::optional<Endpoint> member_address(std::string_view host, std::string_view port_text) {
  if (host.size() > 2 && host.front() == '[' && host.back() == ']') host = host.substr(1, host.size() - 2);
  const auto port = parse_uint64(port_text);
  if (host.empty() || host.size() > kLongestMemberHost || !port || *port > UINT16_MAX) return std::nullopt;
  return Endpoint{std::string(host), static_cast<uint16_t>(*port)};
}

}  // namespace

bool is_group_order(std::span<const std::string_view> argv) {
  return (argv.size() == 7 || argv.size() == 8) && iequals(argv[1], "group");
}

bool is_catch_up_order(std::span<const std::string_view> argv) {
  return argv.size() == 4 && iequals(argv[1], "catchup");
}

std::optional<GroupOrder> parse_group_order(std::span<const std::string_view> argv) {
  if (!is_group_order(argv) || argv[5].size() > Identity::kLongestName) return std::nullopt;
  const auto epoch = parse_uint64(argv[3]);
  if (!epoch) return std::nullopt;
  GroupOrder order{RunId::parse(argv[2]), *epoch, RunId::parse(argv[4]), std::string(argv[5])};
  if ((!order.group && argv[2] != "-") || (!order.branch && argv[4] != "-")) return std::nullopt;
  if (order.branch == RunId()) order.branch.reset();
  const auto entries = argv.size() == 8 ? parse_entries(argv[7]) : MemberEntries();
  if (!entries) return std::nullopt;
  order.entries = *entries;
  if (argv[6] == "-") return order;
  for (const std::string_view member : split(argv[6], ',')) {
    const size_t colon = member.rfind(':');
    if (colon == std::string_view::npos) return std::nullopt;
    const auto address = member_address(member.substr(0, colon), member.substr(colon + 1));
    if (!address) return std::nullopt;
    if (order.members.size() < GroupOrder::kMaxMembers) order.members.push_back(*address);
  }
  return order;
}

std::optional<CatchUpOrder> parse_catch_up_order(std::span<const std::string_view> argv) {
  const auto source = is_catch_up_order(argv) ? member_address(argv[2], argv[3]) : std::nullopt;
  if (!source) return std::nullopt;
  return CatchUpOrder{*source};
}

std::string address_list(const std::vector<Endpoint>& addresses) {
  std::string text;
  for (const auto& [host, port] : addresses) {
    text += fmt::format("{}{}:{}", text.empty() ? "" : ",", escape_word(host), port);
  }
  return text;
}

}  // namespace holdfast::node
