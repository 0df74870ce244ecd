// Counts what a command builds besides its reply, so that it fails before it exhausts the node's memory. After a refusal,
// the command must change no data. It need not reply, because the execution unit writes the error.
#pragma once

#include <cstddef>
#include <string_view>
#include <vector>

#include "node/engine/call.h"

namespace holdfast::node {

// Returns whether the command may add an element with this text to a collection.
inline bool claim_element(Call& call, std::string_view text) {
  constexpr size_t kElementOverhead = 64;
  return call.reply.claim(text.size() + kElementOverhead);
}

// Returns the same for a vector, which is in memory twice while it grows.
template <class Element>
bool claim_element(Call& call, std::string_view text, const std::vector<Element>& elements) {
  const size_t moved = elements.size() == elements.capacity() ? elements.size() : 0;
  return call.reply.claim(text.size() + (moved + 1) * sizeof(Element));
}

// Returns whether the command may change a string in place, which copies it if a reply or a snapshot still needs it.
inline bool claim_change(Call& call, const Entry* entry) {
  const MutableText* text = entry == nullptr ? nullptr : entry->external_text();
  return text == nullptr || !text->is_held() || call.reply.claim(text->size());
}

}  // namespace holdfast::node
