// What the Bloom filter commands share.
#pragma once

#include <cstdint>
#include <string_view>

#include "node/collections/bloom_object.h"
#include "node/engine/call.h"

namespace holdfast::node {

inline constexpr std::string_view kNoFilter = "ERR not found";

// Returns whether a filter of `present` bytes may allocate `more`, and replies with an error if not.
bool filter_may_grow(Call& call, uint64_t present, uint64_t more);

void reply_filter_arity_error(Call& call);

inline constexpr uint64_t kFilterWrite = command::kWrite | command::kDenyOom | command::kRecent;
inline constexpr uint64_t kFilterRead = command::kReadonly | command::kFast;

// `since` is a version of RedisBloom.
constexpr command::CommandSpec filter_row(std::string_view name, int arity, uint64_t flags, std::string_view since) {
  using namespace command;
  const auto use = static_cast<uint16_t>(kKeyAccess | ((flags & kWrite) != 0 ? kKeyRW | kKeyUpdate : kKeyRO));
  return {name, arity, flags | kModule, {1, 1, 1, use}, kBloom, "bloom", since};
}

}  // namespace holdfast::node
