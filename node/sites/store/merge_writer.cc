#include "node/sites/store/merge_writer.h"

#include <fmt/format.h>

#include "common/base/text.h"
#include "node/collections/hash_object.h"
#include "node/collections/set_object.h"
#include "node/collections/zset_object.h"
#include "node/engine/node.h"
#include "node/json/json_object.h"
#include "node/options/notify_events.h"
#include "node/sites/lists/list_positions.h"

namespace holdfast::node {

using sites::CellType;

namespace {

constexpr size_t kMaxMergedArguments = 4096;  // in one command

using MergedValue = std::optional<std::string>;

void store_element(SetObject& set, std::string_view member, const MergedValue& value, const EncodingLimits& limits) {
  value ? set.add(member, limits) : set.remove(member);
}

void store_element(HashObject& hash, std::string_view field, const MergedValue& value, const EncodingLimits& limits) {
  value ? hash.set(field, *value, limits) : hash.erase(field);
}

void store_element(ZsetObject& zset, std::string_view member, const MergedValue& score, const EncodingLimits& limits) {
  if (score) {
    zset.set(member, *parse_double(*score), limits);
  } else {
    zset.remove(member);
  }
}

}  // namespace

MergeWriter::MergeWriter(Node& node, ListPositions& positions, std::string_view key, const StagedKey& staged)
    : node_(node),
      keys_(node.keys()),
      positions_(positions),
      db_(staged.db_),
      key_(key),
      staged_(staged),
      exists_(staged.stored_ != nullptr),
      old_expiry_(exists_ ? staged.stored_->expires_at() : std::nullopt),
      stored_expiry_(old_expiry_) {}

void MergeWriter::write() {
  const std::optional<CellType> type = staged_.type();
  if (exists_ && staged_.cleared_) {
    // Every site reports an expiry, even if another site has replaced the key before this one could remove it.
    const bool expired = old_expiry_ && *old_expiry_ < keys_.now() && staged_.expiry_ != old_expiry_;
    if (expired || (type != CellReader::type(staged_.stored_) && type != CellType::string)) {
      erase();
      old_expiry_.reset();
      expired ? notify(kNotifyExpired, "expired") : notify(kNotifyGeneric, "del");
    }
  }
  if (staged_.whole_) {
    const bool survived =
        exists_ && staged_.cleared_ && staged_.reader_.value(db_, staged_.stored_, {*type, {}}) == staged_.whole_;
    if (!survived) type == CellType::string ? write_string() : write_document();
  } else if (!staged_.elements_.empty()) {
    write_elements();
  } else if (type) {
    mark_access();
  }
  if (!type) return;
  write_expiry();
  notify_expiry();
  if (const int64_t seconds = staged_.idle_ / Seconds(1); seconds > 0) keys_.set_idle(db_, key_, seconds);
}

// This site's evictions reach all sites, so it must know which keys the others use. Most changes record that themselves.
void MergeWriter::mark_access() { keys_.find(db_, key_); }

void MergeWriter::erase() {
  const bool lazily = node_.config().lazyfree_server_del;
  keys_.erase(db_, key_, lazily ? Keyspace::Free::lazily : Keyspace::Free::now);
  propagate({lazily ? "UNLINK" : "DEL", key_});
  exists_ = false;
  stored_expiry_.reset();
}

void MergeWriter::write_string() {
  const std::string_view value = *staged_.whole_;
  // PXAT accepts only positive times, so any other is left to PEXPIREAT.
  if (staged_.expiry_ > from_unix_ms(0)) {
    stored_expiry_ = staged_.expiry_;
    keys_.set(db_, key_, Value::borrowed_string(value), *stored_expiry_);
    propagate({"SET", key_, value, "PXAT", fmt::format_int(to_unix_ms(*stored_expiry_)).c_str()});
  } else {
    stored_expiry_.reset();
    old_expiry_.reset();
    keys_.set(db_, key_, Value::borrowed_string(value));
    propagate({"SET", key_, value});
  }
  notify(kNotifyString, "set");
}

void MergeWriter::write_document() {
  // Servers disagree on whether replacing a document keeps its expiry, so the commands do not depend on that.
  if (std::exchange(stored_expiry_, std::nullopt)) propagate({"PERSIST", key_});
  keys_.set(db_, key_, JsonObject::value_of(staged_.document_->root()));
  propagate({"JSON.SET", key_, ".", *staged_.whole_});
  notify(kNotifyModule, "json.set");
}

void MergeWriter::write_elements() {
  size_t survivors = 0;
  for (const auto& [name, element] : staged_.elements_) {
    adds_ |= element.value && (element.differs || !exists_);
    removes_ |= !element.value && element.stored && exists_;
    survivors += element.value && element.stored;
  }
  const bool loses_others = exists_ && staged_.cleared_ && survivors < CellReader::size(staged_.stored_);
  removes_ |= loses_others;
  rebuilds_ = loses_others || !exists_;
  if (!adds_ && !removes_) return mark_access();

  if (staged_.type_ == CellType::set) {
    write_collection<SetObject>({kNotifySet, "SADD", "sadd", "SREM", "srem"});
  } else if (staged_.type_ == CellType::hash) {
    write_collection<HashObject>({kNotifyHash, "HSET", "hset", "HDEL", "hdel"});
  } else if (staged_.type_ == CellType::zset) {
    write_collection<ZsetObject>({kNotifyZset, "ZADD", "zadd", "ZREM", "zrem"});
  } else {
    write_list();
  }
  if (!staged_.type()) notify(kNotifyGeneric, "del");
}

bool MergeWriter::must_write(const StagedKey::Element& element) const {
  return rebuilds_ ? element.value.has_value() : element.differs;
}

template <class Type>
void MergeWriter::write_collection(const Vocabulary& vocabulary) {
  const auto change = [&](Type& collection) {
    size_t changes = 0;
    for (const auto& [name, element] : staged_.elements_) {
      if (!must_write(element)) continue;
      store_element(collection, name, element.value, node_.config().encodings);
      ++changes;
    }
    return changes;
  };
  if (rebuilds_) {
    PackRoom room, repacked;
    Type made(LentBytes(Type::kEmpty, room));
    keys_.add_dirty(static_cast<int64_t>(change(made)) - 1);
    const auto packed = made.pack(repacked);
    keys_.set(db_, key_, packed ? Value::borrowed(*packed) : Value::taking(made));
    if (exists_) propagate({"DEL", key_});
    stored_expiry_.reset();
  } else {
    keys_.change_object<Type>(db_, keys_.find_place(db_, key_), change);
  }
  // If the removals came first, they could empty the key on a replica, which would then lose its expiry.
  propagate_elements(vocabulary.write_command, true);
  propagate_elements(vocabulary.removal_command, false);
  if (adds_) notify(vocabulary.event_class, vocabulary.write_event);
  if (removes_) notify(vocabulary.event_class, vocabulary.removal_event);
}

void MergeWriter::write_list() {
  if (rebuilds_ && exists_) {
    erase();
    notify(kNotifyList, "ltrim");
  }
  mark_access();
  std::vector<ListPositions::Change> changes;
  for (const auto& [position, element] : staged_.elements_) {
    if (must_write(element)) changes.push_back({position, element.value});
  }
  for (const std::string_view event : positions_.merge({db_, key_}, changes)) {
    if (adds_ || !rebuilds_) notify(kNotifyList, event);
  }
}

// Replicas and the AOF loader keep a key whose expiry is in the past.
void MergeWriter::write_expiry() {
  if (staged_.expiry_ == stored_expiry_) return;
  keys_.set_expiry(db_, key_, staged_.expiry_);
  if (!staged_.expiry_) return propagate({"PERSIST", key_});
  propagate({"PEXPIREAT", key_, fmt::format_int(to_unix_ms(*staged_.expiry_)).c_str()});
}

void MergeWriter::notify_expiry() {
  if (staged_.expiry_ != old_expiry_) notify(kNotifyGeneric, staged_.expiry_ ? "expire" : "persist");
}

void MergeWriter::propagate_elements(std::string_view command, bool written) {
  if (!node_.effects().wanted()) return;
  std::vector<std::string_view> arguments{command, key_};
  const auto end_command = [&] {
    if (arguments.size() > 2) node_.effects().push({db_, arguments});
    arguments.resize(2);
  };
  for (const auto& [name, element] : staged_.elements_) {
    if (!must_write(element) || element.value.has_value() != written) continue;
    if (written && staged_.type_ == CellType::zset) arguments.emplace_back(*element.value);
    arguments.emplace_back(name);
    if (written && staged_.type_ == CellType::hash) arguments.emplace_back(*element.value);
    if (arguments.size() >= kMaxMergedArguments) end_command();
  }
  end_command();
}

void MergeWriter::propagate(std::initializer_list<std::string_view> arguments) {
  node_.effects().push({db_, std::span(arguments.begin(), arguments.size())});
}

void MergeWriter::notify(uint32_t event_class, std::string_view event) { node_.notify(event_class, event, db_, key_); }

}  // namespace holdfast::node
