#include "tests/simulation/node/dataset.h"

#include <algorithm>
#include <bit>

namespace holdfast::simulation {

Entry next_write(const Dataset& data, uint64_t write, int db, int64_t end) {
  constexpr uint64_t kMultiplier = 0x9e3779b97f4a7c15;
  const uint64_t digest = (std::rotl(digest_of(data), 29) + 2 * write + static_cast<uint64_t>(db)) * kMultiplier;
  return {epoch_of(data), write, end, digest};
}

size_t count_writes(const Dataset& data) {
  return static_cast<size_t>(std::ranges::count_if(data, [](const Entry& entry) { return entry.write != 0; }));
}

bool begins_with(const Dataset& data, const Dataset& part) {
  return part.size() <= data.size() && std::equal(part.begin(), part.end(), data.begin());
}

size_t entries_up_to(const Dataset& data, int64_t offset) {
  size_t count = data.size();
  while (count > 0 && data[count - 1].end > offset) --count;  // most offsets are near the end
  return count;
}

std::optional<Aof::Version> Aof::append(const Dataset& data, const Place& place) {
  if (rewriting() || (place == written_.place && data.size() == written_.entries)) return std::nullopt;
  while (entries_.size() < data.size()) entries_.push_back(data[entries_.size()]);
  written_ = {written_.number + 1, place, data.size()};
  return written_;
}

void Aof::synced(const Version& version) {
  if (version.number > synced_.number) synced_ = version;
}

uint64_t Aof::begin_rewrite() { return rewrite_ = ++written_.number; }

void Aof::end_rewrite(uint64_t rewrite, const Dataset& data, const Place& place) {
  if (rewrite != rewrite_) return;
  rewrite_ = 0;
  entries_ = data;
  synced_ = written_ = {written_.number + 1, place, data.size()};
}

void Aof::crash(bool power_fails) {
  rewrite_ = 0;
  if (!power_fails) synced_ = written_;
  const int64_t offset = synced_.place.recorded;
  entries_.resize(synced_.entries);
  while (!entries_.empty() && entries_.back().write == 0 && entries_.back().end > offset) entries_.pop_back();
  const int db = synced_.place.recorded_db;
  synced_ = written_ = {written_.number + 1, {synced_.place.id, offset, db, offset, db}, entries_.size()};
}

}  // namespace holdfast::simulation
