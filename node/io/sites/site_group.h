// What a site's driver needs from the node's group. The decisions are those of node/role. Executor thread only.
#pragma once

#include <cstdint>
#include <functional>

#include "node/sites/site_machine.h"

namespace holdfast::node {

class Node;
class ReplicationHostDriver;
class RoleMachine;

class SiteGroup {
 public:
  // Both are called with or without a site-name, and possibly inside a command or transaction. They must not propagate.
  struct Events {
    std::function<void()> start;  // The node has become a confirmed primary.
    std::function<void()> stop;   // Its role is about to change, so the machine must stop before this returns.
  };
  SiteGroup(Node& node, RoleMachine& role, ReplicationHostDriver& host, Events events);
  SiteGroup(const SiteGroup&) = delete;
  SiteGroup& operator=(const SiteGroup&) = delete;

  bool is_confirmed_primary() const;
  // Returns the takeover for a new machine. Only the first machine after a promotion can have a complete one.
  sites::Takeover take_over();
  bool is_cache() const;
  // Returns whether nothing may be propagated now. Meanwhile no machine may be constructed, and an existing one accepts
  // only stop(), disconnected(), configure() and its const functions. No event reports the end of this.
  bool stream_frozen() const;

  // --- For sites::SiteEnvironment.
  uint64_t epoch() const;
  bool replicas_have_site_name() const;
  bool repeats_writes() const;
  int64_t request_durability();
  sites::Durability durability(int64_t ticket) const;

 private:
  Node& node_;
  RoleMachine& role_;
  bool complete_ = false;
};

}  // namespace holdfast::node
