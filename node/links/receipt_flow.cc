#include "node/links/receipt_flow.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "common/log/log.h"
#include "node/engine/admission.h"
#include "node/engine/node.h"
#include "node/links/linked_client.h"
#include "node/links/proxy_links.h"
#include "node/links/read_reproducer.h"

namespace holdfast::node {

namespace {

constexpr size_t kMaxEnclosedRequests = 32;
constexpr size_t kKeptRecord = 16 * 1024;  // a larger buffer is freed after use
// Reproducing all reads of an AOF would take as long as they once took, and only the last receipts can still be needed.
constexpr uint64_t kReproducedAofTail = 4 * 1024 * 1024;

}  // namespace

void ReceiptFlow::request_ended(bool may_continue) {
  if (unsealed_.empty()) return;
  if (!may_continue || ++enclosed_requests_ == kMaxEnclosedRequests || node_.effects().envelope_must_close()) seal();
}

void ReceiptFlow::write_receipts() {
  Effects& effects = node_.effects();
  const bool logged = effects.envelope_is_logged();
  for (LinkedClient* client : unsealed_) {
    link::Receipt receipt = client->seal(logged);
    receipts_.apply(receipt, links_.age_clock());
    if (mode_.defers()) {
      client->receipt_written(logged);
      continue;
    }
    if (const std::string abridged = client->abridge(receipt, logged); !abridged.empty()) {
      const std::string_view words[] = {"PING", abridged};
      effects.add_to_envelope({Effect::kNoDb, words});
      receipt.frames = {};
    }
    record_.assign(StreamRecord::kTag)
        .push_back(static_cast<char>(logged ? StreamRecord::Kind::receipt : StreamRecord::Kind::message_receipt));
    link::put_receipt(record_, receipt);
    const std::string_view ping[] = {"PING", record_};
    effects.add_to_envelope({Effect::kNoDb, ping});
    client->receipt_written(logged);
  }
  effects.close_envelope();
  update_table_room();
  unsealed_.clear();
  enclosed_requests_ = 0;
  if (record_.capacity() > kKeptRecord) std::string().swap(record_);
}

void ReceiptFlow::take_delivery(const link::Delivery& delivery) {
  if (receipts_.release(delivery)) link::put_delivery(deliveries_, delivery);
}

void ReceiptFlow::replicate_deliveries() {
  if (deliveries_.empty() || node_.effects().envelope_open()) return;
  if (node_.is_replica() || mode_.defers() ||
      (links_.may_add_record() &&
       stream_.feed_ping(StreamRecord::begin(StreamRecord::Kind::deliveries) + deliveries_))) {
    std::string().swap(deliveries_);
  }
}

// Long pipelines may fill only a part of the table, so that they do not evict the receipts of other links.
void ReceiptFlow::update_table_room() {
  const uint64_t share = receipts_.memory_limit() / 4;
  frame_budget_->table_room = share - std::min(share, receipts_.memory_bytes());
}

bool ReceiptFlow::may_record_reads() const {
  return !mode_.defers() && !node_.in_transaction() && node_.admission().write_status().accepted();
}

bool ReceiptFlow::apply_abridged(const Call& call, std::string_view body) {
  const auto abridged = link::parse_abridged(body);
  if (!abridged) return false;
  const auto& loading = node_.loading();
  if (call.origin != Origin::log || !loading || loading->loaded_bytes + kReproducedAofTail >= loading->total_bytes) {
    ReadReproducer reproducer(node_);
    assembler_.restore(*abridged, std::ref(reproducer));
  }
  return abridged->logged;
}

void ReceiptFlow::apply_receipt(const Call& call, std::string_view body) {
  const Instant now = links_.age_clock();
  std::string frames;
  if (const auto receipt = assembler_.assemble(body, frames)) return receipts_.apply(*receipt, now);
  receipts_.reset(call.origin == Origin::log ? ReceiptTable::kUnknown : stream_.offset() + 1, now);
  if (std::exchange(told_of_damage_, true)) return;
  log::warning(
      "A receipt from the {} is malformed. The data is not affected, but proxy clients with earlier requests in flight "
      "cannot continue on this node.",
      call.origin == Origin::log ? "AOF" : "primary");
}

}  // namespace holdfast::node
