// The view of a group that `holdfast status`, the live page and the API all show. It is a pure function of the facts.
// docs/reference/status.md describes each field.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "sentinel/metrics/sentinel_facts.h"

namespace holdfast::sentinel {

enum class Health : uint8_t { healthy, degraded, down };
std::string_view name_of(Health health);

struct MemberProblem {
  std::string_view part;  // This is "node", "sentinel", or "member" for both.
  std::string_view code;
  std::string state;  // This is the short form for a table, such as "wrong password".
  std::string cause, next_step;
  Recovers recovers = Recovers::needs_operator;
  bool is_outage = true;  // The process is of no use to the group.
};

struct MemberRow {
  struct Process {
    Endpoint address;
    std::string state = "up";
    Health health = Health::healthy;
  };

  std::string name;
  std::string_view role{};  // This is "primary", "replica", "follower", or "" if it is unknown.
  std::optional<Process> node{}, sentinel{};
  bool has_this_sentinel = false;
  bool is_spare = false;  // The group is complete without it, so its problems do not count.
  std::shared_ptr<const metrics::NodeCondition> condition{};  // This is null unless the node replies.
  std::optional<uint64_t> lag_bytes{};
  std::string page_url{};
  std::vector<MemberProblem> problems{};

  Health health() const;
};

// A command that the sentinel would accept now, and that ends the wait for missing members.
struct OfferedRecovery {
  std::vector<std::string> command;
  std::string member;
  bool loses_writes = true;
  std::string loss;
};

// The state of the continuous backup. It does not affect the group's health, so it never holds up maintenance.
struct ArchiveStatus {
  int64_t until_unix_ms = 0;  // This is the newest archived second, or 0 if nothing has been stored.
  std::optional<Seconds> age{};
  bool is_stale = false;
  std::string summary{}, next_step{};
};

struct GroupStatus {
  Health health = Health::healthy;
  std::string summary{};
  Recovers recovers = Recovers::not_needed;
  std::string outlook{}, next_step{};
  bool isolated = false;
  std::optional<NamedAddress> primary{};
  std::string why_no_host_may_stop{};  // This is empty if any one host may be stopped.
  std::optional<OfferedRecovery> recovery{};
  std::vector<std::string> notes{};
  std::optional<ArchiveStatus> archive{};  // This is empty unless an archiver has reported to a node.
  std::vector<MemberRow> members{};
  std::vector<PrimaryChange> history{};  // The newest is first.

  // Returns the name of the member whose node or sentinel has this address, or else the address.
  std::string name_at(const Endpoint& address) const;
};

GroupStatus status_of(const MonitoredPrimaryFacts& group, int64_t now_unix_ms);

// Adds the names that the two nodes have now.
void name_members(PrimaryChange& change, const GroupReport& report);
// Returns a sentence such as "db2 replaced db1, which was down. Writes paused for 1.20 s."
std::string describe(const PrimaryChange& change);

}  // namespace holdfast::sentinel
