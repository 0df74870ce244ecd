// What a voter must remember to be the same voter after a restart: its promises (epoch_promise.h), and where each epoch's
// marker lies in its data. voter_state_file.h stores it. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "node/strict/epoch_promise.h"

namespace holdfast::node {

struct KeptCopy {
  // Data that reaches this offset of the stream has the marker of this epoch.
  struct Mark {
    uint64_t epoch = 0;
    int64_t offset = 0;
    bool operator==(const Mark&) const = default;
  };
  static constexpr size_t kMaxMarks = 8;

  EpochPromise::Kept promise;
  std::vector<Mark> marks;  // of the last epochs in the data, the newest last

  bool operator==(const KeptCopy&) const = default;
  void mark(const Mark& newest);
  // Returns what this copy has promised, if the data on disk ends at `offset`; nothing if it is not known which epochs that
  // data has.
  std::optional<EpochPromise::Kept> at(int64_t offset) const;
};

std::string text_of(const KeptCopy& copy);
std::optional<KeptCopy> parse_kept_copy(std::string_view text);

}  // namespace holdfast::node
