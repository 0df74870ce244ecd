// Watches the keys that the clients of proxies are watching, so that a WATCH outlives its link. The primary and each replica
// build their mirrors from the same records, and each mirror sees every change to its own node's data. Pure.
//
// An entry may always be dropped, because a client without one gets nil from its next EXEC. An entry must never have fewer
// keys than its client, so the record of a WATCH enters the replication stream before its reply is sent.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>

#include "common/base/run_id.h"
#include "common/link/delivery.h"
#include "common/link/wire.h"
#include "common/time/clock.h"
#include "node/keyspace/keyspace.h"
#include "node/transactions/transaction.h"
#include "node/transactions/watch_table.h"

namespace holdfast::node {

class WatchMirror {
 public:
  static constexpr Seconds kLifetime{60};  // of an entry that no open link uses
  static constexpr size_t kMaxBytes = 8 * 1024 * 1024;

  explicit WatchMirror(Keyspace& keys) : keys_(keys) { keys.add_observer(table_); }

  // --- On the primary. Each of these returns the body of a record, which the replicas must apply().
  // Adds the keys of `transaction` from the index `first` on. `position` is that of the link's input after the WATCH.
  std::string add(link::LinkId link, uint64_t position, const Transaction& transaction, size_t first);
  // Gives the link that resumes a client the entry of its former link. Returns nothing if there is no intact one.
  std::optional<std::string> inherit(link::LinkId link, link::LinkId former_link);
  // Lists all entries. In a handover, the primary with that replication ID has paused its writes, so a node that has the
  // record has every change. Any later record withdraws the handover.
  std::string list(const std::optional<RunId>& handover = std::nullopt);
  // Deletes the entries that are no longer needed. Returns nothing if there are none. Not to be called in a handover.
  std::optional<std::string> sweep(Instant now);

  // The client's EXEC or UNWATCH runs again if that frame is lost, so the entry stays until it is delivered.
  void ended(link::LinkId link, uint64_t frame);
  void take_delivery(const link::Delivery& delivery);
  void link_closed(link::LinkId link);
  void release(link::LinkId link);  // no client can claim this link's entry any more
  // Makes `transaction` watch the link's keys again, if they are unchanged and its client was watching them at this
  // position of its input. Otherwise leaves it as it is.
  void restore(link::LinkId link, uint64_t position, WatchTable& table, Transaction& transaction) const;

  // --- On any node.
  void apply(std::string_view body);
  // Reports that `former` is no longer the replication ID. `strict`: no change was visible before the voters had it.
  void primary_changed(const RunId& former, bool strict);
  void clear();

  bool has_been_used() const { return used_; }
  bool empty() const { return entries_.empty(); }
  bool has(link::LinkId link) const { return entries_.contains(link); }
  bool handed_over() const { return handover_.has_value(); }
  void limit_memory(size_t bytes);  // kMaxBytes still applies
  size_t memory_bytes() const { return bytes_; }

 private:
  struct Mirrored {
    Transaction transaction;
    uint64_t position = 0;  // of the input after the first WATCH
    size_t bytes = 0;
    bool in_use = true;
    std::optional<uint64_t> last_frame;
    std::optional<Instant> expires;
  };
  using Entries = std::unordered_map<link::LinkId, Mirrored>;

  const Mirrored* find_intact(link::LinkId link) const;
  void put_entry(std::string& body, link::LinkId link, uint64_t position, const Transaction& transaction,
                 size_t first) const;
  bool take_entry(link::Reader& reader);
  void erase(link::LinkId link);

  const Keyspace& keys_;
  WatchTable table_;
  Entries entries_;
  size_t bytes_ = 0, max_bytes_ = kMaxBytes;
  bool used_ = false;
  std::optional<RunId> handover_;
};

}  // namespace holdfast::node
