#include "node/formats/aof/aof_command_writer.h"

#include <array>
#include <string>
#include <vector>

#include "node/formats/aof/aof_format.h"
#include "node/formats/sites/saved_site.h"
#include "node/formats/values/value_codec.h"
#include "node/proxy/stream_record.h"

namespace holdfast::node {

namespace {

void put_entry(CommandOutput& out, const EntryView& entry) {
  put_value_commands(out, entry.key, entry.value);
  if (!entry.expires_at) return;
  const std::string time = std::to_string(to_unix_ms(*entry.expires_at));
  out.put(std::array<std::string_view, 3>{"PEXPIREAT", entry.key, time});
}

void put_record(CommandOutput& out, StreamRecord::Kind kind, std::string_view body) {
  out.put(std::array<std::string_view, 2>{"PING", StreamRecord::begin(kind).append(body)});
}

}  // namespace

void put_command_header(CommandOutput& out, const RdbHeader& header) {
  if (header.replication) out.put_raw(aof::format_replication(*header.replication));
  if (!header.parts.settings.empty()) put_record(out, StreamRecord::Kind::settings_table, header.parts.settings);
  for (const std::string& code : header.parts.libraries) {
    out.put(std::array<std::string_view, 3>{"FUNCTION", "LOAD", code});
  }
}

void put_command_trailer(CommandOutput& out, const RdbHeader& header) {
  for (const std::vector<std::string>& record : header.parts.slot_records) {
    out.put(std::vector<std::string_view>(record.begin(), record.end()));
  }
  if (!header.parts.site_state.empty()) put_record(out, StreamRecord::Kind::site_snapshot, header.parts.site_state);
  if (header.parts.link_record != nullptr) {
    out.begin(2);
    out.word("PING");
    out.begin_word(header.parts.link_record->size());
    out.put_raw(*header.parts.link_record);
    out.end_word();
  }
  if (header.replication) out.put_raw(aof::format_replication(*header.replication));
}

Result<SaveStats> save_commands(const DataSource& source, ByteSink& sink, const RdbHeader& header) {
  SaveStats stats;
  CommandOutput out(sink);
  put_command_header(out, header);
  auto done = source.for_each([&](const EntryView& entry) -> Result<> {
    out.select(entry.db);
    put_entry(out, entry);
    if (!out.status()) return out.status();
    ++stats.keys;
    return {};
  });
  if (done) {
    write_site_tables(source.site_tables(),
                      [&](std::string_view entry) { put_record(out, StreamRecord::Kind::site_entries, entry); });
    put_command_trailer(out, header);
    done = out.flush();
  }
  if (!done) return std::unexpected(std::move(done.error()));
  stats.bytes = out.bytes_put();
  return stats;
}

}  // namespace holdfast::node
