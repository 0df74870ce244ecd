#include "node/commands/hashes/hash_expiry.h"

#include <map>

#include "common/base/text.h"

namespace holdfast::node {

void propagate_fields(Call& call, std::string_view key, const FieldChanges& changes, const Edited& edited) {
  call.no_propagation();
  if (changes.count() == 0) return;
  const auto push = [&](std::vector<std::string_view> words, const std::vector<std::string_view>& fields,
                        bool counted) {
    if (fields.empty()) return;
    const std::string count = fmt::format_int(fields.size()).str();
    if (counted) words.insert(words.end(), {"FIELDS", count});
    words.insert(words.end(), fields.begin(), fields.end());
    call.node.effects().push(call.effect(words));
  };
  const std::string time = fmt::format_int(changes.expires_ms).str();
  push({"HPEXPIREAT", key, time}, changes.expiring, true);
  push({"HPERSIST", key}, changes.persisted, true);
  push({"HDEL", key}, changes.deleted, false);
  if (!changes.expiring.empty()) call.notify(kNotifyHash, "hexpire", key);
  if (!changes.persisted.empty()) call.notify(kNotifyHash, "hpersist", key);
  if (!changes.deleted.empty()) call.notify(kNotifyHash, "hdel", key);
  if (edited.gone) call.notify(kNotifyGeneric, "del", key);
}

void propagate_set(Call& call, std::string_view key, const std::vector<SetField>& fields) {
  call.no_propagation();
  std::vector<std::string_view> words{"HSET", key};
  std::map<int64_t, std::vector<std::string_view>> expiring;
  for (const SetField& field : fields) {
    words.insert(words.end(), {field.name, field.value});
    if (field.expires_ms != HashObject::kNoExpiry) expiring[field.expires_ms].push_back(field.name);
  }
  call.node.effects().push(call.effect(words));
  for (const auto& [expires_ms, names] : expiring) {
    const std::string time = fmt::format_int(expires_ms).str(), count = fmt::format_int(names.size()).str();
    words = {"HPEXPIREAT", key, time, "FIELDS", count};
    words.insert(words.end(), names.begin(), names.end());
    call.node.effects().push(call.effect(words));
  }
}

namespace {

constexpr int64_t kNoField = -2, kExpiryNotSet = 0, kExpirySet = 1, kFieldDeleted = 2, kWithout = -1;

void reply_all(Call& call, size_t count, int64_t code) {
  call.reply.array(count);
  for (size_t i = 0; i < count; ++i) call.reply.integer(code);
}

void expire_fields(Call& call, ExpiryUnit unit) {
  const std::string_view key = call.args[1];
  const auto expires_ms = read_field_expiry(call, call.args[2], unit);
  if (!expires_ms) return;
  ExpiryConditions conditions;
  const auto fields = read_expire_arguments(call, conditions);
  if (!fields) return;
  const bool over = already_expired(call, *expires_ms);
  FieldChanges changes{.expires_ms = *expires_ms};
  std::vector<int64_t> codes(fields->count, kNoField);
  const auto edited = edit_hash(call, key, *fields, IfAbsent::leave, [&](HashObject& hash) {
    HashObject::Scratch scratch;
    for (size_t i = 0; i < fields->count; ++i) {
      const std::string_view field = fields->at(call, i);
      const auto present = hash.find(field, scratch, call.keys.hidden_before_ms());
      if (!present) continue;
      const bool expiring = present->expires_ms != HashObject::kNoExpiry;
      if (!conditions.allow(expiring ? std::optional<int64_t>(present->expires_ms) : std::nullopt, *expires_ms)) {
        codes[i] = kExpiryNotSet;
      } else if (over) {
        hash.erase(field);
        changes.deleted.push_back(field);
        codes[i] = kFieldDeleted;
      } else {
        hash.set_expiry(field, *expires_ms);
        changes.expiring.push_back(field);
        codes[i] = kExpirySet;
      }
    }
    return changes.count();
  });
  if (!edited) return;
  propagate_fields(call, key, changes, edited);
  call.reply.array(codes.size());
  for (const int64_t code : codes) call.reply.integer(code);
}

// Replies shown(expires_ms) for each field that has an expiry.
template <class Shown>
void show_expiries(Call& call, Shown&& shown) {
  const auto fields = read_fields(call);
  if (!fields) return;
  const auto found = read_object<HashObject>(call, call.args[1]);
  if (found.wrong) return;
  if (found.object == nullptr) return reply_all(call, fields->count, kNoField);
  call.reply.array(fields->count);
  HashObject::Scratch scratch;
  for (size_t i = 0; i < fields->count; ++i) {
    const auto present = found.object->find(fields->at(call, i), scratch, call.keys.hidden_before_ms());
    if (!present) {
      call.reply.integer(kNoField);
    } else {
      call.reply.integer(present->expires_ms == HashObject::kNoExpiry ? kWithout : shown(present->expires_ms));
    }
  }
}

void hexpire(Call& call) { expire_fields(call, ExpiryUnit::ex); }
void hpexpire(Call& call) { expire_fields(call, ExpiryUnit::px); }
void hexpireat(Call& call) { expire_fields(call, ExpiryUnit::exat); }
void hpexpireat(Call& call) { expire_fields(call, ExpiryUnit::pxat); }

void httl(Call& call) {
  show_expiries(call,
                [&](int64_t expires_ms) { return (std::max<int64_t>(expires_ms - call.now_ms(), 0) + 999) / 1000; });
}

void hpttl(Call& call) {
  show_expiries(call, [&](int64_t expires_ms) { return std::max<int64_t>(expires_ms - call.now_ms(), 0); });
}

void hexpiretime(Call& call) {
  show_expiries(call, [](int64_t expires_ms) { return (expires_ms + 999) / 1000; });
}

void hpexpiretime(Call& call) {
  show_expiries(call, [](int64_t expires_ms) { return expires_ms; });
}

void hpersist(Call& call) {
  const std::string_view key = call.args[1];
  const auto fields = read_fields(call);
  if (!fields) return;
  FieldChanges changes;
  std::vector<int64_t> codes(fields->count, kNoField);
  const auto edited = edit_hash(call, key, *fields, IfAbsent::leave, [&](HashObject& hash) {
    HashObject::Scratch scratch;
    for (size_t i = 0; i < fields->count; ++i) {
      const std::string_view field = fields->at(call, i);
      const auto present = hash.find(field, scratch, call.keys.hidden_before_ms());
      if (!present) continue;
      codes[i] = present->expires_ms == HashObject::kNoExpiry ? kWithout : kExpirySet;
      if (codes[i] != kExpirySet) continue;
      hash.set_expiry(field, HashObject::kNoExpiry);
      changes.persisted.push_back(field);
    }
    return changes.count();
  });
  if (!edited) return;
  propagate_fields(call, key, changes, edited);
  call.reply.array(codes.size());
  for (const int64_t code : codes) call.reply.integer(code);
}

using namespace command;  // flags

constexpr CommandRow kHashExpiryRows[] = {
    {{.name = "hexpire",
      .arity = -6,
      .flags = kWrite | kFast | kRecent,
      .keys = {1, 1, 1, kKeyRW | kKeyUpdate},
      .categories = kHash,
      .group = "hash",
      .since = "7.4.0"},
     hexpire},
    {{.name = "hexpireat",
      .arity = -6,
      .flags = kWrite | kFast | kRecent,
      .keys = {1, 1, 1, kKeyRW | kKeyUpdate},
      .categories = kHash,
      .group = "hash",
      .since = "7.4.0"},
     hexpireat},
    {{.name = "hexpiretime",
      .arity = -5,
      .flags = kReadonly | kFast,
      .keys = {1, 1, 1, kKeyRO | kKeyAccess},
      .categories = kHash,
      .group = "hash",
      .since = "7.4.0"},
     hexpiretime},
    {{.name = "hpersist",
      .arity = -5,
      .flags = kWrite | kFast | kRecent,
      .keys = {1, 1, 1, kKeyRW | kKeyUpdate},
      .categories = kHash,
      .group = "hash",
      .since = "7.4.0"},
     hpersist},
    {{.name = "hpexpire",
      .arity = -6,
      .flags = kWrite | kFast | kRecent,
      .keys = {1, 1, 1, kKeyRW | kKeyUpdate},
      .categories = kHash,
      .group = "hash",
      .since = "7.4.0"},
     hpexpire},
    {{.name = "hpexpireat",
      .arity = -6,
      .flags = kWrite | kFast | kRecent,
      .keys = {1, 1, 1, kKeyRW | kKeyUpdate},
      .categories = kHash,
      .group = "hash",
      .since = "7.4.0"},
     hpexpireat},
    {{.name = "hpexpiretime",
      .arity = -5,
      .flags = kReadonly | kFast,
      .keys = {1, 1, 1, kKeyRO | kKeyAccess},
      .categories = kHash,
      .group = "hash",
      .since = "7.4.0"},
     hpexpiretime},
    {{.name = "hpttl",
      .arity = -5,
      .flags = kReadonly | kFast,
      .keys = {1, 1, 1, kKeyRO | kKeyAccess},
      .categories = kHash,
      .group = "hash",
      .since = "7.4.0",
      .tips = "nondeterministic_output"},
     hpttl},
    {{.name = "httl",
      .arity = -5,
      .flags = kReadonly | kFast,
      .keys = {1, 1, 1, kKeyRO | kKeyAccess},
      .categories = kHash,
      .group = "hash",
      .since = "7.4.0",
      .tips = "nondeterministic_output"},
     httl},
};

constexpr std::string_view kHashExpiryReference = R"(
hexpire key seconds [condition=(NX | XX | GT | LT)] FIELDS fields=(numfields field...)
  Sets the time to live of hash fields in seconds
  O(N), N the fields given
hexpireat key unix-time-seconds [condition=(NX | XX | GT | LT)] FIELDS fields=(numfields field...)
  Sets the expiry of hash fields as a Unix time in seconds
  O(N), N the fields given
hexpiretime key FIELDS fields=(numfields field...)
  Returns the expiry of hash fields as Unix times in seconds
  O(N), N the fields given
hpersist key FIELDS fields=(numfields field...)
  Removes the expiry of hash fields
  O(N), N the fields given
hpexpire key milliseconds [condition=(NX | XX | GT | LT)] FIELDS fields=(numfields field...)
  Sets the time to live of hash fields in milliseconds
  O(N), N the fields given
hpexpireat key unix-time-milliseconds [condition=(NX | XX | GT | LT)] FIELDS fields=(numfields field...)
  Sets the expiry of hash fields as a Unix time in milliseconds
  O(N), N the fields given
hpexpiretime key FIELDS fields=(numfields field...)
  Returns the expiry of hash fields as Unix times in milliseconds
  O(N), N the fields given
hpttl key FIELDS fields=(numfields field...)
  Returns the time to live of hash fields in milliseconds
  O(N), N the fields given
httl key FIELDS fields=(numfields field...)
  Returns the time to live of hash fields in seconds
  O(N), N the fields given
)";

}  // namespace

void add_hash_expiry_commands(CommandTable& table) { table.add(kHashExpiryRows, kHashExpiryReference); }

}  // namespace holdfast::node
