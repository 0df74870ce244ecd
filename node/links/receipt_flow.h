// Moves receipts and deliveries between the links, the receipt table, the replication stream and the AOF. Executor thread
// only.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "common/link/kept_frames.h"
#include "node/engine/link_control.h"
#include "node/links/receipt_mode.h"
#include "node/proxy/receipt_table.h"

namespace holdfast::node {

class LinkedClient;

class ReceiptFlow {
 public:
  ReceiptFlow(const ProxyLinks& links, Node& node, ReplicationLog& stream, ReceiptTable& receipts,
              const ReceiptMode& mode)
      : links_(links), node_(node), stream_(stream), receipts_(receipts), mode_(mode) {}

  // --- From this node's links.
  bool may_record_reads() const;  // in a receipt without writes
  void enclosed(LinkedClient& client) { unsealed_.push_back(&client); }
  // `may_continue`: the client's next write may enter the same envelope.
  void request_ended(bool may_continue);
  // Ends the envelope with a receipt for each link that has effects in it. None of them may be in a request.
  void seal() {
    if (!unsealed_.empty()) write_receipts();
  }
  void take_delivery(const link::Delivery& delivery);
  void replicate_deliveries();

  // --- From the primary or the AOF.
  bool apply_abridged(const Call& call, std::string_view body);  // returns whether the AOF needs the record
  void apply_receipt(const Call& call, std::string_view body);

  // --- Memory.
  const std::shared_ptr<link::FrameBudget>& frame_budget() const { return frame_budget_; }
  void update_table_room();
  size_t memory_bytes() const { return frame_budget_->used + deliveries_.capacity(); }

 private:
  void write_receipts();

  const ProxyLinks& links_;
  Node& node_;
  ReplicationLog& stream_;
  ReceiptTable& receipts_;
  const ReceiptMode& mode_;

  std::vector<LinkedClient*> unsealed_;
  size_t enclosed_requests_ = 0;
  std::string record_;      // reused for each receipt
  std::string deliveries_;  // that have released a receipt here, and not yet on the replicas
  const std::shared_ptr<link::FrameBudget> frame_budget_ = std::make_shared<link::FrameBudget>();
  link::ReceiptAssembler assembler_;
  bool told_of_damage_ = false;
};

}  // namespace holdfast::node
