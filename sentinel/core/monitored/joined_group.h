// What the rest of the core needs to know about a group that was joined by name. Plain data, which
// sentinel/core/joining writes.
#pragma once

#include <cstddef>
#include <set>
#include <string>
#include <vector>

#include "common/quorum/identity.h"
#include "sentinel/model/join_options.h"
#include "sentinel/model/types.h"

namespace holdfast::sentinel {

struct JoinedGroup {
  size_t size = 0;  // group-size
  // This many sentinels count as voters, even before they have been found. It is group-size, except that SENTINEL FORGET
  // lowers it until the sentinels are back or replaced.
  size_t min_voters = 0;
  std::set<Endpoint> unfound_sentinels{};  // listed or saved addresses at which no sentinel replies
  std::set<Endpoint> forgotten_sentinels{};
  // The peers of the saved configuration that have not been admitted again. They only say where to search.
  std::vector<KnownSentinel> saved_sentinels{};
  std::set<Endpoint> listed_nodes{};         // by this sentinel and its peers
  std::vector<Endpoint> former_primaries{};  // of this process, the latest last
  std::string exclusion{};                   // why the group does not admit this sentinel, for operators
  // The entries of group-members that this sentinel and the members have had. Empty until a node has reported its own.
  MemberEntries entries{};
  // The entries of this sentinel and its peers, which nodes without group-members inherit.
  MemberEntries sentinel_entries{};
  std::set<RunId> heirs{};  // the processes of members that still have the entries of former sentinels
  // The primary of the saved configuration. It is not used until a majority has been heard, because every address may
  // have changed since it was saved.
  Endpoint saved_primary = no_primary();
  bool has_all_nodes = false;      // group-size nodes are present, so no other node needs to be waited for
  bool has_all_sentinels = false;  // the same for the sentinels
  bool had_all_nodes = false;      // has_all_nodes has been true since this sentinel started
  bool primary_has_left = false;   // all nodes are present, and none of them is at the primary's address
  bool peer_reaches_more = false;  // another sentinel reaches more nodes than this one
  bool is_searching = true;        // the missing nodes have not had down-after-milliseconds to be found
  bool may_found = false;          // no member has a group ID, and enough nodes are present to draw one
  std::string missing{};           // what prevents the election of a primary while there is none, for operators
};

}  // namespace holdfast::sentinel
