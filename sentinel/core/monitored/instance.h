// What the core knows about a data node, and about another sentinel. Plain data.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "sentinel/core/monitored/link.h"
#include "sentinel/core/monitored/refusals.h"
#include "sentinel/core/monitored/written_by.h"
#include "sentinel/core/rules/affiliation.h"
#include "sentinel/core/rules/election.h"
#include "sentinel/core/rules/info_parser.h"
#include "sentinel/model/host_names.h"
#include "sentinel/model/sickness.h"

namespace holdfast::sentinel {

class FailoverWriter;  // sentinel/core/failover

// How far a replica's move to the new primary has come.
enum class Reconf : uint8_t { none, sent, inprog, done };

// What this sentinel is doing to change a node's role.
struct RoleChange {
  std::optional<Instant> misplaced_since;  // has reported the wrong role or the wrong primary since then, on this link
  Reconf reconf = Reconf::none;
  Instant reconf_at;
  bool former_primary = false;          // of the failover that this sentinel led: demoted first
  bool refused_promotion = false;       // the last order to be the primary, if no other node has become it since
  RoleExtras extras{};                  // of orders to this process: without what it has refused
  Instant next_order;                   // by the role fixer: not before
  int orders = 0;                       // of the role fixer, to this process in this configuration
  std::optional<Epoch> clients_closed;  // in this configuration, because the node cannot follow its primary yet
  std::string record_reported;          // strict mode: what it was told last of the record that it publishes
  Instant record_reported_at;
  std::optional<GroupTerms> group_told;  // the last SLAVEOF GROUP outside a role change, to this process
  Instant group_told_at;
  int group_repeats = 0;
};

// A node does not reply because it is running commands.
struct Busy {
  Instant since;
  std::string command;  // the latest one, such as "EVAL"
  std::string client;   // "10.0.0.7:51234", or "master" for the replication stream
};

// A primary or a replica. A failover moves the object from one place to the other, with its links open.
struct Node {
  Endpoint address;
  std::optional<RunId> run_id;
  std::optional<Instant> other_process_at;  // run_id has changed then: another process answers at this address
  Link command;
  Link pubsub;
  Link pulse;
  Refusals refusals;

  // SENTINEL RESET has kept it then: the primary has not named it since.
  std::optional<Instant> kept_since;
  Affiliation affiliation;
  // It was found, and clients have not been told yet: they are when it has answered INFO, or then.
  std::optional<Instant> announce_by;

  std::optional<Busy> busy;          // set between +busy and -busy, and never while the node is down
  std::optional<Millis> busy_stamp;  // the node's clock at command.busy_at, if the current pulse link reported that

  bool s_down = false;
  Instant s_down_since;
  Instant down_from;            // when it counts as down if nothing changes
  bool refuses_writes = false;  // it answers PING with -MISCONF: its disk fails
  std::optional<Sickness> sick;

  NodeInfo info;
  std::optional<Instant> info_at;  // the last INFO received
  bool info_current = false;       // received on the connection that is up now
  bool identified = false;         // the process on that connection has answered INFO, or refused it
  Instant info_sent;
  Instant info_asked_at;                 // `info` is from after this moment
  bool info_wanted = true;               // at once, not at the next period
  bool was_primary = false;              // of this group, before another became it
  bool had_our_data = false;             // INFO has shown data of the group's lineage there
  uint64_t our_keys = 0;                 // then
  std::optional<Instant> in_step_until;  // when it was last seen while its link to the primary was up
  std::optional<Role> role_reported;
  Instant role_reported_since;
  Instant hello_sent;

  // The command link was up, was closed, and has been refused (ECONNREFUSED) since then.
  std::optional<Instant> refused_since;
  bool denied = false;  // the last SUBSCRIBE was; our hellos and those of others do not pass here
  bool was_up = false;  // the command link has been, since the last other end of an attempt

  std::optional<Instant> rebooted_since;
  bool script_kill_sent = false;
  bool guard_late = false;  // as a primary it would refuse writes only after we count it as down

  // Replica only. It has become a primary without us while ours was down: an operator's order, or clients write there.
  bool promoted_by_hand = false;

  // Settings in which a replica differs from the primary: since when, and those that have lasted long enough for a warning.
  std::map<std::string, Instant> differs_since;
  std::vector<SettingDifference> differences;
  // This process has skipped the commands of these modules, and with them the other writes in their transactions.
  std::optional<SettingDifference> skipped_modules;

  WrittenBy<RoleChange, FailoverWriter> role_change;

  enum class Disk : uint8_t { ok, sick, full };  // A sick disk is slow or hangs.
  Disk disk() const { return refuses_writes ? Disk::full : info.waits.disk_is_sick() ? Disk::sick : Disk::ok; }
  bool has_bad_disk() const { return disk() != Disk::ok; }
  // Returns whether the node can be made a replica now. It must not while its disk fails: redis-server exits when a write
  // from its primary reaches it then, and its data is lost.
  bool can_follow() const { return info.strict ? responds() : !s_down && disk() != Disk::full; }
  // Returns whether the node obeys orders. One whose disk is full is reported as down, but still does.
  bool responds() const { return !s_down || (disk() == Disk::full && command.up()); }
  // Returns whether another process has been seen there since.
  bool is_new_since(Instant when) const { return other_process_at && *other_process_at >= when; }
  bool is_on_this_host() const { return is_loopback(address.host) || command.local_ip == address.host; }
  // Returns the address that this primary uses for a replica, which FAILOVER needs.
  Endpoint as_called(const Endpoint& replica) const {
    for (size_t i = 0; i < info.replicas.size(); ++i) {
      if (info.replicas[i] == replica) return info.replicas_as_called[i];
    }
    return replica;
  }
  bool has_requests(Request::Kind kind) const {
    for (const PendingRequest& request : command.pending) {
      if (request.kind == kind) return true;
    }
    return false;
  }
};

// Returns a node without connections, which may be started at once.
std::unique_ptr<Node> new_node(const Endpoint& address, Instant now);

// Another sentinel: one command link, shared by all the primaries that both watch.
struct Peer {
  RunId id;
  Endpoint address;
  Link link;
  Refusals refusals;
  bool identified = false;              // the process on the present connection has said who it is, or refused to
  std::optional<Instant> announced_at;  // when it has last called itself by this address
  // Whether the process on the present connection keeps records of groups in strict mode; nothing: it has not been asked.
  std::optional<bool> keeps_records;
  Millis ping_period{1000};  // the shortest that its primaries ask for
  Instant deadline;

  // Returns whether it can be told and asked. Its address may have gone to a sentinel of another group, which must not
  // hear of this one.
  bool reachable() const { return link.up() && identified; }
};

// What another sentinel reports about one primary.
struct PeerView {
  Peer* peer = nullptr;
  bool s_down = false;
  Instant s_down_since;
  bool reports_down = false;
  Instant reported_at;
  Vote vote;
  Epoch answered_epoch;  // the last election in which it answered our request
  // Strict mode: the record that it keeps, by the same answer as its vote; empty: none.
  struct Kept {
    std::optional<GroupRecord> record;
    RunId keeper;  // as which it votes; zero: as none
  };
  std::optional<Kept> kept;
  std::optional<RunId> keeper;  // the keeper ID that it reported last
  Instant keeper_reported_at;
  int answers_without_keeper = 0;  // in a row: it does not monitor this primary
  Instant asked_at;
  bool ask_wanted = false;  // at once, not at the next period
  bool ask_back = false;    // it asked us, so its answer may have changed: soon
  // Its answer to our question for its configuration (ConfigurationSurvey).
  bool configuration_wanted = false;
  bool catching_up = false;     // since our start it has neither answered nor failed to
  Instant configuration_asked;  // when the question that it answered last was sent
  Epoch answered_config_epoch;
  Endpoint answered_primary;
  Epoch answered_vote;                    // the newest epoch in which it voted for this primary
  bool answered_at_work = false;          // it leads a failover itself
  std::optional<Instant> confirm_by;      // kept by SENTINEL RESET: it must say by then that it watches this primary
  bool knows_data = false;                // it tells how new the group's data was, so it waits for newer data as we do
  std::optional<RunId> group_id;          // by the same answer
  bool is_searching = false;              // it is still looking for the members
  std::vector<Endpoint> replicas_to_ask;  // it has reported them, and this sentinel has yet to look at the list
  Millis sick_min_wait{0};                // its SickWatch::min_wait()
  Instant last_hello;
  Epoch hello_config_epoch;
  Endpoint hello_primary;
  Endpoint primary_as_called;  // the same in its own words
  Instant hello_sent;
  // When it was last heard through each data node, and, by an empty address, directly.
  std::map<Endpoint, Instant> heard;
};

}  // namespace holdfast::sentinel
