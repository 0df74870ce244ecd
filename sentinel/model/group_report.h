// What the core knows about the members of a group, including those that it has never reached. The view of the group
// (sentinel/view) is computed from this. No decision depends on it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "common/base/endpoint.h"
#include "common/base/run_id.h"
#include "sentinel/model/join_options.h"

namespace holdfast::sentinel {

// Says what it takes to end a fault. The later values are the more serious ones.
enum class Recovers : uint8_t { not_needed, by_itself, when_members_return, unknown, needs_operator };

// An entry of group-members that is not a load balancer.
struct ListedMember {
  MemberName name;  // Its sentinel port is never 0.
  std::vector<std::string> addresses{};
  bool looked_up = true;
};

// An address at which this sentinel monitors a node or a sentinel, or searches for one.
struct Contact {
  enum class Kind : uint8_t {
    searched,  // It is not monitored, and has shown nothing that rules it out.
    member,
    primary,
    follower,        // It replicates, but is not in group-members.
    this_sentinel,   // The address leads back to this process.
    other_program,   // It replies, but not as a node does.
    not_joined,      // The node has no group-name.
    other_name,      // The node has another group-name.
    other_group,     // It has another group ID, or lists other members.
    not_admitted,    // This sentinel does not admit that sentinel.
    does_not_admit,  // That sentinel does not admit this one.
  };
  enum class Vote : uint8_t { irrelevant, counts, pending, lacks_strict_mode };

  Endpoint address;
  Endpoint shown = address;  // This has the host name if announce-hostnames is set.
  Kind kind = Kind::searched;
  bool connected = false;
  bool replies = false;       // It has not owed a good reply for long.
  bool identified = false;    // It has described itself on the present connection.
  std::string error{};        // This is the gravest error that it replies with.
  std::optional<RunId> id{};  // This is a node's run ID, or a sentinel's ID.

  // The remaining fields describe a node, except for the last one.
  std::string group_name{};
  bool follows_primary = false;
  uint64_t keys = 0;
  Vote vote = Vote::irrelevant;
  bool is_catching_up = false;  // A sentinel has another configuration, or reaches fewer members than this one.

  bool is_monitored() const { return kind == Kind::member || kind == Kind::primary || kind == Kind::follower; }
};

// Says whether a group in strict mode gets past what it is waiting for.
struct StrictOutlook {
  Recovers recovers = Recovers::not_needed;
  std::string sentence{};  // It has no full stop.
  std::string remedy{};    // This is empty unless there is one besides starting the members and ACCEPT-LOSS.
  // ACCEPT-LOSS would be accepted for this node, which has the newest data that can be reached.
  std::optional<Endpoint> successor{};
  bool successor_serves = false;  // It is the primary already, so no write would be lost.
};

struct GroupReport {
  std::optional<size_t> size{};  // This is group-size, and is empty for a classic group.
  std::vector<ListedMember> listed{};
  std::vector<Contact> nodes{}, sentinels{};
  Endpoint own_address{};    // Its host is empty until this sentinel has connected to a node.
  std::string abstention{};  // This is the reason why this sentinel takes no part in the group.
  // These describe a joined group that has no primary.
  std::string election_obstacle{};
  bool is_new = false;
  bool has_unrelated_data = false;

  StrictOutlook strict{};
  bool record_is_in_force = false;  // The primary counts the voters that this sentinel has saved.
};

}  // namespace holdfast::sentinel
