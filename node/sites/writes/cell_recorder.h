// Reduces one command's writes to the operations of KeyEditor.
//
// It observes the keyspace while the handler runs, and afterwards rewrites each changed key that the handler did not name.
// No editor stays open between two calls, because any look-up of an expired key may need one.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "node/engine/cell_writes.h"
#include "node/keyspace/observer.h"

namespace holdfast::node {

struct Call;
class SiteDataset;

class CellRecorder final : private CellWrites, private KeyspaceObserver {
 public:
  explicit CellRecorder(SiteDataset& dataset);

  // Calls a write command's handler, and adds the state record to its effects. The machine must track writes.
  void run(Call& call);
  // Does the same before there is a site state, when the machine only needs to know which keys the command has affected.
  void run_without_state(Call& call);

 private:
  // A key that had not been named when its change began.
  struct UnnamedKey {
    sites::OwnedKey key;
    std::optional<WallTime> old_expiry;
    bool existed = false;
    bool changed = false;
  };

  // --- CellWrites.
  void put_value(std::string_view key, CellType type) override;
  void put_value(std::string_view key, CellType type, std::optional<WallTime> expiry) override;
  void put(std::string_view key, CellType type, Names names, size_t step) override;
  void remove(std::string_view key, CellType type, Names names) override;
  void edit_list(std::string_view key, const ListWrite& write) override;
  void add_integer(std::string_view key, sites::Cell cell, int64_t amount, int64_t sum) override;
  std::optional<std::string> add_real(std::string_view key, sites::Cell cell, long double amount,
                                      long double sum) override;
  void clear(std::string_view key) override;
  void set_expiry(std::string_view key, std::optional<WallTime> expiry) override;

  // --- KeyspaceObserver.
  void expired(int db, std::string_view key) override;
  void before_change(int db, std::string_view key, const Entry* before) override;
  void touched(int db, std::string_view key) override;
  void before_flush(int db) override;

  // Returns the key's entry, or null after removing an expired one.
  const Entry* find(std::string_view key);
  // Makes this the key that was named last, and returns it.
  sites::Key name(std::string_view key);
  bool is_named(sites::Key key) const { return has_named_ && sites::Key(named_) == key; }
  // Calls `change(editor)` for a key that has this type after the command.
  template <class Change>
  void edit(std::string_view key, CellType type, const Change& change);
  void confirm_misses(const Call& call);
  void rewrite_unnamed(Call& call);
  void rewrite(const UnnamedKey& unnamed);

  SiteDataset& dataset_;
  Keyspace& keys_;
  sites::OwnedKey named_{sites::Key()};  // Its database is always the command's.
  bool has_named_ = false;
  bool has_flushed_ = false;  // Even the flush of an empty database is propagated, so it needs a state record.
  bool expiring_ = false;     // The current change removes an expired key.
  std::vector<UnnamedKey> unnamed_;
};

}  // namespace holdfast::node
