// Hashes: a listpack of fields and values in turn (type 16), or plain fields and values (4). Older: a ziplist (13), a
// zipmap (9). Where a field has an expiry, the formats of Redis 7.4:
//
//   24  earliest expiry (8 bytes, little endian, unix milliseconds) | count | per field: expiry - earliest + 1 as a
//       length (0: none), field, value
//   25  earliest expiry | listpack of field, value, expiry (0: none)
//   22, 23  the same of 7.4's release candidates: without the earliest expiry, all expiries absolute
//
// and that of Valkey 9:
//
//   22  count | per field: field, value, expiry (8 bytes, little endian, unix milliseconds; -1: none)
#include <algorithm>
#include <utility>

#include "node/collections/hash_object.h"
#include "node/collections/opened.h"
#include "node/formats/primitives/rdb_format.h"
#include "node/formats/values/old_encodings.h"
#include "node/formats/values/rdb_hash_template.h"
#include "node/formats/values/table_codec.h"
#include "node/formats/values/value_codec.h"

namespace holdfast::node {

namespace {

constexpr std::string_view kDuplicate = "Duplicate hash fields detected";
// The latest expiry that a field can have, as HPEXPIREAT says.
constexpr uint64_t kMaxExpiry = (uint64_t{1} << 46) - 1;
constexpr uint64_t kNever = ~uint64_t{0};  // Valkey's word for no expiry

void finish(std::unique_ptr<HashObject> hash, std::optional<Value>& value) {
  if (!hash->gone()) value = Value::object(std::move(hash));
}

// Takes texts in turn as fields and values. Returns false if a field comes twice.
class PairTaker {
 public:
  PairTaker(HashObject& hash, const EncodingLimits& limits) : hash_(hash), limits_(limits) {}
  bool operator()(std::string_view text) {
    if (!field_) {
      field_ = text;
      return true;
    }
    const bool fresh = hash_.set(*field_, text, limits_);
    field_.reset();
    return fresh;
  }
  bool complete() const { return !field_; }

 private:
  HashObject& hash_;
  const EncodingLimits& limits_;
  std::optional<std::string> field_;
};

template <class Walk>
bool read_old_block(RdbDecoder& in, const EncodingLimits& limits, std::optional<Value>& value, Walk&& walk,
                    std::string_view fault) {
  std::string_view block;
  if (!in.read_text(block)) return false;
  auto hash = std::make_unique<HashObject>();
  PairTaker take(*hash, limits);
  if (!walk(block, std::ref(take)) || !take.complete()) return in.corrupt(fault);
  finish(std::move(hash), value);
  return true;
}

// Reads the fields of types 22 and 24. Their expiries are relative to `base`.
bool read_fields_with_expiry(RdbDecoder& in, const EncodingLimits& limits, uint64_t base, std::optional<Value>& value) {
  auto hash = std::make_unique<HashObject>();
  uint64_t count = 0;
  std::string field;
  std::string_view text;
  if (!in.read_length(count)) return false;
  for (; count > 0; --count) {
    uint64_t expiry = 0;
    if (!in.read_length(expiry) || !in.read_string(field) || !in.read_element(text)) return false;
    if (expiry != 0 && (base > kMaxExpiry || expiry > kMaxExpiry - base)) {
      return in.corrupt("Hash field with an invalid expiry");
    }
    if (expiry != 0) expiry += base;
    const int64_t expires_ms = expiry == 0 ? HashObject::kNoExpiry : static_cast<int64_t>(expiry);
    in.drop_if_large(hash);
    if (!hash->set(field, text, limits, expires_ms)) return in.corrupt(kDuplicate);
  }
  finish(std::move(hash), value);
  return true;
}

bool read_listpack_with_expiry(RdbDecoder& in, const EncodingLimits& limits, std::optional<Value>& value) {
  constexpr std::string_view kFault = "Hash listpack integrity check failed.";
  std::string_view block;
  if (!in.read_text(block)) return false;
  const Listpack pack = in.load_listpack(block);
  if (!pack || pack.count() % 3 != 0) return in.corrupt(kFault);
  auto hash = std::make_unique<HashObject>();
  Listpack::Scratch field, text;
  for (auto at = pack.first(); at != Listpack::kEnd;) {
    const auto value_at = pack.next(at);
    const auto expiry_at = pack.next(value_at);
    const Listpack::Element expiry = pack.get(expiry_at);
    if (!expiry.integer || *expiry.integer < 0 || static_cast<uint64_t>(*expiry.integer) > kMaxExpiry) {
      return in.corrupt(kFault);
    }
    const int64_t expires_ms = *expiry.integer == 0 ? HashObject::kNoExpiry : *expiry.integer;
    if (!hash->set(pack.get(at).view(field), pack.get(value_at).view(text), limits, expires_ms)) {
      return in.corrupt(kFault);
    }
    at = pack.next(expiry_at);
  }
  finish(std::move(hash), value);
  return true;
}

bool read_rdb_hash(RdbDecoder& in, const EncodingLimits& limits, std::optional<Value>& value) {
  auto hash = std::make_unique<HashObject>();
  uint64_t count = 0;
  std::string field;
  std::string_view text;
  if (!in.read_length(count)) return false;
  for (; count > 0; --count) {
    if (!in.read_string(field) || !in.read_element(text)) return false;
    in.drop_if_large(hash);
    if (!hash->set(field, text, limits)) return in.corrupt(kDuplicate);
  }
  finish(std::move(hash), value);
  return true;
}

bool read_rdb_hash_listpack(RdbDecoder& in, const EncodingLimits& limits, std::optional<Value>& value) {
  std::string_view block;
  if (!in.read_text(block)) return false;
  Listpack pack = in.load_listpack(block);
  if (!pack) return in.corrupt("Hash listpack integrity check failed.");
  if (pack.empty()) return true;
  auto hash = std::make_unique<HashObject>();
  if (!hash->load_packed(std::move(pack), limits)) return in.corrupt("Hash listpack integrity check failed.");
  finish(std::move(hash), value);
  return true;
}

bool read_rdb_hash_ziplist(RdbDecoder& in, const EncodingLimits& limits, std::optional<Value>& value) {
  return read_old_block(in, limits, value, walk_ziplist, "Hash ziplist integrity check failed.");
}

bool read_rdb_hash_zipmap(RdbDecoder& in, const EncodingLimits& limits, std::optional<Value>& value) {
  return read_old_block(in, limits, value, walk_zipmap, "Zipmap integrity check failed.");
}

bool read_rdb_hash_metadata(RdbDecoder& in, const EncodingLimits& limits, std::optional<Value>& value) {
  uint64_t earliest = 0;
  if (!in.read_little_endian(earliest, 8)) return false;
  // If no field has an expiry, `earliest` is a marker outside the range.
  return read_fields_with_expiry(in, limits, earliest == 0 ? 0 : earliest - 1, value);
}

bool read_rdb_hash_metadata_pre_ga(RdbDecoder& in, const EncodingLimits& limits, std::optional<Value>& value) {
  return read_fields_with_expiry(in, limits, 0, value);
}

bool read_rdb_hash_listpack_ex(RdbDecoder& in, const EncodingLimits& limits, std::optional<Value>& value) {
  uint64_t earliest = 0;  // a hint: the listpack's expiries are absolute
  return in.read_little_endian(earliest, 8) && read_listpack_with_expiry(in, limits, value);
}

bool read_rdb_hash_listpack_ex_pre_ga(RdbDecoder& in, const EncodingLimits& limits, std::optional<Value>& value) {
  return read_listpack_with_expiry(in, limits, value);
}

bool read_rdb_hash_valkey(RdbDecoder& in, const EncodingLimits& limits, std::optional<Value>& value) {
  auto hash = std::make_unique<HashObject>();
  uint64_t count = 0;
  std::string field, text;
  std::string_view element;
  if (!in.read_length(count)) return false;
  for (; count > 0; --count) {
    uint64_t expiry = 0;
    if (!in.read_string(field) || !in.read_element(element)) return false;
    text = element;
    if (!in.read_little_endian(expiry, 8)) return false;
    if (expiry != kNever && expiry > INT64_MAX) return in.corrupt("Hash field with an invalid expiry");
    // Valkey takes later times than this server does.
    const int64_t expires_ms =
        expiry == kNever ? HashObject::kNoExpiry : static_cast<int64_t>(std::min(expiry, kMaxExpiry));
    in.drop_if_large(hash);
    if (!hash->set(field, text, limits, expires_ms)) return in.corrupt(kDuplicate);
  }
  finish(std::move(hash), value);
  return true;
}

ElementView hash_element(const Entry& entry) {
  return {.name = entry.key(), .value = entry.text(), .expires_ms = expiry_of(entry)};
}

uint8_t hash_table_type(const TableHead& head, RdbDialect dialect) {
  if (head.earliest_expiry_ms == Object::kNoElementExpiry) return rdb::kTypeHash;
  return dialect == RdbDialect::valkey ? rdb::kTypeValkeyHash : rdb::kTypeHashMetadata;
}

void begin_hash_table(RdbOutput& out, const TableHead& head, RdbDialect dialect) {
  if (hash_table_type(head, dialect) == rdb::kTypeHashMetadata) {
    out.put_little_endian(static_cast<uint64_t>(head.earliest_expiry_ms), 8);
  }
  out.put_length(head.elements);
}

void put_hash_element(RdbOutput& out, const TableHead& head, RdbDialect dialect, const ElementView& element) {
  const uint8_t type = hash_table_type(head, dialect);
  const bool expires = element.expires_ms != HashObject::kNoExpiry;
  if (type == rdb::kTypeHashMetadata) {
    out.put_length(expires ? static_cast<uint64_t>(element.expires_ms - head.earliest_expiry_ms) + 1 : 0);
  }
  out.put_string(element.name);
  out.put_string(element.value);
  if (type == rdb::kTypeValkeyHash) {
    out.put_little_endian(expires ? static_cast<uint64_t>(element.expires_ms) : kNever, 8);
  }
}

void add_hash_element(CommandBatch& batch, const ElementView& element) { batch.add<2>({element.name, element.value}); }

void put_field_expiry(CommandOutput& out, std::string_view key, std::string_view field, int64_t expires_ms) {
  out.put(std::array<std::string_view, 6>{"HPEXPIREAT", key, std::to_string(expires_ms), "FIELDS", "1", field});
}

constexpr TableCodec kHashTableCodec = {
    .element_of = hash_element,
    .rdb_type = hash_table_type,
    .begin_rdb = begin_hash_table,
    .put_rdb_element = put_hash_element,
    .command = "HMSET",
    .add_to_command = add_hash_element,
    .put_expiry_command = put_field_expiry,
};

uint8_t hash_rdb_type(const Value& value, RdbDialect dialect) {
  const Opened<HashObject> hash(value);
  return hash->is_listpack() ? rdb::kTypeHashListpack : hash_table_type(TableHead(*hash), dialect);
}

SlicedWrite write_rdb_hash(RdbOutput& out, const Value& value, RdbDialect dialect) {
  const Opened<HashObject> hash(value);
  if (PackRoom room; hash->is_listpack()) {
    out.put_string(hash->listpack(room));
    return SlicedWrite::finished();
  }
  const TableHead head(*hash);
  begin_hash_table(out, head, dialect);
  hash->for_each([&](std::string_view field, std::string_view text, int64_t expires_ms) {
    put_hash_element(out, head, dialect, {.name = field, .value = text, .expires_ms = expires_ms});
  });
  return SlicedWrite::finished();
}

SlicedWrite write_hash_commands(CommandOutput& out, std::string_view key, const Value& value) {
  const Opened<HashObject> hash(value);
  CommandBatch batch(out, kHashTableCodec.command, key, hash->size());
  hash->for_each([&](std::string_view field, std::string_view text, int64_t) {
    add_hash_element(batch, {.name = field, .value = text});
  });
  if (hash->next_expiry_ms() != Object::kNoElementExpiry) {
    hash->for_each([&](std::string_view field, std::string_view, int64_t expires_ms) {
      if (expires_ms != HashObject::kNoExpiry) put_field_expiry(out, key, field, expires_ms);
    });
  }
  return SlicedWrite::finished();
}

void digest_hash(DigestInput& digest, const Value& value) {
  Opened<HashObject>(value)->for_each([&](std::string_view field, std::string_view text, int64_t expires_ms) {
    digest.unordered_pair(field, text, expires_ms != HashObject::kNoExpiry);
  });
}

RequiredFeatures hash_features(const Value& value) {
  return {.element_expiry = value.next_element_expiry_ms() != Object::kNoElementExpiry};
}

constexpr std::array kHashRdbTypes = {
    RdbValueType{rdb::kTypeHash, "hash", read_rdb_hash},
    RdbValueType{rdb::kTypeHashZipmap, "hash-zipmap", read_rdb_hash_zipmap},
    RdbValueType{rdb::kTypeHashZiplist, "hash-ziplist", read_rdb_hash_ziplist},
    RdbValueType{rdb::kTypeHashListpack, "hash-listpack", read_rdb_hash_listpack},
    RdbValueType{rdb::kTypeHashMetadataPreGa, "hash-metadata-pre-ga", read_rdb_hash_metadata_pre_ga},
    RdbValueType{rdb::kTypeHashListpackExPreGa, "hash-listpack-ex-pre-ga", read_rdb_hash_listpack_ex_pre_ga},
    RdbValueType{rdb::kTypeHashMetadata, "hash-metadata", read_rdb_hash_metadata},
    RdbValueType{rdb::kTypeHashListpackEx, "hash-listpack-ex", read_rdb_hash_listpack_ex},
    RdbValueType{rdb::kTypeHashNamedListpack, "hash-named-listpack", read_rdb_hash_named_listpack},
    RdbValueType{rdb::kTypeHashTemplateListpack, "hash-template-listpack", read_rdb_hash_template_listpack},
    RdbValueType{rdb::kTypeHashNamed, "hash-named", read_rdb_hash_named},
    RdbValueType{rdb::kTypeHashTemplate, "hash-template", read_rdb_hash_template},
    RdbValueType{rdb::kTypeValkeyHash, "hash-2", read_rdb_hash_valkey, nullptr, RdbDialect::valkey},
};

}  // namespace

constinit const ValueCodec kHashCodec = {
    .type = ValueType::hash,
    .rdb_types = kHashRdbTypes,
    .rdb_type = hash_rdb_type,
    .write_rdb = write_rdb_hash,
    .write_commands = write_hash_commands,
    .table = &kHashTableCodec,
    .digest_type = 4,
    .digest = digest_hash,
    .required_features = hash_features,
};

}  // namespace holdfast::node
