// The relations between the parts of RoleMachine that hold between two turns of the event loop.
#include "node/role/role_machine.h"

namespace holdfast::node {

Result<> RoleMachine::check_invariants() const {
  if (!loaded_) return {};
  const bool has_link = env_.links.link().state != LinkState::none;
  if (!is_replica() && (primary_ || has_link)) return fail("a primary follows another node");
  if (!is_replica() && hold() != Hold::none) return fail("a primary holds against a source");
  if (state() == RoleState::replica && (!primary_ || !has_link)) return fail("a replica follows no node");
  if (state() == RoleState::fenced && has_link) return fail("a fenced node continues to replicate");
  if (state() == RoleState::unconfirmed && primary_) return fail("an unconfirmed node has a primary");
  if (recovery_.active() && !recovering()) return fail("a confirmed node is still recovering writes");
  if (recovering() && !recovery_.active() && !awaits_supervisor_) return fail("an unconfirmed node waits for nothing");
  if (failover_state() == FailoverState::waiting_for_sync && is_replica()) return fail("a replica is handing over");
  if (failover_state() == FailoverState::in_progress && !is_replica()) return fail("a primary has handed over");
  if (site_.leads() != (!is_replica() && !unconfirmed_ && !strict_.fenced()))
    return fail("the site does not follow the node's role");
  return strict_.check_invariants();
}

}  // namespace holdfast::node
