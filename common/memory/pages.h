// Handles very large strings without keeping more pages resident than their content needs.
#pragma once

#include <cstddef>
#include <span>
#include <string>

namespace holdfast::memory {

// Returns the pages that lie entirely within these bytes to the kernel. Their content is lost.
void discard_pages(std::span<char> bytes);
// Like text.reserve(), but returns the old pages to the kernel while it copies, so that the text is never resident twice.
void reserve_in_place_of(std::string& text, size_t capacity);
// Returns the pages of the text's unused capacity to the kernel.
void release_spare_pages(std::string& text);

}  // namespace holdfast::memory
