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

bool CommitGate::confirm() {
  if (!waits_for(Requirement::voters)) return false;
  if (ask_) ask_();
  changed();
  return true;
}

void CommitGate::end_turn(const Offsets& ends, bool script_runs) {
  if (!script_runs) unsynced_.end_turn(changed_ ? turn_ : turn_ - 1);
  if (!changed_) return;
  changed_ = false;
  turns_.push_back({turn_++, needed_, ends});
  release();
}

void CommitGate::aof_has(AofOffset offset) {
  safe_.aof = offset;
  release();
}

void CommitGate::voters_have(uint64_t stream_offset) {
  safe_.stream = stream_offset;
  release();
}

void CommitGate::gone(Requirement requirement) {
  for (Turn& turn : turns_) turn.needed &= static_cast<uint8_t>(~bit(requirement));
  release();
}

void CommitGate::release() {
  const auto is_safe = [&](const Turn& turn) {
    return ((turn.needed & bit(Requirement::aof)) == 0 || turn.ends.aof <= safe_.aof) &&
           ((turn.needed & bit(Requirement::voters)) == 0 || turn.ends.stream <= safe_.stream);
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
