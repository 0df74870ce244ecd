#include "common/process/memory_test.h"

#include <fmt/format.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cstdio>

#include "common/process/memory_limit.h"

namespace holdfast::process {

namespace {

constexpr int kRounds = 50;
constexpr int kMegabyteBits = 20;

// What belongs into a word: its own number, a mixture of it and the seed with all bits busy, the opposite of that, and
// two patterns in which neighbouring bits differ.
uint64_t value_for(int pattern, uint64_t index, uint64_t seed) {
  uint64_t mixed = (index + seed) * 0x9e3779b97f4a7c15ULL;
  mixed ^= mixed >> 29;
  switch (pattern) {
    case 0:
      return index;
    case 1:
      return mixed;
    case 2:
      return ~mixed;
    case 3:
      return 0x5555555555555555ULL;
    default:
      return 0xaaaaaaaaaaaaaaaaULL;
  }
}

int refuse(const std::string& text) {
  fmt::print(stderr, "{}\n", text);
  return 1;
}

}  // namespace

std::optional<size_t> find_bad_word(std::span<uint64_t> words, uint64_t seed,
                                    const std::function<void(int pattern)>& filled) {
  for (int pattern = 0; pattern < kMemoryPatterns; ++pattern) {
    for (size_t i = 0; i < words.size(); ++i) words[i] = value_for(pattern, i, seed);
    filled(pattern);
    asm volatile("" ::: "memory");  // the compiler must not think that it knows the words
    for (size_t i = 0; i < words.size(); ++i) {
      if (words[i] != value_for(pattern, i, seed)) return i;
    }
  }
  return std::nullopt;
}

int run_memory_test(uint64_t megabytes) {
  if (megabytes == 0) return refuse("The amount of memory to test must be at least 1 megabyte.");
  // Linux would promise more than there is, and end a process at random when it is used.
  const uint64_t available = available_memory() >> kMegabyteBits;
  if (megabytes > available) return refuse(fmt::format("Only {} megabytes of memory are free.", available));
  const size_t bytes = megabytes << kMegabyteBits;
  void* memory = ::mmap(nullptr, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  if (memory == MAP_FAILED) return refuse(fmt::format("Could not allocate {} megabytes.", megabytes));
  const std::span words(static_cast<uint64_t*>(memory), bytes / sizeof(uint64_t));
  const bool shows_progress = ::isatty(STDOUT_FILENO) == 1;
  fmt::print("Testing {} megabytes in {} rounds. Press Ctrl-C to stop.\n", megabytes, kRounds);
  for (int round = 1; round <= kRounds; ++round) {
    const auto bad = find_bad_word(words, static_cast<uint64_t>(round), [&](int pattern) {
      if (!shows_progress) return;
      const int done = 100 * ((round - 1) * kMemoryPatterns + pattern) / (kRounds * kMemoryPatterns);
      fmt::print("\rround {}, {} %", round, done);
      std::fflush(stdout);
    });
    if (bad) {
      fmt::print("\n*** MEMORY ERROR *** in round {}, {} megabytes from the start. Replace this machine's memory.\n",
                 round, (*bad * sizeof(uint64_t)) >> kMegabyteBits);
      return 1;
    }
  }
  fmt::print("{}Your memory passed this test. Only free memory was tested; use memtest86 to test all of it.\n",
             shows_progress ? "\r" : "");
  return 0;
}

}  // namespace holdfast::process
