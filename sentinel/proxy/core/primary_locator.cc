#include "sentinel/proxy/core/primary_locator.h"

#include <algorithm>
#include <utility>

namespace holdfast::sentinel::proxy {

PrimaryLocator::PrimaryLocator(const std::vector<Endpoint>& configured) {
  for (const Endpoint& address : configured) sentinels_[address].configured = true;
}

bool PrimaryLocator::heard(const Endpoint& address, Report report, Instant now) {
  const auto found = sentinels_.find(address);
  if (found == sentinels_.end()) return false;
  Sentinel& sentinel = found->second;
  if (!sentinel.configured && report.id != sentinel.listed_id) return sentinel.report.reset(), false;
  sentinel.report = report;
  learn(report, now);
  return decide(now);
}

void PrimaryLocator::lost(const Endpoint& address) {
  if (const auto found = sentinels_.find(address); found != sentinels_.end()) found->second.report.reset();
}

void PrimaryLocator::learn(const Report& report, Instant now) {
  const auto known = reports();
  const auto is_learned = [](const auto& entry) { return !entry.second.configured; };
  for (const auto& [address, id] : report.others) {
    const bool is_new = !sentinels_.contains(address);
    if (is_new &&
        (known.contains(id) || std::cmp_greater_equal(std::ranges::count_if(sentinels_, is_learned), kMaxLearned))) {
      continue;
    }
    Sentinel& sentinel = sentinels_[address];
    sentinel.listed_id = id;
    sentinel.listed = now;
  }
  std::erase_if(sentinels_, [&](const auto& entry) {
    return is_learned(entry) && !entry.second.report && now - entry.second.listed > kForgetAfter;
  });
}

std::map<std::string, const PrimaryLocator::Report*> PrimaryLocator::reports() const {
  std::map<std::string, const Report*> by_id;
  for (const auto& [address, sentinel] : sentinels_) {
    if (!sentinel.report) continue;
    const Report*& newest = by_id[sentinel.report->id];
    if (newest == nullptr || newest->epoch < sentinel.report->epoch) newest = &*sentinel.report;
  }
  return by_id;
}

size_t PrimaryLocator::group_size() const {
  const auto all = reports();
  size_t size = all.size();
  for (const auto& [id, report] : all) size = std::max(size, report->others.size() + 1);
  return size;
}

bool PrimaryLocator::confirms_outage() const {
  const auto lacks_primary = [](const auto& entry) { return !entry.second->primary || entry.second->primary_down; };
  return std::cmp_greater(std::ranges::count_if(reports(), lacks_primary), group_size() / 2);
}

bool PrimaryLocator::decide(Instant now) {
  uint64_t highest = 0;
  std::map<Endpoint, size_t> votes;  // in the highest epoch
  for (const auto& [id, report] : reports()) {
    if (!report->primary || report->epoch < highest) continue;
    if (std::exchange(highest, report->epoch) < report->epoch) votes.clear();
    ++votes[*report->primary];
  }
  if (votes.empty()) return false;
  const auto best = std::ranges::max_element(
      votes, {}, [&](const auto& entry) { return std::pair(entry.second, entry.first == primary_); });
  if (highest < epoch_) {
    if (!outdated_since_) outdated_since_ = now;
    const bool waited = now - *outdated_since_ >= kPatience;
    if (best->second <= group_size() / 2 || (best->second < group_size() && !waited)) return false;
  }
  outdated_since_.reset();
  epoch_ = highest;
  return std::exchange(primary_, best->first) != best->first;
}

std::vector<Endpoint> PrimaryLocator::sentinels() const {
  std::vector<Endpoint> addresses;
  for (const auto& [address, sentinel] : sentinels_) addresses.push_back(address);
  return addresses;
}

}  // namespace holdfast::sentinel::proxy
