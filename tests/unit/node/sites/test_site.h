// One site's data and outbox, without a SiteMachine.
#pragma once

#include <string>
#include <string_view>

#include "node/sites/key_editor.h"
#include "tests/simulation/sites/memory_store.h"

namespace holdfast::node::sites {

inline constexpr Key kKey{0, "key"};

struct TestSite {
  static constexpr Round kFirstRound = 100'000'000;  // after four months of writes

  explicit TestSite(WriterId writer) {
    context.writer = writer;
    wall += Millis(writer);
  }

  KeyEditor edit(Key key = kKey) { return {context, key, wall}; }
  void set(Cell cell, std::string_view value, Key key = kKey) {
    KeyEditor editor = edit(key);
    if (store.find(key) == nullptr) editor.create(cell.type);
    editor.put(cell);
    store.open(key).set_value(cell, value);
  }
  void add(Cell cell, Amount amount, Key key = kKey) {
    KeyEditor editor = edit(key);
    if (store.find(key) == nullptr) editor.create(cell.type);
    store.open(key).set_value(cell, editor.add(cell, amount));
  }
  std::string push(ListEnd end, std::string_view value, Key key = kKey) {
    KeyEditor editor = edit(key);
    if (store.find(key) == nullptr) editor.create(CellType::list);
    std::string position = editor.push(end);
    store.open(key).set_value({CellType::list, position}, value);
    return position;
  }
  void remove(Cell cell) {
    edit().remove(cell);
    store.open(kKey).remove_value(cell);
  }
  // Returns the values of kKey's cells, one after the other.
  std::string values() {
    std::string all;
    if (const auto* value = store.find(kKey)) {
      for (const auto& [name, text] : value->cells) all += text;
    }
    return all;
  }

  std::string take(size_t bytes = SIZE_MAX) {
    if (!outbox.within_batch()) outbox.begin_batch();
    return outbox.take(store, state.horizon(), bytes);
  }
  void merge(std::string_view keys) {
    Decoder from(keys);
    for (KeyChange change; read_key_change(from, store.databases(), change);) edit(change.key).merge(change, &outbox);
  }
  void send_to(TestSite& other, size_t packet_bytes = SIZE_MAX) {
    other.state.clock.observe(state.clock.latest());
    while (!outbox.empty()) other.merge(take(packet_bytes));
  }

  WallTime wall = from_unix_ms(1'800'000'000'000);
  simulation::sites::MemoryStore store;
  SiteState state{7, "paris", {{"paris", {{1}}}, {"virginia", {{2}, 3, 4, 5}}}, kFirstRound, kFirstRound};
  StateRecordWriter record;
  Outbox outbox;
  EditContext context{store, state, record, ClearIndex(64), [this] { return wall; }, 0, {&outbox}};
};

}  // namespace holdfast::node::sites
