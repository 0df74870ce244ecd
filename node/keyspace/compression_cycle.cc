#include "node/keyspace/compression_cycle.h"

#include <algorithm>
#include <utility>

namespace holdfast::node {

namespace {

static_assert(CompressionCycle::kLongest < kWorthTaking);  // a snapshot keeps the address of a longer string's entry

// Looking at a key takes some 100 ns, so rounds take a twentieth of the time where they find nothing to do.
constexpr Micros kRestForKey{2};
constexpr Seconds kLongestTrainingRest{1200};

// Returns the entry's string if it may be compressed, or else an empty one.
std::string_view candidate_of(const Entry& entry) {
  const std::string_view text = entry.whole_text();
  const bool fits = text.size() >= CompressionCycle::kShortest && text.size() <= CompressionCycle::kLongest;
  return fits ? text : std::string_view();
}

}  // namespace

void CompressionCycle::set_enabled(bool on) {
  if (std::exchange(enabled_, on) == on) return;
  keys_.set_arrivals(on ? this : nullptr);
  unfinished_ = true;
  if (on && compressor_ == nullptr) compressor_ = std::make_unique<TextCompressor>();
}

CompressionCycle::State CompressionCycle::state() const {
  State state{.changes = keys_.changes()};
  for (int db = 0; db < keys_.database_count(); ++db) state.bytes += keys_.memory_bytes(db);
  return state;
}

// --- Rounds ---

bool CompressionCycle::tick(Instant now) {
  now_ = now;
  if (!enabled_ && count_.values == 0 && !unfinished_ && !walking_) return false;
  if (learning_ == Learning::resting && now >= sampling_due_) learning_ = Learning::sampling;
  if (!walking_ && now >= round_due_ && !loading_()) {
    round_due_ = now + kLeastRest;
    const State before = std::exchange(walked_, state());
    walking_ = std::exchange(unfinished_, false) || walked_ != before;
  }
  return walks();
}

bool CompressionCycle::slice(const Clock& clock, Instant until) {
  while (walks()) {
    step();
    const Instant now = clock.now();
    if (db_ == keys_.database_count()) end_round(now);
    if (now >= until) break;
  }
  return walks();
}

void CompressionCycle::step() {
  met_.clear();
  cursor_ = keys_.scan(db_, cursor_, [this](const Entry& entry) { met_.push_back(&entry); });
  for (const Entry* entry : met_) visit(*entry);
  visited_ += met_.size();
  if (cursor_ == 0) ++db_;
}

void CompressionCycle::visit(const Entry& entry) {
  const Entry* stored = &entry;
  if (const std::string_view text = candidate_of(entry); enabled_ && !text.empty()) {
    if (entry.age() == kWritten) {
      Keyspace::set_age(entry, kNoted);
      unfinished_ = true;
      sample(text);
    } else if (entry.age() != tried_) {
      stored = &compress(keys_, db_, entry);
    }
  }
  if (!stored->is_compressed()) return;
  ++counted_.values;
  counted_.saved_bytes += stored->saved_bytes();
}

const Entry& CompressionCycle::compress(Keyspace& keys, int db, const Entry& entry) {
  constexpr size_t kSizeClass = 16;
  const std::string_view text = entry.whole_text();
  const size_t most = std::min(text.size() - std::max(text.size() / 8, kSizeClass), Entry::kMaxEmbedded);
  if (const auto compressed = compressor_->compress(text, most)) return keys.store_compressed(db, entry, *compressed);
  Keyspace::set_age(entry, tried_);
  return entry;
}

void CompressionCycle::end_round(Instant now) {
  walking_ = false;
  db_ = 0;
  count_ = std::exchange(counted_, {});
  round_due_ = now + std::max<Micros>(kLeastRest, kRestForKey * static_cast<int64_t>(std::exchange(visited_, 0)));
  if (learning_ == Learning::sampling && samples_.enough()) learning_ = Learning::ready;
}

// --- Dictionaries ---

void CompressionCycle::sample(std::string_view text) {
  if (learning_ != Learning::sampling) return;
  samples_.add(text);
  if (samples_.full()) learning_ = Learning::ready;
}

std::optional<CompressionCycle::Training> CompressionCycle::take_training() {
  if (learning_ != Learning::ready) return std::nullopt;
  learning_ = Learning::training;
  return Training{std::exchange(samples_, {}), compressor_->dictionary()};
}

void CompressionCycle::trained(std::unique_ptr<TextCompressor> better) {
  has_trained_ = true;
  learning_ = Learning::resting;
  const bool last = TextCompressor::published() == TextCompressor::kMostDictionaries;
  sampling_due_ = last ? Instant::max() : now_ + training_rest_;
  training_rest_ = std::min(4 * training_rest_, kLongestTrainingRest);
  if (better == nullptr || !better->publish()) return;
  compressor_ = std::move(better);
  tried_ ^= 1;
  unfinished_ = true;
}

// --- Loading ---

// The strings that the first dictionary is made of stay plain for now.
void CompressionCycle::arrived(Keyspace& keys, int db, const Entry& entry) {
  const std::string_view text = candidate_of(entry);
  if (text.empty() || !loading_()) return;
  sample(text);
  if (!has_trained_ && learning_ == Learning::ready) trained(take_training()->run());
  if (has_trained_ || learning_ == Learning::training) compress(keys, db, entry);
}

}  // namespace holdfast::node
