#include "node/links/receipt_mode.h"

#include "node/engine/node.h"
#include "node/links/proxy_links.h"

namespace holdfast::node {

void ReceiptMode::configure(bool receipts) {
  wanted_off_ = !receipts;
  if (links_.in_use()) return;
  off_ = wanted_off_;
  set_envelope();
}

void ReceiptMode::set_envelope() { node_.effects().set_envelope_silent(defers()); }

RunId ReceiptMode::welcomed_history() const { return off_ ? DeferredReceipts::alias_of(stream_.id()) : stream_.id(); }

std::expected<link::Claim, link::Refusal> ReceiptMode::resolve(const link::Claim& claim) const {
  return deferred_.resolve(claim, stream_.id(),
                           [this](const RunId& id) { return id == stream_.id2() || stream_.history().has(id); });
}

void ReceiptMode::hand_over(bool logged) {
  if (!off_ || !stream_.listening() || (!defers() && !logged)) return;
  std::string record = StreamRecord::begin(StreamRecord::Kind::handover);
  deferred_.hand_over(stream_.id(), table_, record);
  links_.send_record(record, logged);
  set_envelope();
}

void ReceiptMode::tick() {
  if (node_.is_replica()) off_ = wanted_off_;
  if (node_.in_transaction() || !links_.may_add_record()) return;
  if (off_ != wanted_off_) {
    // A link's welcome says whether its receipts are deferred, so all clients must resume on new links.
    hand_over(false);
    links_.drop_all();
    off_ = wanted_off_;
  }
  if (off_ && !defers()) {
    deferred_.apply({}, table_, node_.server().now());
    links_.send_record(StreamRecord::begin(StreamRecord::Kind::handover), true);
  }
  set_envelope();
}

std::string ReceiptMode::snapshot() const {
  std::string record = StreamRecord::begin(StreamRecord::Kind::handover);
  deferred_.save(record);
  return record;
}

void ReceiptMode::apply(std::string_view body, Instant now) { deferred_.apply(body, table_, now); }

}  // namespace holdfast::node
