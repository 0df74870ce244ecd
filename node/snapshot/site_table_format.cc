// The SnapshotFormat of a site table, whose values become site entries instead of keys.
#include <utility>

#include "node/formats/sites/saved_site.h"
#include "node/snapshot/snapshot_format.h"

namespace holdfast::node {

namespace {

class SiteFields final : public ElementWriter {
 public:
  SiteFields(int table, std::string_view key, PutSiteEntry put)
      : writer_(table, key, ValueType::hash, std::move(put)) {}

  void element(const ElementView& element) override { writer_.add_field(element.name, element.value); }
  void finish() override { writer_.finish(); }

 private:
  SiteEntryWriter writer_;
};

class SiteTableFormat final : public SnapshotFormat {
 public:
  SiteTableFormat(const SnapshotFormat& file, int table) : file_(file), table_(table) {}

  void text(RecordStream& out, const KeyHead& head, std::string_view text) const override {
    begin_text(out, head, text.size());
    out.put_bytes(text);
    close_site_entry(out);
  }
  void object(RecordStream& out, const KeyHead& head, const Value& value) const override {
    write_site_value(table_, head.key, value, entries_into(out)).run();
  }
  std::unique_ptr<ElementWriter> elements(RecordStream& out, const KeyHead& head, const TableCodec&,
                                          const TableHead&) const override {
    return std::make_unique<SiteFields>(table_, head.key, entries_into(out));
  }
  SlicedWrite sequence(RecordStream& out, KeyHead head, const Object& object) const override {
    const Value value = Value::borrowed_object(object);
    SlicedWrite writing = write_site_value(table_, head.key, value, entries_into(out));
    while (writing.resume()) co_await std::suspend_always();
  }
  void begin_text(RecordStream& out, const KeyHead& head, size_t bytes) const override {
    const std::string beginning = begin_site_entry(table_, head.key, ValueType::string);
    open_site_entry(out, beginning.size() + bytes);
    out.put_bytes(beginning);
  }
  void end_text(RecordStream& out, const KeyHead&) const override { close_site_entry(out); }
  void open_site_entry(RecordStream& out, size_t bytes) const override { file_.open_site_entry(out, bytes); }
  void close_site_entry(RecordStream& out) const override { file_.close_site_entry(out); }

 private:
  PutSiteEntry entries_into(RecordStream& out) const {
    return [this, &out](std::string_view entry) {
      open_site_entry(out, entry.size());
      out.put_bytes(entry);
      close_site_entry(out);
    };
  }

  const SnapshotFormat& file_;
  const int table_;
};

}  // namespace

std::unique_ptr<SnapshotFormat> SnapshotFormat::site_table(const SnapshotFormat& file, int table) {
  return std::make_unique<SiteTableFormat>(file, table);
}

}  // namespace holdfast::node
