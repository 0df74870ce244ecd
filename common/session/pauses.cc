#include "common/session/pauses.h"

#include <algorithm>
#include <utility>

namespace holdfast::server {

Pauses::Pauses(boost::asio::io_context& io, const Clock& clock, std::function<void()> eased)
    : clock_(clock), eased_(std::move(eased)), timer_(io) {}

void Pauses::begin(Pause mode, Instant until, PausePurpose purpose) {
  Each& own = each_[static_cast<size_t>(purpose)];
  if (own.mode != Pause::none) {
    mode = std::max(mode, own.mode);
    until = std::max(until, own.until);
  }
  own = {mode, until};
  update();
}

void Pauses::end(PausePurpose purpose) {
  Each& own = each_[static_cast<size_t>(purpose)];
  if (own.mode == Pause::none) return;
  own = {};
  update();
}

void Pauses::update() {
  const Pause before = strictest_;
  const Instant now = clock_.now();
  Instant next = Instant::max();
  strictest_ = Pause::none;
  for (Each& each : each_) {
    if (each.mode != Pause::none && each.until <= now) each = {};
    if (each.mode == Pause::none) continue;
    strictest_ = std::max(strictest_, each.mode);
    next = std::min(next, each.until);
  }
  if (next == Instant::max()) {
    timer_.stop();
  } else {
    timer_.start(next - now, [this] { update(); });
  }
  if (strictest_ < before) eased_();
}

}  // namespace holdfast::server
