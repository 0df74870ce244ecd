// The limits on documents and replies. A path can multiply a value, so the size of a request bounds neither.
//
// Configured limits apply only to clients, because a replica or a restarted node must repeat every accepted write.
#pragma once

#include <cstddef>
#include <cstdint>

#include "node/commands/json/selection.h"
#include "node/json/text.h"

namespace holdfast::node::json_commands {

// No value has more text per byte of memory. The worst case is a one-byte member whose long name lies in a shape. This
// bound spares most commands the cost of measuring their text.
inline constexpr size_t kMaxTextPerByte = 128;

inline int64_t text_bytes(View value) { return static_cast<int64_t>(json::text_size(value)); }
// Includes the quotes and the colon.
inline int64_t name_bytes(std::string_view escaped) { return std::ssize(escaped) + 3; }

size_t depth_limit(const Call& call);
size_t text_limit(const Call& call);

Result<> check_depth(const Call& call, size_t depth);
Result<> check_text_size(const Call& call, size_t bytes);
// Checks a write that neither replaces nor deletes the whole document.
Result<> check_edit(const Call& call, View root);
// Checks the memory that a write needs for its matches while it runs.
Result<> check_targets(const Call& call, const Matches& matches);
// Checks the memory for the further copies of an argument that is stored at several matches. A refusal may start evictions.
Result<> check_copies(const Call& call, size_t bytes);
// Checks the `bytes` that a command processes at its matches, where the size of the result does not bound them.
Result<> check_work(const Call& call, size_t bytes);

// Checks a write that stores at most `added_memory` bytes. `growth()` returns by how much the text grows. A document that
// is already too large may still shrink.
template <class Growth>
Result<> check_growth(const Call& call, View root, size_t added_memory, Growth&& growth) {
  if (root.memory_bytes() + added_memory <= text_limit(call) / kMaxTextPerByte) return {};
  const int64_t more = growth();
  return more <= 0 ? Result<>() : check_text_size(call, static_cast<size_t>(text_bytes(root) + more));
}

// Returns by how much the text in a reply may exceed its document, which can therefore always be read.
size_t reply_allowance(const Call& call);
std::unexpected<Error> reply_too_large();

// Checks in advance a reply that contains `size_of(match)` bytes of each match's text.
Result<> check_reply(const Call& call, const Selection& selection, const Measure& size_of = text_bytes);

}  // namespace holdfast::node::json_commands
