#include "node/eviction/memory_budget.h"

#include <algorithm>
#include <array>
#include <utility>

namespace holdfast::node {
namespace {

constexpr uint64_t kKilobyte = 1024, kMegabyte = 1024 * kKilobyte;
constexpr uint64_t kSmallOutput = 64 * kKilobyte;

uint64_t above(uint64_t value, uint64_t base) { return value - std::min(value, base); }

double ratio(uint64_t part, uint64_t whole) {
  return part >= whole ? 1 : static_cast<double>(part) / static_cast<double>(whole);
}

// Returns whether the condition has held for kPatience without a break.
bool persists(bool condition, std::optional<Instant>& since, Instant now) {
  since = condition ? std::optional(since.value_or(now)) : std::nullopt;
  return since && now - *since >= MemoryBudget::kPatience;
}

}  // namespace

std::string_view pressure_name(MemoryPressure pressure) {
  constexpr std::array<std::string_view, 4> kNames = {"none", "moderate", "high", "critical"};
  return kNames[std::to_underlying(pressure)];
}

void MemoryBudget::configure(uint64_t limit, uint64_t max_memory) {
  if (limit == limit_ && max_memory == max_memory_) return;
  *this = MemoryBudget();
  limit_ = limit;
  max_memory_ = eviction_limit_ = max_memory;
  headroom_ = max_memory == 0 ? 0 : std::min(above(limit, max_memory), limit / 4);
}

uint64_t MemoryBudget::threshold(MemoryPressure pressure) const {
  constexpr std::array<uint64_t, 4> kPercentOfHeadroomLeft = {100, 64, 48, 28};
  return limit_ - headroom_ / 100 * kPercentOfHeadroomLeft[std::to_underlying(pressure)];
}

MemoryPressure MemoryBudget::pressure_at(uint64_t resident) const {
  using enum MemoryPressure;
  for (const MemoryPressure pressure : {critical, high, moderate}) {
    if (enabled() && resident >= threshold(pressure)) return pressure;
  }
  return none;
}

uint64_t MemoryBudget::step() const { return std::clamp(headroom_ / 128, 128 * kKilobyte, kMegabyte); }

uint64_t MemoryBudget::allowance() const {
  return std::max(step(), above(threshold(MemoryPressure::moderate), sample_.resident) / 4);
}

// Writes can use memory faster than compaction or a snapshot frees it. They pay for each megabyte of growth, and pay more
// the higher it is, so their rate settles at what the background work can sustain.
Nanos MemoryBudget::delay_for(const Sample& sample) const {
  if (!sample.recovering || pressure_ < MemoryPressure::high) return Nanos(0);
  const uint64_t base = threshold(MemoryPressure::high);
  const double depth = ratio(sample.resident - base, threshold(MemoryPressure::critical) - base);
  const double growth = ratio(above(sample.resident, std::max(sample_.resident, base)), kMegabyte);
  return std::chrono::duration_cast<Nanos>(kMaxDelay * depth * growth);
}

void MemoryBudget::measured(const Sample& sample, Instant now) {
  pressure_ = pressure_at(sample.resident);
  // Growth during a delay does not come from writes, and must not extend it without end.
  if (!delays_writes_ || pressure_ < MemoryPressure::high) delay_end_ = now + delay_for(sample);
  sample_ = sample;
  const bool critical = pressure_ == MemoryPressure::critical;
  refuses_writes_ = persists(critical, critical_since_, now);
  delays_writes_ = now < delay_end_ || (critical && !refuses_writes_);
}

// Evicted keys leave holes, which free no page until they are compacted, and a snapshot even copies them. Following every
// measurement would therefore empty the cache.
void MemoryBudget::adjust_eviction(uint64_t counted, bool may_evict, Instant now) {
  const uint64_t lasting = above(sample_.resident, sample_.output), goal = threshold(MemoryPressure::moderate);
  const bool stuck = may_evict && !sample_.recovering && pressure_at(lasting) >= MemoryPressure::high;
  if (persists(stuck, stuck_since_, now)) {
    eviction_limit_ = std::clamp(above(counted, lasting - goal), max_memory_ / 2, eviction_limit_);
    stuck_since_.reset();
  } else if (!may_evict) {
    eviction_limit_ = max_memory_;
  } else if (lasting < goal) {
    eviction_limit_ = std::clamp(counted + (goal - lasting), eviction_limit_, max_memory_);
  }
}

std::optional<uint64_t> MemoryBudget::output_limit() const {
  const uint64_t most = headroom_ / 16;
  return pressure_ >= MemoryPressure::high && sample_.output > most ? std::optional(most) : std::nullopt;
}

bool MemoryBudget::delays_reader(uint64_t unread_bytes) const {
  return unread_bytes > kSmallOutput && output_limit().has_value();
}

// A script that fails keeps its earlier writes, so it may use more than other requests, and a small one never fails.
bool MemoryBudget::fits_script(uint64_t heap, uint64_t resident) const {
  return !enabled() || heap <= std::max(headroom_ / 32, 4 * kMegabyte) ||
         resident <= threshold(MemoryPressure::critical) + headroom_ / 25;
}

}  // namespace holdfast::node
