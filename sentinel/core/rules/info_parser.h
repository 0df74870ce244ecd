// Parses what a sentinel needs from the INFO of a data node. Pure. Accepts any text: unknown lines and malformed values
// are skipped, and leave the field at its default.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/endpoint.h"
#include "common/base/run_id.h"
#include "common/quorum/group_record.h"
#include "common/quorum/identity.h"
#include "common/time/clock.h"
#include "sentinel/core/rules/node_settings.h"
#include "sentinel/core/rules/write_waits.h"
#include "sentinel/model/possible_loss.h"

namespace holdfast::sentinel {

enum class Role : uint8_t { primary, replica };

// What a node in strict mode tells of itself (docs/internals/strict-mode.md).
struct StrictInfo {
  enum class State : uint8_t { starting, on, alone, waiting, fenced, following, unguarded, unknown };
  State state = State::unknown;
  std::string missing;  // "voters", "keepers", "log", "sentinel"; "": nothing
  RunId copy;
  bool votes = false;     // its copy may count
  uint64_t promised = 0;  // the highest epoch it has heard of
  DataPosition position;
  std::optional<GroupRecord> record;  // of a primary since its promotion: the newest that sentinels should have
  size_t voters = 0;                  // of the record in force
  uint64_t generation = 0;
  std::optional<LastRecords> last_records;  // of the last epoch in which this voter was the primary
  // The node has the data files of these voters, without what they had not synced at `complete_until` (Unix seconds).
  std::vector<RunId> former_copies;
  int64_t complete_until = 0;
  PossibleLoss loss;  // of the last recovery in which it stood in for them

  // Returns whether it is the primary of its record's epoch.
  bool serves() const {
    return record &&
           (state == State::on || state == State::alone || state == State::waiting || state == State::unguarded);
  }
};

std::string_view name_of(StrictInfo::State state);  // as INFO has it

// What a Holdfast node reports about its membership. Redis and Valkey report none of it.
struct MemberInfo {
  enum class State : uint8_t { loading, unconfirmed, primary, handing_over, fenced, replica, holding, unknown };
  struct Write {
    RunId branch;
    int64_t offset = 0;
  };
  struct Watcher {
    RunId id;
    std::string name;  // under which that sentinel monitors the node
    Endpoint address{};
  };

  State state = State::unknown;
  Identity identity;
  std::vector<Endpoint> members;           // as a sentinel last reported them to the node
  std::vector<Endpoint> holding_replicas;  // they refuse to sync from this node
  std::vector<Watcher> watchers;           // the sentinels that publish hellos there; version 0.4 reports none
  std::optional<Write> lost_write;         // the last one that a cache remembers from before its restart
  bool was_primary = false;                // an unconfirmed node was the primary when it stopped
  bool recovering = false;                 // an unconfirmed primary is taking missing writes from a replica
};

struct NodeInfo {
  std::optional<RunId> run_id;
  std::optional<Role> role;
  std::vector<Endpoint> replicas;  // slaveN: lines of a primary (both the "ip=,port=" and the old "ip,port" form)
  std::vector<Endpoint> replicas_as_called;  // the same, spelled as the node does; for the caller to fill in
  std::vector<Seconds> replica_lags;         // since the primary has heard of each of them
  // Of a replica:
  Endpoint primary, primary_as_called;
  bool link_up = false;
  bool syncing = false;                  // a full sync is in progress
  std::optional<Seconds> link_down_for;  // master_link_down_since_seconds; empty if it is -1 (never up)
  Seconds uptime{0};
  int32_t priority = 100;             // slave_priority, replica_priority
  int32_t priority_as_primary = 100;  // The nodes of a new joined group all start as primaries.
  uint64_t offset = 0;                // slave_repl_offset
  bool announced = true;
  // Of both: the history its data belongs to, and the one before, which is the same below fork_offset.
  std::optional<RunId> replication_id;
  std::optional<RunId> previous_id;  // master_replid2; empty if all zeros
  uint64_t fork_offset = 0;          // second_repl_offset; 0: none
  std::optional<RunId> loaded_id;    // loaded_replid of a Holdfast node: its append-only file goes on from that one
  uint64_t primary_offset = 0;       // master_repl_offset
  Millis isolation_timeout{0};       // isolated_primary_timeout of a Holdfast node that has this guard on; 0: none
  bool can_hand_over = false;        // knows FAILOVER: Redis since 6.2, Holdfast always
  bool has_pulse = false;            // accepts SLAVEOF PULSE
  bool loading = false;
  bool logs_writes = false;             // aof_enabled
  bool disk_fails = false;              // its last save, or write to its log, failed: as a primary it may refuse writes
  bool obstructed = false;              // It reports a write_obstacle.
  uint64_t keys = 0;                    // of all databases
  std::optional<uint64_t> keys_loaded;  // rdb_last_load_keys_loaded, since Redis 7.0
  std::optional<StrictInfo> strict;     // nothing: `strict-mode no`, or another server
  std::optional<MemberInfo> member;     // empty for a node without an identity, which does not know the group orders
  uint64_t final_strict_epoch = 0;      // an operator switched strict mode off at this primary in that epoch
  // Writes since the last save (rdb_changes_since_last_save), and when that was: they show whether data was written.
  std::optional<uint64_t> changes, last_save;
  NodeSettings settings;
  WriteWaits waits;

  bool has_whole_history() const { return member && !member->identity.history.empty(); }
  // A replica whose full sync has failed reports no offset of its stream any more, but still that of its data.
  uint64_t data_offset() const { return role == Role::replica ? std::max(offset, primary_offset) : primary_offset; }
  // Returns whether the history's id says nothing of where the data is from: a server that has loaded an append-only file
  // makes one up, and counts from 0. A promotion goes on from there.
  bool has_made_up_id() const { return previous_id ? fork_offset == 1 : primary_offset == 0 && offset <= 1; }
};

// Parses a list such as "10.0.0.1:6379,[::1]:6380".
std::vector<Endpoint> parse_addresses(std::string_view value);

// `encrypted`: whether the replicas are for connections with TLS. A Holdfast node lists two ports for those that have both.
NodeInfo parse_info(std::string_view text, bool encrypted = false);

}  // namespace holdfast::sentinel
