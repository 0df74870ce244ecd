// The options that commands read, under the engine's names for them. The rows of node_options.cc are bound to these
// members; their initialisers are the defaults.
#pragma once

#include <chrono>
#include <cstdint>

#include "node/collections/limits.h"
#include "node/eviction/policy.h"
#include "node/formats/primitives/rdb_dialect.h"
#include "node/keyspace/access.h"

namespace holdfast::node {

enum class JsonDialect : uint8_t { redis, valkey };

struct EngineOptions {
  bool rdb_compression = true;                 // of DUMP's payloads too
  RdbDialect rdb_dialect = RdbDialect::redis;  // the same

  bool lazyfree_expire = false;      // expired keys are propagated as UNLINK instead of DEL
  bool lazyfree_server_del = false;  // overwritten values
  bool lazyfree_user_del = false;
  bool lazyfree_user_flush = false;
  bool lazyfree_replica_flush = false;  // a full sync loads without waiting until the old dataset is freed
  bool lazyfree_eviction = false;       // evicted keys are propagated as UNLINK instead of DEL

  int expire_effort = 1;       // 1 to 10
  uint32_t notify_events = 0;  // bits of NotifyEvents

  EvictionPolicy eviction_policy = EvictionPolicy::noeviction;
  int eviction_samples = 5;
  int eviction_tenacity = 10;
  AccessRules access;  // whether uses are counted follows from the policy
  bool replica_ignore_max_memory = true;

  uint64_t tracking_table_max_keys = 1000000;  // for client-side caching; 0: no limit

  EncodingLimits encodings;
  ProducerMemory producer_memory;  // of new streams
  BloomDefaults bloom;
  JsonDialect json_dialect = JsonDialect::redis;  // for clients
  uint32_t hidden_types = 0;  // the ACL categories (command::Category) of the types that clients must not detect

  std::chrono::milliseconds busy_reply_threshold{5000};  // of a script; then other clients get BUSY
  uint64_t script_memory_limit = uint64_t{1} << 30;      // in bytes; a script that needs more fails
};

}  // namespace holdfast::node
