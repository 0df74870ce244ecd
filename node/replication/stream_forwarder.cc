#include "node/replication/stream_forwarder.h"

#include "common/base/text.h"

namespace holdfast::node {

bool is_in_transaction_after(std::span<const std::string_view> argv, bool before) {
  if (argv.empty()) return before;
  return before ? !iequals(argv[0], "exec") && !iequals(argv[0], "discard") : iequals(argv[0], "multi");
}

std::string_view StreamForwarder::take(std::string_view raw, std::span<const std::string_view> argv) {
  // The buffers are reused, except after a large transaction.
  constexpr size_t kLargestKept = 512 * 1024;
  if (ready_.capacity() > kLargestKept) [[unlikely]]
    std::string().swap(ready_);
  open_ = is_in_transaction_after(argv, open_);
  if (!open_ && held_.empty()) return raw;
  held_ += raw;
  if (open_) return {};
  ready_.swap(held_);
  held_.clear();
  return ready_;
}

void StreamForwarder::reset() {
  held_.clear();
  open_ = false;
}

}  // namespace holdfast::node
