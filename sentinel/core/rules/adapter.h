// Describes every node in the same terms. Redis and Valkey report no identity, so their short
// history is derived from the replication IDs in INFO. Pure.
#pragma once

#include <cstdint>
#include <optional>

#include "common/quorum/history.h"
#include "sentinel/core/rules/info_parser.h"

namespace holdfast::sentinel {

// The result is empty for a server that reports no replication ID, as before Redis 4.
History history_of(const NodeInfo& info);
// As history_of(), except that a Holdfast node which has no history yet is described by its replication ID.
History stream_history_of(const NodeInfo& info);
// Returns whether the node's data comes from this branch, even if the offset is unknown.
bool stems_from(const NodeInfo& info, const RunId& branch);
// Returns false for a primary that has no stream yet, because it takes a new ID when its first replica connects.
bool keeps_its_branch(const NodeInfo& info);

// Returns the branch that the node writes or follows, or the zero ID. A node's history is empty until it has a stream.
inline RunId branch_of(const NodeInfo& info) {
  return info.has_whole_history() ? info.member->identity.history.branch() : info.replication_id.value_or(RunId());
}

inline std::optional<RunId> group_id_of(const NodeInfo& info) {
  return info.member ? info.member->identity.group : std::nullopt;
}
inline uint64_t epoch_of(const NodeInfo& info) { return info.member ? info.member->identity.epoch : 0; }
inline bool is_unconfirmed(const NodeInfo& info) {
  return info.member && info.member->state == MemberInfo::State::unconfirmed;
}
inline bool is_serving(const NodeInfo& info) { return info.role == Role::primary && !is_unconfirmed(info); }
inline bool has_restore_claim(const NodeInfo& info) { return info.member && info.member->identity.restore_claim; }

// Returns whether the process started without data. Redis does not count the keys that it loads from an AOF, and before
// 7.0 it counts none, so in those cases the answer is right only until the first write.
bool has_loaded_nothing(const NodeInfo& info);

}  // namespace holdfast::sentinel
