#include "node/proxy/deferred_receipts.h"

#include <algorithm>

namespace holdfast::node {

namespace {

constexpr size_t kMaxHandovers = 16;  // A client may miss several primaries in a row.

}  // namespace

RunId DeferredReceipts::alias_of(const RunId& id) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string alias = id.str();
  for (char& digit : alias) digit = kDigits[kDigits.size() - 1 - kDigits.find(digit)];
  return *RunId::parse(alias);
}

std::expected<link::Claim, link::Refusal> DeferredReceipts::resolve(
    link::Claim claim, const RunId& present, const std::function<bool(const RunId&)>& is_former) const {
  const RunId id = alias_of(claim.history);
  if (id != present && !is_former(id)) return claim;
  if (claim.in_flight && id != present && !handed_over(id)) return std::unexpected(link::Refusal::receipt_gone);
  claim.history = id;
  return claim;
}

bool DeferredReceipts::handed_over(const RunId& id) const { return std::ranges::count(handed_over_, id) > 0; }

void DeferredReceipts::hand_over(const RunId& id, const ReceiptTable& table, std::string& record) {
  if (!handed_over(id)) handed_over_.push_back(id);
  if (handed_over_.size() > kMaxHandovers) handed_over_.erase(handed_over_.begin());
  save(record);
  table.save(record);
}

void DeferredReceipts::save(std::string& record) const {
  link::put_number(record, handed_over_.size());
  for (const RunId& id : handed_over_) record += id.view();
}

void DeferredReceipts::apply(std::string_view body, ReceiptTable& table, Instant now) {
  if (body.empty() && !handed_over_.empty()) return handed_over_.pop_back();
  handed_over_.clear();
  link::Reader reader(body);
  for (uint64_t left = reader.number(); left > 0; --left) {
    const auto id = RunId::parse(reader.bytes(RunId::kLength));
    if (!id || left > kMaxHandovers) return handed_over_.clear();
    handed_over_.push_back(*id);
  }
  if (!reader.rest().empty() && !table.load(reader.rest(), now)) handed_over_.clear();
}

}  // namespace holdfast::node
