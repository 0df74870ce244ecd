// Compresses strings between requests (`value-compression`). Pure; executor thread only.
//
// A round walks through all keys. It notes each string that has been written since the round before, and compresses those
// that it has noted then: a value that is written all the time stays plain. Each string is tried once with each dictionary,
// also one that is compressed already. Rounds begin only if the data has changed.
//
// Dictionaries are trained on samples of a whole round, ever less often. While a data set is loaded its strings are
// compressed as they come, since it may not fit into the memory otherwise; a dictionary is trained whenever they have more
// in common than the present one knows. An earlier dictionary that fits the samples is used again instead of a new one.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/time/clock.h"
#include "node/keyspace/keyspace.h"
#include "node/types/compressed_text.h"

namespace holdfast::node {

struct CompressionCount {
  // What the last whole round has found.
  size_t values = 0;
  size_t saved_bytes = 0;
  // Of the samples that are being taken or trained on. No key is evicted for them.
  size_t sample_bytes = 0;
};

class CompressionCycle final : private Keyspace::Arrivals {
 public:
  static constexpr size_t kShortest = 64, kLongest = 32 * 1024;  // strings that are compressed
  static constexpr Seconds kMinRest{2};                          // between two rounds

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

  // The strings of a load, in windows of about 1 MB.
  struct Load {
    static constexpr size_t kMaxTrainings = 8, kWindowsForTraining = 32;
    TextSamples samples;
    size_t plain_bytes = 0, stored_bytes = 0;             // of this window
    double vain_promise = 1;                              // of the last window for which a training was in vain
    size_t credit = kMaxTrainings * kWindowsForTraining;  // in windows
  };

  void arrived(Keyspace& keys, int db, const Entry& entry) override;
  void end_window(Load& load);
  State state() const;
  bool walks() const { return walking_ && learning_ < Learning::ready && !loading_(); }
  void begin_round(Instant now);
  void step();
  void visit(const Entry& entry);
  // Compresses a string, plain or compressed, if it shrinks. Returns the entry, which may have moved.
  const Entry& compress(Keyspace& keys, int db, const Entry& entry);
  void end_round(Instant now);
  bool adopt(std::unique_ptr<TextCompressor> better);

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
  size_t strings_ = 0;  // of those, the ones that are compressed, or may be
  CompressionCount counted_;
  bool unfinished_ = false;  // the next round has work even if nothing changes
  State walked_;             // at the beginning of the last round
  Instant round_due_{};

  std::unique_ptr<TextCompressor> compressor_;
  unsigned tried_ = kTried;
  Learning learning_ = Learning::resting;
  bool outdated_ = false;  // the dictionary has changed since the training began
  TextSamples samples_;
  std::optional<int64_t> sampled_changes_;  // of the keyspace, at the last round that took samples
  size_t sampled_strings_ = 0;
  Seconds training_rest_{10};
  Instant sampling_due_{};
  std::optional<Load> load_;
};

}  // namespace holdfast::node
