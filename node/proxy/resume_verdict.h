// Decides whether a client may continue on a new link. It may only if this primary can prove which of its requests the
// data includes. Pure.
#pragma once

#include <expected>
#include <string_view>

#include "common/link/wire.h"
#include "common/quorum/history.h"
#include "node/proxy/receipt_table.h"

namespace holdfast::node {

struct Resumption {
  std::string_view frames;  // that the proxy lacks; valid until the table changes
  int64_t offset = 0;       // the client has seen this primary's stream up to here
  // The client got a frame from beyond the shared history, so it may have watched or read what this primary never had.
  bool was_ahead = false;
};

// Returns an earlier replication ID with the last offset up to which the data continues it. The returned ID is zero if the
// history does not have it, or if a restore has replaced its data.
HistoryPosition shared_with(const History& history, const RunId& id);

// `present` is the primary's replication ID and offset. `former` is an earlier ID, or zero, and the last offset
// that both share. The old link must be closed.
// `has_sent_writes` is false if other sites may have writes from the claim's ID that this primary is missing.
std::expected<Resumption, link::Refusal> judge_resume(const link::Claim& claim, const HistoryPosition& present,
                                                      const HistoryPosition& former, const ReceiptTable& receipts,
                                                      bool has_sent_writes = true);

}  // namespace holdfast::node
