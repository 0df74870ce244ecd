// What all parts of the core share.
#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/base/random.h"
#include "common/time/clock.h"
#include "node/cluster/core/cluster.h"
#include "node/cluster/core/peer.h"
#include "node/cluster/core/table.h"
#include "node/cluster/core/table_editor.h"

namespace holdfast::cluster {

class Step;

inline constexpr Instant kNever = Instant::max();

// Of a replica that wants its primary's place.
struct Candidacy {
  std::optional<Instant> wanted_since;  // nothing: there is no reason to stand
  uint64_t epoch = 0;                   // in which votes count; 0: none
  std::set<NodeId> asked;               // the voters at the time of the request
  std::set<NodeId> votes;
  Instant try_until;               // votes count until then, or until the next request
  std::optional<Instant> lost_at;  // when this replica stopped expecting to win the epoch
  Nanos pause{0};                  // between that and the next request, if no other candidate is known
  Instant next_try;                // a sibling's head start ends
  unsigned doublings = 0;          // of the wait for votes
  bool forced = false;             // voters are asked although the primary lives
  bool said_too_old = false;

  bool expects_votes() const { return epoch != 0 && !lost_at; }
};

// A failover on an operator's order, agreed with the primary unless it is forced.
struct ManualFailover {
  static constexpr Seconds kLimit{5};  // so long the replica tries
  static constexpr Seconds kHold{6};   // and the primary holds writes

  std::optional<Instant> ends;  // nothing: there is none
  // At the replica:
  std::optional<int64_t> goal;  // where the primary's stream stands still; nothing: it has not said so yet
  bool ready = false;           // to be elected
  Instant ask_again;            // the primary, if it has not answered
  // At the primary:
  std::optional<NodeId> successor;
  uint64_t epoch = 0;  // the current one when it began
  std::optional<Instant> writes_held_until;
};

// Whether this node can trust what it knows of the cluster (health.h).
struct Health {
  Instant ready_since;                    // PINGs that left before this said that the node was unconfirmed
  std::optional<Instant> reached_since;   // a majority of voters; nothing: it is out of reach
  uint64_t trusted_epoch = 0;             // the current epoch when the state was ok last
  std::optional<uint64_t> taken_epoch;    // the last one that this node took without votes: another may have won it
  std::optional<uint64_t> won_epoch;      // the last one in which it took over from its primary
  std::optional<Instant> lost_at;         // when the majority went out of reach last
  std::optional<Instant> resumed_at;      // after a possible election; until its replicas are heard
  std::optional<Instant> replaced_at;     // by a successor that has left it slots (successors.h)
  std::optional<NodeId> same_epoch;       // a primary that has shown this node's
  std::optional<Instant> replicas_asked;  // whether they still follow, before this node takes an epoch
  Instant keeps_epoch_until;              // slots have gone to a successor, and others may not know that yet
  bool in_place = false;                  // it is trusted, and nothing is doubted
  bool trusted = false;                   // nobody can have been elected without our hearing of it
  std::optional<Instant> doubted_until;   // another node may be elected in its place
};

// The primary that this one has replaced, until it is heard of as a replica.
struct Predecessor {
  NodeId id;
  SlotSet imports;  // that it had begun, and about which no operator has said anything since
};

// Slots that have lately been moved to this node's shard (imports.h).
struct Imports {
  static constexpr Seconds kKeptFor{60};  // after the last one

  struct Rival {
    NodeId id;
    uint64_t epoch;
    Instant since;
  };

  // Whether the slots can have gone on without this node's hearing of it.
  enum class Place : uint8_t {
    held,        // no
    unsure,      // it has been away, and does not know yet
    maybe_lost,  // it has been replaced, or cannot know
  };

  SlotSet slots;
  Instant last;       // when the last one was
  SlotSet offered{};  // were migrating from here: a claim to one says nothing of this node's place
  Place place = Place::held;
  std::set<NodeId> replicas{};        // of this node, also those that are primaries now
  std::optional<NodeId> successor{};  // has taken this node's other slots
  std::set<LinkId> known_on{};        // links on which a primary has answered since, and has claimed none of them
  std::set<LinkId> tied_on{};         // links on which the last answer has claimed one in this node's own epoch
  std::optional<Rival> rival{};       // has the epoch to win some, and is neither outbid nor believed yet
  std::set<NodeId> heirs{};           // may inherit an earlier import of the same slots from their shard's primary
  unsigned outbid = 0;                // so many rivals, since the last one

  std::optional<Instant> lost_slot_at{};  // An older slot has gone to another shard, and the replicas are being asked.
  bool has_lost_replica = false;          // One follows another node now, and may have been a successor in between.
};

// The replication of open slots (open_slots.h).
struct OpenSlots {
  // On a primary: what the replicas have been sent, and Surroundings::replica_arrivals at that time.
  std::map<uint16_t, NodeId> sent_migrating, sent_importing;
  uint64_t replica_arrivals = 0;
  // On a replica: moves that the primary has ended, and how long to wait for the bus to report the new owner.
  std::map<uint16_t, Instant> ending;
  bool unsaved = false;
};

// Whose data a replica has.
enum class DataOf : uint8_t {
  primary,  // its primary's, as far as the stream has come
  former,   // that of the shard's primary before: its primary has gone on from there, or nearly
  other,    // another shard's, or none: it has nothing to offer
};

// A restarted primary's wait for confirmation (confirmation.h).
struct Unconfirmed {
  Instant since;                          // the wait's limit counts from here
  std::optional<Instant> behind_since{};  // when a replica first reported more data
  Instant next_request{};                 // to take over
  bool has_asked = false, has_warned = false;
};

// A replica's refusal to sync with its primary (holds.h).
struct Holding {
  Hold hold = Hold::none;
  Instant next_permit;
  std::optional<Instant> restoring_since;  // this node's backup was found to be in time
  bool restore_failed = false;

  bool restores() const { return restoring_since && !restore_failed; }
};

// A node that an operator has removed with CLUSTER FORGET, here or at another member (forgetting.h).
struct Forgotten {
  Instant until;
  bool met_again = false;  // a handshake has brought it back since
};

// A CLUSTER MEET with a host name that has not been resolved yet.
struct Meeting {
  Meet order;
  Instant until, next_look_up;
};

struct Shared {
  Shared(const Options& options, uint64_t seed) : options(options), random(seed) {}

  Options options;
  SeededRandom random;
  Table table;
  TableEditor edit{table};
  std::map<NodeId, Peer> peers;  // all members but this node
  std::map<LinkId, Link> links;
  LinkId last_link = 0;
  std::map<NodeId, Forgotten> forgotten;
  std::vector<Meeting> meetings;
  MessageCounts counts;
  int dropped_type = -1;

  Candidacy candidacy;
  ManualFailover manual;
  Vote own_vote;                    // about who takes this node's own place
  std::function<void(Step&)> undo;  // of the last order, if others would rely on it and it cannot be saved
  std::optional<Predecessor> predecessor;
  std::optional<Imports> imports;
  // Imported slots that these members have won by all that is known, and that this node keeps until they answer.
  std::map<NodeId, SlotSet> postponed;
  OpenSlots open_slots;
  Health health;

  bool own_ip_is_sure = false;  // a link of this run has shown it
  bool loaded = false;          // the dataset has been loaded at startup
  std::optional<Unconfirmed> unconfirmed;
  bool claims_in_doubt = false;  // it has claimed its slots without nodes.conf, and neither serves nor saves them
  Holding holding;
  std::optional<Instant> leaving_until;
  Instant handed_over_at;  // when this node last became its successor's replica
  // Of a replica: when it last heard its primary, as saved before the start; nothing: unknown.
  std::optional<Instant> primary_heard;
  DataOf data = DataOf::primary;  // of a replica
  bool had_keys = false;
  bool had_replicas = false, had_slots = false;  // this node, at the last look (replica_migration.h)
  Instant next_replica_look;
  std::optional<Instant> empty_since;

  // T, but long enough for some PINGs to be answered.
  Nanos timeout() const;
  // Returns the longest time for which a candidate waits for votes.
  Nanos longest_election() const { return std::max<Nanos>(2 * timeout(), Seconds(2)); }
  // How old a replica's data may be when it replaces its primary's.
  Nanos oldest_data() const;
  // Returns how often this node pings the member that it watches (links.h).
  Nanos watch_interval() const;
  // Returns a number that changes whenever this node has learned or decided something that the others should hear.
  uint64_t news() const { return edit.changes() + table.current_epoch() + table.myself().config_epoch; }

  Member& myself() { return edit.myself(); }
  const Member& myself() const { return table.myself(); }
  // The primary of this node's shard: itself, or whom it follows. Null: a replica that does not know it.
  Member* head();
  // The primary with the slots that a member speaks for: itself, or whom it follows.
  Member* head_of(Member& member);
  bool is_voter(const Member& member) const { return !member.is_replica() && member.slot_count > 0; }
  size_t voters() const;
  // Returns whether this node is a primary that a replica may be elected to replace: it owns or imports a slot.
  bool is_replaceable() const { return is_voter(myself()) || (!myself().is_replica() && !table.importing().empty()); }
  bool is_down(const Member& member) const { return member.has(node_flag::kSuspected | node_flag::kFailed); }
  // Whether a peer has answered no PING that left since then, and still may.
  bool owes_answer(const Peer& peer, Instant since) const {
    return peer.confirmed < since && !peer.refused && !is_down(*peer.member);
  }
  // Returns whether this node has voted for a replica that may still be running, and has not heard the result.
  bool may_be_elected(const Peer& peer) const {
    return peer.got_vote && peer.member->primary && !peer.refused &&
           peer.confirmed < *peer.got_vote + longest_election();
  }
  bool is_predecessor(const NodeId& id) const { return predecessor && predecessor->id == id; }
  // Forgets what concerned this node as the primary of its slots.
  void leave_place();
  // Counts replicas of a primary that are not FAIL.
  size_t living_replicas(const NodeId& primary) const;

 private:
  mutable size_t voters_ = 0;
  mutable uint64_t voters_at_ = ~uint64_t{0};  // the table's version then
};

}  // namespace holdfast::cluster
