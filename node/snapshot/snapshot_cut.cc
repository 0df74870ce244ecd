#include "node/snapshot/snapshot_cut.h"

#include <utility>

#include "node/snapshot/large_value.h"

namespace holdfast::node {

namespace {

// Up to this size, values are put into records at once, which takes some ten microseconds.
constexpr size_t kLargeText = kWorthTaking;
constexpr size_t kLargeObjectBytes = 128 * 1024;
constexpr size_t kLargeEffort = 256;
// Visits between two readings of the clock.
constexpr unsigned kVisitsInTime = 16;
constexpr size_t kBytesInTime = 64 * 1024;

}  // namespace

SnapshotCut::SnapshotCut(Keyspace& keys, std::unique_ptr<SnapshotFormat> format, UseRules uses)
    : keys_(keys), format_(std::move(format)), uses_(uses) {
  for (int db = 0; db < keys.database_count(); ++db) {
    if (keys.key_count(db) > 0) databases_.push_back(std::make_unique<Database>(*this, keys.table(db), db));
  }
  Keyspace* const tables = keys.site_tables();
  for (int table = 0; tables != nullptr && table < tables->database_count(); ++table) {
    site_formats_.push_back(SnapshotFormat::site_table(*format_, table));
    if (tables->key_count(table) == 0) continue;
    databases_.push_back(std::make_unique<Database>(*this, tables->table(table), keys.database_count() + table));
  }
}

SnapshotCut::~SnapshotCut() {
  Reclaimer* const reclaimer = keys_.reclaimer();
  for (const auto& value : large_) {
    if (reclaimer != nullptr) value->dispose(*reclaimer);
  }
  large_.clear();  // before the tables that they may lie in
  for (const auto& database : databases_) {
    if (database->table_->cut() == database.get()) database->table_->end_cut(false);
    if (database->own_ && reclaimer != nullptr) reclaimer->reclaim(std::move(*database->own_), 0);
  }
}

size_t SnapshotCut::held_bytes() const {
  size_t bytes = out_.memory_bytes() + aside_.memory_bytes() + held_large_ + held_sequences_;
  for (const auto& database : databases_) bytes += database->own_ ? database->own_->memory_bytes() : 0;
  return bytes;
}

// --- What writes hand over ---

void SnapshotCut::preserve(int db, Entry& entry, MutableText* text) {
  if (entry.type() != ValueType::string) {
    preserved_bytes_ += entry.memory_bytes();
    return record_object(db, entry);
  }
  Value::Scratch scratch;
  const std::string_view bytes = text != nullptr ? std::string_view(*text) : entry.bytes(scratch);
  preserved_bytes_ += bytes.size();
  if (bytes.size() < kLargeText) return record_text(db, entry, bytes);
  if (living_ != nullptr && living_->living() == &entry) {
    living_->leave(text);
    held_large_ += living_->held_bytes();
    living_ = nullptr;
    return;
  }
  auto value = make_living_text(db, entry, bytes);
  value->leave(text);
  queue(std::move(value), entry);
}

void SnapshotCut::record_text(int db, const Entry& entry, std::string_view text) {
  RecordStream& out = stream();
  select(out, db);
  format_of(db).text(out, {entry.key(), expiry_of(entry), use_of(entry)}, text);
}

void SnapshotCut::queue(std::unique_ptr<LargeValue> value, const Entry& entry) {
  value->tell_use(use_of(entry));
  held_large_ += value->held_bytes();
  large_.push_back(std::move(value));
}

void SnapshotCut::record_object(int db, Entry& entry) {
  if (!entry.is_packed() &&
      (entry.object()->effort() > kLargeEffort || entry.object()->memory_bytes() > kLargeObjectBytes)) {
    // Neither freezing the object nor cutting its table changes its value.
    auto& object = const_cast<Object&>(*entry.object());
    if (codec_of(object.type()).table == nullptr) {
      return queue(make_large_sequence(db, entry, object, held_sequences_), entry);
    }
    if (object.table() != nullptr) {
      return queue(make_large_table(db, entry, object, held_large_), entry);
    }
  }
  RecordStream& out = stream();
  select(out, db);
  format_of(db).object(out, {entry.key(), expiry_of(entry), use_of(entry)}, entry.value());
}

// --- The walk ---

bool SnapshotCut::record(int db, Entry& entry) {
  if (entry.type() != ValueType::string) {
    record_object(db, entry);
    return true;
  }
  Value::Scratch scratch;
  const std::string_view text = entry.bytes(scratch);
  if (text.size() < kLargeText) {
    record_text(db, entry, text);
    return true;
  }
  queue(make_living_text(db, entry, text), entry);
  living_ = large_.back().get();
  return false;
}

bool SnapshotCut::in_time(const Clock& clock, Instant until, size_t room) {
  if (out_.full_chunks() >= room) return false;
  if (++visits_ % kVisitsInTime != 0 && out_.bytes() < looked_at_bytes_ + kBytesInTime) return true;
  looked_at_bytes_ = out_.bytes();
  return clock.now() < until;
}

void SnapshotCut::step_large() {
  LargeValue& value = *large_.front();
  if (!open_) {
    select(out_, value.db());
    open_ = true;
  }
  if (value.write(out_, format_of(value.db()))) return;
  if (&value == living_) {  // the walk does not reach it again
    databases_[current_]->table_->mark_cut(*value.living());
    living_ = nullptr;
  }
  if (Reclaimer* reclaimer = keys_.reclaimer()) value.dispose(*reclaimer);
  large_.pop_front();
  open_ = false;
  out_.append(std::move(aside_));
}

void SnapshotCut::step_database(const Clock& clock, Instant until, size_t room) {
  Database& database = *databases_[current_];
  const bool all = database.table_->cut_segment(
      database.cursor_, [&](Entry& entry) { return in_time(clock, until, room) && record(database.db_, entry); });
  if (all && database.cursor_ == 0) ++current_;
}

// Call it after everything is written: a table that was emptied meanwhile may hold values that are still queued.
void SnapshotCut::finish() {
  for (const auto& database : databases_) database->table_->end_cut(true);
}

bool SnapshotCut::step(const Clock& clock, Instant until, size_t room) {
  looked_at_bytes_ = out_.bytes();
  held_large_ = 0;
  for (const auto& value : large_) held_large_ += value->held_bytes();
  // A piece of a large value, or a segment of the walk, takes long enough to read the clock each time.
  while (large_.empty() ? current_ < databases_.size() : true) {
    if (out_.full_chunks() >= room || clock.now() >= until) return false;
    if (large_.empty()) {
      step_database(clock, until, room);
    } else {
      step_large();
    }
  }
  finish();
  return true;
}

}  // namespace holdfast::node
