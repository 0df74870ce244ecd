#include "node/links/held_input.h"

#include <algorithm>
#include <utility>

#include "common/link/node_end.h"
#include "common/memory/allocation.h"

namespace holdfast::node {

namespace {

constexpr size_t kOrdinaryBuffer = 32 * 1024;
// A buffer grows by doubling. Anything larger holds a long request, as it would on a direct connection.
constexpr size_t kWindowBuffer = 2 * link::NodeEnd::kWindow;

}  // namespace

void HeldInput::count(const server::Session& session) {
  const size_t bytes = std::min(allocation_size(session.input_bytes() + session.input_free_bytes()), kWindowBuffer);
  if (bytes <= kOrdinaryBuffer) return forget(session);
  total_ = total_ + bytes - std::exchange(counted_[&session], bytes);
}

void HeldInput::forget(const server::Session& session) {
  if (const auto entry = counted_.extract(&session)) total_ -= entry.mapped();
}

void HeldInput::tick() {
  for (auto next = counted_.begin(); next != counted_.end();) count(*(next++)->first);  // which may erase the entry
}

}  // namespace holdfast::node
