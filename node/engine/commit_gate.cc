#include "node/engine/commit_gate.h"

#include "common/server/server.h"
#include "node/engine/effects.h"
#include "node/engine/unsynced_keys.h"

namespace holdfast::node {

void CommitGate::wait_for(Requirement requirement, bool on) {
  if (waits_for(requirement) == on) return;
  const bool idle = needed_ == 0;
  needed_ ^= bit(requirement);
  if (needed_ == 0) {
    unsynced_.switch_off();
    effects_.remove_sink(*this);
    return;
  }
  if (!on) return;
  if (idle) effects_.add_sink(*this, Effects::SinkKind::log);
  unsynced_.switch_on();
  changed();
}

void CommitGate::changed() {
  changed_ = true;
  server_->gate().produce(turn_);
  server_->request_turn_end();
}

void CommitGate::feed(int, std::span<const std::string_view>) { changed(); }

void CommitGate::end_turn(const Offsets& ends, bool script_runs) {
  if (!script_runs) unsynced_.end_turn(changed_ ? turn_ : turn_ - 1);
  if (!changed_) return;
  changed_ = false;
  turns_.push_back({turn_++, needed_, ends});
  release();
}

void CommitGate::has(Requirement requirement, uint64_t offset) {
  safe_[static_cast<size_t>(requirement)] = offset;
  release();
}

void CommitGate::gone(Requirement requirement) {
  for (Turn& turn : turns_) turn.needed &= static_cast<uint8_t>(~bit(requirement));
  release();
}

void CommitGate::release() {
  const auto is_safe = [&](const Turn& turn) {
    for (size_t i = 0; i < safe_.size(); ++i) {
      if ((turn.needed >> i & 1) != 0 && turn.ends[i] > safe_[i]) return false;
    }
    return true;
  };
  uint64_t released = 0;
  while (!turns_.empty() && is_safe(turns_.front())) {
    released = turns_.front().number;
    turns_.pop_front();
  }
  if (released != 0) server_->release_gate(released);
}

size_t CommitGate::disconnect_waiting() { return server_->disconnect_waiting(); }

}  // namespace holdfast::node
