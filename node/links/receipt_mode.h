// Carries out the option proxy-receipts by the rules of node/proxy/deferred_receipts.h. Executor thread only.
#pragma once

#include "node/proxy/deferred_receipts.h"
#include "node/replication/replication_log.h"

namespace holdfast::node {

class Node;
class ProxyLinks;

class ReceiptMode {
 public:
  ReceiptMode(ProxyLinks& links, Node& node, const ReplicationLog& stream, ReceiptTable& table)
      : links_(links), node_(node), stream_(stream), table_(table) {}

  void configure(bool receipts);  // If there are links, the change takes effect at the next tick.
  // Returns whether receipts stay out of the replication stream and the AOF at present.
  bool defers() const { return off_ && !deferred_.handed_over(stream_.id()); }
  RunId welcomed_history() const;
  std::expected<link::Claim, link::Refusal> resolve(const link::Claim& claim) const;

  // Sends the table to the replicas, and with `logged` also to the AOF. Receipts are then propagated until writes resume.
  void hand_over(bool logged);
  void history_changed() { set_envelope(); }
  void tick();

  std::string snapshot() const;  // a record
  void apply(std::string_view body, Instant now);
  void data_replaced() { deferred_ = {}; }

 private:
  void set_envelope();

  ProxyLinks& links_;
  Node& node_;
  const ReplicationLog& stream_;
  ReceiptTable& table_;
  DeferredReceipts deferred_;
  bool off_ = false, wanted_off_ = false;
};

}  // namespace holdfast::node
