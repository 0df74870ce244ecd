// The relations between the parts of StrictMachine that hold between two turns of the event loop.
#include "node/strict/strict_machine.h"

namespace holdfast::node {

Result<> StrictMachine::check_invariants() const {
  if (!on()) return list_ || gated_ || frozen_ ? fail("strict mode is off, but still delays clients") : Result<>();
  if (kept().accepted > promised()) return fail("a voter has led an epoch that it has not promised");
  if (fenced() && !frozen_) return fail("the data of a fenced node can change");
  if (list_.has_value() != (promise_->role() == Role::primary)) return fail("the voter list does not match the role");
  if (!list_) return {};

  if (env_.stream.is_replica()) return fail("the primary of an epoch is a replica");
  if (list_->record().epoch != promised()) return fail("a primary has promised another epoch than its own");
  if (!list_->record().has_voter(copy())) return fail("a primary is not a voter of its own epoch");
  if (list_->record().newer_than(list_->published())) return fail("a record is in force before it was published");
  if (list_->committed() > env_.stream.offset()) return fail("a primary has committed more than it has written");
  if (!gated_) return fail("the replies of a primary do not wait for its voters");
  return {};
}

}  // namespace holdfast::node
