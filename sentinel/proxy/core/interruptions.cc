#include "sentinel/proxy/core/interruptions.h"

#include <fmt/format.h>

#include <algorithm>
#include <numeric>
#include <utility>

namespace holdfast::sentinel::proxy {

namespace {

uint64_t total_disconnects(const Interruption& interruption) {
  return std::accumulate(interruption.disconnects.begin(), interruption.disconnects.end(), uint64_t{0});
}

}  // namespace

std::string Interruption::text() const {
  std::string text;
  if (resumed > 0) {
    text = fmt::format("{} {} up to {:.2f} s, and {} {} from receipts. ", resumed,
                       resumed == 1 ? "client waited" : "clients waited",
                       std::chrono::duration<double>(longest_pause).count(), recorded_replies,
                       recorded_replies == 1 ? "reply came" : "replies came");
  }
  if (gave_up > 0) {
    text +=
        fmt::format("{} {} gave up after up to {:.2f} s; a retry may apply a write twice. ", gave_up,
                    gave_up == 1 ? "client" : "clients", std::chrono::duration<double>(longest_futile_wait).count());
  }
  if (total_disconnects(*this) == 0) return text + "No client was disconnected.";
  for (size_t i = 0; i < disconnects.size(); ++i) {
    if (disconnects[i] == 0) continue;
    text +=
        fmt::format("{} {} disconnected, because {} ({}). ", disconnects[i],
                    disconnects[i] == 1 ? "client was" : "clients were", kDisconnects[i].cause, kDisconnects[i].name);
  }
  text.pop_back();
  return text;
}

Interruption& Interruptions::current(Instant now) {
  if (!current_) current_ = Interruption{.began = now};
  last_event_ = now;
  return *current_;
}

void Interruptions::client_waits(Instant now) {
  current(now);
  ++waiting_;
}

void Interruptions::client_resumed(Nanos pause, uint64_t recorded_replies, std::optional<Instant> previous,
                                   Instant now) {
  Interruption& interruption = current(now);
  --waiting_;
  if (!previous || *previous < interruption.began) ++interruption.resumed;
  interruption.longest_pause = std::max(interruption.longest_pause, pause);
  interruption.recorded_replies += recorded_replies;
}

void Interruptions::client_gone(Instant now) {
  current(now);
  --waiting_;
}

void Interruptions::client_disconnected(Disconnect reason, Instant now) {
  ++current(now).disconnects.at(static_cast<size_t>(reason));
}

void Interruptions::client_gave_up(Nanos waited, Instant now) {
  Interruption& interruption = current(now);
  ++interruption.gave_up;
  interruption.longest_futile_wait = std::max(interruption.longest_futile_wait, waited);
}

std::optional<Interruption> Interruptions::take_finished(Instant now) {
  constexpr Seconds kLongest{60};  // an outage in which clients keep timing out is reported as it goes on
  if (!current_ || ((waiting_ > 0 || now - last_event_ < kQuiet) && now - current_->began < kLongest))
    return std::nullopt;
  const Interruption finished = *std::exchange(current_, std::nullopt);
  return finished.resumed + finished.gave_up + total_disconnects(finished) > 0 ? std::optional(finished) : std::nullopt;
}

}  // namespace holdfast::sentinel::proxy
