#include "sentinel/proxy/core/waiting_room.h"

#include <algorithm>

namespace holdfast::sentinel::proxy {

WaitingRoom::Ticket WaitingRoom::enter(ClientId client, bool urgent, bool subscriber) {
  const Priority priority = urgent ? Priority::urgent : subscriber ? Priority::subscriber : Priority::idle;
  return waiting_.emplace(Ticket(priority, ++tickets_), client).first->first;
}

void WaitingRoom::make_urgent(Ticket& ticket) {
  if (ticket.first != Priority::urgent) ticket = enter(waiting_.extract(ticket).mapped(), true);
}

std::optional<WaitingRoom::ClientId> WaitingRoom::admit(Instant now) {
  const bool may = down_since_ ? attempts_ == 0 && now >= next_attempt_ : attempts_ < allowed_attempts_;
  if (waiting_.empty() || !may) return std::nullopt;
  auto next = waiting_.begin();
  // A primary may accept new clients before it resumes old ones, so the probes go to everybody in turn.
  for (const Priority priority : {Priority::subscriber, Priority::idle}) {
    const auto patient = waiting_.lower_bound(Ticket(priority, 0));
    if (down_since_ && patient != waiting_.end() && patient->first.second < next->first.second) next = patient;
  }
  ++attempts_;
  return waiting_.extract(next).mapped();
}

void WaitingRoom::connected(Nanos duration) {
  fastest_ = std::min(fastest_, duration);
  const bool quick = duration - fastest_ < kQuickHandshake;
  allowed_attempts_ = std::clamp(quick ? allowed_attempts_ + 1 : allowed_attempts_ - 1, min_attempts_, kMaxAttempts);
}

void WaitingRoom::attempt_ended(Outcome outcome, Instant now) {
  --attempts_;
  if (outcome == Outcome::abandoned) return;
  unreachable_ = outcome == Outcome::unreachable;
  refused_ = outcome == Outcome::refused || (refused_ && outcome != Outcome::served);
  if (outcome == Outcome::served) return down_since_.reset();
  if (!down_since_) down_since_ = now;
  next_attempt_ = now + kRetryPause;
  allowed_attempts_ = min_attempts_;
}

void WaitingRoom::primary_changed() {
  next_attempt_ = {};
  allowed_attempts_ = min_attempts_;
  fastest_ = kDistantHandshake;
}

std::optional<Instant> WaitingRoom::deadline() const {
  return down_since_ && attempts_ == 0 && !waiting_.empty() ? std::optional(next_attempt_) : std::nullopt;
}

}  // namespace holdfast::sentinel::proxy
