// The orders by which a sentinel manages a node's membership. They are forms of SLAVEOF, so that they need no permission
// beyond those that a sentinel's ACL user already has. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/endpoint.h"
#include "common/base/run_id.h"
#include "common/quorum/identity.h"

namespace holdfast::node {

// SLAVEOF GROUP <id> <epoch> <branch> <name> <members> [<entries>] confirms a primary, or names a replica's source.
struct GroupOrder {
  static constexpr size_t kMaxMembers = 256;

  std::optional<RunId> group;  // "-": a primary draws one
  uint64_t epoch = 0;
  std::optional<RunId> branch;  // "-": none
  std::string name;
  std::vector<Endpoint> members;  // "<host>:<port>,..." or "-"
  MemberEntries entries;          // the sentinels' group-members, for a node that has none
};

// SLAVEOF CATCHUP <ip> <port> has a node copy a member that has more data, so that it can be promoted.
struct CatchUpOrder {
  Endpoint source;
};

// `argv` includes the command's name. These two look only at the keyword and the number of arguments.
bool is_group_order(std::span<const std::string_view> argv);
bool is_catch_up_order(std::span<const std::string_view> argv);
std::optional<GroupOrder> parse_group_order(std::span<const std::string_view> argv);
std::optional<CatchUpOrder> parse_catch_up_order(std::span<const std::string_view> argv);

std::string address_list(const std::vector<Endpoint>& addresses);  // "<host>:<port>,..."

}  // namespace holdfast::node
