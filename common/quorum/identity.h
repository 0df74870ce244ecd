// What a node says about itself: to its source in the replication handshake, and to its supervisors in INFO. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "common/base/run_id.h"
#include "common/quorum/history.h"

namespace holdfast {

// The digests of the entries in group-members (member_address.h). A copy of a joined group has the original's name, ID and
// history, so only these tell the two apart.
using MemberEntries = std::set<uint32_t>;
// Adds the entries of a group-members line, up to Identity::kMostEntries in all.
void add_entries(MemberEntries& entries, std::string_view line);
std::string entries_text(const MemberEntries& entries);  // "<digest>/..."
std::optional<MemberEntries> parse_entries(std::string_view text);

struct Identity {
  static constexpr size_t kMostEntries = 64;
  static constexpr size_t kLongestText = 8192;
  static constexpr size_t kLongestName = 512;
  enum class Role : uint8_t { primary, replica, unconfirmed };

  RunId run;  // differs for each process; not the run_id of INFO
  Role role = Role::primary;
  std::optional<RunId> group;  // the group ID, once a sentinel has confirmed the group's primary
  std::string name;            // of the group: `group-name`, or else the name that the sentinels monitor
  bool joined = false;         // the name comes from `group-name`
  MemberEntries entries{};
  bool inherits = false;      // the node has no group-members, so its entries are those of its latest sentinels
  uint64_t epoch = 0;         // the newest configuration epoch of the group that the node has been told
  std::optional<RunId> node;  // the cluster node ID
  History history;
  bool cache = false;  // the node has neither an AOF nor save points
  // The node handed over at its shutdown, and was then given a backup. This is the last branch that it wrote.
  std::optional<RunId> restore_claim;
  // A replica was told to give up data for this branch, and passes that on to its own replicas.
  std::optional<RunId> named;
  bool catching_up = false;       // the node copies another member's data in order to become the primary
  bool holding = false;           // the replica keeps its data from its source
  std::string site{};             // site-name
  bool unpromotable = false;      // replica-priority is 0; reported only in a replica's handshake
  bool merges_version_2 = false;  // it can read such site metadata; reported only in the handshake of a site's replica

  bool operator==(const Identity&) const = default;
  // Returns whether the node has entries, but none of these. Returns false if `known` is empty.
  bool lists_none_of(const MemberEntries& known) const;
};

// The text is one word: "<field>=<value>;...". Parsing ignores unknown fields, and returns nothing for a malformed one.
std::string text_of(const Identity& identity);
std::optional<Identity> parse_identity(std::string_view text);

// Converts any text to one printable word without ';' and '=', by writing other bytes as %XX, and back.
std::string escape_word(std::string_view text);
std::optional<std::string> unescape_word(std::string_view word);

}  // namespace holdfast
