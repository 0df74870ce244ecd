#include "node/formats/aof/aof_format.h"

#include <array>

#include "common/base/text.h"
#include "common/resp/writer.h"

namespace holdfast::node::aof {

std::string format_replication(const ReplicationPosition& position) {
  std::string lines =
      fmt::format("#{}{} {} {}\r\n", kReplication, position.id.view(), position.offset, position.stream_db);
  if (position.receipts) lines += fmt::format("#{}\r\n", kReceipts);
  if (position.dialect != CommandDialect::common) {
    lines += fmt::format("#{}{}\r\n", kStreamDialect, dialect_name(position.dialect));
  }
  return lines;
}

std::optional<ReplicationPosition> parse_replication(std::string_view annotation) {
  if (!annotation.starts_with(kReplication)) return std::nullopt;
  const auto fields = split(annotation.substr(kReplication.size()), ' ');
  if (fields.size() != 3) return std::nullopt;
  const auto id = RunId::parse(fields[0]);
  const auto offset = parse_int64(fields[1]);
  const auto db = parse_int64(fields[2]);
  if (!id || !offset || *offset < 0 || !db || *db < -1 || *db > 1'000'000) return std::nullopt;
  return ReplicationPosition{*id, *offset, static_cast<int>(*db)};
}

std::string format_turn(uint64_t bytes) { return fmt::format("#{}+{}\r\n", kOffset, bytes); }

std::optional<uint64_t> parse_turn(std::string_view annotation) {
  if (!annotation.starts_with(kOffset) || !annotation.substr(kOffset.size()).starts_with('+')) return std::nullopt;
  return parse_uint64(annotation.substr(kOffset.size() + 1));
}

std::string format_place(const StreamPlace& place, uint64_t at) {
  return fmt::format("#{}{} {} {}\r\n", kOffset, place.offset, place.db, at);
}

bool parse_place(std::string_view text, uint64_t at, std::optional<StreamPlace>& place) {
  if (!text.starts_with(kOffset)) return false;
  place.reset();
  const auto fields = split(text.substr(kOffset.size()), ' ');
  if (fields.size() != 3) return true;
  const auto offset = parse_int64(fields[0]), db = parse_int64(fields[1]), written_at = parse_int64(fields[2]);
  if (!offset || *offset < 0 || *offset > INT64_MAX / 2 || !db || *db < 0 || *db > 1'000'000) return true;
  if (written_at && static_cast<uint64_t>(*written_at) == at) place = {*offset, static_cast<int>(*db)};
  return true;
}

std::string_view changed_line_end(std::string_view rest) {
  if (rest.starts_with('\n')) return "LF";
  return rest.starts_with("\r\r\n") ? "CR CR LF" : "";
}

void append_command(std::string& out, std::span<const std::string_view> argv) { resp::Writer(out).command(argv); }

void append_command(resp::GatheredText& out, std::span<const std::string_view> argv) {
  resp::Writer writer(out.text);
  writer.gather(out.parts);
  writer.command(argv);
}

void append_select(std::string& out, int db) {
  const std::string number = std::to_string(db);
  const std::array<std::string_view, 2> argv = {"SELECT", number};
  append_command(out, argv);
}

}  // namespace holdfast::node::aof
