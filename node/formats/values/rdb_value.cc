#include "node/formats/values/rdb_value.h"

#include <array>

#include "node/formats/primitives/rdb_format.h"
#include "node/formats/values/module_value.h"
#include "node/formats/values/rdb_foreign.h"

namespace holdfast::node {

namespace {

// These types belong to no single codec.
constexpr std::array kOtherRdbTypes = {
    RdbValueType{rdb::kTypeModule, "module", nullptr},
    RdbValueType{rdb::kTypeModule2, "module-2", nullptr, skip_rdb_module_values},
    RdbValueType{rdb::kTypeArray, "array", nullptr, skip_rdb_array},
    RdbValueType{rdb::kTypeRoaringBitmap, "roaring bitmap", nullptr},
    RdbValueType{rdb::kTypeSetListpackEx, "set whose members expire", nullptr, skip_rdb_set_listpack_ex},
    RdbValueType{rdb::kTypeSetMetadata, "set whose members expire", nullptr, skip_rdb_set_metadata},
    RdbValueType{rdb::kTypeValkeyPathHash, "path hash", nullptr, nullptr, RdbDialect::valkey},
    RdbValueType{rdb::kTypeValkeySet, "set whose members expire", nullptr, nullptr, RdbDialect::valkey},
};

struct RdbTypeIndex {
  RdbTypeIndex() {
    add(kOtherRdbTypes);
    for (const ValueCodec* codec : kValueCodecs) add(codec->rdb_types);
  }
  void add(std::span<const RdbValueType> types) {
    for (const RdbValueType& type : types) (type.numbering == RdbDialect::valkey ? valkey : redis)[type.type] = &type;
  }

  std::array<const RdbValueType*, 256> redis{}, valkey{};
};

bool read_module_value(RdbDecoder& in, uint8_t type, RdbValue& result) {
  uint64_t id = 0;
  if (!in.read_length(id)) return false;
  const std::string name = rdb_module_name(id);
  const ValueCodec* codec = find_module_codec(name);
  if (codec == nullptr) {
    result.unsupported = name == "bloomfltr" ? "a filter of valkey-bloom (bloomfltr)" : "of the module " + name;
    return true;
  }
  if (type == rdb::kTypeModule) {
    result.unsupported = fmt::format("of the module {} in the format of Redis 4.0's release candidates", name);
    return true;
  }
  ModuleReader fields(in, id);
  if (codec->read_module(fields, result.value)) return fields.read_end();
  result.unsupported = fields.unsupported_description();
  return in.ok();
}

}  // namespace

const RdbValueType* find_rdb_value_type(uint8_t type, int version) {
  static const RdbTypeIndex index;
  return (version >= rdb::kMinValkeyVersion && type >= rdb::kFirstValkeyType ? index.valkey : index.redis)[type];
}

const ValueCodec* find_module_codec(std::string_view name) {
  for (const ValueCodec* codec : kValueCodecs) {
    if (codec->module_name == name) return codec;
  }
  return nullptr;
}

bool read_rdb_value(RdbDecoder& in, const RdbValueType& type, const EncodingLimits& limits, RdbValue& result) {
  if (type.read != nullptr) return type.read(in, limits, result.value);
  if (type.type == rdb::kTypeModule || type.type == rdb::kTypeModule2) return read_module_value(in, type.type, result);
  result.unsupported = fmt::format("{} {}", type.name.starts_with('a') ? "an" : "a", type.name);
  return true;
}

int rdb_version_with(RequiredFeatures features, RdbDialect dialect) {
  if (features.producers && dialect == RdbDialect::redis) return rdb::kProducersVersion;
  if (!features.element_expiry) return rdb::kWriteVersion;
  return dialect == RdbDialect::valkey ? rdb::kMinValkeyVersion : rdb::kFieldExpiryVersion;
}

}  // namespace holdfast::node
