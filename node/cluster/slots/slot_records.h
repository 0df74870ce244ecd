// The records that the atomic slot migrations of Redis 8.4 and Valkey 9 write to the replication stream and the AOF.
//
//   TRIMSLOTS RANGES count first last ...                                       Redis deletes the keys of slots
//   CLUSTER SYNCSLOTS CONF ASM-TASK name:source:target:operation:state:ranges   Redis begins or ends a task
//   CLUSTER SYNCSLOTS ESTABLISH SOURCE id NAME name SLOTSRANGE first last ...   Valkey begins an import
//   CLUSTER SYNCSLOTS FINISH STATE state NAME name [MESSAGE text]               Valkey ends an import
//   CLUSTER FLUSHSLOT slot [ASYNC | SYNC]                                       Valkey deletes the keys of a slot
//
// Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "node/cluster/slots/slot_set.h"

namespace holdfast::cluster {

// An import has begun: the keys of these slots arrive before the shard owns them.
struct SlotImport {
  enum class Product : uint8_t { redis, valkey };
  Product product = Product::redis;
  std::string name;
  std::string source, target;  // node IDs; Valkey names no target
  SlotSet slots;
};
// An import has succeeded or failed. The deletions after a failure are separate records or commands.
struct ImportEnd {
  std::string name;
};
// The keys of these slots are deleted, whichever shard owns them.
struct SlotTrim {
  SlotSet slots;
};
// std::monostate stands for a record that only concerns the two primaries of a migration.
using SlotRecord = std::variant<std::monostate, SlotImport, ImportEnd, SlotTrim>;

// Parses one of the commands above, with its name. Returns nullopt if it is malformed.
std::optional<SlotRecord> parse_slot_record(std::span<const std::string_view> args);

// Return the command that the import's product writes. No argument of begin_record() or trim_record() contains a comma.
std::vector<std::string> begin_record(const SlotImport& job);
std::vector<std::string> end_record(const SlotImport& job, bool succeeded);
std::vector<std::string> trim_record(const SlotSet& slots);

}  // namespace holdfast::cluster
