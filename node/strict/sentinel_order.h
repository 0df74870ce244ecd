// The forms of SLAVEOF by which sentinels lead a group in strict mode. Each names its epoch, and has more arguments than
// any form that Redis knows. See docs/internals/strict-mode.md. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <variant>

#include "common/base/endpoint.h"
#include "common/base/run_id.h"
#include "common/quorum/group_record.h"

namespace holdfast::node {

// IN <group> <generation>, which may end any order. <group> is "-" if the sentinel knows no group ID. The default is
// IN - 0.
struct OrderScope {
  std::optional<RunId> group{};
  uint64_t generation = 0;
};

// FENCE <epoch> <leader> [DRAIN | RECOVERY]: obey no lower epoch, stay where you are and say where that is. `drain`: only hold new
// writes back for a while, and go on committing those that are executed. `recovery`: this epoch may lose committed writes.
struct FenceOrder {
  uint64_t epoch = 0;
  RunId leader;
  bool drain = false;
  bool recovery = false;
  OrderScope scope{};
};
// NO ONE <epoch> <leader> <position> <record>: be the primary of this epoch, from this position on.
struct PromoteOrder {
  uint64_t epoch = 0;
  RunId leader;
  DataPosition at;
  GroupRecord record;
  OrderScope scope{};
};
// <ip> <port> <epoch>: follow the primary of this epoch.
struct FollowOrder {
  Endpoint primary;
  uint64_t epoch = 0;
  OrderScope scope{};
};
// RECORD <epoch> <version> <sentinel> [<promised> | FORGET <other>]: the sentinel has saved the published record of this
// version; or it cannot, because it has promised a higher epoch; or another keeper is gone.
struct RecordNews {
  uint64_t epoch = 0, version = 0;
  RunId sentinel;
  std::optional<uint64_t> promised;
  std::optional<RunId> forgotten;
  OrderScope scope{};
};
using SentinelOrder = std::variant<FenceOrder, PromoteOrder, FollowOrder, RecordNews>;

// Returns whether SLAVEOF may have so many arguments, its name included, in strict mode.
constexpr bool may_be_sentinel_order(size_t words) { return words >= 4 && words <= 10; }
// Returns the order in a request, its name included; nothing if it is none.
std::optional<SentinelOrder> parse_sentinel_order(std::span<const std::string_view> words);

}  // namespace holdfast::node
