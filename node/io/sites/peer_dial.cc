#include "node/io/sites/peer_dial.h"

#include <algorithm>
#include <utility>

namespace holdfast::node {

namespace {

// SiteMachine abandons a dial after three seconds, but cannot say what has failed.
constexpr Millis kWholeDialTimeout{2800};
constexpr Millis kAttemptsBeginWithin{1000};

}  // namespace

PeerDial::PeerDial(boost::asio::io_context& io, std::shared_ptr<PeerAddresses> addresses,
                   DialedConnection::Options options, std::string greeting, std::function<void()> wake)
    : io_(io),
      addresses_(std::move(addresses)),
      order_(addresses_->begin_dial()),
      options_(std::move(options)),
      greeting_(std::move(greeting)),
      wake_(std::move(wake)),
      next_attempt_(io) {
  try_next_address();
}

bool PeerDial::uses_only(const PeerAddresses& listed) const {
  const auto is_listed = [&](const Endpoint& address) { return std::ranges::count(listed.all(), address) > 0; };
  return chosen_ != nullptr ? is_listed(chosen_->address()) : std::ranges::all_of(order_, is_listed);
}

void PeerDial::close() {
  next_attempt_.stop();
  for (DialedConnection& attempt : attempts_) attempt.close();
}

void PeerDial::try_next_address() {
  if (attempts_.size() == order_.size()) return;
  const Millis interval = kAttemptsBeginWithin / std::ssize(order_);
  DialedConnection::Options options = options_;
  options.socket.address = order_[attempts_.size()];
  options.socket.timeout = kWholeDialTimeout - interval * std::ssize(attempts_);
  options.asks_first = order_.size() > 1;
  DialedConnection::Events& events = *this;
  attempts_.emplace_back(io_, std::move(options), greeting_, events);
  next_attempt_.start(interval, [this] { try_next_address(); });
}

void PeerDial::ready(DialedConnection& attempt) {
  chosen_ = &attempt;
  addresses_->chosen(attempt.address());
  next_attempt_.stop();
  for (DialedConnection& other : attempts_) {
    if (&other != chosen_) other.close();
  }
}

void PeerDial::failed(DialedConnection& attempt, std::string_view problem) {
  addresses_->failed(attempt.address(), problem);
  if (chosen_ == nullptr && ++failures_ < order_.size()) return try_next_address();
  problem_ = addresses_->problems();
  wake_();
}

}  // namespace holdfast::node
