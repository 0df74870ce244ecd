// Decides which bytes of the primary's stream count: those of whole commands, and those of a transaction only with its
// EXEC. Pure.
//
// A replica's offset is the sum of what take() returned. So a link that breaks inside a transaction continues before
// its MULTI, and replicas of this replica never get half a transaction.
#pragma once

#include <span>
#include <string>
#include <string_view>

namespace holdfast::node {

// Returns whether a transaction is open after this command.
bool is_in_transaction_after(std::span<const std::string_view> argv, bool before);

class StreamForwarder {
 public:
  // Call it after applying a command; `raw` are its bytes. Returns the bytes that count now: none inside a transaction,
  // else this command or the whole transaction that it ends. Valid until the next call.
  std::string_view take(std::string_view raw, std::span<const std::string_view> argv);
  void reset();  // call it when the link is lost
  size_t held() const { return held_.size(); }
  bool in_transaction() const { return open_; }

 private:
  std::string held_;  // the bytes of an open MULTI
  std::string ready_;
  bool open_ = false;
};

}  // namespace holdfast::node
