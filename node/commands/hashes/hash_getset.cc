// Commands that read or write fields together with their expiries: HGETDEL, HGETEX, HSETEX.
#include <string>

#include "common/base/text.h"
#include "node/commands/hashes/hash_expiry.h"
#include "node/commands/support/at_site.h"

namespace holdfast::node {
namespace {

void reply_nulls(Call& call, size_t count) {
  call.reply.array(count);
  for (size_t i = 0; i < count; ++i) call.reply.null();
}

void refuse_field_expiry(Call& call) {
  call.reply.error(unsupported_at_site("This expiry option", "sites cannot merge the expiries of hash fields"));
}

// Returns whether there is memory for the reply. The values of fields that were deleted before a refusal would be lost.
template <class Fields>
bool reserve_values(Call& call, const HashObject& hash, const Fields& fields) {
  if (!call.in_exec && hash.memory_bytes() < resp::MemoryRoom::kStep) return true;
  HashObject::Scratch scratch;
  size_t bytes = resp::Writer::kBulkOverhead;
  for (size_t i = 0; i < fields.count; ++i) {
    const auto value = hash.get(fields.at(call, i), scratch, call.keys.hidden_before_ms());
    bytes += resp::Writer::kBulkOverhead + (value ? value->size() : 0);
  }
  return call.reply.reserve(bytes) || !call.reply.refused();
}

void hgetdel(Call& call) {
  const std::string_view key = call.args[1];
  const auto fields = read_fields(call);
  if (!fields) return;
  FieldChanges changes;
  bool answered = false;
  const auto edited = edit_hash(call, key, *fields, IfAbsent::leave, [&](HashObject& hash) {
    answered = true;
    if (!reserve_values(call, hash, *fields)) return changes.count();
    if (call.cells != nullptr) {
      std::vector<std::string_view> present;
      for (size_t i = 0; i < fields->count; ++i) {
        if (hash.contains(fields->at(call, i), call.keys.hidden_before_ms())) present.push_back(fields->at(call, i));
      }
      call.cells->remove(key, CellType::hash, present);
    }
    call.reply.array(fields->count);
    HashObject::Scratch scratch;
    for (size_t i = 0; i < fields->count; ++i) {
      const std::string_view field = fields->at(call, i);
      const auto value = hash.get(field, scratch, call.keys.hidden_before_ms());
      value ? call.reply.bulk(*value) : call.reply.null();
      if (value && hash.erase(field)) changes.deleted.push_back(field);
    }
    return changes.count();
  });
  if (!edited) return;
  if (!answered) reply_nulls(call, fields->count);
  propagate_fields(call, key, changes, edited);
}

void hgetex(Call& call) {
  const std::string_view key = call.args[1];
  const auto given = read_hgetex_arguments(call);
  if (!given) return;
  const FieldOptions& options = *given;
  if (options.unit && at_site(call)) return refuse_field_expiry(call);
  const bool over = options.unit && already_expired(call, options.expires_ms);
  FieldChanges changes{.expires_ms = options.expires_ms};
  bool answered = false;
  const auto edited = edit_hash(call, key, options.fields, IfAbsent::leave, [&](HashObject& hash) {
    answered = true;
    call.reply.array(options.fields.count);
    HashObject::Scratch scratch;
    for (size_t i = 0; i < options.fields.count; ++i) {
      const std::string_view field = options.fields.at(call, i);
      const auto present = hash.find(field, scratch, call.keys.hidden_before_ms());
      if (!present) {
        call.reply.null();
        continue;
      }
      call.reply.bulk(present->value);
      if (over) {
        hash.erase(field);
        changes.deleted.push_back(field);
      } else if (options.unit) {
        hash.set_expiry(field, options.expires_ms);
        changes.expiring.push_back(field);
      } else if (options.keep && present->expires_ms != HashObject::kNoExpiry) {
        hash.set_expiry(field, HashObject::kNoExpiry);
        changes.persisted.push_back(field);
      }
    }
    return changes.count();
  });
  if (!edited) return;
  if (!answered) reply_nulls(call, options.fields.count);
  propagate_fields(call, key, changes, edited);
}

// Sets the fields, or deletes them if the expiry has passed. Returns the number of changes, 0 if the condition does not
// hold, and notes in `set` what to propagate.
size_t set_fields(Call& call, const FieldOptions& options, bool over, HashObject& hash, std::vector<SetField>& set) {
  const int64_t before = call.keys.hidden_before_ms();
  if ((options.nx || options.xx) && (hash.visible(before) > 0) == options.nx) return 0;
  for (size_t i = 0; i < options.fields.count && (options.fnx || options.fxx); ++i) {
    if (hash.contains(options.fields.at(call, i), before) == options.fnx) return 0;
  }
  if (call.cells != nullptr)
    call.cells->put(call.args[1], CellType::hash, call.args.subspan(options.fields.first, options.fields.count * 2), 2);
  HashObject::Scratch scratch;
  for (size_t i = 0; i < options.fields.count; ++i) {
    const std::string_view field = options.fields.at(call, i);
    const std::string_view value = call.args[options.fields.first + i * 2 + 1];
    int64_t expires_ms = options.expires_ms;
    if (options.keep) {
      const auto present = hash.find(field, scratch, before);
      expires_ms = present ? present->expires_ms : HashObject::kNoExpiry;
    }
    if (over) {
      hash.erase(field);
    } else {
      hash.set(field, value, call.node.config().encodings, expires_ms);
      set.push_back({field, value, expires_ms});
    }
  }
  return options.fields.count;
}

void tell_deletion(Call& call, std::string_view key, const FieldWords& fields) {
  std::vector<std::string_view> words{"HDEL", key};
  for (size_t i = 0; i < fields.count; ++i) words.push_back(fields.at(call, i));
  call.rewrite(std::span<const std::string_view>(words));
}

void hsetex(Call& call) {
  const std::string_view key = call.args[1];
  const auto given = read_hsetex_arguments(call);
  if (!given) return;
  const FieldOptions& options = *given;
  if (options.unit && at_site(call)) return refuse_field_expiry(call);
  const bool over = options.unit && already_expired(call, options.expires_ms);
  bool held = false;
  std::vector<SetField> set;
  const auto edited = edit_hash(call, key, options.fields, IfAbsent::create, [&](HashObject& hash) {
    const size_t changes = set_fields(call, options, over, hash, set);
    held = changes > 0;
    return changes;
  });
  if (!edited) return;
  if (edited.changes > 0) {
    over ? tell_deletion(call, key, options.fields) : propagate_set(call, key, set);
    call.notify(kNotifyHash, "hset", key);
    if (options.unit) call.notify(kNotifyHash, over ? "hdel" : "hexpire", key);
    if (edited.gone) call.notify(kNotifyGeneric, "del", key);
  }
  call.reply.integer(held ? 1 : 0);
}

using namespace command;  // flags

constexpr CommandRow kHashGetsetRows[] = {
    {{.name = "hgetdel",
      .arity = -5,
      .flags = kWrite | kFast | kRecent,
      .keys = {1, 1, 1, kKeyRW | kKeyAccess | kKeyDelete},
      .categories = kHash,
      .group = "hash",
      .since = "8.0.0"},
     hgetdel},
    {{.name = "hgetex",
      .arity = -5,
      .flags = kWrite | kFast | kRecent,
      .keys = {1, 1, 1, kKeyRW | kKeyAccess | kKeyUpdate},
      .categories = kHash,
      .group = "hash",
      .since = "8.0.0"},
     hgetex},
    {{.name = "hsetex",
      .arity = -6,
      .flags = kWrite | kDenyOom | kFast | kRecent,
      .keys = {1, 1, 1, kKeyRW | kKeyUpdate},
      .categories = kHash,
      .group = "hash",
      .since = "8.0.0"},
     hsetex},
};

constexpr std::string_view kHashGetsetReference = R"(
hgetdel key FIELDS fields=(numfields field...)
  Returns hash fields and deletes them
  O(N), N the fields given
hgetex key [expiration=(EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | PERSIST)] FIELDS fields=(numfields field...)
  Returns hash fields, and optionally sets or removes their expiry
  O(N), N the fields given
hsetex key [key-condition=(NX | XX)] [condition=(FNX | FXX)] [expiration=(EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | KEEPTTL)] FIELDS fields=(numfields (field value)...)
  Sets hash fields, optionally with a condition and an expiry
  O(N), N the fields given
)";

}  // namespace

void add_hash_getset_commands(CommandTable& table) { table.add(kHashGetsetRows, kHashGetsetReference); }

}  // namespace holdfast::node
