#include "node/hotkeys/live_profile.h"

#include <algorithm>
#include <functional>
#include <utility>

namespace holdfast::node::hotkeys {

namespace {

std::string_view without_port(std::string_view address) { return address.substr(0, address.rfind(':')); }

}  // namespace

void LiveProfile::Majority::vote(uint64_t id, uint64_t client) {
  auto* found = std::ranges::find(candidates, id, &Candidate::id);
  if (found == candidates.end()) found = std::ranges::find(candidates, 0U, &Candidate::credit);
  if (found == candidates.end()) {
    for (Candidate& candidate : candidates) --candidate.credit;
    return;
  }
  *found = {id, client, found->credit + 1, found->id == id ? found->calls + 1 : 1};
}

const LiveProfile::Majority::Candidate* LiveProfile::Majority::winner(uint64_t all_calls) const {
  const auto* best = std::ranges::max_element(candidates, {}, &Candidate::calls);
  return best->calls > all_calls / 2 ? best : nullptr;
}

void LiveProfile::rename(Source& client, std::string_view name) {
  const std::hash<std::string_view> hash;
  client.name.name = name;
  client.pool = (hash(without_port(client.name.address)) * 31 + hash(name)) | 1;
}

void LiveProfile::add_command(uint64_t id, std::string_view name, const Cost& cost) {
  total_ += cost;
  commands_.add(id, cost, [&] { return name; });
}

void LiveProfile::add_keys(const UsedKeys& keys, const Cost& cost, uint64_t client, uint64_t pool) {
  for (size_t i = 0; i < keys.size(); ++i) {
    const Cost share{cost.calls, cost.nanos / keys.size(), cost.bytes / keys.size()};
    TrackedKey& tracked = keys_.add(keys.hash(i) + static_cast<uint64_t>(keys.db), share,
                                    [&] { return TrackedKey{KeyName(keys.db, keys[i])}; });
    tracked.client.vote(client, client);
    tracked.pool.vote(pool, client);
  }
}

Interval::Key LiveProfile::summary_of(const TrackedKey& key, const Cost& cost) const {
  Interval::Key summary{.name = key.name, .cost = cost};
  const Majority::Candidate* connection = key.client.winner(cost.calls);
  const Majority::Candidate* winner = connection != nullptr ? connection : key.pool.winner(cost.calls);
  const Source* client = winner == nullptr ? nullptr : clients_.find(winner->last_client);
  if (client == nullptr) return summary;
  summary.client = client->name;
  summary.client_calls = winner->calls;
  if (connection == nullptr) summary.client.address = std::string(without_port(client->name.address)) + ":*";
  return summary;
}

void LiveProfile::observe(Instant now, Nanos executor_time) {
  unobserved_ = Nanos(0);
  if (now - began_ < kShortestInterval) return;
  Interval ended{.number = ++newest_,
                 .duration = now - std::exchange(began_, now),
                 .executor_time = executor_time - std::exchange(executor_time_, executor_time),
                 .total = std::exchange(total_, {})};
  for (const auto* row : keys_.top_of_both(kRows)) ended.keys.push_back(summary_of(row->item, row->cost));
  for (const auto* row : commands_.top_of_both(kRows)) ended.commands.push_back({row->item, row->cost});
  for (const auto* row : clients_.top_of_both(kRows)) ended.clients.push_back({row->item.name, row->cost});
  keys_ = {};
  commands_ = {};
  clients_ = {};
  if (intervals_.size() == kIntervals) intervals_.pop_front();
  intervals_.push_back(std::move(ended));
}

bool LiveProfile::tick(Instant now) {
  unobserved_ += std::min<Nanos>(now - std::exchange(last_tick_, now), Seconds(1));
  return unobserved_ < kLease;
}

}  // namespace holdfast::node::hotkeys
