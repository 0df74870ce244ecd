#include "node/commands/json/limits.h"

#include <algorithm>

#include "node/commands/json/targets.h"
#include "node/commands/support/at_site.h"
#include "node/commands/support/memory_check.h"
#include "node/engine/node.h"
#include "node/types/shape.h"

namespace holdfast::node::json_commands {
namespace {

static_assert(Shape::kLongestName + sizeof(R"("":false,)") <= kMaxTextPerByte);

// Any command may exceed maxmemory a little, so this much is never refused because of it.
constexpr uint64_t kNegligibleBytes = uint64_t{1} << 20;

}  // namespace

size_t depth_limit(const Call& call) { return call.origin == Origin::client ? json::kMaxClientDepth : json::kMaxDepth; }

size_t text_limit(const Call& call) {
  if (call.origin != Origin::client) return json::kMaxTextBytes;
  return std::min(static_cast<size_t>(call.node.config().max_bulk_bytes), json::kMaxTextBytes);
}

Result<> check_depth(const Call& call, size_t depth) {
  return depth <= depth_limit(call) ? Result<>() : refuse("ERR recursion limit exceeded");
}

Result<> check_text_size(const Call& call, size_t bytes) {
  if (bytes <= text_limit(call)) return {};
  return fail("ERR JSON document exceeds maximum allowed size ({})",
              text_limit(call) == json::kMaxTextBytes ? "4 GB" : "proto-max-bulk-len");
}

Result<> check_edit(const Call& call, View root) {
  return at_site(call) ? check_edit_at_site(json::text_size(root)) : Result<>();
}

Result<> check_targets(const Call& call, const Matches& matches) {
  if (matches.size() <= 1) return {};
  constexpr size_t kMatchAndReplyBytes = 32;
  // A deep location has its own block. The last match stands for all of them.
  const size_t each =
      sizeof(Target) + kMatchAndReplyBytes + matches.location(matches.size() - 1).size() * sizeof(Position);
  return check_temporary_memory(call, "changing so many matches at once", matches.size() * each);
}

Result<> check_copies(const Call& call, size_t bytes) {
  return check_memory(call, "storing the value at every match", bytes);
}

Result<> check_work(const Call& call, size_t bytes) {
  if (call.origin != Origin::client || bytes <= reply_allowance(call)) return {};
  return refuse("ERR the values for all matches exceed the maximum allowed size (proto-max-bulk-len or maxmemory)");
}

size_t reply_allowance(const Call& call) {
  const uint64_t memory = call.node.config().max_memory_bytes;
  if (memory == 0 || call.origin != Origin::client) return text_limit(call);
  return std::min<size_t>(text_limit(call), std::max(memory, kNegligibleBytes));
}

std::unexpected<Error> reply_too_large() {
  return refuse(
      "ERR reply exceeds maximum allowed size (proto-max-bulk-len or maxmemory). Request fewer values at a time");
}

Result<> check_reply(const Call& call, const Selection& selection, const Measure& size_of) {
  const Matches& matches = selection.matches;
  if (selection.legacy || matches.size() <= 1) return {};
  size_t memory = 0;
  for (size_t i = 0; i < matches.size(); ++i) memory += matches.value(i).memory_bytes();
  if (memory <= reply_allowance(call) / kMaxTextPerByte) return {};
  const size_t limit = reply_allowance(call) + json::text_size(*selection.root);
  size_t text = 0;
  for (size_t i = 0; i < matches.size(); ++i) {
    text += size_of(matches.value(i));
    if (text > limit) return reply_too_large();
  }
  return {};
}

}  // namespace holdfast::node::json_commands
