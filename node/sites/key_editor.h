// Records a command's writes to one key in the key's metadata, or merges another site's changes into the key.
//
// A command changes the keyspace itself. It opens the editor first, and announces each change just before making it:
//
//   KeyEditor editor = machine.edit(key);
//   if (the key is missing or expired) { editor.create(CellType::hash); delete the expired key; }
//   editor.put({CellType::hash, field});
//   set the field;
//
// Only one editor exists at a time. A clear visits the key's cells that have metadata (see clear_index.h), and a conflict between
// types visits the losing cells. Everything else takes time in proportion to the cells that it names.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "node/sites/clear_index.h"
#include "node/sites/messages.h"
#include "node/sites/outbox.h"
#include "node/sites/state_record.h"

namespace holdfast::node::sites {

// What the editors of one primary share.
struct EditContext {
  SiteStore& store;
  SiteState& state;
  StateRecordWriter& record;
  ClearIndex clears;
  WriterId writer = 0;
  std::vector<Outbox*> outboxes;
  std::string scratch;
};

class KeyEditor {
 public:
  KeyEditor(EditContext& context, Key key, WallTime wall);
  // Stores the header, and passes the changes to the state record and the outboxes.
  ~KeyEditor();
  KeyEditor(const KeyEditor&) = delete;
  KeyEditor& operator=(const KeyEditor&) = delete;

  // The cell is set or removed.
  void put(Cell cell);
  // An element is pushed to a list. Returns its position.
  std::string push(ListEnd end);
  // The cell, which is missing or a number, is incremented. Returns the value that the command must store, which for
  // floats may be rounded differently from the old value plus the amount.
  std::string add(Cell cell, Amount amount);
  // The key is deleted, together with earlier puts at other sites that have not arrived yet.
  void clear();
  // The key is evicted, which removes only what this site has.
  void evict();
  // A missing or expired key is created without an expiry.
  void create(CellType type);
  // The time must not be negative.
  void set_expiry(std::optional<WallTime> expiry);

  // Merges a change into the metadata and the value. Whatever was new is relayed to all outboxes except `source`.
  void merge(const KeyChange& theirs, const Outbox* source);

  // Returns the stamp of this editor's puts and expiry since its last clear(). Other sites see only the editor's
  // result, so these can share a stamp.
  const Stamp& stamp();

 private:
  using Values = std::vector<std::pair<OwnedCell, std::string>>;

  CellMetadata load(Cell cell);
  void save(Cell cell, CellMetadata metadata);
  // Installs a clear, and calls `change(cell, metadata)` for each cell whose metadata it could change.
  template <class Change>
  void apply_clear(const Clear& clear, const Change& change);

  bool is_unsettled(Round round) const;
  void merge_clear(const Clear& clear);
  void merge_cell(const CellChange& theirs);
  void store_value(Cell cell, std::optional<std::string_view> value);
  void resolve_types();

  EditContext& context_;
  const Key key_;
  KeyStore& store_;
  const WallTime wall_;
  const Round horizon_;
  KeyHeader header_;
  std::optional<Stamp> stamp_;
  bool changed_ = false;
  ChangedParts parts_;
  const Outbox* source_ = nullptr;
  Values other_types_;  // merged values that the key cannot hold while it has its present type
};

}  // namespace holdfast::node::sites
