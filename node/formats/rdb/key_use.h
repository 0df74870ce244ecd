// How recently or how often keys were used, as dumps tell it for the eviction policies that go by it: so a cache keeps
// its hot keys through a restart or a full sync. Pure.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>

#include "node/formats/primitives/rdb_format.h"
#include "node/formats/primitives/rdb_output.h"
#include "node/keyspace/access.h"

namespace holdfast::node {

struct KeyUse {
  uint8_t opcode = 0;  // rdb::kIdle, rdb::kFreq; 0: nothing is told
  uint64_t value = 0;  // seconds since the last use; counter

  void put(RdbOutput& out) const {
    if (opcode == 0) return;
    out.put_byte(opcode);
    if (opcode == rdb::kIdle) {
      out.put_length(value);
    } else {
      out.put_byte(static_cast<uint8_t>(value));
    }
  }
};

// What a dump tells.
struct UseRules {
  uint8_t opcode = 0;
  int decay_minutes = 1;

  KeyUse of(Access access, int64_t now_ms) const {
    if (opcode == rdb::kIdle) return {opcode, static_cast<uint64_t>(access.idle_ms(now_ms)) / 1000};
    if (opcode == rdb::kFreq) return {opcode, access.frequency(now_ms, decay_minutes)};
    return {};
  }
};

using UseOf = std::function<KeyUse(int db, std::string_view key)>;

}  // namespace holdfast::node
