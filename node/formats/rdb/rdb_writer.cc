#include "node/formats/rdb/rdb_writer.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "common/base/version.h"
#include "node/formats/primitives/rdb_format.h"
#include "node/formats/rdb/writer_dialect.h"
#include "node/formats/sites/saved_site.h"
#include "node/formats/values/rdb_value.h"

namespace holdfast::node {

int rdb_version_for(const DataSource& source, RdbDialect dialect) {
  return rdb_version_with(source.required_features(), dialect);
}

void RdbWriter::begin(const RdbHeader& header) {
  dialect_ = header.dialect;
  if (header.version >= rdb::kMinValkeyVersion) {
    out_.put_bytes(fmt::format("{}{:03}", rdb::kValkeyMagic, header.version));
  } else {
    out_.put_bytes(fmt::format("{}{:04}", rdb::kMagic, header.version));
  }
  aux(rdb::kAuxRedisVersion, reported_version());
  aux(rdb::kAuxRedisBits, "64");
  aux(rdb::kAuxCreationTime, std::to_string(to_unix_ms(header.created) / 1000));
  aux(rdb::kAuxUsedMemory, std::to_string(header.used_memory));
  if (header.replication) {
    aux(rdb::kAuxReplStreamDb, std::to_string(header.replication->stream_db));
    aux(rdb::kAuxReplId, header.replication->id.view());
    aux(rdb::kAuxReplOffset, std::to_string(header.replication->offset));
    if (!header.replication->former_id.is_zero()) {
      aux(rdb::kAuxFormerId, header.replication->former_id.view());
      aux(rdb::kAuxFormerOffset, std::to_string(header.replication->former_offset));
    }
  }
  const CommandDialect stream = header.replication ? header.replication->dialect : CommandDialect::common;
  if (stream != CommandDialect::common || dialect_of_redis(reported_version()) != CommandDialect::common) {
    aux(kAuxReplDialect, dialect_name(stream));
  }
  if (!header.parts.open_slots.empty()) aux(rdb::kAuxOpenSlots, header.parts.open_slots);
  if (header.parts.link_record != nullptr) {
    // Compression would need a second buffer of the record's size.
    out_.put_byte(rdb::kAux);
    out_.put_string(rdb::kAuxLinkRecord);
    out_.put_length(header.parts.link_record->size());
    out_.put_bytes(*header.parts.link_record);
  }
  aux(rdb::kAuxAofBase, header.aof_base ? "1" : "0");
  if (!header.parts.settings.empty()) aux(rdb::kAuxSettings, header.parts.settings);
  if (!header.parts.site_state.empty()) aux(rdb::kAuxSiteState, header.parts.site_state);
  for (const std::vector<std::string>& record : header.parts.slot_records) {
    aux(rdb::kAuxSlotRecord, fmt::format("{}", fmt::join(record, ",")));
  }
  for (const std::string& code : header.parts.libraries) {
    out_.put_byte(rdb::kFunction2);
    out_.put_string(code);
  }
}

void RdbWriter::aux(std::string_view name, std::string_view value) {
  out_.put_byte(rdb::kAux);
  out_.put_string(name);
  out_.put_string(value);
}

void RdbWriter::select_db(int db, uint64_t keys, uint64_t expires) {
  out_.put_byte(rdb::kSelectDb);
  out_.put_length(static_cast<uint64_t>(db));
  out_.put_byte(rdb::kResizeDb);
  out_.put_length(keys);
  out_.put_length(expires);
}

Result<> RdbWriter::entry(std::string_view key, const Value& value, std::optional<WallTime> expires_at, KeyUse use) {
  if (expires_at) {
    out_.put_byte(rdb::kExpireTimeMs);
    out_.put_little_endian(static_cast<uint64_t>(to_unix_ms(*expires_at)), 8);
  }
  use.put(out_);
  const ValueCodec& codec = codec_of(value.type());
  out_.put_byte(codec.rdb_type(value, dialect_));
  out_.put_string(key);
  codec.write_rdb(out_, value, dialect_).run();
  return out_.status();
}

Result<> RdbWriter::finish() {
  out_.put_byte(rdb::kEof);
  out_.put_checksum();
  return out_.status();
}

Result<SaveStats> save_rdb(const DataSource& source, ByteSink& sink, const RdbHeader& header,
                           RdbEncoder::Options options, const UseOf& use_of) {
  RdbWriter writer(sink, options);
  RdbHeader fitting = header;
  fitting.version = rdb_version_for(source, header.dialect);
  writer.begin(fitting);
  SaveStats stats;
  int selected = -1;
  auto done = source.for_each([&](const EntryView& entry) -> Result<> {
    if (entry.db != selected) {
      selected = entry.db;
      writer.select_db(selected, source.key_count(selected), source.expire_count(selected));
    }
    const KeyUse use = use_of ? use_of(entry.db, entry.key) : KeyUse();
    if (auto written = writer.entry(entry.key, entry.value, entry.expires_at, use); !written) return written;
    ++stats.keys;
    return {};
  });
  if (done) {
    write_site_tables(source.site_tables(), [&](std::string_view entry) { writer.aux(rdb::kAuxSiteEntries, entry); });
    done = writer.finish();
  }
  if (!done) return std::unexpected(std::move(done.error()));
  stats.bytes = writer.bytes_written();
  return stats;
}

}  // namespace holdfast::node
