// Decides which bytes of the primary's stream count: those of whole commands, and those of a transaction only with its
// EXEC. Pure.
//
// A replica's offset is the sum of what take() has passed on. So a link that breaks inside a transaction continues before
// its MULTI, and replicas of this replica never get half a transaction.
#pragma once

#include <span>
#include <string_view>

#include "common/resp/gathered_text.h"
#include "common/resp/long_arguments.h"

namespace holdfast::node {

// Returns whether a transaction is open after this command.
bool is_in_transaction_after(std::span<const std::string_view> argv, bool before);

class StreamForwarder {
 public:
  // Call it after applying a command, whose bytes are `raw` and the long arguments in `apart`. Calls forward(bytes) for the
  // pieces that count now: none inside a transaction, else those of this command or of the whole transaction that it ends.
  template <class Forward>
  void take(std::string_view raw, const resp::LongArguments& apart, std::span<const std::string_view> argv,
            Forward&& forward) {
    open_ = is_in_transaction_after(argv, open_);
    if (!open_ && held_.empty()) return apart.for_each_piece(raw, forward);
    apart.for_each_piece(raw, [this](std::string_view piece) { hold(piece); });
    if (open_) return;
    held_.for_each_piece([&](std::string_view piece) { return forward(piece), true; });
    reset();
  }
  void reset();  // call it when the link is lost
  size_t held() const { return held_.size(); }
  bool in_transaction() const { return open_; }

 private:
  void hold(std::string_view piece);

  resp::GatheredText held_;  // the bytes of an open MULTI
  bool open_ = false;
};

}  // namespace holdfast::node
