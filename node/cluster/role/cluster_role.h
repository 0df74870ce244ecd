// Connects the cluster core, which decides the node's role, with the RoleMachine, which takes it. It describes the state
// of replication in the core's terms, and applies the core's decisions about the role and the keys as soon as the node
// can: not before the dataset is loaded, inside a long command, or while a full sync replaces the dataset.
//
// Pure: ClusterDriver and the simulator run it through a Host. Call prepare() before RoleMachine::start(), start() after
// RoleMachine::loaded(), and tick() ten times a second.
#pragma once

#include <optional>
#include <string>

#include "node/cluster/core/cluster.h"
#include "node/replication/replication_log.h"
#include "node/role/role_machine.h"

namespace holdfast::node {

class ClusterRole {
 public:
  class Host {
   public:
    virtual ~Host() = default;

    virtual cluster::Surroundings around() const = 0;  // completed by describe()
    // Carries out the actions. It calls before_sending() first, and apply() once it has sent or queued the messages.
    virtual void act(cluster::Actions actions) = 0;
    // Returns whether the event loop runs inside an unfinished command, which must not see its data change.
    virtual bool in_command() const = 0;
    virtual cluster::SlotSet slots_with_keys() const = 0;
    virtual void flush() = 0;
    // Begins to delete the keys of these slots, and those of a former primary's unfinished atomic imports.
    virtual void discard_keys(const cluster::SlotSet& slots) = 0;
    virtual void report(const Notice& notice) = 0;
  };

  ClusterRole(cluster::Cluster& core, RoleMachine& role, const ReplicationLog& stream, Host& host)
      : core_(core), role_(role), stream_(stream), host_(host) {}

  void prepare();
  void start();
  void tick();

  // Adds what the RoleMachine and the replication stream know to what the host has filled in.
  void describe(cluster::Surroundings& around) const;
  bool admits(const cluster::Message& message) const;  // whether the core may see it
  // Returns whether the node must delay its bus messages while its disk hangs. The others then replace it, as they would
  // a Redis that is blocked on its disk. It still hears of its successor.
  bool silent_with_hung_disk(Instant now) const;
  void before_sending(const cluster::Actions& actions);
  void apply(const cluster::Actions& actions);
  // Returns the lost slots that this node stores again before Host::discard_keys() got them. The caller empties them.
  cluster::SlotSet take_returned_slots();

  bool started() const { return started_; }
  // Returns whether the node has yet to take its new role. Until then, its link leads to the previous primary.
  bool changing() const { return pending_.has_value(); }

  Result<> check_invariants() const;  // for the simulator, which calls it after every event

 private:
  const cluster::Member& myself() const { return core_.table().myself(); }
  cluster::Hold hold() const;
  Nanos successors_served() const;
  void apply_pending();
  bool take_role();

  cluster::Cluster& core_;
  RoleMachine& role_;
  const ReplicationLog& stream_;
  Host& host_;
  Instant handing_over_until_{};
  bool started_ = false;
  std::optional<cluster::RoleChange> pending_;
  std::string refusal_;      // why the node cannot take that role, as last logged
  cluster::SlotSet losing_;  // their keys are deleted once the role is taken
  bool flushes_ = false;     // so are all keys
  bool promoted_ = false;    // since the last tick
};

}  // namespace holdfast::node
