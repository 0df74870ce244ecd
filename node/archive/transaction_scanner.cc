#include "node/archive/transaction_scanner.h"

#include <algorithm>
#include <span>

#include "common/base/text.h"
#include "node/replication/stream_forwarder.h"

namespace holdfast::node {

std::optional<TransactionScanner::Found> TransactionScanner::scan(std::string_view bytes) {
  const int64_t end = offset_ + static_cast<int64_t>(bytes.size());
  Found found;
  while (!bytes.empty()) {
    if (argument_left_ == 0) {
      if (!take_header(bytes)) return std::nullopt;
      continue;
    }
    take_argument(bytes);
    if (argument_left_ > 0 || ++arguments_done_ < arguments_) continue;
    offset_ = end - static_cast<int64_t>(bytes.size());
    end_command(found);
  }
  offset_ = end;
  return found;
}

bool TransactionScanner::take_header(std::string_view& bytes) {
  constexpr int64_t kLargestLength = int64_t{1} << 48;
  if (number_ < 0) {
    if (bytes.front() != (arguments_ == 0 ? '*' : '$')) return false;
    bytes.remove_prefix(1);
    number_ = 0;
  }
  for (; !bytes.empty() && bytes.front() != '\n'; bytes.remove_prefix(1)) {
    const char c = bytes.front();
    if (c == '\r') continue;
    if (c < '0' || c > '9' || number_ > kLargestLength) return false;
    number_ = number_ * 10 + (c - '0');
  }
  if (bytes.empty()) return true;
  bytes.remove_prefix(1);
  if (arguments_ == 0) {
    arguments_ = number_;
  } else {
    argument_left_ = number_ + 2;
  }
  number_ = -1;
  return true;
}

void TransactionScanner::take_argument(std::string_view& bytes) {
  const size_t count = std::min(bytes.size(), static_cast<size_t>(argument_left_));
  if (arguments_done_ < std::ssize(beginnings_) && argument_left_ > 2) {
    Beginning& beginning = beginnings_[static_cast<size_t>(arguments_done_)];
    const size_t wanted = std::min(beginning.bytes.size() - beginning.size, static_cast<size_t>(argument_left_ - 2));
    beginning.size += bytes.copy(beginning.bytes.data() + beginning.size, wanted);
  }
  bytes.remove_prefix(count);
  argument_left_ -= static_cast<int64_t>(count);
}

void TransactionScanner::end_command(Found& found) {
  const std::array<std::string_view, 3> words{std::string_view(beginnings_[0].bytes.data(), beginnings_[0].size),
                                              std::string_view(beginnings_[1].bytes.data(), beginnings_[1].size), ""};
  const auto argv = std::span(words).first(static_cast<size_t>(std::min(arguments_, std::ssize(words))));
  const bool writes = classifier_.next(argv) == StreamContent::write;
  in_transaction_ = is_in_transaction_after(argv, in_transaction_);
  if (argv[0].size() >= std::string_view("flushdb").size()) {
    flushes_ = flushes_ || iequals(argv[0], "flushall") || iequals(argv[0], "flushdb");
  }
  arguments_ = arguments_done_ = 0;
  beginnings_ = {};
  if (in_transaction_) return;
  found.write = found.write || writes;
  if (flushes_ && !found.flush) found.flush = complete_;
  flushes_ = false;
  complete_ = offset_;
}

}  // namespace holdfast::node
