#include "node/eviction/memory_budget.h"

#include <algorithm>
#include <array>
#include <utility>

namespace holdfast::node {
namespace {

constexpr uint64_t kKilobyte = 1024, kMegabyte = 1024 * kKilobyte;
constexpr uint64_t kSmallOutput = 64 * kKilobyte;
constexpr Seconds kReaderPatience{10};
constexpr uint64_t kDesperatePercentLeft = 16;  // of the headroom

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

void MemoryBudget::configure(uint64_t limit, uint64_t hard_limit, uint64_t max_memory) {
  const uint64_t target = limit > max_memory ? limit : hard_limit;
  if (target == target_.bytes && hard_limit == hard_.bytes && max_memory == max_memory_) return;
  const auto with_headroom = [max_memory](uint64_t bytes) {
    return Limit{bytes, max_memory == 0 ? 0 : std::min(above(bytes, max_memory), bytes / 4)};
  };
  *this = MemoryBudget();
  hard_ = with_headroom(hard_limit);
  target_ = with_headroom(target);
  max_memory_ = eviction_limit_ = max_memory;
}

void MemoryBudget::set_kernel_memory(uint64_t bytes, uint64_t socket_bytes) {
  hard_.kernel_bytes = target_.kernel_bytes = bytes;
  socket_bytes_ = socket_bytes;
}

uint64_t MemoryBudget::Limit::leaving(uint64_t percent_of_headroom) const {
  return above(bytes - headroom / 100 * percent_of_headroom, kernel_bytes);
}

uint64_t MemoryBudget::threshold(MemoryPressure pressure) const {
  return (pressure == MemoryPressure::critical ? hard_ : target_).threshold(pressure);
}

uint64_t MemoryBudget::Limit::threshold(MemoryPressure pressure) const {
  constexpr std::array<uint64_t, 4> kPercentOfHeadroomLeft = {100, 64, 48, 28};
  return leaving(kPercentOfHeadroomLeft[std::to_underlying(pressure)]);
}

MemoryPressure MemoryBudget::pressure_at(uint64_t resident) const {
  using enum MemoryPressure;
  for (const MemoryPressure pressure : {critical, high, moderate}) {
    if (enabled() && resident >= threshold(pressure)) return pressure;
  }
  return none;
}

uint64_t MemoryBudget::step() const { return std::clamp(headroom() / 128, 128 * kKilobyte, kMegabyte); }

uint64_t MemoryBudget::allowance() const {
  return std::max(step(), above(threshold(MemoryPressure::moderate), sample_.resident) / 4);
}

// Writes can use memory faster than compaction or a snapshot frees it. They pay for each megabyte of growth, and pay more
// the higher it is, so their rate settles at what the background work can sustain.
Nanos MemoryBudget::delay_for(const Sample& sample) const {
  if (!sample.recovering || pressure_ < MemoryPressure::high) return Nanos(0);
  const uint64_t base = threshold(MemoryPressure::high);
  const double depth = ratio(sample.resident - base, target_.threshold(MemoryPressure::critical) - base);
  const double growth = ratio(above(sample.resident, std::max(sample_.resident, base)), kMegabyte);
  return std::chrono::duration_cast<Nanos>(kMaxDelay * depth * growth);
}

void MemoryBudget::measured(const Sample& sample, Instant now) {
  pressure_ = pressure_at(sample.resident);
  // Growth during a delay does not come from writes, and must not extend it without end.
  if (!delays_writes_ || pressure_ < MemoryPressure::high) delay_end_ = now + delay_for(sample);
  sample_ = sample;
  sample_.output += socket_bytes_;
  if (now >= room_end_) requested_room_ = 0;
  const bool critical = pressure_ == MemoryPressure::critical;
  // On a full queue, each pop leaves the critical level and the next push enters it again. That must not start a new wait.
  const bool waiting_helps =
      (sample.recovering || sample.may_evict || is_significant(sample_.output)) && now >= impatient_until_;
  refuses_writes_ = persists(critical, critical_since_, now) || (critical && !waiting_helps);
  if (refuses_writes_) impatient_until_ = now + kPatience;
  delays_writes_ = !refuses_writes_ && (critical || now < delay_end_);
}

// Other writes may be the only way out, so they wait only if they are evidently what makes the node grow.
bool MemoryBudget::delays(Growth growth, uint64_t snapshot_bytes) const {
  if (!delays_writes_ || growth == Growth::none) return false;
  return growth == Growth::certain || (is_desperate() && (growth == Growth::unknown || is_significant(snapshot_bytes)));
}

// Evicted keys leave holes, which free no page until they are compacted, and a snapshot even copies them. Following every
// measurement would therefore empty the cache.
void MemoryBudget::adjust_eviction(uint64_t counted, bool may_evict, Instant now) {
  // Each eviction adds site metadata, so evicting because of that metadata would only call for more evictions.
  const uint64_t lasting = above(sample_.resident, sample_.output + sample_.site_metadata);
  const uint64_t goal = threshold(MemoryPressure::moderate);
  const bool stuck = may_evict && !sample_.recovering && pressure_at(lasting) >= MemoryPressure::high;
  // A cache must try eviction before it refuses writes.
  const bool overdue = stuck && critical_since_ && stuck_since_ < critical_since_;
  if (persists(stuck, stuck_since_, now) || overdue) {
    eviction_limit_ = std::clamp(above(counted, lasting - goal), max_memory_ / 2, eviction_limit_);
    stuck_since_ = now;
  } else if (!may_evict) {
    eviction_limit_ = max_memory_;
  } else if (lasting < goal) {
    eviction_limit_ = std::clamp(counted + (goal - lasting), eviction_limit_, max_memory_);
  }
}

bool MemoryBudget::request_room(uint64_t bytes, Instant now) {
  if (bytes > max_memory_ / 2) return false;
  if (bytes >= requested_room_) {
    requested_room_ = bytes;
    room_end_ = now + kRoomPeriod;
  }
  return true;
}

std::optional<uint64_t> MemoryBudget::output_limit() const {
  const bool sheds = pressure_ == MemoryPressure::critical && is_significant(sample_.output);
  return sheds ? std::optional(headroom() / 16) : std::nullopt;
}

uint64_t MemoryBudget::socket_allowance(uint64_t resident) const {
  return std::max(step(), above(limit_for_requests().leaving(kDesperatePercentLeft), resident) / 4);
}

// Each socket can take more than its share of socket_room(), so very many slow clients still fill the memory. They are
// disconnected before the node would refuse writes because of them.
uint64_t MemoryBudget::socket_excess(uint64_t resident, Instant now) const {
  const Limit limit = limit_for_requests();
  const bool overdue = critical_since_ && now - *critical_since_ >= kPatience / 2;
  const bool sheds = socket_bytes_ > socket_room() && (overdue || resident >= limit.leaving(kDesperatePercentLeft));
  return sheds ? above(resident, limit.threshold(MemoryPressure::high)) : 0;
}

// Many clients send a whole pipeline before they read, so the node keeps receiving from a delayed one. That saves memory
// only while its requests are smaller than its replies.
bool MemoryBudget::delays_reader(uint64_t unread_bytes, uint64_t input_bytes) const {
  const bool high = enabled() && sample_.resident >= hard_.threshold(MemoryPressure::high);
  return high && is_significant(sample_.output) && unread_bytes > kSmallOutput &&
         (input_bytes < std::max(unread_bytes, kMegabyte) || is_desperate());
}

// At 96%, holding and refusing writes has not stopped the growth.
bool MemoryBudget::is_desperate() const {
  return enabled() && sample_.resident >= hard_.leaving(kDesperatePercentLeft);
}

bool MemoryBudget::drops_reader(Nanos idle, uint64_t input_bytes) const {
  return idle > kReaderPatience || (is_desperate() && input_bytes >= kMegabyte);
}

// A replica that waited for the rest of its snapshot could stop a strict-mode group.
bool MemoryBudget::cancels_snapshot(uint64_t held_bytes, bool replica) const {
  return is_significant(held_bytes) && (is_desperate() || (replica && refuses_writes_));
}

// Without a budget, the operator has set no memory aside, so the margin of a large node is kept small.
MemoryBudget::Limit MemoryBudget::limit_for_requests() const {
  if (enabled()) return hard_;
  return {hard_.bytes, std::min(hard_.bytes / 4, std::max(256 * kMegabyte, hard_.bytes / 16)), hard_.kernel_bytes};
}

// A costly request gets 99% instead of 94%.
bool MemoryBudget::fits_request(uint64_t resident, bool costly) const {
  constexpr uint64_t kKernelBytes = 2 * kMegabyte;  // what the kernel charges even a small container for
  const Limit limit = limit_for_requests();
  return limit.bytes == 0 || resident <= limit.leaving(24) || (costly && resident + kKernelBytes <= limit.leaving(4));
}

bool MemoryBudget::fits_small_request(uint64_t resident) const {
  const uint64_t page_tables = hard_.bytes / 256, margin = std::min(3 * kMegabyte, hard_.bytes / 32);
  return fits_request(resident, true) || resident + page_tables + margin <= hard_.leaving(0);
}

bool MemoryBudget::fits_value(uint64_t resident) const {
  return hard_.bytes == 0 || resident < limit_for_requests().threshold(MemoryPressure::critical);
}

}  // namespace holdfast::node
