#include "node/keyspace/compression_cycle.h"

#include <algorithm>
#include <utility>

namespace holdfast::node {

namespace {

static_assert(CompressionCycle::kLongest < kWorthTaking);  // a snapshot keeps the address of a longer string's entry

// Looking at a key takes some 100 ns, so rounds take a twentieth of the time where they find nothing to do.
constexpr Micros kRestForKey{2};
constexpr Seconds kLongestTrainingRest{1200};

// Returns whether the entry has a plain string that may be compressed.
bool is_candidate(const Entry& entry) {
  const size_t length = entry.whole_text().size();
  return length >= CompressionCycle::kShortest && length <= CompressionCycle::kLongest;
}

void offer(TextSamples& samples, const Entry& entry) {
  if (Value::Scratch scratch; samples.wants_next()) samples.add(entry.bytes(scratch));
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
  if (loading_()) return false;
  load_.reset();
  if (!walking_ && learning_ == Learning::resting && now >= round_due_) begin_round(now);
  return walks();
}

void CompressionCycle::begin_round(Instant now) {
  round_due_ = now + kMinRest;
  const State before = std::exchange(walked_, state());
  if (enabled_ && now >= sampling_due_ && sampled_changes_ != walked_.changes) {
    learning_ = Learning::sampling;
    sampled_changes_ = walked_.changes;
  }
  walking_ = std::exchange(unfinished_, false) || walked_ != before || learning_ == Learning::sampling;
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
  if (!entry.is_compressed() && !is_candidate(entry)) return;
  ++strings_;
  if (learning_ == Learning::sampling) {
    offer(samples_, entry);
    count_.sample_bytes = samples_.memory_bytes();
  }
  const Entry* stored = &entry;
  if (enabled_ && entry.age() == kWritten) {
    Keyspace::set_age(entry, kNoted);
    unfinished_ = true;
  } else if (enabled_ && entry.age() != tried_) {
    stored = &compress(keys_, db_, entry);
  }
  if (!stored->is_compressed()) return;
  ++counted_.values;
  counted_.saved_bytes += stored->saved_bytes();
}

const Entry& CompressionCycle::compress(Keyspace& keys, int db, const Entry& entry) {
  constexpr size_t kSizeClass = 16;
  Value::Scratch scratch;
  const std::string_view text = entry.bytes(scratch);
  const size_t most = entry.is_compressed()
                          ? entry.packed().bytes.size() - 1
                          : std::min(text.size() - std::max(text.size() / 8, kSizeClass), Entry::kMaxEmbedded);
  const auto compressed = compressor_->compress(text, most);
  const Entry& stored = compressed ? keys.store_compressed(db, entry, *compressed) : entry;
  Keyspace::set_age(stored, tried_);
  return stored;
}

void CompressionCycle::end_round(Instant now) {
  walking_ = false;
  db_ = 0;
  count_.values = std::exchange(counted_.values, 0);
  count_.saved_bytes = std::exchange(counted_.saved_bytes, 0);
  round_due_ = now + std::max<Micros>(kMinRest, kRestForKey * static_cast<int64_t>(std::exchange(visited_, 0)));
  const size_t strings = std::exchange(strings_, 0);
  if (learning_ == Learning::sampling) {
    sampled_strings_ = strings;
    learning_ = samples_.enough() ? Learning::ready : Learning::resting;
    if (learning_ == Learning::resting) {
      samples_ = {};
      count_.sample_bytes = 0;
    }
  } else if (strings > sampled_strings_ + sampled_strings_ / 4) {
    sampling_due_ = now;  // the new ones may be of another kind
  }
}

// --- Dictionaries ---

std::optional<CompressionCycle::Training> CompressionCycle::take_training() {
  if (learning_ != Learning::ready) return std::nullopt;
  learning_ = Learning::training;
  outdated_ = false;
  return Training{std::exchange(samples_, {}), compressor_->dictionary()};
}

void CompressionCycle::trained(std::unique_ptr<TextCompressor> better) {
  learning_ = Learning::resting;
  count_.sample_bytes = 0;
  sampling_due_ = now_ + training_rest_;
  training_rest_ = std::min(4 * training_rest_, kLongestTrainingRest);
  if (!outdated_ && !loading_() && adopt(std::move(better))) tried_ ^= 1;
}

bool CompressionCycle::adopt(std::unique_ptr<TextCompressor> better) {
  if (better == nullptr || !better->publish()) return false;
  compressor_ = std::move(better);
  outdated_ = unfinished_ = true;
  return true;
}

// --- Loading ---

void CompressionCycle::arrived(Keyspace& keys, int db, const Entry& entry) {
  constexpr size_t kWindowBytes = size_t{1} << 20;
  if (!is_candidate(entry) || !loading_()) return;
  Load& load = load_ ? *load_ : load_.emplace(Load{});
  offer(load.samples, entry);
  load.plain_bytes += entry.text().size();
  const Entry& stored = compress(keys, db, entry);
  load.stored_bytes += (stored.is_compressed() ? stored.packed().bytes : stored.text()).size();
  if (compressor_->dictionary().empty()) Keyspace::set_age(stored, kNoted);  // a round tries it again
  if (load.plain_bytes >= kWindowBytes && load.samples.enough()) end_window(load);
}

// A training takes as long as compressing some ten windows, so data that changes all the time gets few.
void CompressionCycle::end_window(Load& load) {
  const TextSamples samples = std::exchange(load.samples, {});
  const double ratio = static_cast<double>(std::exchange(load.stored_bytes, 0)) /
                       static_cast<double>(std::exchange(load.plain_bytes, 0));
  load.credit = std::min(load.credit + 1, Load::kMaxTrainings * Load::kWindowsForTraining);
  const double promise = ratio / samples.joint_ratio();  // how many times smaller a dictionary might make them
  load.vain_promise = std::clamp(promise, 1.0, load.vain_promise);
  if (promise <= 1.2 * load.vain_promise || load.credit < Load::kWindowsForTraining) return;
  load.credit -= Load::kWindowsForTraining;
  load.vain_promise = adopt(samples.train(compressor_->dictionary())) ? 1 : promise;
}

}  // namespace holdfast::node
