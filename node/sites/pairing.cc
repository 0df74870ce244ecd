#include "node/sites/pairing.h"

#include <algorithm>
#include <tuple>

namespace holdfast::node::sites {

namespace {

constexpr Millis kShortestDialPause{250};
constexpr Millis kDialTimeout{3000};

}  // namespace

bool Rank::outranks(const Rank& other) const {
  return term != other.term && std::tie(epoch, term) > std::tie(other.epoch, other.term);
}

bool Pairing::poll(const ConnectionPair* current) {
  if (dialed_ && env_.now() >= dialed_->deadline) close(dialed_->connection);
  while (!callers_.empty() && env_.now() >= callers_.front().deadline) close(callers_.front().connection);
  if (dialed_ || env_.now() < next_dial_at_) return false;
  return current == nullptr ||
         std::ranges::any_of(callers_, [&](const Unpaired& caller) { return caller.rank->outranks(current->rank); });
}

void Pairing::dialed(ConnectionId connection) {
  dialed_ = Unpaired{connection, env_.now() + kDialTimeout};
  pause();
}

void Pairing::pause() {
  next_dial_at_ = env_.now() + kShortestDialPause + Millis(env_.random().below(kShortestDialPause.count()));
}

void Pairing::reached(Rank rank, uint64_t version, const ConnectionPair* current) {
  if (current != nullptr && !rank.outranks(current->rank)) return close(dialed_->connection);
  dialed_->rank = rank;
  dialed_->version = version;
  dialed_->deadline = env_.now() + kDialTimeout;
}

void Pairing::called(ConnectionId connection, Rank rank) {
  // A primary dials one connection at a time, so it has given up its earlier one.
  const auto earlier = std::ranges::find(callers_, rank.term, [](const Unpaired& caller) { return caller.rank->term; });
  if (earlier != callers_.end()) close(earlier->connection);
  if (callers_.size() == kMaxCallers) close(callers_.front().connection);
  callers_.push_back({connection, env_.now() + kSilenceTimeout, rank});
}

std::optional<ConnectionPair> Pairing::take_pair() {
  if (!dialed_ || !dialed_->rank) return std::nullopt;
  const auto was_reached = [&](const Unpaired& caller) { return caller.rank->term == dialed_->rank->term; };
  const auto caller = std::ranges::find_if(callers_, was_reached);
  if (caller == callers_.end()) return std::nullopt;
  const ConnectionPair pair{dialed_->connection, caller->connection, *dialed_->rank, dialed_->version};
  callers_.erase(caller);
  dialed_.reset();
  return pair;
}

void Pairing::close(ConnectionId connection) {
  if (is_dialed(connection)) {
    dialed_.reset();
  } else if (std::erase_if(callers_, [&](const Unpaired& caller) { return caller.connection == connection; }) == 0) {
    return;
  }
  env_.close(connection);
}

void Pairing::close_all() {
  if (dialed_) close(dialed_->connection);
  while (!callers_.empty()) close(callers_.front().connection);
}

}  // namespace holdfast::node::sites
