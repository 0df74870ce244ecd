// What the core keeps of another member beside what the table shows: the links, what it owes, what others say of it.
#pragma once

#include <algorithm>
#include <deque>
#include <map>
#include <optional>
#include <string>

#include "common/time/clock.h"
#include "node/cluster/core/actions.h"
#include "node/cluster/core/dialect.h"
#include "node/cluster/core/table.h"

namespace holdfast::cluster {

// This node's last vote about who takes a primary's place.
struct Vote {
  std::optional<NodeId> candidate;
  Instant at;
};

// The slots that a primary has lost to its successor. Until it hears of that, it still claims them.
struct Replacement {
  NodeId successor;
  uint64_t epoch;  // in which the successor took them
  SlotSet slots;
  Instant until = Instant::max();  // It has stopped claiming them, and its last such message has arrived by then.
};

struct Peer {
  Member* member = nullptr;  // in the table, where it stays as long as it is known

  // Our own link to it. Each side has one, and sends on it whatever is no answer.
  LinkId link = 0;  // 0: none
  bool up = false;
  Instant link_since;       // since when there is this link, or none
  bool refused = false;     // the last attempt was: nothing listens there
  bool listens = false;     // its port has accepted a connection that it has not closed, as a stalled process does too
  LinkId refused_link = 0;  // which attempt: who speaks on a later link is alive again
  std::deque<Instant> pings;  // when the unanswered ones on this link left, the oldest first
  Instant pinged;             // when the last one left
  bool ping_now = false;
  bool role_in_doubt = false;  // since the last PING, gossip has shown it in another role than the table does
  uint64_t told = 0;           // Shared::news() at the last PING
  bool accused = false;        // another member has reported it down, and it has not answered since

  Instant looked_up;                  // its host name, last
  Instant met;                        // since when it is known
  std::optional<Instant> joined;      // when a handshake of this node with it ended
  Instant heard;                      // when its last bytes came, on any link
  std::optional<Instant> owes_since;  // since when an answer, or a connection, is due
  // When the newest PING left that it has answered: until then, at least, it has heard from us.
  std::optional<Instant> confirmed;
  std::optional<Instant> failed_since;     // since when it counts as FAIL here
  std::map<NodeId, Instant> reports;       // primaries that say it is down, and when they said so last
  bool unready = false;                    // it says that it is loading, or that it is an unconfirmed primary
  bool runs_redis = false;                 // by its dialect, so it would not read open slots as a replica
  Instant ready_at;                        // when it last said otherwise
  std::optional<Instant> ok_since;         // since when it has said that its cluster state is ok
  SlotSet disowned;                        // slots that it claims no more; they stay its own until another claims them
  SlotSet unshown;                         // slots that it has here, and that the news of its epoch did not show
  Instant epoch_since;                     // when it said its present configuration epoch first
  uint64_t current_epoch = 0;              // as it said last
  std::optional<NodeId> followed;          // its primary, when it was a replica last
  bool took_over = false;                  // it has replaced that primary, which has not followed it yet (successors.h)
  std::optional<Replacement> replacement;  // when it last lost its place
  Vote vote;                               // about who takes its place
  std::optional<Instant> asked_for_votes;  // when it last did
  std::optional<Instant> got_vote;  // when this node voted for it, unless it has changed its role or primary since
  bool had_replicas = false, had_slots = false;  // at the last look (replica_migration.h)
  std::optional<Instant> orphaned_since;         // a primary with slots: since when it has had no living replica

  // An answer has come for the oldest PING on our link.
  void answered() {
    accused = false;
    if (pings.empty()) return;
    confirmed = std::max(confirmed.value_or(pings.front()), pings.front());
    pings.pop_front();
    if (pings.empty()) {
      owes_since.reset();
    } else {
      owes_since = pings.front();
    }
  }
  // This process was stalled, and what the member sent meanwhile may still be in the socket.
  void excuse(Nanos by, Instant now) {
    heard = std::min(heard + by, now);
    if (owes_since) owes_since = std::min(*owes_since + by, now);
  }
};

// A connection of either direction.
struct Link {
  NodeId member;  // zeros: it has not said who it is
  bool outgoing = false;
  bool verified = false;  // the member itself has spoken on it; before that, any node may have its address
  WallTime created{};
  std::string peer_ip, local_ip;
  Dialect dialect = Dialect::redis_7_0;  // of the last PING, PONG or MEET that arrived on it
};

}  // namespace holdfast::cluster
