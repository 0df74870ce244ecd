#include "node/role/write_recovery.h"

#include <algorithm>
#include <utility>

namespace holdfast::node {

void WriteRecovery::begin(std::vector<Endpoint> replicas, int64_t offset, Nanos patience, Instant now) {
  end();
  phase_ = Phase::waiting;
  expected_ = std::move(replicas);
  offset_ = offset;
  patience_ = patience;
  deadline_ = now + patience;
}

WriteRecovery::Answer WriteRecovery::asked(const Endpoint& replica, bool ours, int64_t offset, Instant now,
                                           bool is_holdfast) {
  if (phase_ == Phase::off) return Answer::later;
  const Report report{ours ? offset : -1, is_holdfast};
  const auto [it, first] = heard_.try_emplace(replica, report);
  // One that was given up stays so: it would be chosen again and again.
  if (!first && it->second.offset >= 0) it->second = report;
  if (phase_ == Phase::waiting && missing() == 0) choose(now);
  if (replica != source_) return Answer::later;
  if (phase_ == Phase::taking_back) return Answer::go_on;  // its link was lost, and it serves nothing without one
  if (phase_ != Phase::summoning) return Answer::later;
  phase_ = Phase::taking_back;
  target_ = it->second.offset;
  deadline_ = now + patience_;
  return Answer::go_on;
}

void WriteRecovery::poll(int64_t offset, bool linked, Instant now) {
  offset_ = std::max(offset_, offset);
  switch (phase_) {
    case Phase::off:
      return;
    case Phase::waiting:
      if (now >= deadline_) choose(now);
      return;
    case Phase::summoning:
      if (now >= deadline_) give_up_source(now);
      return;
    case Phase::taking_back:
      if (linked && offset_ >= target_) return choose(now);
      if (linked) deadline_ = now + patience_;
      if (now >= deadline_) give_up_source(now);
      return;
  }
}

size_t WriteRecovery::missing() const {
  return static_cast<size_t>(
      std::ranges::count_if(expected_, [this](const Endpoint& replica) { return !heard_.contains(replica); }));
}

void WriteRecovery::give_up_source(Instant now) {
  missed_ = true;
  heard_[source_].offset = -1;
  choose(now);
}

// Chooses the replica that has the most, if that is more than this node has; else the recovery is over.
void WriteRecovery::choose(Instant now) {
  const auto best = std::ranges::max_element(
      heard_, {}, [](const auto& entry) { return std::pair(entry.second.offset, entry.second.is_holdfast); });
  if (best == heard_.end() || best->second.offset <= offset_) {
    phase_ = Phase::off;
    source_ = {};
    return;
  }
  phase_ = Phase::summoning;
  source_ = best->first;
  target_ = best->second.offset;
  deadline_ = now + patience_;
}

Instant WriteRecovery::deadline() const { return phase_ == Phase::off ? Instant::max() : deadline_; }

}  // namespace holdfast::node
