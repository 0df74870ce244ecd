#include "node/sites/lists/list_positions.h"

#include <algorithm>
#include <array>

#include "node/collections/opened.h"
#include "node/engine/debug_switches.h"
#include "node/engine/node.h"
#include "node/keyspace/site_tables.h"
#include "node/proxy/stream_record.h"
#include "node/sites/key_editor.h"
#include "node/sites/lists/position_record.h"
#include "node/sites/lists/splice_commands.h"
#include "node/sites/lists/stored_positions.h"

namespace holdfast::node {

using sites::Key;
using sites::PositionRecord;
using sites::splice_ending_at;
using sites::StoredPositions;

namespace {

// A key's list, which is empty if the key is missing or has another type.
class ListOrEmpty {
 public:
  ListOrEmpty(const Keyspace* keys, int db, std::string_view name) {
    const Entry* entry = keys == nullptr ? nullptr : keys->find_raw(db, name);
    if (entry != nullptr && entry->type() == ValueType::list) list_ = opened_.open(*entry);
  }
  const ListObject& operator*() const { return *list_; }
  const ListObject* operator->() const { return list_; }

 private:
  Opened<ListObject> opened_;
  ListObject empty_;
  const ListObject* list_ = &empty_;
};

struct PositionedList {
  PositionedList(const Keyspace& keys, Key key)
      : values(&keys, key.db, key.name),
        entry(keys.site_tables(), positions_table(key.db), key.name),
        positions(*entry, values->size()) {}

  ListOrEmpty values;
  ListOrEmpty entry;
  StoredPositions positions;
};

// Calls `change` with the key's list, or with a new one that replaces any other value.
template <class Change>
void change_list(Keyspace& keys, int db, std::string_view name, const Change& change) {
  if (const Dict::Place place = keys.table(db).locate(name); place.entry != nullptr) {
    if (place.entry->type() == ValueType::list) {
      keys.change_object<ListObject>(db, place, change);
      return;
    }
    keys.erase(db, name);
  }
  ListObject list;
  const size_t changes = change(list);
  if (list.size() == 0) return;
  PackRoom room;
  const auto packed = list.pack(room);
  keys.add_object(db, name, packed ? Value::borrowed(*packed) : Value::taking(list), changes);
}

void store_positions(Keyspace& keys, PositionRecord record) {
  Keyspace& tables = *keys.open_site_tables();
  const int table = positions_table(record.key.db);
  if (record.whole) tables.erase(table, record.key.name, Keyspace::Free::lazily);
  change_list(tables, table, record.key.name, [&](ListObject& entry) {
    StoredPositions::splice(entry, record.whole ? 0 : record.size, std::move(record.splices));
    return size_t{1};
  });
}

void store_and_propagate(Node& node, PositionRecord record) {
  if (record.splices.empty()) return;
  if (node.effects().wanted()) {
    std::string text = StreamRecord::begin(StreamRecord::Kind::list_positions);
    put_position_record(text, record);
    const std::string_view ping[] = {"PING", text};
    node.effects().push_record({Effect::kNoDb, ping});
  }
  store_positions(node.keys(), std::move(record));
}

// Records pushes, and returns their positions in the list's order. These point into `bytes`.
std::vector<std::string_view> record_pushes(sites::KeyEditor& editor, bool at_head, size_t count, std::string& bytes) {
  bytes.resize(count * sites::kPositionBytes);
  std::vector<std::string_view> positions(count);
  for (size_t i = 0; i < count; ++i) {
    char* const to = &bytes[i * sites::kPositionBytes];
    editor.push(at_head ? sites::ListEnd::head : sites::ListEnd::tail).copy(to, sites::kPositionBytes);
    positions[at_head ? count - 1 - i : i] = {to, sites::kPositionBytes};
  }
  return positions;
}

std::vector<std::string_view> events_of(const PositionRecord& record, bool replaced) {
  std::vector<std::string_view> events;
  const auto add = [&](std::string_view event) {
    if (std::ranges::find(events, event) == events.end()) events.push_back(event);
  };
  const std::string middle = sites::founding_position(0);
  for (const sites::Splice& splice : record.splices) {
    for (const std::string_view position : splice.inserted) add(position < middle ? "lpush" : "rpush");
  }
  if (replaced) add("lset");
  for (const sites::Splice& splice : record.splices) {
    if (splice.removed > 0) add(splice.index == 0 ? "lpop" : splice.end() == record.size ? "rpop" : "lrem");
  }
  return events;
}

}  // namespace

ListPositions::ListPositions(Node& node) : node_(node) {
  watch_keys(false);
  node.keys().add_observer(*this);
}

void ListPositions::touched(int db, std::string_view key) {
  Keyspace* const tables = node_.keys().site_tables();
  const int table = positions_table(db);
  if (tables == nullptr || tables->key_count(table) == 0) return;
  const Entry* entry = node_.keys().find_raw(db, key);
  if (entry == nullptr || entry->type() != ValueType::list) tables->erase(table, key, Keyspace::Free::lazily);
}

void ListPositions::flush(int db) {
  if (Keyspace* tables = node_.keys().site_tables()) tables->flush(positions_table(db), Keyspace::Free::lazily);
}

void ListPositions::record(sites::KeyEditor& editor, Key key, const ListWrite& write) {
  PositionRecord record{key};
  std::string bytes;
  std::vector<std::string_view> pushed = record_pushes(editor, write.at_head, write.pushed, bytes);
  if (write.at_head && !pushed.empty()) splice_ending_at(record.splices, 0).inserted.swap(pushed);
  {
    const PositionedList list(node_.keys(), key);
    record.size = list.values->size();
    const auto put = [&](std::string_view position) { editor.put({sites::CellType::list, position}); };
    if (write.replaced) list.positions.for_each(std::array{ListRange{*write.replaced, 1}}, put);
    list.positions.for_each(write.removed,
                            [&](std::string_view position) { editor.remove({sites::CellType::list, position}); });
  }
  for (const ListRange& range : write.removed) {
    if (range.count > 0) splice_ending_at(record.splices, range.start).removed += range.count;
  }
  if (!pushed.empty()) splice_ending_at(record.splices, record.size).inserted.swap(pushed);
  store_and_propagate(node_, std::move(record));
}

void ListPositions::record_whole(sites::KeyEditor& editor, Key key) {
  PositionRecord record{.key = key, .whole = true, .size = size(key)};
  std::string bytes;
  splice_ending_at(record.splices, 0).inserted = record_pushes(editor, false, record.size, bytes);
  store_and_propagate(node_, std::move(record));
}

size_t ListPositions::size(Key key) const { return ListOrEmpty(&node_.keys(), key.db, key.name)->size(); }

std::optional<std::string_view> ListPositions::value(Key key, std::string_view position, Bookmark& bookmark) {
  const PositionedList list(node_.keys(), key);
  const auto [index, found] = list.positions.find(position, bookmark.positions);
  if (!found) return std::nullopt;
  const ListObject::Element element = bookmark.values.at(*list.values, index);
  if (!element.integer) return element.text;
  return scratch_ = std::to_string(*element.integer);
}

std::vector<sites::OwnedCell> ListPositions::cells(Key key) const {
  std::vector<sites::OwnedCell> cells;
  const auto add = [&](std::string_view position) { cells.emplace_back(sites::Cell{sites::CellType::list, position}); };
  const PositionedList list(node_.keys(), key);
  list.positions.for_each(std::array{ListRange{0, list.values->size()}}, add);
  return cells;
}

std::vector<std::string_view> ListPositions::merge(Key key, std::span<const Change> changes) {
  PositionRecord record{.key = key, .size = size(key)};
  sites::Splices values;
  bool replaced = false;
  sites::ListWalk walk;
  for (const PositionedList list(node_.keys(), key); const Change& change : changes) {
    const ListObject::Bound place = list.positions.find(change.position, walk);
    const auto add = [&](sites::Splices& splices, std::string_view text) {
      sites::Splice& splice = splice_ending_at(splices, place.index);
      if (place.found) ++splice.removed;
      if (change.value) splice.inserted.push_back(text);
    };
    if (!place.found && !change.value) continue;
    // The indexes ascend unless the stored positions are damaged.
    if (!values.empty() && place.index < values.back().end()) continue;
    add(values, change.value.value_or(""));
    if (place.found && change.value) {
      replaced = true;
    } else {
      add(record.splices, change.position);
    }
  }
  if (values.empty()) return {};

  std::vector<std::string_view> events = events_of(record, replaced);
  store_and_propagate(node_, std::move(record));
  change_list(node_.keys(), key.db, key.name, [&](ListObject& list) {
    if (node_.effects().wanted()) {
      const auto push = [&](std::span<const std::string_view> command) { node_.effects().push({key.db, command}); };
      sites::write_splice_commands(key.name, list, values, node_.random().next(), push);
    }
    list.splice(values, {node_.config().encodings.list_node, node_.debug().packed_threshold});
    return changes.size();
  });
  return events;
}

Result<> ListPositions::apply(std::string_view body) {
  std::optional<PositionRecord> record = sites::read_position_record(body, node_.keys().database_count());
  if (!record) return fail("the positions of a list are malformed, or from a newer version");
  if (record->size != size(record->key)) return fail("the positions of a list do not match its length");
  store_positions(node_.keys(), std::move(*record));
  return {};
}

}  // namespace holdfast::node
