#include "node/replication/dialect_timeline.h"

#include <fmt/format.h>

#include <iterator>

#include "common/base/text.h"

namespace holdfast::node {

CommandDialect DialectTimeline::at(int64_t offset) const {
  const auto next = changes_.upper_bound(offset);
  return next == changes_.begin() ? CommandDialect::common : std::prev(next)->second;
}

void DialectTimeline::set_from(int64_t offset, CommandDialect dialect) {
  changes_.erase(changes_.lower_bound(offset), changes_.end());
  if (at(offset) != dialect) changes_.emplace(offset, dialect);
}

void DialectTimeline::copy_from(int64_t offset, const DialectTimeline& other) {
  set_from(offset, other.at(offset));
  changes_.insert(other.changes_.upper_bound(offset), other.changes_.end());
}

std::string DialectTimeline::text_from(int64_t offset) const {
  std::string text = fmt::format("{}:{}", offset, dialect_name(at(offset)));
  for (const auto& [from, dialect] : changes_) {
    if (from > offset) text += fmt::format(",{}:{}", from, dialect_name(dialect));
  }
  return text;
}

std::optional<DialectTimeline> DialectTimeline::parse(std::string_view text) {
  if (text.empty()) return std::nullopt;
  DialectTimeline timeline;
  for (const std::string_view change : split(text, ',')) {
    const auto fields = split(change, ':');
    if (fields.size() != 2) return std::nullopt;
    const auto offset = parse_int64(fields[0]);
    const auto dialect = parse_dialect(fields[1]);
    if (!offset || !dialect) return std::nullopt;
    timeline.set_from(*offset, *dialect);
  }
  return timeline;
}

void SourceDialect::after_full_sync(DialectTimeline& timeline, int64_t offset, CommandDialect of_payload) const {
  reported ? timeline.copy_from(offset, *reported) : timeline.set_from(offset, of_payload);
}

// A promoted Redis or Valkey has applied its former primary's commands in its own dialect, so that applies immediately.
void SourceDialect::after_partial_sync(DialectTimeline& timeline, int64_t offset, bool new_id) const {
  if (reported) return timeline.copy_from(offset, *reported);
  // A server that refuses all newer options may be any version, so it does not overrule what its own RDB file has said.
  if (inferred && (new_id || *inferred != CommandDialect::common)) timeline.set_from(offset, *inferred);
}

}  // namespace holdfast::node
