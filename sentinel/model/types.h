// Plain types that all parts of the sentinel share: epochs, settings, timings, and the state that survives a restart.
#pragma once

#include <algorithm>
#include <compare>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/base/endpoint.h"
#include "common/base/run_id.h"
#include "common/quorum/group_record.h"
#include "common/time/clock.h"

namespace holdfast::sentinel {

// Numbers elections, and the configurations that their winners put in force. 0 means none yet.
struct Epoch {
  uint64_t value = 0;
  auto operator<=>(const Epoch&) const = default;
  Epoch next() const { return Epoch{value + 1}; }
};

// Commands that were renamed at the data nodes (`sentinel rename-command`): original names in upper case, and the new
// ones.
using Renames = std::map<std::string, std::string>;

// What an operator sets for one primary (sentinel.conf, SENTINEL SET).
struct Settings {
  uint32_t quorum = 1;
  bool quorum_is_majority = false;  // in a joined group: `quorum` follows the number of sentinels
  Millis down_after{30000};
  Millis failover_timeout{180000};
  uint32_t parallel_syncs = 1;
  std::string notification_script;
  std::string client_reconfig_script;
  std::string auth_user;
  std::string auth_pass;
  std::shared_ptr<const Renames> renames;  // null: none
  Millis reboot_down_after{0};             // master-reboot-down-after-period; 0 = off
  bool fast_down = false;                  // fast-down: a crash that shows itself counts without down-after
  // auto-accept-loss: a group in strict mode recovers by itself from voters that may have lost unsynced writes.
  bool auto_accept_loss = true;
  // newest-data-timeout: how long a replica that lacks data is not promoted while a node with newer data is away; 0: at
  // once, whatever it lacks. Nothing: 2 x failover-timeout.
  std::optional<Millis> newest_data_timeout;
  // busy-timeout: how long a primary may run one client's command before it counts as down. 0 turns this off.
  std::optional<Millis> busy_timeout;
  // sick-timeout: how long a primary's writes may be slow before it hands over. 0 turns this off.
  std::optional<Millis> sick_timeout;
  bool operator==(const Settings&) const = default;  // renames by identity

  Millis waits_for_data() const { return newest_data_timeout.value_or(2 * failover_timeout); }
  Millis busy_limit() const { return busy_timeout.value_or(std::max(Millis(15000), down_after)); }
  Millis default_sick_limit() const { return std::max(Millis(3000), down_after); }
  Millis sick_limit() const { return sick_timeout.value_or(default_sick_limit()); }
};

// What an operator sets for the sentinel as a whole (sentinel.conf, SENTINEL CONFIG SET).
struct Globals {
  std::string announce_ip;     // "" or 0.0.0.0 = the local address of each link
  uint16_t announce_port = 0;  // 0 = the listening port
  bool deny_scripts_reconfig = true;
  std::string sentinel_user;
  std::string sentinel_pass;
  bool resolve_hostnames = false;
  bool announce_hostnames = false;
  bool operator==(const Globals&) const = default;
};

// The periods that SENTINEL DEBUG shows, with the reference's defaults, and those of our own (below).
struct Timings {
  Millis info_period{10000};
  Millis ping_period{1000};  // an upper bound: see ping_period_of
  Millis ask_period{1000};
  Millis publish_period{2000};
  Millis default_down_after{30000};
  Millis default_failover_timeout{180000};
  Millis tilt_trigger{2000};
  Millis tilt_period{30000};
  Millis replica_reconf_timeout{10000};
  Millis min_link_reconnect_period{15000};
  Millis election_timeout{10000};
  Millis script_max_runtime{60000};
  Millis script_retry_delay{30000};

  Millis info_period_in_trouble{1000};
  Millis catch_up{1000};        // how long a restarted sentinel waits for its peers' configurations
  Millis candidate_step{40};    // the candidate of rank n waits n of these before it asks for votes
  Millis fresh_info_wait{100};  // how long an elected leader waits for the replicas' latest offsets
  Millis stall_threshold{100};  // a timer that is later than this shows that this process was stalled, not its peers
};

// A tenth of down-after, at least 20 ms, at most Timings::ping_period.
Millis ping_period_of(Millis down_after, const Timings& timings);

// An operator's order: SENTINEL FAILOVER name [TO host port] [COORDINATED] [ACCEPT-LOSS].
struct FailoverOrder {
  std::optional<Endpoint> target;  // nothing: the best replica
  bool coordinated = false;        // the primary hands over without losing a write, or nothing changes
  bool accepts_loss = false;       // strict mode: promote the target, though newer data may be somewhere
};

// What must survive a restart: passed to the driver in Actions::persist_first, written and read by sentinel/state.
struct KnownSentinel {
  Endpoint address;
  RunId run_id;
  auto operator<=>(const KnownSentinel&) const = default;
};

struct PersistentPrimary {
  std::string name;
  Endpoint address;
  Settings settings;
  Epoch config_epoch;
  Epoch leader_epoch;  // the highest in which this sentinel has voted for this primary; it only votes in higher ones
  std::vector<Endpoint> replicas;
  std::vector<KnownSentinel> sentinels;
  std::optional<GroupRecord> record;  // of a group in strict mode; this sentinel saves no older one
  bool operator==(const PersistentPrimary&) const = default;
};

struct PersistentState {
  RunId run_id;  // zero: none yet, the core makes one
  Epoch current_epoch;
  Globals globals;
  std::vector<PersistentPrimary> primaries;
  bool operator==(const PersistentState&) const = default;
};

}  // namespace holdfast::sentinel
