// The best candidates for eviction seen so far. Keeping them makes sampling a few keys nearly as good as comparing all.
//
// Holds up to kMax keys by name, best last. A candidate may have been deleted or used since it was added, so the
// caller of take() must look it up again. Pure; one thread.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace holdfast::node {

class EvictionPool {
 public:
  static constexpr size_t kMax = 16;

  struct Candidate {
    uint64_t score = 0;
    int db = 0;
    std::string key;
  };

  // Adds the candidate if there is room or it is better than the worst one. If the key is in the pool already, updates
  // its score.
  void offer(uint64_t score, int db, std::string_view key);
  // Removes and returns the best candidate.
  std::optional<Candidate> take();
  void clear() { size_ = 0; }
  size_t size() const { return size_; }

 private:
  void remove(size_t index);

  std::array<Candidate, kMax> candidates_;  // [0, size_) ascending; the strings of the rest keep memory for reuse
  size_t size_ = 0;
};

}  // namespace holdfast::node
