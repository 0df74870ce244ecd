// The failovers of one primary: what is in progress, and when the next may be tried. Plain data; sentinel/core/failover
// moves and writes it.
//
//   none -> wait_start (asking for votes) -> select_slave -> send_slaveof_noone -> wait_promotion
//        -> reconf_slaves (the new primary is in force and announced; the other replicas are moved behind it) -> none
//
// An operator's failover of a living primary passes send_failover in place of send_slaveof_noone: the primary hands
// over. In strict mode the voters are fenced in select_slave, and send_failover, where the primary holds new writes, comes before.
//
// From reconf_slaves on the failover is over for clients: the primary has the new address, and a new failure of it
// starts the next failover at once. update_config, the reference's last state, is passed in the moment of promotion.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "sentinel/core/monitored/instance.h"
#include "sentinel/core/monitored/strict_group.h"
#include "sentinel/core/rules/election_cause.h"

namespace holdfast::sentinel {

enum class FailoverState : uint8_t {
  none,
  wait_start,
  select_slave,
  send_failover,
  send_slaveof_noone,
  wait_promotion,
  reconf_slaves,
  update_config,
};

std::string_view name_of(FailoverState state);

// The old primary hands over by its own FAILOVER command: part of wait_promotion.
struct Handover {
  enum class Phase : uint8_t {
    none,     // an ordinary promotion
    running,  // ordered: whether the target is the primary is asked every few milliseconds
    ending,   // given up: FAILOVER ABORT, and a last look at the target
  };
  Phase phase = Phase::none;
  RequestId order = 0;      // FAILOVER, or FAILOVER ABORT, without an answer yet
  RequestId last_look = 0;  // ROLE asked of the target as it was given up, without an answer yet
  Instant deadline;
  Instant looked_at;
  std::optional<Instant> primary_lost, target_lost;  // their command links are down since then
  bool sent = false;                                 // FAILOVER has been sent to the primary
  bool refused = false;                              // given up because the primary answered an error
  bool without_target = false;                       // or because the target is gone
  std::string failure;                               // why it was given up
};

struct Failover {
  FailoverState state = FailoverState::none;
  Epoch epoch;  // Votes are requested and counted in this epoch, and the new configuration carries it.
  ElectionCause cause = ElectionCause::down;
  FailoverOrder order_given;
  std::optional<Succession> succession{};  // strict mode
  Handover handover;
  Instant started;
  std::optional<Nanos> vote_time{};  // The first reply to a request for votes arrived this long after `started`.
  Instant state_since;
  Instant fresh_after;                    // an INFO after this has the replicas' final offsets
  std::optional<Instant> replicas_asked;  // in select_slave: the questions for these have left by then
  Node* promoted = nullptr;               // from send_slaveof_noone to wait_promotion; owned by the primary's replicas
  std::optional<Endpoint> source;         // `promoted` has yet to catch up with this member
  std::optional<Instant> catch_up_sent;
  Instant skip_catch_up_at = kNever;
  RequestId order = 0;  // the outstanding promotion order; 0: none
  Instant order_at;

  bool before_promotion() const { return state != FailoverState::none && state != FailoverState::reconf_slaves; }
  bool leading() const { return state >= FailoverState::select_slave; }
  bool is_forced() const { return rules_for(cause).aim == ElectionRules::Aim::replace; }
  bool needs_outage() const { return rules_for(cause).aim == ElectionRules::Aim::recover; }
};

// An ordered failover that has not reached its goal, and is attempted again until a deadline.
struct PendingOrder {
  ElectionCause cause = ElectionCause::ordered;
  FailoverOrder order{};
  Instant until;
};

// When this sentinel may stand for election, and whom it has promised its vote.
struct Candidacy {
  Vote vote;                            // the newest this sentinel gave for this primary
  Instant next_attempt_at;              // no failover of our own before
  int defeats = 0;                      // elections lost in a row that nobody else won
  std::optional<Instant> candidate_at;  // ODOWN, allowed, waiting for our turn
  std::optional<PendingOrder> pending_order;
  std::optional<Instant> abdicated_at;  // the primary follows one of its replicas, and nobody has told us why
  std::optional<Instant> unsettled_at;  // since then a new epoch has been needed although the primary answers
  std::optional<RunId> held_for;        // we gave our vote to this one and leave it the time to act
  Instant needs_replica_until;          // after "no good slave": not tried again before, unless one turns up

  // Somebody asked for our vote although the primary lives: an operator's failover, whose end we may never be told.
  bool others_may_fail_over(Instant now) const { return held_for && now < next_attempt_at; }
};

}  // namespace holdfast::sentinel
