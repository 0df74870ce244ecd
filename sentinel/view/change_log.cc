#include "sentinel/view/change_log.h"

#include <algorithm>
#include <tuple>

#include "sentinel/metrics/failover_json.h"

namespace holdfast::sentinel {

namespace {

constexpr size_t kLongestWord = 300;
constexpr int64_t kLatestUnixMs = int64_t{1} << 43;

// The leader knows the cause and the real predecessor. Two leaders have the same epoch only if the group was set up again,
// and then the later one counts. The earliest observer is the best, because the others may have been down at the time.
bool is_better(const PrimaryChange& a, const PrimaryChange& b) {
  const auto rank = [](const PrimaryChange& change) {
    return std::tuple(change.by_leader, !change.to.member.empty(), change.by_leader ? change.unix_ms : -change.unix_ms);
  };
  return rank(a) != rank(b) ? rank(a) > rank(b) : a > b;
}

Json stored(const NamedAddress& node) {
  return {{"member", node.member}, {"ip", node.address.host}, {"port", node.address.port}};
}

std::string word_of(const Json& json) { return json.get<std::string>().substr(0, kLongestWord); }
int64_t milliseconds_of(const Json& json) { return std::clamp<int64_t>(json.get<int64_t>(), 0, kLatestUnixMs); }

NamedAddress node_of(const Json& json) {
  return {word_of(json.at("member")), {word_of(json.at("ip")), json.at("port").get<uint16_t>()}};
}

std::optional<std::pair<std::string, PrimaryChange>> entry_of(const Json& json) try {
  PrimaryChange change{.epoch = json.at("epoch").get<uint64_t>(),
                       .unix_ms = milliseconds_of(json.at("unix_ms")),
                       .from = node_of(json.at("from")),
                       .to = node_of(json.at("to")),
                       .cause = word_of(json.at("cause")),
                       .by_leader = json.at("by_leader").get<bool>()};
  if (const Json& pause = json.at("unavailable_ms"); !pause.is_null()) change.unavailable_ms = milliseconds_of(pause);
  return std::pair(json.at("master").get<std::string>(), std::move(change));
} catch (const Json::exception&) {
  return std::nullopt;
}

}  // namespace

std::optional<PrimaryChange> change_in(const FailoverRecord& record) {
  if (!record.to || record.to->port == 0) return std::nullopt;
  PrimaryChange change{.epoch = record.epoch.value,
                       .unix_ms = record.started_unix_ms + count_ms(record.began("reconf_slaves").value_or(Nanos(0))),
                       .to = {"", *record.to},
                       .cause = record.trigger,
                       .by_leader = record.leader};
  if (record.from.port != 0) change.from.address = record.from;
  if (record.unavailable) change.unavailable_ms = count_ms(*record.unavailable);
  return change;
}

bool ChangeLog::add(const std::string& group, PrimaryChange change) {
  auto& changes = groups_[group];
  const uint64_t epoch = change.epoch;
  if (const auto known = changes.find(epoch); known != changes.end()) {
    if (!is_better(change, known->second)) return false;
    known->second = std::move(change);
    return true;
  }
  changes.emplace(epoch, std::move(change));
  if (changes.size() > kKeptOfOneGroup) {
    const bool is_oldest = changes.begin()->first == epoch;
    changes.erase(changes.begin());
    return !is_oldest;
  }
  return ++size_ <= kKept || !drop_oldest(group, epoch);
}

// Returns whether the dropped entry is the given one.
bool ChangeLog::drop_oldest(const std::string& group, uint64_t epoch) {
  const auto oldest =
      std::ranges::min_element(groups_, {}, [](const auto& entry) { return entry.second.begin()->second.unix_ms; });
  const bool is_given = oldest->first == group && oldest->second.begin()->first == epoch;
  oldest->second.erase(oldest->second.begin());
  if (oldest->second.empty()) groups_.erase(oldest);
  --size_;
  return is_given;
}

bool ChangeLog::merge(std::string_view text, const std::function<bool(const std::string& group)>& is_wanted) {
  const Json json = Json::parse(text, nullptr, false);
  if (!json.is_object() || !json.contains("changes") || !json.at("changes").is_array()) return false;
  bool has_changed = false;
  for (const Json& each : json.at("changes")) {
    auto entry = entry_of(each);
    if (entry && entry->second.to.address.port != 0 && is_wanted(entry->first))
      has_changed |= add(entry->first, std::move(entry->second));
  }
  return has_changed;
}

std::vector<PrimaryChange> ChangeLog::of(const std::string& group) const {
  std::vector<PrimaryChange> found;
  if (const auto changes = groups_.find(group); changes != groups_.end()) {
    for (const auto& [epoch, change] : changes->second) found.push_back(change);
  }
  return found;
}

std::string ChangeLog::text() const {
  Json all = Json::array();
  for (const auto& [group, changes] : groups_) {
    for (const auto& [epoch, change] : changes) {
      all.push_back({{"master", group},
                     {"epoch", epoch},
                     {"unix_ms", change.unix_ms},
                     {"from", stored(change.from)},
                     {"to", stored(change.to)},
                     {"cause", change.cause},
                     {"unavailable_ms", or_null(change.unavailable_ms)},
                     {"by_leader", change.by_leader}});
    }
  }
  return json_text({{"changes", std::move(all)}}) + "\n";
}

}  // namespace holdfast::sentinel
