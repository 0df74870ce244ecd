// What a sentinel shows of the instances it watches: to clients, in the metrics and by the HTTP API. Addresses are as
// SENTINEL MASTER has them: names, if announce-hostnames is set.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/endpoint.h"
#include "common/base/run_id.h"
#include "sentinel/model/node_troubles.h"
#include "sentinel/model/possible_loss.h"
#include "sentinel/model/types.h"

namespace holdfast::sentinel {

// One instance as SENTINEL MASTER, REPLICAS and SENTINELS show it: fields in the reference's order, values as text.
using InstanceFields = std::vector<std::pair<std::string_view, std::string>>;

// One line of INFO's sentinel section, and what metrics and the HTTP API need.
struct PrimarySummary {
  std::string name;
  Endpoint address;
  bool s_down = false;
  bool o_down = false;
  size_t replicas = 0;
  size_t sentinels = 0;         // with this one
  size_t usable_replicas = 0;   // not down
  size_t usable_sentinels = 0;  // not down, with this one
  uint32_t quorum = 0;
  bool quorum_reachable = false;   // what CKQUORUM says
  bool peer_reaches_more = false;  // in a joined group, another sentinel reaches more nodes than this one
  Epoch config_epoch;
  std::string failover_state;  // "none" ... "update_config"
  Millis down_after{0}, failover_timeout{0};
  uint32_t parallel_syncs = 0;
  Instant last_ok_ping;
};

// One data node or sentinel as the metrics and the HTTP API show it.
struct InstanceSummary {
  std::string kind;  // master, slave, sentinel
  Endpoint address;
  Endpoint connected_to;  // what stands for it inside the sentinel
  Endpoint as_called;     // a replica by its primary
  RunId run_id;
  bool up = false;  // not s_down
  bool connected = false;
  std::string refusal;  // what it refuses this sentinel, in words; "": nothing
  std::string flags;
  uint64_t replication_offset = 0;
  std::optional<Nanos> last_probe_rtt;
  // Why a node that answers does not serve or replicate: "unconfirmed", "holding" or "other_group". Otherwise empty.
  std::string_view membership{};
  NodeTroubles troubles{};
};

// Whether clients can write to a primary, as far as this sentinel can tell.
struct WriteService {
  // unknown: the primary answers, but a majority of the sentinels is out of reach, and may have another one.
  enum class State : uint8_t { writable, not_writable, failing_over, unknown };
  State state = State::writable;
  std::string reason;                  // why not, in words
  std::optional<Instant> since;        // when it was last known to be writable; nothing: never, or it is now
  std::optional<Instant> failover_at;  // when the sentinels act if it goes on like this
};

// Newer data that is waited for, so that nobody is promoted.
struct AwaitedData {
  Endpoint holder;  // has it, as far as known
  Endpoint next;    // would be promoted without it
  Instant since;
  std::optional<Instant> until;        // then `next` is promoted; nothing: only by order, because it has no data at all
  std::optional<uint64_t> bytes;       // of the replication stream that `next` lacks; nothing: that cannot be told
  Nanos time{0};                       // written within this time, at most
  uint64_t keys = 0, newest_keys = 0;  // of `next`, and of the newest data
};

// Whether another sentinel reaches an instance, judged by its hellos.
struct Sighting {
  RunId sentinel;
  Endpoint instance;            // a data node; empty: this sentinel
  std::optional<bool> reaches;  // nothing: that cannot be told from here
};

// A group in strict mode, or about to be.
struct StrictView {
  std::string state;                // of the primary, by its own word; "": it has not told
  uint64_t epoch = 0, version = 0;  // of the record that this sentinel keeps
  size_t voters = 0;                // copies of the data that count; 0: there is no record yet
  size_t voters_up = 0;             // that can be reached
  size_t voters_needed = 0;         // for a failover
  size_t copies_of_write = 0;       // how many machines have a write that was answered
  size_t keepers = 0;               // sentinels that keep the record
  size_t keepers_up = 0;            // that could vote now
  bool is_keeper = false;           // this sentinel is one of the keepers
  std::string missing;              // what a failover, or the beginning of the mode, waits for, in words
  PossibleLoss loss{};
};

struct GroupView {
  WriteService service;
  std::optional<AwaitedData> awaited;  // nothing: nobody is waited for
  std::optional<StrictView> strict;
  std::vector<Endpoint> silent;  // data nodes that do not answer at the moment, whether they count as down or not
  size_t votes_needed = 0;       // for a failover
  std::vector<Sighting> sightings;
};

}  // namespace holdfast::sentinel
