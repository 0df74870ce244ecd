// Compresses strings between requests (`value-compression`). Pure; executor thread only.
//
// A round walks through all keys. It notes each string that has been written since the round before, and compresses those
// that it has noted then: a value that is written all the time stays plain. One that does not shrink is tried again only
// with a new dictionary. Rounds begin only if the data has changed.
//
// Dictionaries are trained on the strings that are noted, ever less often. While a data set is loaded its strings are
// compressed as they come, since it may not fit into the memory otherwise.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "common/time/clock.h"
#include "node/keyspace/keyspace.h"
#include "node/types/compressed_text.h"

namespace holdfast::node {

// What the last whole round has found.
struct CompressionCount {
  size_t values = 0;
  size_t saved_bytes = 0;
};

class CompressionCycle final : private Keyspace::Arrivals {
 public:
  static constexpr size_t kShortest = 64, kLongest = 32 * 1024;  // strings that are compressed
  static constexpr Seconds kLeastRest{2};                        // between two rounds

  // `loading` returns whether a data set is being loaded. `keys` and `count` must outlive the cycle.
  CompressionCycle(Keyspace& keys, CompressionCount& count, std::function<bool()> loading)
      : keys_(keys), count_(count), loading_(std::move(loading)) {}
  ~CompressionCycle() override { keys_.set_arrivals(nullptr); }

  // Off, compressed strings stay so until they are written, and rounds only count them.
  void set_enabled(bool on);
  // To be called a few times a second. Returns whether slice() has work.
  bool tick(Instant now);
  // Goes on with the round until about `until`. Returns whether it has more to do now.
  bool slice(const Clock& clock, Instant until);

  // Work for another thread. Rounds wait until its result has been passed to trained().
  struct Training {
    TextSamples samples;
    std::string present;
    std::unique_ptr<TextCompressor> run() const { return samples.train(present); }
  };
  std::optional<Training> take_training();
  void trained(std::unique_ptr<TextCompressor> better);

 private:
  enum Age : unsigned { kWritten, kNoted, kTried };  // and kTried + 1, in turn for each dictionary
  enum class Learning : uint8_t { resting, sampling, ready, training };
  // Differs after any change of the data, also by expiry, eviction or a load.
  struct State {
    int64_t changes = 0;
    size_t bytes = 0;
    bool operator==(const State&) const = default;
  };

  void arrived(Keyspace& keys, int db, const Entry& entry) override;
  State state() const;
  bool walks() const { return walking_ && learning_ < Learning::ready && !loading_(); }
  void step();
  void visit(const Entry& entry);
  void sample(std::string_view text);
  // Returns the entry, which may have moved.
  const Entry& compress(Keyspace& keys, int db, const Entry& entry);
  void end_round(Instant now);

  Keyspace& keys_;
  CompressionCount& count_;
  const std::function<bool()> loading_;
  bool enabled_ = false;
  Instant now_{};

  bool walking_ = false;
  int db_ = 0;
  uint64_t cursor_ = 0;
  std::vector<const Entry*> met_;  // in one step
  size_t visited_ = 0;
  CompressionCount counted_;
  bool unfinished_ = false;  // the next round has work even if nothing changes
  State walked_;             // at the beginning of the last round
  Instant round_due_{};

  std::unique_ptr<TextCompressor> compressor_;
  unsigned tried_ = kTried;
  Learning learning_ = Learning::sampling;
  TextSamples samples_;
  bool has_trained_ = false;
  Seconds training_rest_{10};
  Instant sampling_due_{};
};

}  // namespace holdfast::node
