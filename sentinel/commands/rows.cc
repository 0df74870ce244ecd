#include "sentinel/commands/rows.h"

#include <array>

#include "common/handlers/connection_commands.h"
#include "sentinel/commands/handlers.h"

namespace holdfast::sentinel {

namespace {

using command::CommandSpec;
using command::kAdmin;

// What speaks of primaries waits until the sentinel has caught up.
constexpr CommandSpec sub(std::string_view name, int arity, std::string_view since) {
  return {name, arity, kAdmin | command::kAwaitsCatchUp, {}, 0, "sentinel", since};
}

// Of the sentinel itself, and of its votes.
constexpr CommandSpec own(std::string_view name, int arity, std::string_view since) {
  return {name, arity, kAdmin, {}, 0, "sentinel", since};
}

constexpr std::array<CommandRow, 29> kSentinel = {{
    {own("api", 3, "7.0.15"), api_command},
    {sub("ckquorum", 3, "2.8.4"), check_quorum_command},
    {sub("config", -3, "6.2.0"), config_command},
    {own("debug", -2, "7.0.0"), debug_command},
    {sub("failover", -3, "2.8.4"), failover_command},
    {sub("failover-history", 3, "7.0.15"), failover_history_command},
    {sub("flushconfig", 2, "2.8.4"), flush_config_command},
    {sub("forget", 5, "7.0.15"), forget_command},
    {sub("get-master-addr-by-name", 3, "2.8.4"), get_master_addr_command},
    {sub("get-primary-addr-by-name", 3, "2.8.4"), get_master_addr_command},
    {{"help", 2, command::kLoading | command::kStale, {}, 0, "sentinel", "6.2.0"},
     server::adapted<Context, server::help_command>},
    {sub("info-cache", -3, "3.2.0"), info_cache_command},
    {own("is-master-down-by-addr", 6, "2.8.4"), is_master_down_command},
    {own("is-primary-down-by-addr", 6, "2.8.4"), is_master_down_command},
    {sub("master", 3, "2.8.4"), master_command},
    {sub("masters", 2, "2.8.4"), masters_command},
    {own("member", 5, "7.0.15"), member_command},
    {sub("monitor", 6, "2.8.4"), monitor_command},
    {own("myid", 2, "6.2.0"), my_id_command},
    {sub("pending-scripts", 2, "2.8.4"), pending_scripts_command},
    {sub("primaries", 2, "2.8.4"), masters_command},
    {sub("primary", 3, "2.8.4"), master_command},
    {sub("remove", 3, "2.8.4"), remove_command},
    {sub("replicas", 3, "5.0.0"), replicas_command},
    {sub("reset", 3, "2.8.4"), reset_masters_command},
    {sub("sentinels", 3, "2.8.4"), sentinels_command},
    {sub("set", -5, "2.8.4"), set_command},
    {own("simulate-failure", -3, "3.2.0"), simulate_failure_command},
    {sub("slaves", 3, "2.8.0"), replicas_command},
}};

constexpr std::array<CommandRow, 5> kTop = {{
    {{"info",
      -1,
      command::kLoading | command::kStale | command::kAwaitsCatchUp,
      {},
      command::kDangerous,
      "server",
      "1.0.0",
      nullptr,
      {},
      "nondeterministic_output request_policy:all_shards response_policy:special"},
     info_command},
    {{"publish", 3, command::kPubsub | command::kLoading | command::kStale | command::kFast, {}, 0, "pubsub", "2.0.0"},
     publish_command},
    {{"role",
      1,
      command::kNoScript | command::kLoading | command::kStale | command::kFast | command::kAwaitsCatchUp,
      {},
      command::kAdminCategory | command::kDangerous,
      "server",
      "2.8.12"},
     role_command},
    {{"sentinel", -2, kAdmin, {}, 0, "sentinel", "2.8.4"}, nullptr, kSentinel},
    {{"shutdown",
      -1,
      kAdmin | command::kNoScript | command::kLoading | command::kStale | command::kNoMulti | command::kAllowBusy,
      {},
      0,
      "server",
      "1.0.0"},
     shutdown_command},
}};

constexpr std::string_view kReference = R"(
info [section...]
  Returns the state of the sentinel and of its groups
publish channel message
  Receives the hello message of another sentinel
role
  Lists the monitored primaries
sentinel
  Manages the groups that the sentinel monitors
sentinel|api path
  Returns the JSON that the HTTP API serves at /api/v1/path
  O(N), N the instances
sentinel|ckquorum master-name
  Returns whether enough sentinels are reachable to fail a primary over
sentinel|config set_or_get=(SET set_param_value=(parameter value)... | GET parameter...)
  Reads and changes options that concern all primaries
sentinel|debug [(parameter value)...]
  Reads and changes the sentinel's periods
  O(N), N the periods
sentinel|failover master-name [COORDINATED] [TO (host port)] [ACCEPT-LOSS]
  Hands the primary's role to a replica
sentinel|failover-history master-name
  Lists a group's recent failovers with their phases and times
  O(N), N the failovers
sentinel|flushconfig
  Rewrites the config file
sentinel|forget master-name host port
  Removes a replica or sentinel from a group
sentinel|get-master-addr-by-name master-name
  Returns the address of a primary
sentinel|get-primary-addr-by-name master-name
  Returns the address of a primary
sentinel|help
  Lists the subcommands
sentinel|info-cache nodename...
  Shows the last INFO of each node
  O(N), N the nodes
sentinel|is-master-down-by-addr ip port current-epoch runid
  Asks whether a primary is down, and requests a vote; used between sentinels
sentinel|is-primary-down-by-addr ip port current-epoch runid
  Asks whether a primary is down, and requests a vote; used between sentinels
sentinel|master master-name
  Describes a primary
sentinel|masters
  Describes all primaries
  O(N), N the primaries
sentinel|member group-name ip port
  Exchanges reports about a joined group; used between sentinels
sentinel|monitor name ip port quorum
  Starts monitoring a primary
sentinel|myid
  Returns the sentinel's id
sentinel|pending-scripts
  Lists the scripts that run or wait to be run
  O(N), N the scripts
sentinel|primaries
  Describes all primaries
  O(N), N the primaries
sentinel|primary master-name
  Describes a primary
sentinel|remove master-name
  Stops monitoring a primary
sentinel|replicas master-name
  Describes the replicas of a primary
  O(N), N the replicas
sentinel|reset pattern
  Forgets what was found out about the primaries that match a pattern
  O(N), N the primaries
sentinel|sentinels master-name
  Describes the other sentinels of a primary
  O(N), N the sentinels
sentinel|set master-name (option value)...
  Changes the options of a monitored primary
sentinel|simulate-failure mode=(CRASH-AFTER-ELECTION | CRASH-AFTER-PROMOTION | HELP)...
  Makes the sentinel crash in the middle of a failover, for tests
sentinel|slaves master-name
  Older name of SENTINEL REPLICAS
  O(N), N the replicas
  since 5.0.0 rather SENTINEL REPLICAS
shutdown [(NOSAVE | SAVE)] [NOW@7.0.0] [FORCE@7.0.0] [ABORT@7.0.0]
  Shuts down the sentinel
)";

}  // namespace

std::span<const CommandRow> sentinel_rows() { return kTop; }

std::string_view sentinel_reference() { return kReference; }

}  // namespace holdfast::sentinel
