// This node as a member of a Redis cluster: whom it knows, who is down, for whom it votes, when it takes over, who owns
// which slot.
//
// Pure: every function takes the time as an argument and returns Actions (actions.h); nothing here opens a socket, reads a
// clock or a file, or logs. One thread. The same code runs in holdfast-node and in the simulator.
//
// Use: open it with the saved state, then feed events and perform what they return, with one timer at next_deadline() that
// calls advance(). Call start() once the dataset is loaded; events may come before that.
// Each call may change next_deadline(). Nothing that arrives can reach an
// assertion.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "common/time/clock.h"
#include "node/cluster/core/actions.h"
#include "node/cluster/core/orders.h"
#include "node/cluster/core/table.h"

namespace holdfast::cluster {

// The options, as they are now.
struct Options {
  Millis node_timeout{15000};
  int replica_validity_factor = 10;
  int migration_barrier = 1;
  bool allow_replica_migration = true;
  bool no_failover = false;    // cluster-replica-no-failover
  bool fast_failover = false;  // a refused connection is suspicion at once
  bool require_full_coverage = true;
  bool is_cache = false;              // the node has neither an AOF nor save points, so every restart empties it
  Millis replica_ping_period{10000};  // repl-ping-replica-period
  Millis replication_timeout{60000};  // repl-timeout
  // Announced addresses; empty and 0: one's own.
  std::string announce_ip, announce_hostname, nodename;
  uint16_t port = 0, other_port = 0, bus_port = 0;  // with what is announced instead
  ClientAddress client;
  bool tls_bus = false, tls_replication = false;
  Seconds forgotten_for{60};  // cluster-blacklist-ttl
};

// Why a replica keeps its data instead of syncing with the node at its primary's address.
enum class Hold : uint8_t {
  none,      // it does not, or that node is not its primary
  diverged,  // the primary serves data that is missing writes of this replica
  emptied,   // the primary has lost all of its data
  restore,   // this node handed over at its shutdown, and was then given a backup
};

// What the node knows about its previous process, once it has loaded its files.
struct Restart {
  bool may_be_behind = false;  // it did not save everything, so its replicas may have more
};

// What the core must know of the node around it, at the moment of an event.
struct Surroundings {
  Instant now;
  WallTime wall{};
  int64_t offset = 0;  // of the replication stream, written or applied
  bool has_keys = false;
  bool loading = false;  // a data set is being loaded: until its end the role cannot change
  // Of a replica: whether the link to its primary carries the stream, and since when it has not. Nothing: never since the
  // start.
  bool link_up = false;
  std::optional<Instant> link_down_since;
  bool synced = false;            // this link has brought the primary's data, or all that was missing of it
  bool skipped_commands = false;  // it could not apply some of its primary's commands since the last full sync
  Hold hold = Hold::none;
  Nanos successors_served = Nanos::max();  // with Hold::restore: how long other primaries have served since
  bool catching_up = false;                // an unconfirmed primary is copying missing writes from a replica
  // Redis neither sends open slots to its replicas nor understands them.
  bool primary_hides_open_slots = false;
  bool replicas_read_open_slots = false;  // there are replicas, and all of them do
  uint64_t replica_arrivals = 0;          // how often such a replica has come online
};

// How a link, or an attempt to connect, ended. refused: the host is up, but nothing listens there.
enum class LinkEnd : uint8_t { lost, refused };

struct LinkFacts {  // CLUSTER LINKS
  LinkId link = 0;
  NodeId member;
  bool outgoing = false;
  WallTime created{};
};

// Counters of CLUSTER INFO, by MessageType.
struct MessageCounts {
  std::array<uint64_t, kMessageTypes> sent{}, received{};
};

class Machine;

class Cluster {
 public:
  // `saved`: the content of nodes.conf; empty: a new node. Fails if it cannot be read, with the line.
  static Result<std::unique_ptr<Cluster>> open(std::string_view saved, const Options& options, uint64_t seed,
                                               const Surroundings& around);
  ~Cluster();

  // `keys_in`: the slots that have keys after the load.
  Actions start(const SlotSet& keys_in, const Surroundings& around, const Restart& restart = {});
  // This node is a primary now, as Actions::role has ordered, with keys in these slots: it goes on with the imports of the
  // primary before it.
  Actions promoted(const SlotSet& keys_in, const Surroundings& around);
  void configure(const Options& options);
  Actions advance(const Surroundings& around);
  Instant next_deadline() const;

  // Links. The driver numbers those it accepts with new_link(). `local_ip`: this end's address.
  LinkId new_link();
  Actions accepted(LinkId link, std::string_view peer_ip, std::string_view local_ip, const Surroundings& around);
  Actions link_up(LinkId link, std::string_view local_ip, const Surroundings& around);
  Actions link_down(LinkId link, LinkEnd how, const Surroundings& around);
  // Any bytes have come: a sign of life, even before the message is whole.
  void heard(LinkId link, Instant now);
  Actions received(LinkId link, const Message& message, const Surroundings& around);

  // A host name of Actions::look_ups has these numeric addresses; none: it is unknown.
  Actions resolved(const std::string& hostname, const std::vector<std::string>& ips, const Surroundings& around);

  // The last persist_first could not be made durable. `binding`: as its Actions said, or those of one that it replaced.
  Actions persist_failed(bool binding, const Surroundings& around);

  // An operator's order. The result is the status to reply ("OK"), or the error, code word first.
  struct Outcome {
    Actions actions;
    Result<std::string> result;
  };
  Outcome order(const Order& order, const Surroundings& around);
  // The last order could not be saved, and is refused: the slots that it was to move stay where they were.
  Actions take_back(const Surroundings& around);

  // Applies the open slots that this replica's primary has sent. It returns no Actions, so that the role cannot change
  // in the middle of the primary's stream; next_deadline() is due instead.
  void copy_open_slots(const SlotStates& states, Instant now);
  // Returns how many replicas must acknowledge a step of a move before the next one may follow (open_slots.h).
  size_t electable_replicas() const;
  // Reports that MIGRATE has delivered a key of this slot. Without SETSLOT MIGRATING, that is the only sign that the slot
  // is moving. It returns no Actions either, because a command is running.
  void key_migrated(unsigned slot, Instant now);

  // PUBLISH and SPUBLISH of a client of this node.
  Actions publish(const Publication& publication, bool to_shard, const Surroundings& around);
  // An orderly end: a primary with slots hands over to its best replica first, if it has one. To be waited for while
  // leaving() holds, which it does for a few seconds at most.
  Actions leave(const Surroundings& around);
  bool leaving() const;
  // Returns the content of nodes.conf if a change is still waiting to be saved. The process saves it before it exits.
  std::optional<std::string> unsaved_state(const Surroundings& around) const;
  // Returns where this replica's primary accepts replication links, or nothing if that is unknown.
  std::optional<FollowPrimary> primary_to_follow() const;
  // Returns whether this restarted primary must serve neither clients nor replicas yet (confirmation.h).
  bool unconfirmed() const;
  // Returns whether this replica's primary has answered on the bus since the replication link was last up. That
  // identifies the server at its address, if that refuses CLUSTER MYID.
  bool vouches_for_primary(const Surroundings& around) const;

  Result<> check_invariants() const;  // for the simulator, which calls it after every event
  const Table& table() const;
  Nanos node_timeout() const;
  const MessageCounts& counts() const;
  std::vector<LinkFacts> links() const;
  size_t failure_reports(const NodeId& id, Instant now) const;  // without one's own
  // DEBUG DROP-CLUSTER-PACKET-FILTER: drops received messages of this type; -1: none.
  void drop_messages(int type);
  // DEBUG CLUSTERLINK KILL: closes the links to a member, from it, or both.
  Actions kill_links(const NodeId& id, bool to, bool from, const Surroundings& around);

 private:
  explicit Cluster(std::unique_ptr<Machine> machine);
  std::unique_ptr<Machine> machine_;
};

}  // namespace holdfast::cluster
