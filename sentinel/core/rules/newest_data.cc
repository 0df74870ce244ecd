#include "sentinel/core/rules/newest_data.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/base/text.h"
#include "sentinel/core/rules/adapter.h"

namespace holdfast::sentinel {

namespace {

constexpr size_t kNeverThinned = 4;  // the newest marks

bool has(const History& history, const DataMark& mark) {
  return history.passes_through(mark.history, static_cast<int64_t>(std::min<uint64_t>(mark.offset, INT64_MAX)));
}

// Returns the first of the marks that differ from the newest one only in their branch, as after failovers without writes.
// More nodes have its branch than any later one. An offset of 0 shows nothing, because some servers do not count it.
const DataMark& origin_of_newest(const std::vector<DataMark>& marks) {
  size_t i = marks.size() - 1;
  while (i > 0 && marks[i].same_data && marks[i].offset > 0 && marks[i].offset == marks[i - 1].offset) --i;
  return marks[i];
}

}  // namespace

bool NewestData::learn(const NodeInfo& primary, Instant now) {
  if (!primary.replication_id || primary.loading) return false;
  const WriteCounts writes{.process = primary.run_id, .changes = primary.changes, .last_save = primary.last_save};
  bool idle = writes.process && writes.changes && writes == writes_;
  writes_ = writes;
  looked_at_ = now;
  const History history = stream_history_of(primary);
  const auto written = static_cast<uint64_t>(history.written);
  if (std::exchange(switched_, false)) marks_.resize(reached(primary));
  if (!marks_.empty()) {
    const DataMark& last = marks_.back();
    const bool same_history = last.history == history.branch();
    const bool same_place = last.offset == written && last.keys == primary.keys;
    if (primary.has_whole_history()) {
      const bool restored = !same_history && history.branches.back().supersedes;
      idle = !restored && written <= last.offset && primary.keys == last.keys && has(history, last);
    }
    if (same_history && (idle || (same_place && !writes.changes))) return false;
  }
  DataMark mark{.history = history.branch(),
                .offset = written,
                .keys = primary.keys,
                .seen_at = now,
                .same_data = idle && !marks_.empty()};
  // Writes that are first seen after a failover may be the previous primary's, whose replicas have them without the new branch.
  if (const RunId origin = history.last_write().id;
      !mark.same_data && primary.has_whole_history() && origin != mark.history) {
    add({.history = origin, .offset = written, .keys = primary.keys, .seen_at = now}, now);
    mark.same_data = true;
  }
  add(mark, now);
  return true;
}

void NewestData::hear(const DataMark& mark, Instant now) {
  if (looked_at_ && mark.seen_at <= *looked_at_) return;
  looked_at_ = mark.seen_at;
  if (!marks_.empty() && mark.offset > 0) {
    const DataMark& own = origin_of_newest(marks_);
    if (own.history == mark.history && own.offset == mark.offset && own.keys == mark.keys) return;
  }
  add(mark, now);
}

void NewestData::add(const DataMark& mark, Instant now) {
  marks_.push_back(mark);
  if (marks_.size() > kMarks) thin_out(now);
}

// Drops the mark whose neighbours are closest to each other in relation to their age: what was long ago need not be told
// to the second.
void NewestData::thin_out(Instant now) {
  size_t least = 1;
  double closest = 2;
  for (size_t i = 1; i + kNeverThinned < marks_.size(); ++i) {
    const Nanos gap = marks_[i + 1].seen_at - marks_[i - 1].seen_at, age = now - marks_[i - 1].seen_at;
    const double share = static_cast<double>(gap.count()) / static_cast<double>(std::max<int64_t>(age.count(), 1));
    if (share >= closest) continue;
    closest = share;
    least = i;
  }
  marks_[least + 1].same_data &= marks_[least].same_data;
  marks_.erase(marks_.begin() + static_cast<ptrdiff_t>(least));
}

size_t NewestData::reached(const NodeInfo& node) const {
  const History history = stream_history_of(node);
  size_t count = marks_.size();
  while (count > 0 && !has(history, marks_[count - 1])) --count;
  while (count > 0 && count < marks_.size() && marks_[count].same_data) ++count;
  return count;
}

size_t NewestData::reached(Instant in_step_until) const {
  const auto after = std::ranges::find_if(marks_, [&](const DataMark& mark) { return mark.seen_at > in_step_until; });
  return static_cast<size_t>(after - marks_.begin());
}

Lack NewestData::lack(const NodeInfo& node, size_t has, size_t newest) const {
  const DataMark& last = marks_[newest - 1];
  Lack lack{.bytes = {},
            .time = last.seen_at - marks_[has == 0 ? 0 : has - 1].seen_at,
            .keys = node.keys,
            .newest_keys = last.keys,
            .has_none = node.keys == 0 && last.keys > 0};
  if (has > 0 && last.offset > node.data_offset()) lack.bytes = last.offset - node.data_offset();
  return lack;
}

std::string newest_data_text(const NewestData& data, Instant now) {
  if (data.count() == 0) return "";
  const DataMark& mark = data.marks().back();
  return fmt::format("{} {} {} {}", origin_of_newest(data.marks()).history.view(), mark.offset, mark.keys,
                     count_ms(now - mark.seen_at));
}

std::optional<DataMark> parse_newest_data(std::string_view text, Instant now) {
  constexpr uint64_t kLongest = uint64_t{1} << 38;  // 8 years
  const auto words = split(text, ' ');
  if (words.size() != 4) return std::nullopt;
  const auto history = RunId::parse(words[0]);
  const auto offset = parse_uint64(words[1]), keys = parse_uint64(words[2]), ago = parse_uint64(words[3]);
  if (!history || !offset || !keys || !ago || *ago > kLongest) return std::nullopt;
  return DataMark{
      .history = *history, .offset = *offset, .keys = *keys, .seen_at = now - Millis(static_cast<int64_t>(*ago))};
}

}  // namespace holdfast::sentinel
