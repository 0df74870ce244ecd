#include "node/proxy/quiet_period.h"

#include <algorithm>

#include "common/link/encoding.h"

namespace holdfast::node {

int64_t QuietPeriod::since(const HistoryPosition& present, const HistoryPosition& former) const {
  const bool lasts = lasts_in(present.id) || (lasts_in(former.id) && former.offset == present.offset);
  return lasts ? std::min(begin_->offset, present.offset) : present.offset;
}

std::string QuietPeriod::text() const {
  if (!begin_) return {};
  std::string text = begin_->id.str();
  link::put_number(text, static_cast<uint64_t>(begin_->offset));
  return text;
}

void QuietPeriod::load(std::string_view text) {
  link::Reader reader(text);
  const auto id = RunId::parse(reader.bytes(RunId::kLength));
  const int64_t offset = reader.offset();
  if (!id || !reader.finished()) return end();
  begin({*id, offset});
}

}  // namespace holdfast::node
