#include "node/snapshot/snapshot_format.h"

#include <array>
#include <string>
#include <utility>
#include <vector>

#include "node/formats/primitives/rdb_format.h"
#include "node/formats/values/value_codec.h"
#include "node/proxy/stream_record.h"

namespace holdfast::node {

namespace {

// --- RDB ---

void put_facts(RecordStream& out, const KeyHead& head) {
  if (head.expires_ms != Entry::kNoExpiry) {
    out.put_byte(rdb::kExpireTimeMs);
    out.put_little_endian(static_cast<uint64_t>(head.expires_ms), 8);
  }
  head.use.put(out);
}

void put_head(RecordStream& out, const KeyHead& head, uint8_t type) {
  put_facts(out, head);
  out.put_byte(type);
  out.put_string(head.key);
}

class RdbElements final : public ElementWriter {
 public:
  RdbElements(RecordStream& out, const TableCodec& codec, const TableHead& table, RdbDialect dialect)
      : out_(out), codec_(codec), table_(table), dialect_(dialect) {
    codec.begin_rdb(out, table, dialect);
  }

  void element(const ElementView& element) override { codec_.put_rdb_element(out_, table_, dialect_, element); }
  void finish() override { out_.key_done(); }

 private:
  RecordStream& out_;
  const TableCodec& codec_;
  const TableHead table_;
  const RdbDialect dialect_;
};

class RdbSnapshotFormat final : public SnapshotFormat {
 public:
  explicit RdbSnapshotFormat(RdbDialect dialect) : dialect_(dialect) {}
  void text(RecordStream& out, const KeyHead& head, std::string_view text) const override {
    if (head.use.opcode == 0) return SnapshotFormat::text(out, head, text);
    put_facts(out, head);
    out.text(head.key, text, Entry::kNoExpiry);
  }
  void object(RecordStream& out, const KeyHead& head, const Value& value) const override {
    const ValueCodec& codec = codec_of(value.type());
    put_head(out, head, codec.rdb_type(value, dialect_));
    codec.write_rdb(out, value, dialect_).run();
    out.key_done();
  }
  std::unique_ptr<ElementWriter> elements(RecordStream& out, const KeyHead& head, const TableCodec& codec,
                                          const TableHead& table) const override {
    put_head(out, head, codec.rdb_type(table, dialect_));
    return std::make_unique<RdbElements>(out, codec, table, dialect_);
  }
  SlicedWrite sequence(RecordStream& out, KeyHead head, const Object& object) const override {
    const ValueCodec& codec = codec_of(object.type());
    const Value value = Value::borrowed_object(object);
    put_head(out, head, codec.rdb_type(value, dialect_));
    SlicedWrite writing = codec.write_rdb(out, value, dialect_);
    while (writing.resume()) co_await std::suspend_always();
    out.key_done();
  }
  void begin_text(RecordStream& out, const KeyHead& head, size_t bytes) const override {
    put_head(out, head, rdb::kTypeString);
    out.begin_string(bytes);
  }
  void end_text(RecordStream& out, const KeyHead&) const override { out.key_done(); }
  void open_site_entry(RecordStream& out, size_t bytes) const override {
    out.put_byte(rdb::kAux);
    out.put_string(rdb::kAuxSiteEntries);
    out.begin_string(bytes);
  }
  void close_site_entry(RecordStream& out) const override { out.put_string_piece(""); }

 private:
  const RdbDialect dialect_;
};

// --- Commands ---

class RecordSink final : public ByteSink {
 public:
  explicit RecordSink(RecordStream& out) : out_(out) {}
  Result<> write(std::string_view bytes) override {
    out_.put_bytes(bytes);
    return {};
  }

 private:
  RecordStream& out_;
};

void put_expiry(CommandOutput& commands, const KeyHead& head) {
  if (head.expires_ms == Entry::kNoExpiry) return;
  const std::string time = std::to_string(head.expires_ms);
  commands.put(std::array<std::string_view, 3>{"PEXPIREAT", head.key, time});
}

class CommandElements final : public ElementWriter {
 public:
  CommandElements(RecordStream& out, const KeyHead& head, const TableCodec& codec, const TableHead& table)
      : out_(out),
        sink_(out),
        commands_(sink_),
        head_(head),
        codec_(codec),
        batch_(commands_, codec.command, head.key, table.elements) {}

  void element(const ElementView& element) override {
    codec_.add_to_command(batch_, element);
    if (element.expires_ms != Entry::kNoExpiry) expiring_.emplace_back(element.name, element.expires_ms);
    if (batch_.open()) return;
    for (const auto& [name, expires_ms] : expiring_) codec_.put_expiry_command(commands_, head_.key, name, expires_ms);
    expiring_.clear();
  }
  void finish() override {
    put_expiry(commands_, head_);
    (void)commands_.flush();
    out_.key_done();
  }

 private:
  RecordStream& out_;
  RecordSink sink_;
  CommandOutput commands_;
  const KeyHead head_;
  const TableCodec& codec_;
  CommandBatch batch_;
  std::vector<std::pair<std::string, int64_t>> expiring_;  // fields of the command that is being written
};

class CommandSnapshotFormat final : public SnapshotFormat {
 public:
  void object(RecordStream& out, const KeyHead& head, const Value& value) const override {
    RecordSink sink(out);
    CommandOutput commands(sink);
    put_value_commands(commands, head.key, value);
    put_expiry(commands, head);
    (void)commands.flush();
    out.key_done();
  }
  std::unique_ptr<ElementWriter> elements(RecordStream& out, const KeyHead& head, const TableCodec& codec,
                                          const TableHead& table) const override {
    return std::make_unique<CommandElements>(out, head, codec, table);
  }
  SlicedWrite sequence(RecordStream& out, KeyHead head, const Object& object) const override {
    RecordSink sink(out);
    CommandOutput commands(sink);
    const Value value = Value::borrowed_object(object);
    SlicedWrite writing = codec_of(object.type()).write_commands(commands, head.key, value);
    while (writing.resume()) co_await std::suspend_always();
    put_expiry(commands, head);
    (void)commands.flush();
    out.key_done();
  }
  void begin_text(RecordStream& out, const KeyHead& head, size_t bytes) const override {
    out.put_bytes(fmt::format("*3\r\n$3\r\nSET\r\n${}\r\n", head.key.size()));
    out.put_bytes(head.key);
    out.put_bytes(fmt::format("\r\n${}\r\n", bytes));
  }
  void end_text(RecordStream& out, const KeyHead& head) const override {
    out.put_bytes("\r\n");
    RecordSink sink(out);
    CommandOutput commands(sink);
    put_expiry(commands, head);
    (void)commands.flush();
    out.key_done();
  }
  void open_site_entry(RecordStream& out, size_t bytes) const override {
    const std::string tag = StreamRecord::begin(StreamRecord::Kind::site_entries);
    out.put_bytes(fmt::format("*2\r\n$4\r\nPING\r\n${}\r\n{}", tag.size() + bytes, tag));
  }
  void close_site_entry(RecordStream& out) const override { out.put_bytes("\r\n"); }
};

}  // namespace

std::unique_ptr<SnapshotFormat> SnapshotFormat::rdb(RdbDialect dialect) {
  return std::make_unique<RdbSnapshotFormat>(dialect);
}
std::unique_ptr<SnapshotFormat> SnapshotFormat::commands() { return std::make_unique<CommandSnapshotFormat>(); }

}  // namespace holdfast::node
