// Starts loading memory into the processor's cache, so that several loads can wait at the same time.
#pragma once

#include <cstddef>

namespace holdfast {

// Loads a cache line by reading a byte of it and ignoring the value. The processor does not wait for it, as with a
// prefetch. But a prefetch may be dropped if the address is not in the TLB, which is the rule in large datasets; a read
// is not. The address must be readable.
inline void touch(const void* address) { asm volatile("" ::"r"(*static_cast<const volatile char*>(address))); }

// Prefetches a cache line. Uses assembly because compilers drop calls of a function that has no other effect than
// __builtin_prefetch. Accepts any address.
inline void prefetch_line(const void* address) {
#if defined(__x86_64__)
  asm volatile("prefetcht0 %0" ::"m"(*static_cast<const char*>(address)));
#elif defined(__aarch64__)
  asm volatile("prfm pldl1keep, %0" ::"Q"(*static_cast<const char*>(address)));
#else
  __builtin_prefetch(address);
#endif
}

// Prefetches all cache lines of these bytes.
inline void prefetch_bytes(const void* begin, size_t size) {
  constexpr size_t kLineBytes = 64;
  if (size == 0) return;
  const auto* const bytes = static_cast<const char*>(begin);
  for (size_t at = 0; at < size; at += kLineBytes) prefetch_line(bytes + at);
  prefetch_line(bytes + size - 1);
}

}  // namespace holdfast
