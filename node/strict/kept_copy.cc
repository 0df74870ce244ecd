#include "node/strict/kept_copy.h"

#include <fmt/format.h>

#include "common/base/text.h"

namespace holdfast::node {

void KeptCopy::mark(const Mark& newest) {
  if (!marks.empty() && marks.back().epoch == newest.epoch) return;
  marks.push_back(newest);
  if (marks.size() > kMaxMarks) marks.erase(marks.begin());
}

std::optional<EpochPromise::Kept> KeptCopy::at(int64_t offset) const {
  for (auto mark = marks.rbegin(); mark != marks.rend(); ++mark) {
    if (offset < mark->offset) continue;
    EpochPromise::Kept found = promise;
    found.marked = mark->epoch;
    return found;
  }
  return std::nullopt;
}

// "holdfast-copy-1 <copy> <promised> <leader> <accepted> <epoch>:<offset> ... [<generation> <last records or ->]\n"
constexpr std::string_view kFormat = "holdfast-copy-1";

std::string text_of(const KeptCopy& copy) {
  const EpochPromise::Kept& own = copy.promise;
  std::string text =
      fmt::format("{} {} {} {} {}", kFormat, own.copy.view(), own.promised, own.leader.view(), own.accepted);
  for (const KeptCopy::Mark& mark : copy.marks) text += fmt::format(" {}:{}", mark.epoch, mark.offset);
  if (own.generation > 0 || own.records)
    text += fmt::format(" {} {}", own.generation, own.records ? text_of(*own.records) : "-");
  return text + "\n";
}

std::optional<KeptCopy> parse_kept_copy(std::string_view text) {
  if (!text.ends_with('\n')) return std::nullopt;
  text.remove_suffix(1);
  auto words = split(text, ' ');
  const auto generation = words.size() >= 8 ? parse_uint64(words[words.size() - 2]) : std::nullopt;
  std::optional<LastRecords> records;
  if (generation) {
    records = parse_last_records(words.back());
    if (!records && words.back() != "-") return std::nullopt;
    words.resize(words.size() - 2);
  }
  if (words.size() < 6 || words.size() > 5 + KeptCopy::kMaxMarks || words[0] != kFormat) return std::nullopt;
  const auto copy = RunId::parse(words[1]), leader = RunId::parse(words[3]);
  const auto promised = parse_uint64(words[2]), accepted = parse_uint64(words[4]);
  if (!copy || !leader || !promised || !accepted) return std::nullopt;
  KeptCopy found{{*copy, *promised, *leader, *accepted, 0, generation.value_or(0), std::move(records)}, {}};
  for (size_t i = 5; i < words.size(); ++i) {
    const auto place = parse_data_position(words[i]);
    if (!place) return std::nullopt;
    found.marks.push_back({place->epoch, place->offset});
  }
  found.promise.marked = found.marks.back().epoch;
  return found;
}

}  // namespace holdfast::node
