#include "common/memory/pages.h"

#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <cstdint>

namespace holdfast::memory {

void discard_pages(std::span<char> bytes) {
  const auto page = static_cast<size_t>(::sysconf(_SC_PAGESIZE));
  const size_t before = (page - reinterpret_cast<uintptr_t>(bytes.data()) % page) % page;
  if (bytes.size() < before + page) return;
  (void)::madvise(bytes.data() + before, (bytes.size() - before) / page * page, MADV_DONTNEED);
}

void reserve_in_place_of(std::string& text, size_t capacity) {
  constexpr size_t kPiece = size_t{1} << 20;
  std::string larger;
  larger.reserve(capacity);
  for (size_t at = 0; at < text.size(); at += kPiece) {
    larger.append(text, at, kPiece);
    discard_pages({text.data() + at, std::min(kPiece, text.size() - at)});
  }
  text.swap(larger);
}

void release_spare_pages(std::string& text) {
  discard_pages({text.data() + text.size() + 1, text.capacity() - text.size()});  // The terminator stays.
}

}  // namespace holdfast::memory
