// The rules of `proxy-receipts no`. The primary then enters receipts only into its own table, and hands the whole table
// over before a planned failover. Pure.
//
// A successor that took a missing receipt for a request that never ran would repeat a write. Such a primary therefore
// welcomes its links with an alias of its replication ID. The alias comes back in the claim.
#pragma once

#include <expected>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "common/link/wire.h"
#include "node/proxy/receipt_table.h"

namespace holdfast::node {

class DeferredReceipts {
 public:
  // The alias of an alias is the ID itself.
  static RunId alias_of(const RunId& id);

  // Returns the claim with the real replication ID, unless its link may have writes that the table does not know.
  // `present` is this primary's ID, and `is_former` recognizes its earlier ones.
  std::expected<link::Claim, link::Refusal> resolve(link::Claim claim, const RunId& present,
                                                    const std::function<bool(const RunId&)>& is_former) const;

  // Returns whether the primary of this ID has handed its table over. It must then propagate all further receipts.
  bool handed_over(const RunId& id) const;
  // Appends the body of the record that hands the table over.
  void hand_over(const RunId& id, const ReceiptTable& table, std::string& record);
  // Appends a body without the table, for a snapshot that already has it.
  void save(std::string& record) const;
  // Applies a record. An empty body withdraws the last handover, and must precede the next write without a receipt.
  void apply(std::string_view body, ReceiptTable& table, Instant now);

 private:
  std::vector<RunId> handed_over_;  // the oldest first
};

}  // namespace holdfast::node
