#include "node/engine/blocked_clients.h"

#include <algorithm>

namespace holdfast::node {

const BlockedClients::Waiter* BlockedClients::find(uint64_t client) const {
  const auto found = waiters_.find(client);
  return found == waiters_.end() ? nullptr : &found->second;
}

bool BlockedClients::Queue::has_groups() const {
  const auto line = takers.lower_bound(std::pair(ValueType::stream, std::string_view()));
  return line != takers.end() && line->first.first == ValueType::stream;
}

void BlockedClients::join_lines(uint64_t client, const Waiter& waiter) {
  for (const auto& [key, need] : waiter.wishes) {
    Queue& queue = keys_[key];
    if (!need.reads) {
      if (need.type == ValueType::stream && !queue.has_groups()) ++group_keys_;
      queue.takers[{need.type, need.group}].emplace(waiter.ticket, client);
    } else {
      queue.readers.emplace(std::pair(need.after, waiter.ticket), client);
    }
  }
  watch_keys(true);
}

void BlockedClients::leave_lines(const Waiter& waiter) {
  for (const auto& [key, need] : waiter.wishes) {
    const auto found_key = keys_.find(key);
    if (found_key == keys_.end()) continue;  // named twice
    Queue& queue = found_key->second;
    if (need.reads) {
      queue.readers.erase({need.after, waiter.ticket});
    } else if (const auto line = queue.takers.find({need.type, need.group}); line != queue.takers.end()) {
      line->second.erase(waiter.ticket);
      if (line->second.empty()) {
        queue.takers.erase(line);
        if (need.type == ValueType::stream && !queue.has_groups()) --group_keys_;
      }
    }
    if (queue.empty()) keys_.erase(found_key);
  }
  if (keys_.empty()) watch_keys(false);
}

void BlockedClients::add(uint64_t client, Waiter waiter) {
  remove(client);
  waiter.ticket = next_ticket_++;
  join_lines(client, waiter);
  if (waiter.deadline != Instant::max()) deadlines_.emplace(waiter.deadline, client);
  if (waiter.claim_idle) ++claimers_;
  waiters_.emplace(client, std::move(waiter));
}

bool BlockedClients::remove(uint64_t client) {
  const auto found = waiters_.find(client);
  if (found == waiters_.end()) return false;
  const Waiter& waiter = found->second;
  leave_lines(waiter);
  deadlines_.erase({waiter.deadline, client});
  unschedule(client, found->second);
  if (waiter.claim_idle) --claimers_;
  waiters_.erase(found);
  return true;
}

void BlockedClients::set_aside(uint64_t client) {
  const auto found = waiters_.find(client);
  if (found != waiters_.end() && !std::exchange(found->second.aside, true)) leave_lines(found->second);
}

bool BlockedClients::reinstate(uint64_t client) {
  const auto found = waiters_.find(client);
  if (found == waiters_.end() || !std::exchange(found->second.aside, false)) return false;
  join_lines(client, found->second);
  return true;
}

void BlockedClients::unschedule(uint64_t client, Waiter& waiter) {
  if (!waiter.again) return;
  again_.erase({*waiter.again, client});
  waiter.again.reset();
  if (waiter.claim_idle) --scheduled_claimers_;
}

void BlockedClients::run_again_at(uint64_t client, Instant due) {
  const auto found = waiters_.find(client);
  if (found == waiters_.end()) return;
  Waiter& waiter = found->second;
  unschedule(client, waiter);
  if (waiter.claim_idle) ++scheduled_claimers_;
  waiter.again = due;
  again_.emplace(due, client);
}

std::vector<uint64_t> BlockedClients::take_due(Instant now) {
  std::vector<uint64_t> clients;
  while (!again_.empty() && again_.begin()->first <= now) {
    const uint64_t client = again_.begin()->second;
    unschedule(client, waiters_.at(client));
    clients.push_back(client);
  }
  return clients;
}

void BlockedClients::touched(int db, std::string_view key) {
  const auto found = keys_.find(std::pair(db, key));
  if (found == keys_.end() || found->second.ready) return;
  found->second.ready = true;
  ready_.push_back(found->first);
}

void BlockedClients::before_flush(int db) {
  for (auto queue = keys_.lower_bound(std::pair(db, std::string_view()));
       queue != keys_.end() && queue->first.first == db; ++queue) {
    if (queue->second.ready) continue;
    queue->second.ready = true;
    ready_.push_back(queue->first);
  }
}

void BlockedClients::before_swap(int a, int b) {
  before_flush(a);
  before_flush(b);
}

std::optional<BlockedClients::Key> BlockedClients::next_ready() {
  if (ready_.empty()) return std::nullopt;
  Key key = std::move(ready_.front());
  ready_.pop_front();
  if (const auto found = keys_.find(key); found != keys_.end()) found->second.ready = false;
  return key;
}

std::optional<uint64_t> BlockedClients::next_taker(const Key& key, ValueType type, std::string_view group,
                                                   uint64_t& ticket) const {
  const auto queue = keys_.find(key);
  if (queue == keys_.end()) return std::nullopt;
  const auto line = queue->second.takers.find(std::pair(type, group));
  if (line == queue->second.takers.end()) return std::nullopt;
  const auto next = line->second.upper_bound(ticket);
  if (next == line->second.end()) return std::nullopt;
  ticket = next->first;
  return next->second;
}

std::vector<uint64_t> BlockedClients::idle_claimers(const Key& key, std::string_view group) const {
  std::vector<uint64_t> idle;
  if (scheduled_claimers_ == claimers_) return idle;  // a touch costs the same however many wait
  for (uint64_t ticket = 0; const auto client = next_taker(key, ValueType::stream, group, ticket);) {
    const Waiter& waiter = *find(*client);
    if (waiter.claim_idle && !waiter.again) idle.push_back(*client);
  }
  return idle;
}

std::vector<std::string> BlockedClients::groups(const Key& key) const {
  std::vector<std::string> groups;
  const auto queue = keys_.find(key);
  if (queue == keys_.end()) return groups;
  const auto& takers = queue->second.takers;
  for (auto line = takers.lower_bound(std::pair(ValueType::stream, std::string_view()));
       line != takers.end() && line->first.first == ValueType::stream; ++line) {
    groups.push_back(line->first.second);
  }
  return groups;
}

std::vector<uint64_t> BlockedClients::readers(const Key& key, StreamId last) const {
  std::vector<std::pair<uint64_t, uint64_t>> found;  // ticket, client
  if (const auto queue = keys_.find(key); queue != keys_.end()) {
    for (const auto& [place, client] : queue->second.readers) {
      if (place.first >= last) break;
      found.emplace_back(place.second, client);
    }
  }
  std::ranges::sort(found);
  std::vector<uint64_t> clients;
  clients.reserve(found.size());
  for (const auto& [ticket, client] : found) clients.push_back(client);
  return clients;
}

std::vector<uint64_t> BlockedClients::overdue(Instant now) const {
  std::vector<uint64_t> clients;
  for (auto at = deadlines_.begin(); at != deadlines_.end() && at->first <= now; ++at) clients.push_back(at->second);
  return clients;
}

std::vector<uint64_t> BlockedClients::all() const {
  std::vector<uint64_t> clients;
  for (const auto& [client, waiter] : waiters_) clients.push_back(client);
  return clients;
}

}  // namespace holdfast::node
