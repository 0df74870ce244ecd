#include "node/sites/lists/position_record.h"

#include "node/sites/encoding.h"

namespace holdfast::node::sites {

void put_position_record(std::string& to, const PositionRecord& record) {
  put_key(to, record.key);
  put_number(to, record.whole ? 1 : 0);
  put_number(to, record.size);
  for (const Splice& splice : record.splices) {
    put_number(to, splice.index);
    put_number(to, splice.removed);
    put_number(to, splice.inserted.size() * kPositionBytes);
    for (const std::string_view position : splice.inserted) to += position;
  }
}

std::optional<PositionRecord> read_position_record(std::string_view body, int databases) {
  Decoder from(body);
  PositionRecord record{from.key(databases), from.flag(), from.number()};
  do {
    Splice splice{from.number(), from.number()};
    from.require(splice.end() <= (record.whole ? 0 : record.size));
    from.require(record.splices.empty() || splice.index > record.splices.back().end());
    Decoder positions(from.string());
    while (positions.has_more()) splice.inserted.push_back(positions.bytes(kPositionBytes));
    from.require(positions.ok() && (!record.whole || splice.inserted.size() == record.size));
    record.splices.push_back(std::move(splice));
  } while (from.has_more());
  if (!from.ok()) return std::nullopt;
  return record;
}

}  // namespace holdfast::node::sites
