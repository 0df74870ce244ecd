// Decides whether a replica may take the data of the server that its link has reached. The handshake and the link's
// driver ask; Membership (node/role) answers.
#pragma once

#include <cstdint>
#include <optional>

#include "common/quorum/history.h"
#include "common/quorum/identity.h"

namespace holdfast::node {

// Strict mode (docs/internals/strict-mode.md): the source's reply to a voter's greeting.
struct Upstream {
  enum class Kind : uint8_t {
    primary,  // counts this voter
    replica,
    other,  // not in strict mode
  };
  Kind kind = Kind::other;
  uint64_t epoch = 0;      // 0: of a primary that no sentinel has confirmed
  int64_t marker_end = 0;  // of a primary: data that reaches this offset of the stream has the epoch's marker
};

// What the handshake has learned before PSYNC.
struct Source {
  std::optional<Identity> identity;  // empty for Redis and Valkey
  std::optional<RunId> node;         // its cluster node ID, if it has told it
  std::optional<Upstream> upstream;
  bool sends_open_slots = false;  // in cluster mode: Holdfast and Valkey do, and Redis does not
};

class SourceJudge {
 public:
  virtual ~SourceJudge() = default;

  virtual Identity identity() = 0;
  virtual Identity introduce() { return identity(); }  // Returns the identity to send in a handshake.
  virtual bool needs_node_id() const = 0;              // whether to ask a source without an identity for CLUSTER MYID
  // Returns whether accepts() will refuse the source because it belongs to a copy of the group. Such a source has the same
  // voter IDs and other epochs, so the replica must not offer it its vote.
  virtual bool rejects_as_copy(const Source& source) const = 0;
  // These two return false if the replica must drop the connection and try again later.
  virtual bool accepts(const Source& source) = 0;
  virtual bool accepts_full_sync(const HistoryPosition& payload) = 0;
  // Returns whether the payload of that full sync must be refused if it turns out to have no keys.
  virtual bool needs_keys() const = 0;
  virtual History source_history() const { return {}; }  // as told in the handshake; empty for Redis and Valkey
  virtual void refused_empty(const HistoryPosition& payload) = 0;
  // Call once the stream follows the source's history, after a full sync or +CONTINUE.
  virtual void linked() = 0;
};

}  // namespace holdfast::node
