#include "node/formats/sites/saved_site.h"

#include <algorithm>
#include <cerrno>
#include <memory>
#include <utility>

#include "common/base/text.h"
#include "node/collections/hash_object.h"
#include "node/collections/list_object.h"
#include "node/collections/opened.h"
#include "node/keyspace/keyspace.h"
#include "node/keyspace/site_tables.h"
#include "node/sites/metadata.h"

namespace holdfast::node {

namespace {

constexpr uint64_t kSiteFormat = 2;
constexpr size_t kSiteEntryBytes = 32 * 1024;

// The numbers are part of the stored format.
enum class Content : uint8_t { header = 0, cells = 1, positions = 2 };

struct EntryHead {
  Content content;
  int db;
  std::string_view key;

  int table() const { return content == Content::positions ? positions_table(db) : metadata_table(db); }
};

EntryHead read_entry_head(sites::Decoder& from) {
  return {static_cast<Content>(from.up_to(std::to_underlying(Content::positions))),
          static_cast<int>(from.up_to(INT32_MAX)), from.string()};
}

bool is_valid_metadata(std::string_view field, std::string_view bytes) {
  sites::Decoder from(bytes);
  if (field.empty()) {
    if (!bytes.empty()) sites::read_header(from);
    return from.finished();
  }
  const sites::Cell cell{static_cast<sites::CellType>(field[0]), field.substr(1)};
  if (!sites::is_valid(cell) || cell == sites::kStringCell) return false;
  sites::read_metadata(from, cell.type);
  return from.finished();
}

void add_elements(HashObject& hash, sites::Decoder& from) {
  // The names of cells are short-lived, so these hashes skip the listpack form, in which they would become shapes.
  constexpr EncodingLimits kWithoutShapes{.hash_entries = 64, .hash_value_bytes = 0};
  while (from.has_more()) {
    const std::string_view field = from.string();
    hash.set(field, from.string(), kWithoutShapes);
  }
}

void add_elements(ListObject& list, sites::Decoder& from) {
  while (from.has_more()) list.push(ListObject::End::tail, from.string(), {});
}

template <class Type>
bool extend_value(Keyspace& tables, const EntryHead& head, sites::Decoder& from) {
  const Dict::Place place = tables.find_place(head.table(), head.key);
  if (place.entry == nullptr) {
    auto object = std::make_unique<Type>();
    add_elements(*object, from);
    return tables.insert(head.table(), head.key, Value::object(std::move(object)), std::nullopt).has_value();
  }
  if (place.entry->type() != Type::kType) return false;
  tables.change_object<Type>(head.table(), place, [&](Type& object) {
    add_elements(object, from);
    return size_t{1};
  });
  return true;
}

}  // namespace

std::string save_site_state(const sites::SiteState& state) {
  std::string saved;
  sites::put_number(saved, kSiteFormat);
  sites::put_state(saved, state);
  return saved;
}

Result<sites::SiteState> parse_site_state(std::string_view saved) {
  sites::Decoder from(saved);
  const uint64_t format = from.number();
  if (format > kSiteFormat) {
    return std::unexpected(
        Error{fmt::format("The site state has format {}, so it needs a newer version of Holdfast", format), ENOTSUP});
  }
  sites::SiteState state = sites::read_state(from);
  if (format == 0 || !from.finished() || !state.exists()) return fail("The site state is malformed");
  return state;
}

std::string begin_site_entry(int table, std::string_view key, ValueType type) {
  const Content of_metadata = type == ValueType::string ? Content::header : Content::cells;
  std::string entry;
  sites::put_number(entry, std::to_underlying(type == ValueType::list ? Content::positions : of_metadata));
  sites::put_key(entry, {table / kSiteTablesPerDb, key});
  return entry;
}

SiteEntryWriter::SiteEntryWriter(int table, std::string_view key, ValueType type, PutSiteEntry put)
    : entry_(begin_site_entry(table, key, type)), head_bytes_(entry_.size()), put_(std::move(put)) {}

void SiteEntryWriter::add_field(std::string_view name, std::string_view value) {
  sites::put_string(entry_, name);
  add_element(value);
}

// Each site entry repeats the key, so a long key gets larger ones.
void SiteEntryWriter::add_element(std::string_view element) {
  sites::put_string(entry_, element);
  if (entry_.size() - head_bytes_ >= std::max(kSiteEntryBytes, head_bytes_)) finish();
}

void SiteEntryWriter::finish() {
  if (entry_.size() > head_bytes_) put_(entry_);
  entry_.resize(head_bytes_);
}

SlicedWrite write_site_value(int table, std::string_view key, const Value& value, PutSiteEntry put) {
  if (value.type() == ValueType::string) {
    Value::Scratch scratch;
    put(begin_site_entry(table, key, ValueType::string).append(value.bytes(scratch)));
    co_return;
  }
  SiteEntryWriter writer(table, key, value.type(), std::move(put));
  if (value.type() == ValueType::hash) {
    Opened<HashObject>(value)->for_each(
        [&](std::string_view field, std::string_view bytes, int64_t) { writer.add_field(field, bytes); });
  } else {
    const Opened<ListObject> list(value);
    Listpack::Scratch scratch;
    for (auto at = list->at(0); at; at.next()) {
      writer.add_element((*at).view(scratch));
      co_await std::suspend_always();
    }
  }
  writer.finish();
}

void write_site_tables(const Keyspace* tables, const PutSiteEntry& put) {
  for (int table = 0; tables != nullptr && table < tables->database_count(); ++table) {
    tables->for_each_key(table,
                         [&](const Entry& entry) { write_site_value(table, entry.key(), entry.value(), put).run(); });
  }
}

Result<> check_site_entry(std::string_view entry, int databases) {
  sites::Decoder from(entry);
  const EntryHead head = read_entry_head(from);
  from.require(from.has_more());
  if (head.content == Content::header) from.require(is_valid_metadata({}, from.bytes(from.rest().size())));
  while (from.has_more()) {
    const std::string_view element = from.string();
    if (head.content == Content::cells) from.require(is_valid_metadata(element, from.string()));
  }
  if (!from.ok()) return fail("The site metadata of key {} is malformed", in_quotes(head.key.substr(0, 128)));
  if (head.db < databases) return {};
  return std::unexpected(Error{
      fmt::format("The site metadata uses database {}, but `databases` is {}: raise it", head.db, databases), ENOTSUP});
}

Result<> load_site_entry(std::string_view entry, Keyspace& tables) {
  sites::Decoder from(entry);
  const EntryHead head = read_entry_head(from);
  bool added = false;
  switch (head.content) {
    case Content::header:
      added =
          tables.insert(head.table(), head.key, Value::borrowed_bytes(from.rest(), false), std::nullopt).has_value();
      break;
    case Content::cells:
      added = extend_value<HashObject>(tables, head, from);
      break;
    case Content::positions:
      added = extend_value<ListObject>(tables, head, from);
      break;
  }
  if (!added) return fail("The site metadata of key {} appears twice", in_quotes(head.key.substr(0, 128)));
  return {};
}

}  // namespace holdfast::node
