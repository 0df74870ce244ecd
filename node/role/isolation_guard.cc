#include "node/role/isolation_guard.h"

#include <algorithm>
#include <functional>

namespace holdfast::node {

namespace {

constexpr Millis kSameSign{50};  // the kernel reports the age of the last bytes only roughly
constexpr size_t kMaxNames = 16;

}  // namespace

void IsolationGuard::Voucher::say(Instant now) {
  if (!since) since = now;
  given |= now - *since >= kApart;
}

void IsolationGuard::watch(Nanos patience, Instant now) {
  const bool goes_on = watching() && patience > Nanos(0);
  patience_ = patience;
  if (goes_on) return;
  end_refusal(now);
  contact_ = last_look_ = now;
  replicas_.clear();
  names_.clear();
}

// A sentinel with the address of an earlier one replaces it.
IsolationGuard::Sentinel& IsolationGuard::sentinel(const Hello& hello, Instant now) {
  const auto same = [&](const Sentinel& known) { return known.id == hello.run_id; };
  auto found = std::ranges::find_if(sentinels_, same);
  if (found == sentinels_.end()) found = std::ranges::find(sentinels_, hello.sentinel, &Sentinel::address);
  if (found == sentinels_.end()) {
    if (sentinels_.size() == kMaxSentinels) sentinels_.erase(sentinels_.begin());
    sentinels_.push_back({});
    found = sentinels_.end() - 1;
  }
  if (found->id != hello.run_id) {
    *found = {};
    found->id = hello.run_id;
    found->heard = now;
  }
  found->address = hello.sentinel;
  return *found;
}

// While writes are accepted, records the address by which the hello's group knows this node. While they are refused,
// returns whether the hello still uses that address.
bool IsolationGuard::calls_us(const Hello& hello) {
  const auto known = std::ranges::find(names_, hello.primary_name, &Name::group);
  if (refusing()) return known != names_.end() && known->address == hello.primary;
  if (known == names_.end()) {
    if (names_.size() == kMaxNames) names_.erase(names_.begin());
    names_.push_back({hello.primary_name, hello.primary, hello.config_epoch});
  } else if (hello.config_epoch >= known->epoch) {
    *known = {hello.primary_name, hello.primary, hello.config_epoch};
  }
  return true;
}

void IsolationGuard::hear(Peer& peer, Instant heard, Instant now) const {
  if (heard - peer.heard >= patience_ || silent(heard, now)) peer.vouches.take_back();
  peer.heard = std::max(peer.heard, heard);
}

void IsolationGuard::hello(const Hello& hello, const Sign& on, bool names_us, Instant now) {
  forget_silent(now);
  Sentinel& by = sentinel(hello, now);
  const bool same_link = by.link == on.link;
  by.link = on.link;
  hear(by, on.heard, now);
  const bool ours = calls_us(hello) || names_us;
  if (!refusing()) return;
  by.names_another = !ours;
  if (!same_link || !ours) by.vouches.take_back();
  if (ours) by.vouches.say(now);
  if (vouched_for(now)) end_refusal(now);
}

void IsolationGuard::note_replicas(std::span<const Sign> signs, Instant now) {
  std::vector<Peer> attached;
  attached.reserve(signs.size());
  for (const Sign& sign : signs) {
    const auto known = std::ranges::find(replicas_, sign.link, &Peer::link);
    const bool news = known == replicas_.end() || sign.heard > known->heard + kSameSign;
    Peer replica = known == replicas_.end() ? Peer{.link = sign.link, .heard = sign.heard} : *known;
    hear(replica, news ? sign.heard : replica.heard, now);
    if (refusing() && news) replica.vouches.say(now);
    attached.push_back(replica);
  }
  replicas_ = std::move(attached);
}

void IsolationGuard::forget_silent(Instant now) {
  if (refusing()) return;  // they are silent because we are cut off
  std::erase_if(sentinels_, [&](const Sentinel& known) { return now - known.heard > kForget; });
}

void IsolationGuard::excuse(const PulseRequest& request, Instant now) {
  const auto by = std::ranges::find(sentinels_, request.sentinel, &Sentinel::id);
  const Instant excused(request.excused);
  if (by == sentinels_.end() || excused > now) return;
  by->excused = excused;
  by->heard = std::max(by->heard, excused);
}

void IsolationGuard::look(std::span<const Sign> sentinels, std::span<const Sign> replicas, Instant now, bool serving) {
  if (!watching()) return;
  const bool stood_still = now - last_look_ > patience_ / 2;
  const bool unanswered = now - std::max(last_answer(), reached_by_majority(&Sentinel::excused)) >= patience_;
  if (serving) last_look_ = now;
  for (Sentinel& known : sentinels_) {
    const auto sign = std::ranges::find(sentinels, known.link, &Sign::link);
    hear(known, sign != sentinels.end() ? sign->heard : known.heard, now);
  }
  for (const Peer& replica : replicas_) contact_ = std::max(contact_, replica.heard);  // some may have left
  note_replicas(replicas, now);
  if (!sentinels_.empty()) {
    if (unanswered && stood_still) return refuse(Cause::standstill, now);
    if (!refusing() && (unanswered || silent(last_contact(), now))) return refuse(Cause::silence, now);
  }
  if (refusing() && vouched_for(now)) end_refusal(now);
  forget_silent(now);
}

std::vector<uint64_t> IsolationGuard::sentinel_links() const {
  std::vector<uint64_t> links;
  for (const Sentinel& known : sentinels_) links.push_back(known.link);
  return links;
}

// Returns when a replica, or the last sentinel that completes a majority, was heard.
Instant IsolationGuard::last_contact() const {
  Instant latest = contact_;
  for (const Peer& replica : replicas_) latest = std::max(latest, replica.heard);
  return std::max(latest, reached_by_majority(&Sentinel::heard));
}

Instant IsolationGuard::reached_by_majority(Instant Sentinel::* time) const {
  if (sentinels_.empty()) return {};
  std::vector<Instant> times;
  times.reserve(sentinels_.size());
  for (const Sentinel& known : sentinels_) times.push_back(known.*time);
  const auto last = times.begin() + static_cast<std::ptrdiff_t>(majority()) - 1;
  std::ranges::nth_element(times, last, std::greater());
  return *last;
}

// Returns the latest time at which a peer can have had an answer from this process: the last look, unless all were
// silent by then.
Instant IsolationGuard::last_answer() const {
  const Instant contact = last_contact();
  return last_look_ - contact <= kChatter ? last_look_ : contact;
}

bool IsolationGuard::vouched_for(Instant now) const {
  size_t vouching = 0;
  bool another = false;
  for (const Sentinel& known : sentinels_) {
    if (silent(known.heard, now)) continue;
    vouching += known.vouches.given ? 1 : 0;
    another |= known.names_another;
  }
  if (vouching >= majority()) return true;
  return !another && std::ranges::any_of(replicas_, [](const Peer& replica) { return replica.vouches.given; });
}

void IsolationGuard::refuse(Cause cause, Instant now) {
  for (Sentinel& known : sentinels_) {
    known.vouches.take_back();
    known.names_another = false;
  }
  for (Peer& replica : replicas_) replica.vouches.take_back();
  if (refusing()) return;
  refusing_since_ = now;
  cause_ = cause;
  ++times_;
}

void IsolationGuard::end_refusal(Instant now) {
  if (!refusing()) return;
  total_ += now - *refusing_since_;
  refusing_since_.reset();
}

Instant IsolationGuard::good_until() const {
  if (refusing()) return Instant::min();
  return watching() && !sentinels_.empty() ? last_contact() + patience_ : Instant::max();
}

IsolationGuard::Report IsolationGuard::report(Instant now) const {
  Report report{
      .refusing = refusing(), .cause = cause_, .times = times_, .total = total_, .sentinels = sentinels_.size()};
  if (refusing()) report.lasted = now - *refusing_since_;
  report.total += report.lasted;
  report.heard = static_cast<size_t>(
      std::ranges::count_if(sentinels_, [&](const Sentinel& known) { return !silent(known.heard, now); }));
  return report;
}

}  // namespace holdfast::node
