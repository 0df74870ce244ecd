#include "node/replication/stream_scanner.h"

#include "node/replication/stream_forwarder.h"

namespace holdfast::node {

void StreamScanner::scan(std::string_view bytes) {
  using Status = resp::RequestParser::Status;
  rest_ += bytes;
  std::string_view unparsed = rest_;
  while (!unparsed.empty() && !broken_) {
    const Status status = parser_.parse(unparsed, kStreamLimits);
    broken_ = status == Status::error;
    if (status != Status::request) break;
    in_transaction_ = is_in_transaction_after(parser_.args(), in_transaction_);
    unparsed.remove_prefix(parser_.consumed());
    parsed_ += static_cast<int64_t>(parser_.consumed());
    if (!in_transaction_) complete_ = parsed_;
  }
  rest_.erase(0, rest_.size() - unparsed.size());
}

}  // namespace holdfast::node
