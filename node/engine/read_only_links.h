// What the clients of the proxy's read port may not do, on a node in any role.
#pragma once

#include "common/session/session_link.h"
#include "node/engine/request.h"

namespace holdfast::node {

inline bool has_read_only_link(const server::Session& session) {
  return session.link != nullptr && session.link->read_only();
}

// A replica would also accept messages and admin commands. These clients cannot know which node would execute them, and the
// proxy repeats their requests on another node.
inline bool is_denied_to_readers(const Request& request) {
  using namespace command;  // flags
  const CommandSpec& spec = request.spec();
  const bool writes = (request.flags & kWrite) != 0 || (spec.has(kPubsub) && spec.has(kMayReplicate));
  if (writes) return !request.read_only;  // a read-only script gets its usual error
  return (spec.has(kAdmin) && !spec.has(kRepeatable)) || request.command.name == "script|flush";
}

}  // namespace holdfast::node
