#include "node/keyspace/undo_log.h"

#include <algorithm>
#include <string>
#include <utility>

#include "node/keyspace/keyspace.h"

namespace holdfast::node {

UndoLog::UndoLog(Keyspace& keys) : keys_(keys), restored_(collection_seed(), Dict::Scale::collection) {
  watch_keys(false);
  keys.add_observer(*this);
}

void UndoLog::begin(const RoomCheck& has_room) {
  has_room_ = has_room;
  changes_ = keys_.changes_;
  keys_.undo_ = this;
  watch_keys(true);
  site_tables_ = keys_.site_tables() == nullptr ? nullptr : &keys_.site_tables()->undo_log();
  if (site_tables_ != nullptr) site_tables_->begin(has_room);
}

bool UndoLog::can_undo() const { return recording() && (site_tables_ == nullptr || site_tables_->recording()); }

void UndoLog::undo() {
  end(true);
  keys_.changes_ = changes_;
}

void UndoLog::commit() { end(false); }

// The site tables come last, because observers change them while the keys are restored.
void UndoLog::end(bool undoes) {
  keys_.undo_ = nullptr;
  watch_keys(false);
  for (; !steps_.empty(); steps_.pop_back()) {
    Step& step = steps_.back();
    if (step.kind == Kind::action) {
      actions_.back()(undoes);
      actions_.pop_back();
    } else if (undoes) {
      undo_step(step);
    } else if (step.kind == Kind::value && step.entry->may_be_large()) {
      keys_.dispose(std::move(step.entry), step.frees_lazily ? Keyspace::Free::lazily : Keyspace::Free::now);
    }
  }
  if (restored_.size() > 0) restored_.clear();
  if (checked_bytes_ > 0) {
    steps_.shrink_to_fit();
    actions_.shrink_to_fit();
  }
  bytes_ = checked_bytes_ = 0;
  if (UndoLog* tables = std::exchange(site_tables_, nullptr)) tables->end(undoes);
}

void UndoLog::undo_step(Step& step) {
  if (step.kind == Kind::key) return;
  if (step.kind == Kind::absent || step.kind == Kind::value) {
    const auto db = static_cast<int>(step.place);
    if (EntryPtr later = keys_.take_out(db, step.entry->key())) keys_.dispose(std::move(later), Keyspace::Free::now);
    if (step.kind == Kind::value) keys_.put_back(db, std::move(step.entry));
    return;
  }
  // All parts are restored in one change, because the object may be empty in between, which would delete its key.
  const size_t key_step = step.place;
  const auto db = static_cast<int>(steps_[key_step].place);
  keys_.change_object(db, keys_.table(db).locate(steps_[key_step].entry->key()), [&](Object& object) {
    for (;; steps_.pop_back()) {
      const Step &part = steps_.back(), &earlier = steps_[steps_.size() - 2];
      object.restore(*part.entry, part.entry->expires_ms(), part.kind == Kind::present_part);
      if ((earlier.kind != Kind::absent_part && earlier.kind != Kind::present_part) || earlier.place != key_step) break;
    }
    return size_t{1};
  });
}

// --- Bookkeeping ---

bool UndoLog::is_small(const Entry& entry) {
  constexpr size_t kLongestCopied = size_t{16} << 10;
  return !entry.may_be_large() || (entry.is_string() && entry.text().size() <= kLongestCopied);
}

// An object is never packed here, because earlier steps may have to restore its parts.
EntryPtr UndoLog::make_entry(std::string_view key, Value value, int64_t expires_ms) {
  if (value.is_object()) return Entry::create(key, value, Entry::Payload::object, expires_ms);
  return Entry::create(key, std::move(value), expires_ms);
}

bool UndoLog::make_room(size_t bytes) {
  constexpr size_t kStepBytes = 48, kBetweenChecks = size_t{1} << 20;
  if (!recording()) return false;
  bytes_ += kStepBytes + bytes;
  if (bytes_ < checked_bytes_ + kBetweenChecks) return true;
  checked_bytes_ = bytes_;
  if (!has_room_(bytes)) commit();
  return recording();
}

bool UndoLog::is_restored(int db, std::string_view key) const {
  const Entry* known = restored_.size() == 0 ? nullptr : restored_.find(key);
  return known != nullptr && known->value().integer_value() == db;
}

void UndoLog::set_restored(int db, std::string_view key, bool restored) {
  if (const Dict::Place place = restored_.locate(key); place.entry != nullptr)
    bytes_ -= restored_.release(place)->memory_bytes();
  if (restored)
    bytes_ += restored_.insert(restored_.hash(key), key, Value::integer(db), Entry::kNoExpiry).memory_bytes();
}

// --- Keys ---

void UndoLog::before_change(int db, std::string_view key, const Entry* before) {
  if (before == nullptr || is_small(*before)) keep_copy(db, key, before);
}

void UndoLog::keep_copy(int db, std::string_view key, const Entry* entry) {
  constexpr size_t kFewSteps = 256, kFewBytes = 256;
  if (is_restored(db, key)) return;
  const ValueType type = entry == nullptr ? ValueType::string : entry->type();
  const bool is_object = entry != nullptr && Dict::object_of(*entry) != nullptr;
  const bool shares = is_object && (type == ValueType::list || type == ValueType::stream || type == ValueType::json);
  const size_t bytes = entry == nullptr || shares ? key.size() : entry->memory_bytes();
  if (!make_room(bytes)) return;
  if (entry == nullptr) {
    steps_.push_back({make_entry(key, Value::integer(0), Entry::kNoExpiry), static_cast<uint32_t>(db), Kind::absent});
  } else {
    // The dictionary of a compressed string may be dropped while a slow script runs.
    Value::Scratch scratch;
    Value value = entry->is_compressed() ? Value::borrowed_bytes(entry->bytes(scratch), false) : entry->value();
    steps_.push_back({make_entry(key, std::move(value), entry->expires_ms()), static_cast<uint32_t>(db), Kind::value});
    steps_.back().entry->set_access(entry->access());
  }
  // In a short log, copying a few bytes again costs less than remembering the key. A new key may be a large temporary one.
  if (entry == nullptr || is_object || bytes > kFewBytes || steps_.size() > kFewSteps) set_restored(db, key, true);
}

void UndoLog::keep_removed(int db, EntryPtr entry, bool frees_lazily) {
  set_restored(db, entry->key(), true);
  steps_.push_back({std::move(entry), static_cast<uint32_t>(db), Kind::value, frees_lazily});
}

// A deleted key is seldom used again, and remembering it would take more memory than its deletion has freed.
void UndoLog::note_removed(int db, std::string_view key) {
  const bool was_just_copied =
      !steps_.empty() && steps_.back().kind == Kind::value && steps_.back().entry->has_key(key);
  if (was_just_copied && restored_.size() > 0) set_restored(db, key, false);
}

void UndoLog::add_action(Action action) {
  actions_.push_back(std::move(action));
  steps_.emplace_back();
}

void UndoLog::before_move(int db, const Entry& entry, int to_db, std::string_view to) {
  if (!needs(db, entry)) return;
  // The move would pack such an object, and a packed value cannot restore its parts.
  if (PackRoom room; !entry.is_string() && entry.object()->pack(room)) return keep_copy(db, entry.key(), &entry);
  if (!make_room(entry.key().size() + to.size())) return;
  set_restored(to_db, to, false);
  add_action([this, db, to_db, from = std::string(entry.key()), name = std::string(to),
              expires_ms = entry.expires_ms()](bool undoes) {
    if (!undoes) return;
    const EntryPtr moved = keys_.take_out(to_db, name);
    EntryPtr restored = make_entry(from, moved->take_value(), expires_ms);
    restored->set_access(moved->access());
    keys_.put_back(db, std::move(restored));
  });
}

void UndoLog::before_edit(int db, const Entry& entry, size_t offset, size_t length) {
  if (!needs(db, entry)) return;
  const std::string_view text = entry.text();
  offset = std::min(offset, text.size());
  const std::string_view part = text.substr(offset, length);
  if (!make_room(entry.key().size() + part.size())) return;
  add_action(
      [this, db, offset, size = text.size(), key = std::string(entry.key()), old = std::string(part)](bool undoes) {
        if (!undoes) return;
        keys_.change_bytes(db, *keys_.find_raw(db, key), [&](MutableText& bytes) {
          bytes.grow(size);
          old.copy(bytes.data() + offset, old.size());
          bytes.shorten(bytes.size() - size);
        });
      });
}

void UndoLog::before_swap(int a, int b) {
  if (!recording()) return;
  restored_.clear();
  add_action([this, a, b](bool undoes) {
    if (undoes) keys_.swap(a, b);
  });
}

// --- The parts of an object ---

void UndoLog::Change::begin(UndoLog& log, int db, const Entry& entry) {
  const Object& object = *entry.object();
  if (!object.restores_parts()) return log.keep_copy(db, entry.key(), &entry);
  if (log.is_restored(db, entry.key()) || !log.make_room(entry.key().size())) return;
  log_ = &log;
  outer_ = std::exchange(current_, this);
  owner_ = object.table() != nullptr ? static_cast<const void*>(object.table()) : &object;
  entry_ = &entry;
  db_ = db;
  key_step_ = static_cast<uint32_t>(log.steps_.size());
  log.steps_.push_back(
      {make_entry(entry.key(), Value::integer(0), Entry::kNoExpiry), static_cast<uint32_t>(db), Kind::key});
}

void UndoLog::Change::keep(std::string_view name, std::string_view bytes, int64_t number, bool existed) {
  if (!log_->make_room(name.size() + bytes.size())) return;
  log_->steps_.push_back({make_entry(name, Value::borrowed_bytes(bytes, false), number), key_step_,
                          existed ? Kind::present_part : Kind::absent_part});
}

void UndoLog::Change::keep_element(std::string_view name, const Entry* element) {
  element == nullptr ? keep(name, {}, Entry::kNoExpiry, false)
                     : keep(name, element->text(), element->expires_ms(), true);
}

void UndoLog::Change::keep_part(std::string_view bytes, int64_t number, bool existed) {
  keep({}, bytes, number, existed);
}

void UndoLog::Change::keep_inverse(std::move_only_function<void(Object&)> inverse) {
  if (!log_->make_room(0)) return;
  log_->add_action([&keys = log_->keys_, db = db_, &key = *log_->steps_[key_step_].entry,
                    restore = std::move(inverse)](bool undoes) mutable {
    if (!undoes) return;
    keys.change_object(db, keys.table(db).locate(key.key()), [&](Object& object) {
      restore(object);
      return size_t{1};
    });
  });
}

bool UndoLog::Change::is_first_save() {
  if (!log_->recording() || log_->is_restored(~db_, entry_->key())) return false;
  log_->set_restored(~db_, entry_->key(), true);
  return true;
}

void UndoLog::Change::keep_whole() {
  owner_ = nullptr;
  log_->keep_copy(db_, entry_->key(), entry_);
}

}  // namespace holdfast::node
