// Puts the keys of a snapshot into records, as RDB or as commands (the base of an append-only file when
// aof-use-rdb-preamble is off). Keys with short strings have the same records in both. Executor thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>

#include "node/formats/primitives/rdb_dialect.h"
#include "node/formats/primitives/sliced_write.h"
#include "node/formats/rdb/key_use.h"
#include "node/formats/values/table_codec.h"
#include "node/keyspace/entry.h"
#include "node/snapshot/record_stream.h"
#include "node/types/object.h"

namespace holdfast::node {

struct KeyHead {
  std::string_view key;
  int64_t expires_ms = Entry::kNoExpiry;
  KeyUse use = {};
};

// Takes as many elements as the TableHead states, in any order.
class ElementWriter {
 public:
  virtual ~ElementWriter() = default;
  virtual void element(const ElementView& element) = 0;
  virtual void finish() = 0;
};

class SnapshotFormat {
 public:
  static std::unique_ptr<SnapshotFormat> rdb(RdbDialect dialect = RdbDialect::redis);
  static std::unique_ptr<SnapshotFormat> commands();
  // Returns the format for a site table, which passes its entries to `file`.
  static std::unique_ptr<SnapshotFormat> site_table(const SnapshotFormat& file, int table);

  virtual ~SnapshotFormat() = default;
  // Writes a whole string.
  virtual void text(RecordStream& out, const KeyHead& head, std::string_view text) const {
    out.text(head.key, text, head.expires_ms);
  }
  // Writes a whole value with elements.
  virtual void object(RecordStream& out, const KeyHead& head, const Value& value) const = 0;
  // Write the same in pieces. Between the first and the last one, nothing else may go into `out`. The key's bytes and
  // the object must outlive the result.
  virtual std::unique_ptr<ElementWriter> elements(RecordStream& out, const KeyHead& head, const TableCodec& codec,
                                                  const TableHead& table) const = 0;
  virtual SlicedWrite sequence(RecordStream& out, KeyHead head, const Object& object) const = 0;
  // Write a long string. Between the two calls, put_bytes() adds the text.
  virtual void begin_text(RecordStream& out, const KeyHead& head, size_t bytes) const = 0;
  virtual void end_text(RecordStream& out, const KeyHead& head) const = 0;
  // Write a site entry (node/formats/sites/saved_site.h) in the same way.
  virtual void open_site_entry(RecordStream& out, size_t bytes) const = 0;
  virtual void close_site_entry(RecordStream& out) const = 0;
};

}  // namespace holdfast::node
