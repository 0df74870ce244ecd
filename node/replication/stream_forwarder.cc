#include "node/replication/stream_forwarder.h"

#include <string>
#include <utility>

#include "common/base/text.h"
#include "common/memory/mutable_text.h"

namespace holdfast::node {

bool is_in_transaction_after(std::span<const std::string_view> argv, bool before) {
  if (argv.empty()) return before;
  return before ? !iequals(argv[0], "exec") && !iequals(argv[0], "discard") : iequals(argv[0], "multi");
}

// A long argument is shared with the dataset, because the primary has admitted it without room for a copy. That matters
// for every write through a proxy, whose receipt makes it a transaction.
void StreamForwarder::hold(std::string_view piece) {
  if (piece.size() >= memory::MutableText::kMappedFrom) [[unlikely]] {
    if (auto owner = memory::hold(piece)) return held_.parts.push_back({held_.text.size(), std::move(owner), piece});
  }
  held_.text += piece;
}

void StreamForwarder::reset() {
  // The buffer is reused, except after a large transaction.
  constexpr size_t kLargestKept = 512 * 1024;
  held_.clear();
  if (held_.capacity() > kLargestKept) [[unlikely]]
    std::string().swap(held_.text);
  open_ = false;
}

}  // namespace holdfast::node
