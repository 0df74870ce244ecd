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
// types also the losing cells, and a cancelled eviction all cells. Everything else takes time in proportion to the cells that
// it names. The merge is in key_merge.cc.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "node/sites/clear_index.h"
#include "node/sites/messages.h"
#include "node/sites/outbox.h"
#include "node/sites/recent_reads.h"
#include "node/sites/state_record.h"

namespace holdfast::node::sites {

// What the editors of one primary share.
struct EditContext {
  SiteStore& store;
  SiteState& state;
  StateRecordWriter& record;
  ClearIndex clears;
  std::function<WallTime()> wall_now;  // by which keys expire, even if no peer has confirmed it
  WriterId writer = 0;
  std::vector<Outbox*> outboxes;
  std::string scratch;
  bool relays = true;  // Merged changes go to the other peers; see mesh.h.
  // It is 0 unless the current round is overdue. Only what has been created since can be pruned. See pruning.h.
  HybridTime prunable_since = 0;
  HybridTime last_written = 0;  // the time of this writer's last put or increment
  uint64_t saves = 0;           // of headers and cells
  RecentReads reads{store};
  std::function<void(Key key)> note_eviction = [](Key) {};  // by this site or another
};

class KeyEditor {
 public:
  KeyEditor(EditContext& context, Key key, WallTime wall);
  // Stores the header, and passes the changes to the state record and the outboxes.
  ~KeyEditor();
  KeyEditor(const KeyEditor&) = delete;
  KeyEditor& operator=(const KeyEditor&) = delete;

  // Tells an editor that was opened after the key had changed whether it existed before.
  void opened_late(bool key_existed);

  void put(Cell cell) { write(cell, false); }
  // The cell may be missing.
  void remove(Cell cell) { write(cell, true); }
  // An element is pushed to a list. Returns its position.
  std::string push(ListEnd end);
  // The cell, which is missing or a number, is incremented. Returns the value that the command must store, which for
  // floats may be rounded differently from the old value plus the amount.
  std::string add(Cell cell, Amount amount);
  // The key is deleted. That removes the elements that this site has, and earlier strings and documents
  // even if they have not arrived.
  void clear();
  // The key is evicted, or has expired. A concurrent write or change of its expiry, or a recent read at another site,
  // brings it back whole.
  void evict();
  // What this site has of the key is removed for good.
  void discard();
  // A missing or expired key is created without an expiry.
  void create(CellType type);
  // The time must not be negative.
  void set_expiry(std::optional<WallTime> expiry);

  // Forgets the sum of this writer's cancelled increments, so that every site can prune its tally.
  void reset_tally(Cell cell);

  // Merges a change into the metadata and the value. Whatever was new is relayed to all outboxes except `source`.
  // With `refuses_evictions`, this site cancels every eviction of a key that has not expired. The sender had
  // `received` at least those writes.
  void merge(const KeyChange& theirs, const Outbox* source, bool refuses_evictions = false,
             std::span<const Written> received = {});

  // Merges the clear that a recent flush of the key's database stands for, unless the key has a later one.
  void merge_flush();

  // Returns the stamp of this editor's puts and expiry. Other sites see only the editor's result, so these can share a stamp.
  const Stamp& stamp();

 private:
  using Values = std::vector<std::pair<OwnedCell, std::string>>;
  using CellChanger = std::function<void(Cell, CellMetadata&)>;

  HybridTime issue_time();
  bool is_expired(std::optional<WallTime> expiry) const;
  CellMetadata load(Cell cell);
  // Also notes that a missing cell without metadata can be pruned. The cell must not have changed yet.
  CellMetadata load_to_change(Cell cell);
  void note_time_of_change(CellMetadata& metadata) const;
  void save(Cell cell, CellMetadata metadata);
  void note_string_change();
  void write(Cell cell, bool removes);
  void add_put(CellMetadata& metadata, bool removes);
  // Calls `change` for each cell whose metadata a clear could change.
  void apply_clear(const CellChanger& change);
  void end_cells(Fate fate);
  uint8_t evicted_types() const;

  // --- The merge.
  struct Merge {
    const KeyChange& theirs;
    bool evicts = false;        // Its eviction is new here.
    bool missed_clear = false;  // The peer did not have this site's clear.
    bool restores = false;      // This site cancels that eviction, or another one that it has just heard of.
    std::span<const Written> received;
    std::optional<CellType> type;  // of the key at the peer, if the change has a value
  };
  bool cancels_eviction(const Merge& merge, bool always);
  void merge_expiry(const KeyHeader& theirs);
  void remove_old_values(bool ends_restorations);
  void merge_cell(const CellChange& theirs, const Merge& merge);
  // Returns whether the metadata has changed.
  bool merge_into(CellMetadata& metadata, const CellChange& theirs, const Merge& merge);
  std::optional<std::string> evicted_value(const CellChange& theirs);
  void restore_old_values();
  void restore(CellMetadata& metadata);
  void store_value(Cell cell, std::optional<std::string_view> value);
  void remove_deleted_document();
  void end_replaced_types(const Merge& merge);
  void resolve_types(const Merge& merge);

  EditContext& context_;
  const Key key_;
  KeyStore& store_;
  const WallTime wall_;
  const Round horizon_;
  KeyHeader header_;
  std::optional<Stamp> stamp_;
  bool changed_ = false;
  bool is_new_ = false;         // The key had no header.
  bool cleared_ = false;        // This editor has removed all values.
  bool echoes_header_ = false;  // All peers need the header, even if it has not changed.
  ChangedParts parts_;
  const Outbox* source_ = nullptr;  // null if the result includes this site's own writes or decisions
  Values other_types_;              // merged values that the key cannot hold while it has its present type
};

}  // namespace holdfast::node::sites
