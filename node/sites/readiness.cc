#include "node/sites/readiness.h"

#include <algorithm>
#include <utility>

#include "node/sites/site_state.h"

namespace holdfast::node::sites {

std::string encode_readiness(const Readiness& readiness) {
  std::string bytes;
  put_number(bytes, readiness.waiting);
  put_number(bytes, readiness.behind);
  put_number(bytes, readiness.silent_peers.size());
  for (const std::string& peer : readiness.silent_peers) put_string(bytes, peer);
  put_eviction(bytes, readiness.usual_eviction);
  return bytes;
}

// Later versions may append fields.
std::optional<Readiness> parse_readiness(std::string_view bytes) {
  Decoder from(bytes);
  Readiness readiness{from.flag(), from.flag()};
  readiness.silent_peers.resize(from.up_to(kMaxMembers));
  for (std::string& peer : readiness.silent_peers) peer = read_site_name(from);
  readiness.usual_eviction = read_eviction(from);
  return from.ok() ? std::optional(readiness) : std::nullopt;
}

void KnownReadiness::note(Readiness readiness, Instant now) {
  last_ = std::move(readiness);
  noted_at_ = now;
}

std::optional<Eviction> KnownReadiness::usual_eviction() const {
  return noted_at_ && last_ ? std::optional(last_->usual_eviction) : std::nullopt;
}

// A replica that has been disconnected for long may be stale, even though its site had caught up.
std::optional<Readiness> KnownReadiness::inherited(Instant now) const {
  constexpr Seconds kTrustedFor{60};
  return noted_at_ && last_ && (last_->waiting || now - *noted_at_ < kTrustedFor) ? last_ : std::nullopt;
}

// A primary that is not part of a site announces nothing, so a replica cannot wait for that indefinitely.
void KnownReadiness::poll_replica(bool link_up, Millis start_timeout, Instant now) {
  constexpr int kPatience = 6;
  if (std::exchange(link_up_, link_up) != link_up || !link_changed_at_) link_changed_at_ = now;
  const Nanos quiet = now - std::max(*link_changed_at_, noted_at_.value_or(*link_changed_at_));
  const Millis first_word = std::min<Millis>(start_timeout, kRepeatedAfter);
  out_of_patience_ = !link_up && quiet >= kPatience * first_word;
  if (link_up && (last_ ? last_->waiting && quiet >= kPatience * kRepeatedAfter : quiet >= first_word)) {
    last_.emplace();
    noted_at_.reset();
  }
}

}  // namespace holdfast::node::sites
