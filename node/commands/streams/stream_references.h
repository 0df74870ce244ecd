// What deletions do about the groups that still refer to an entry: KEEPREF, DELREF and ACKED of XADD, XTRIM, XDELEX and
// XACKDEL. The log and the replicas are told in commands that every version knows.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "node/collections/stream_object.h"
#include "node/engine/call.h"

namespace holdfast::node {

enum class References : uint8_t {
  keep,    // leave them: the entry stays pending without its fields
  remove,  // end them in all groups
  acked,   // delete only what every group has read and acknowledged
};
std::optional<References> references_named(std::string_view word);

// A propagated XDEL that starts with this ID stands for trimming, which does not change max-deleted-entry-id. No entry
// has the ID 0-0, so other servers ignore it. A client's XDEL is never propagated in this spelling.
inline constexpr std::string_view kTrimmedMark = "00-00";

// Returns whether a group has still to read or to acknowledge the entry.
bool is_referenced(const StreamObject& stream, StreamId id);
// Removes the entry from the pending lists of all groups, and propagates that as XACK. Returns the number of those lists.
size_t remove_references(Call& call, std::string_view key, StreamObject& stream, StreamId id);

// Does what StreamObject::trim() does, with `references` to remove, or only to delete what is acked. Returns the number
// of entries removed. After `acked` the caller has propagated all.
size_t trim_with_references(Call& call, std::string_view key, StreamObject& stream, const StreamObject::Trim& rule,
                            References references);

// Propagates XDEL or XACK (with a group) for these entries, if there are any.
void propagate_ids(Call& call, std::initializer_list<std::string_view> command, const std::vector<StreamId>& ids);

}  // namespace holdfast::node
