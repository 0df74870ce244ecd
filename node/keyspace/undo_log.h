// Records how to undo the changes to a keyspace and its site tables, for a transaction or script that may find no memory
// halfway. See docs/internals/memory-limits.md. Executor thread only.
//
// What a change costs must not depend on the size of its value. The log therefore copies a small value, keeps a large one
// that is removed or overwritten, and records only the changed parts of a large one that is edited.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <string_view>
#include <vector>

#include "node/keyspace/dict.h"
#include "node/keyspace/observer.h"

namespace holdfast::node {

class UndoLog final : private KeyspaceObserver {
 public:
  explicit UndoLog(Keyspace& keys);

  // Begins to record. After each megabyte, the log asks whether it may take `bytes` more, and commits if it may not.
  using RoomCheck = std::function<bool(size_t bytes)>;
  void begin(const RoomCheck& has_room);
  bool can_undo() const;
  // Both end the recording. undo() requires can_undo(), and observers see it as further changes.
  void undo();
  void commit();
  // Returns the memory of the log's own copies.
  size_t memory_bytes() const { return bytes_; }

  // --- For the keyspace, before it makes a change ---
  // Copies the value, however large it is. `entry` is null if the key is absent.
  void keep_copy(int db, std::string_view key, const Entry* entry);
  // Returns whether the entry must be given to keep_removed() instead of being freed.
  bool needs(int db, const Entry& entry) const { return !is_small(entry) && !is_restored(db, entry.key()); }
  void keep_removed(int db, EntryPtr entry, bool frees_lazily);
  // A key has been removed, and the log does not need its entry.
  void note_removed(int db, std::string_view key);
  // The entry is about to get another name, database or expiry.
  void before_move(int db, const Entry& entry, int to_db, std::string_view to);
  // A string is about to be edited in place. It may grow, but keeps its other bytes.
  void before_edit(int db, const Entry& entry, size_t offset, size_t length);
  void before_swap(int a, int b) override;
  // Adds a step that the log calls when it ends, with whether it undoes the changes.
  using Action = std::move_only_function<void(bool undoes)>;
  void add_action(Action action);

  // Lives while an object is changed, and records the parts that it loses. Object::restore() gets them back.
  class Change {
   public:
    // `log` may be null.
    Change(UndoLog* log, int db, const Entry& entry) {
      if (log != nullptr) [[unlikely]]
        begin(*log, db, entry);
    }
    ~Change() {
      if (log_ != nullptr) current_ = outer_;
    }
    Change(const Change&) = delete;
    Change& operator=(const Change&) = delete;

    // Returns null unless this object is being recorded. An object with a table() is known by that table.
    static Change* of(const void* owner) {
      return current_ != nullptr && current_->owner_ == owner ? current_ : nullptr;
    }
    // Must precede each change of a table's element. `element` is null if it is absent.
    static void before_element(const Dict& table, std::string_view name, const Entry* element) {
      if (Change* change = of(&table)) [[unlikely]]
        change->keep_element(name, element);
    }
    // Records a part without a name. Only the object knows what `number` means.
    void keep_part(std::string_view bytes, int64_t number, bool existed);
    // Records a part as the function that restores it.
    void keep_inverse(std::move_only_function<void(Object&)> inverse);
    // Returns true only the first time for this key, so that a part which is saved as a whole is saved only once.
    bool is_first_save();
    // Clones the object instead, before a change that has no cheap inverse.
    void keep_whole();

   private:
    void begin(UndoLog& log, int db, const Entry& entry);
    void keep_element(std::string_view name, const Entry* element);
    void keep(std::string_view name, std::string_view bytes, int64_t number, bool existed);

    static constinit inline thread_local Change* current_ = nullptr;
    UndoLog* log_ = nullptr;
    Change* outer_ = nullptr;
    const void* owner_ = nullptr;
    const Entry* entry_ = nullptr;
    int db_ = 0;
    uint32_t key_step_ = 0;
  };

 private:
  enum class Kind : uint8_t {
    absent,        // The key did not exist.
    value,         // The key had this entry.
    key,           // It only names the key for the parts that follow.
    absent_part,   // See Object::restore().
    present_part,  // Likewise.
    action,        // The last of actions_ stands here.
  };
  struct Step {
    EntryPtr entry;
    uint32_t place = 0;  // The database, or for a part, the index of its key's step.
    Kind kind = Kind::action;
    bool frees_lazily = false;
  };

  void before_change(int db, std::string_view key, const Entry* before) override;
  static bool is_small(const Entry& entry);
  static EntryPtr make_entry(std::string_view key, Value value, int64_t expires_ms);
  bool recording() const { return watches_keys(); }
  // Returns false if the log has ended.
  bool make_room(size_t bytes);
  bool is_restored(int db, std::string_view key) const;
  void set_restored(int db, std::string_view key, bool restored);
  void end(bool undoes);
  void undo_step(Step& step);

  Keyspace& keys_;
  UndoLog* site_tables_ = nullptr;
  RoomCheck has_room_;
  std::deque<Step> steps_;
  std::vector<Action> actions_;
  // Some of the keys whose whole value a step restores, with their database. Their further changes need no step.
  // A key for which is_first_save() has been called has the complement of its database.
  Dict restored_;
  size_t bytes_ = 0, checked_bytes_ = 0;
  int64_t changes_ = 0;  // The keyspace's count at the beginning.
};

}  // namespace holdfast::node
