#include "node/formats/values/rdb_value.h"

#include <array>

#include "node/collections/hash_object.h"
#include "node/collections/list_object.h"
#include "node/collections/opened.h"
#include "node/collections/set_object.h"
#include "node/collections/stream_object.h"
#include "node/collections/zset_object.h"
#include "node/formats/primitives/rdb_format.h"
#include "node/formats/values/rdb_foreign.h"

namespace holdfast::node {

namespace {

constexpr std::array kTypes = {
    RdbValueType{rdb::kTypeString, "string", read_rdb_string},
    RdbValueType{rdb::kTypeList, "list", read_rdb_list},
    RdbValueType{rdb::kTypeSet, "set", read_rdb_set},
    RdbValueType{rdb::kTypeZset, "zset", read_rdb_zset},
    RdbValueType{rdb::kTypeHash, "hash", read_rdb_hash},
    RdbValueType{rdb::kTypeZset2, "zset-2", read_rdb_zset_2},
    RdbValueType{rdb::kTypeModule, "module", nullptr},
    RdbValueType{rdb::kTypeModule2, "module-2", nullptr, skip_rdb_module_values},
    RdbValueType{rdb::kTypeHashZipmap, "hash-zipmap", read_rdb_hash_zipmap},
    RdbValueType{rdb::kTypeListZiplist, "list-ziplist", read_rdb_list_ziplist},
    RdbValueType{rdb::kTypeSetIntset, "set-intset", read_rdb_set_intset},
    RdbValueType{rdb::kTypeZsetZiplist, "zset-ziplist", read_rdb_zset_ziplist},
    RdbValueType{rdb::kTypeHashZiplist, "hash-ziplist", read_rdb_hash_ziplist},
    RdbValueType{rdb::kTypeQuicklist, "list-quicklist", read_rdb_quicklist},
    RdbValueType{rdb::kTypeStream, "stream-listpacks", read_rdb_stream},
    RdbValueType{rdb::kTypeHashListpack, "hash-listpack", read_rdb_hash_listpack},
    RdbValueType{rdb::kTypeZsetListpack, "zset-listpack", read_rdb_zset_listpack},
    RdbValueType{rdb::kTypeQuicklist2, "list-quicklist-2", read_rdb_quicklist_2},
    RdbValueType{rdb::kTypeStream2, "stream-listpacks-2", read_rdb_stream_2},
    RdbValueType{rdb::kTypeSetListpack, "set-listpack", read_rdb_set_listpack},
    RdbValueType{rdb::kTypeStream3, "stream-listpacks-3", read_rdb_stream_3},
    RdbValueType{rdb::kTypeHashMetadataPreGa, "hash-metadata-pre-ga", read_rdb_hash_metadata_pre_ga},
    RdbValueType{rdb::kTypeHashListpackExPreGa, "hash-listpack-ex-pre-ga", read_rdb_hash_listpack_ex_pre_ga},
    RdbValueType{rdb::kTypeHashMetadata, "hash-metadata", read_rdb_hash_metadata},
    RdbValueType{rdb::kTypeHashListpackEx, "hash-listpack-ex", read_rdb_hash_listpack_ex},
    RdbValueType{rdb::kTypeStream4, "stream-listpacks-4", read_rdb_stream_4},
    RdbValueType{rdb::kTypeStream5, "stream-listpacks-5", read_rdb_stream_5},
    RdbValueType{rdb::kTypeArray, "array", nullptr, skip_rdb_array},
    RdbValueType{rdb::kTypeHashNamedListpack, "hash-named-listpack", read_rdb_hash_named_listpack},
    RdbValueType{rdb::kTypeHashTemplateListpack, "hash-template-listpack", read_rdb_hash_template_listpack},
    RdbValueType{rdb::kTypeHashNamed, "hash-named", read_rdb_hash_named},
    RdbValueType{rdb::kTypeHashTemplate, "hash-template", read_rdb_hash_template},
    RdbValueType{rdb::kTypeRoaringBitmap, "roaring bitmap", nullptr},
    RdbValueType{rdb::kTypeSetListpackEx, "set whose members expire", nullptr, skip_rdb_set_listpack_ex},
    RdbValueType{rdb::kTypeSetMetadata, "set whose members expire", nullptr, skip_rdb_set_metadata},
};

constexpr std::array kValkeyTypes = {
    RdbValueType{rdb::kTypeValkeyHash, "hash-2", read_rdb_hash_valkey},
    RdbValueType{rdb::kTypeValkeyPathHash, "path hash", nullptr},
    RdbValueType{rdb::kTypeValkeySet, "set whose members expire", nullptr},
};

}  // namespace

const RdbValueType* find_rdb_value_type(uint8_t type, int version) {
  static constexpr auto kRows = [] {
    std::array<uint8_t, 256> rows{};  // one more than the row's number; 0: none
    for (size_t i = 0; i < kTypes.size(); ++i) rows[kTypes[i].type] = static_cast<uint8_t>(i + 1);
    return rows;
  }();
  if (version >= rdb::kMinValkeyVersion && type >= rdb::kFirstValkeyType) {
    const size_t row = type - rdb::kFirstValkeyType;
    return row < kValkeyTypes.size() ? &kValkeyTypes[row] : nullptr;
  }
  return kRows[type] == 0 ? nullptr : &kTypes[kRows[type] - 1U];
}

uint8_t rdb_type_of(const Value& value, RdbDialect dialect) {
  switch (value.type()) {
    default:
      break;
    case ValueType::list:
      return rdb::kTypeQuicklist2;
    case ValueType::set:
      return rdb_type_of(*Opened<SetObject>(value));
    case ValueType::zset:
      return rdb_type_of(*Opened<ZsetObject>(value));
    case ValueType::hash:
      return rdb_type_of(*Opened<HashObject>(value), dialect);
    case ValueType::stream:
      return rdb_type_of(static_cast<const StreamObject&>(value.object()), dialect);
  }
  return rdb::kTypeString;
}

void write_rdb_value(RdbOutput& out, const Value& value, RdbDialect dialect) {
  switch (value.type()) {
    default:
      return write_rdb_string(out, value);
    case ValueType::list:
      return write_rdb_list(out, *Opened<ListObject>(value)).run();
    case ValueType::set:
      return write_rdb_set(out, *Opened<SetObject>(value));
    case ValueType::zset:
      return write_rdb_zset(out, *Opened<ZsetObject>(value));
    case ValueType::hash:
      return write_rdb_hash(out, *Opened<HashObject>(value), dialect);
    case ValueType::stream:
      return write_rdb_stream(out, static_cast<const StreamObject&>(value.object()), dialect).run();
  }
}

int rdb_version_of(const Value& value, RdbDialect dialect) {
  if (rdb_type_of(value, dialect) == rdb::kTypeStream4) return rdb::kProducersVersion;
  if (value.next_element_expiry_ms() == Object::kNoElementExpiry) return rdb::kWriteVersion;
  return dialect == RdbDialect::valkey ? rdb::kMinValkeyVersion : rdb::kFieldExpiryVersion;
}

}  // namespace holdfast::node
