#include "tests/simulation/kit/network.h"

namespace holdfast::simulation {

void Network::set_hosts(size_t hosts) {
  hosts_ = hosts;
  cut_.assign(hosts * hosts, false);
}

void Network::cut_both_ways(size_t host, size_t other) {
  if (host == other) return;
  cut(host, other, true);
  cut(other, host, true);
}

void Network::isolate(size_t host) {
  for (size_t other = 0; other < hosts_; ++other) cut_both_ways(host, other);
}

Nanos Network::delay() {
  if (profile_.spike > 0 && random_.chance(profile_.spike)) {
    return Millis(random_.below(static_cast<uint64_t>(profile_.spike_limit.count())));
  }
  Nanos total = profile_.delay + Micros(random_.below(static_cast<uint64_t>(profile_.jitter.count()) + 1));
  if (profile_.slow > 0 && random_.chance(profile_.slow)) {
    total += Micros(random_.below(static_cast<uint64_t>(Micros(profile_.slow_by).count()) + 1));
  }
  return total;
}

void Network::send(size_t from, size_t to, EventQueue::Action deliver) {
  if (!reaches(from, to) || (profile_.loss > 0 && random_.chance(profile_.loss))) return;
  if (profile_.duplicate > 0 && random_.chance(profile_.duplicate)) events_.after(delay(), deliver);
  events_.after(delay(), std::move(deliver));
}

}  // namespace holdfast::simulation
