// Tells whether a change of a user would lock a sentinel or a replica out of this node. A replicated change would do the
// same on all nodes at once. Pure.
#pragma once

#include <cstdint>

#include "common/access/catalog.h"
#include "common/access/user.h"

namespace holdfast::node::settings {

// A connection that is logged in as the user.
struct Peer {
  enum class Role : uint8_t { sentinel, replica };
  Role role = Role::sentinel;
  uint32_t password_tag = 0;  // see access::tag_of()
};

bool may_log_in(const access::User& user, uint32_t password_tag);
// `after` is null if the user is deleted.
bool locks_out(const Peer& peer, const access::User& before, const access::User* after, const access::Catalog& catalog);

}  // namespace holdfast::node::settings
