#include "node/io/background/compactor.h"

#include <utility>

#include "common/log/log.h"
#include "node/background/urgent_compaction.h"
#include "node/engine/statistics.h"
#include "node/io/background/process_facts.h"

namespace holdfast::node {

namespace {

MemoryUse measure() {
  const MemoryFacts facts = allocator_facts();
  return {.allocated_bytes = facts.allocated_bytes, .active_bytes = facts.active_bytes};
}

}  // namespace

Compactor::Compactor(BackgroundDriver& background, const Clock& clock, Node& node,
                     std::function<bool(bool urgent)> may_run)
    : background_(background),
      clock_(clock),
      node_(node),
      may_run_(std::move(may_run)),
      task_(background.add([this](Instant until) { return slice(until); })) {
  configure({});
}

void Compactor::configure(const CompactionConfig& config) {
  configured_ = config;
  update_config();
  if (policy_.running()) end_run();
  policy_.stop();
  measure_due_ = clock_.now();
}

void Compactor::update_config() {
  config_ = urgent() ? urgent_compaction(configured_, headroom_, pressure_ >= MemoryPressure::high) : configured_;
  config_.enabled &= can_compact();
  mover_.set_thorough(urgent());
}

// Slabs become free only late in a walk, so a walk keeps its urgency until it ends.
void Compactor::set_pressure(MemoryPressure pressure, uint64_t headroom) {
  if (pressure == pressure_ || (pressure < pressure_ && policy_.running() && !walked_)) return;
  const bool rose = pressure > std::exchange(pressure_, pressure);
  headroom_ = headroom;
  walked_ = false;
  update_config();
  if (!rose) return;
  measure_due_ = clock_.now();
  tick();
}

void Compactor::tick() {
  const Instant now = clock_.now();
  if (policy_.running()) node_.compaction().current_time = now - run_began_;
  if (now < measure_due_) return;
  measure_due_ = urgent() ? now : now + kPeriod;
  const bool was_running = policy_.running();
  if (config_.enabled || was_running) policy_.measured(measure(), config_);
  // Update this only now, so that INFO also shows a run that has ended since the last measurement.
  node_.compaction().running_percent = policy_.effort();
  if (was_running && !policy_.running()) end_run();
  if (!policy_.running()) return;
  if (!was_running) run_began_ = now;
  // Free blocks in the thread's cache can each keep an otherwise empty slab.
  flush_thread_cache();
  go_on();
}

void Compactor::go_on() {
  node_.compaction().running_percent = policy_.effort();
  background_.want(task_, policy_.effort() / 100.0);
}

void Compactor::end_run() {
  CompactionState& state = node_.compaction();
  const Nanos took = clock_.now() - run_began_;
  state.total_time += took;
  state.current_time = Nanos(0);
  const MemoryUse use = measure();
  log::verbose("Compacted memory for {} ms: {} bytes allocated, {} bytes in active pages", count_ms(took),
               use.allocated_bytes, use.active_bytes);
}

bool Compactor::slice(Instant until) {
  if (!policy_.running()) return false;
  if (node_.loading() || !may_run_(urgent())) return false;  // the next tick tries again
  const Instant begin = clock_.now();
  Instant now = begin;
  bool walked = false;
  while (!walked && now < until) {
    walked = node_.keys().compact(mover_, node_.compaction().count);
    now = clock_.now();
  }
  node_.statistics().note_latency("active-defrag-cycle", now - begin);
  if (walked) {
    walked_ = true;
    policy_.walked(measure(), config_);
    policy_.running() ? go_on() : end_run();
  }
  return policy_.running();
}

}  // namespace holdfast::node
