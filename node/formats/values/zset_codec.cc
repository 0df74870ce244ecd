// Sorted sets: a listpack of members and scores in turn (type 17), or members with scores of 8 bytes (5), highest first.
// Older: scores as text (3), a ziplist (12).
#include <bit>
#include <cmath>
#include <limits>
#include <utility>

#include "common/base/double_format.h"
#include "common/base/grisu.h"
#include "common/base/text.h"
#include "node/collections/opened.h"
#include "node/collections/zset_object.h"
#include "node/formats/primitives/rdb_format.h"
#include "node/formats/values/old_encodings.h"
#include "node/formats/values/table_codec.h"
#include "node/formats/values/value_codec.h"

namespace holdfast::node {

namespace {

// One byte is the length of the text, or one of these.
enum ScoreMark : uint8_t { kNan = 253, kInfinity = 254, kMinusInfinity = 255 };

bool read_text_score(RdbDecoder& in, double& score) {
  uint8_t length = 0;
  if (!in.read_byte(length)) return false;
  constexpr double kInf = std::numeric_limits<double>::infinity();
  if (length == kInfinity || length == kMinusInfinity) {
    score = length == kInfinity ? kInf : -kInf;
    return true;
  }
  char text[kNan];
  if (length == kNan) return in.corrupt("Zset with NAN score detected");
  if (!in.read_bytes(text, length)) return false;
  const auto parsed = parse_double({text, length});
  if (!parsed) return in.corrupt("Invalid score of a sorted set");
  score = *parsed;
  return true;
}

bool read_binary_score(RdbDecoder& in, double& score) {
  uint64_t bits = 0;
  if (!in.read_little_endian(bits, 8)) return false;
  score = std::bit_cast<double>(bits);
  return true;
}

template <class ReadScore>
bool read_elements(RdbDecoder& in, const EncodingLimits& limits, std::optional<Value>& value, ReadScore&& read_score) {
  auto zset = std::make_unique<ZsetObject>();
  uint64_t count = 0;
  std::string member;
  if (!in.read_length(count)) return false;
  for (; count > 0; --count) {
    double score = 0;
    if (!in.read_string(member) || !read_score(in, score)) return false;
    if (std::isnan(score)) return in.corrupt("Zset with NAN score detected");
    in.drop_if_large(zset);
    if (zset->set(member, score, limits) != ZsetObject::Change::added) {
      return in.corrupt("Duplicate zset fields detected");
    }
  }
  if (!zset->gone()) value = Value::object(std::move(zset));
  return true;
}

bool read_rdb_zset(RdbDecoder& in, const EncodingLimits& limits, std::optional<Value>& value) {
  return read_elements(in, limits, value, read_text_score);
}

bool read_rdb_zset_2(RdbDecoder& in, const EncodingLimits& limits, std::optional<Value>& value) {
  return read_elements(in, limits, value, read_binary_score);
}

bool read_rdb_zset_listpack(RdbDecoder& in, const EncodingLimits& limits, std::optional<Value>& value) {
  std::string_view block;
  if (!in.read_text(block)) return false;
  Listpack pack = in.load_listpack(block);
  if (!pack) return in.corrupt("Zset listpack integrity check failed.");
  auto zset = ZsetObject::from_packed(std::move(pack), limits);
  if (zset == nullptr) return in.corrupt("Zset listpack integrity check failed.");
  if (!zset->gone()) value = Value::object(std::move(zset));
  return true;
}

bool read_rdb_zset_ziplist(RdbDecoder& in, const EncodingLimits& limits, std::optional<Value>& value) {
  std::string_view block;
  if (!in.read_text(block)) return false;
  auto zset = std::make_unique<ZsetObject>();
  std::optional<std::string> member;
  const bool sound = walk_ziplist(block, [&](std::string_view text) {
    if (!member) {
      member = text;
      return true;
    }
    const auto score = parse_double(text);
    const bool added = score && !std::isnan(*score) && zset->set(*member, *score, limits) == ZsetObject::Change::added;
    member.reset();
    return added;
  });
  if (!sound || member) return in.corrupt("Zset ziplist integrity check failed.");
  if (!zset->gone()) value = Value::object(std::move(zset));
  return true;
}

ElementView zset_element(const Entry& entry) { return {.name = entry.key(), .score = ZsetObject::score_of(entry)}; }

void put_zset_element(RdbOutput& out, const TableHead&, RdbDialect, const ElementView& element) {
  out.put_string(element.name);
  out.put_little_endian(std::bit_cast<uint64_t>(element.score), 8);
}

void add_zset_element(CommandBatch& batch, const ElementView& element) {
  char text[kDoubleChars];
  batch.add<2>({std::string_view(text, write_double(text, element.score)), element.name});
}

constexpr TableCodec kZsetTableCodec = {
    .element_of = zset_element,
    .rdb_type = [](const TableHead&, RdbDialect) { return rdb::kTypeZset2; },
    .begin_rdb = put_element_count,
    .put_rdb_element = put_zset_element,
    .command = "ZADD",
    .add_to_command = add_zset_element,
};

uint8_t zset_rdb_type(const Value& value, RdbDialect) {
  return Opened<ZsetObject>(value)->packed() != nullptr ? rdb::kTypeZsetListpack : rdb::kTypeZset2;
}

SlicedWrite write_rdb_zset(RdbOutput& out, const Value& value, RdbDialect dialect) {
  const Opened<ZsetObject> zset(value);
  if (const Listpack* pack = zset->packed()) {
    out.put_string(pack->bytes());
    return SlicedWrite::finished();
  }
  const TableHead head(*zset);
  out.put_length(head.elements);
  // Descending order lets a reader insert each member at the beginning, which is fastest in Redis.
  for (auto at = zset->at(head.elements - 1); at; at.previous()) {
    put_zset_element(out, head, dialect, {.name = at.member(), .score = at.score()});
  }
  return SlicedWrite::finished();
}

SlicedWrite write_zset_commands(CommandOutput& out, std::string_view key, const Value& value) {
  const Opened<ZsetObject> zset(value);
  CommandBatch batch(out, kZsetTableCodec.command, key, zset->size());
  zset->for_each(
      [&](std::string_view member, double score) { add_zset_element(batch, {.name = member, .score = score}); });
  return SlicedWrite::finished();
}

// Unlike their replies, the digests of later versions have no special form for integers: 100000000 is 1e+8.
char* write_digested_score(char* to, double score) {
  const bool by_grisu = double_format() == DoubleFormat::shortest && std::isfinite(score) && score != 0;
  return by_grisu ? write_grisu2(to, score) : write_double(to, score);
}

void digest_zset(DigestInput& digest, const Value& value) {
  Opened<ZsetObject>(value)->for_each([&](std::string_view member, double score) {
    char text[kDoubleChars];
    digest.unordered_pair(member, {text, write_digested_score(text, score)}, false);
  });
}

constexpr std::array kZsetRdbTypes = {
    RdbValueType{rdb::kTypeZset, "zset", read_rdb_zset},
    RdbValueType{rdb::kTypeZset2, "zset-2", read_rdb_zset_2},
    RdbValueType{rdb::kTypeZsetZiplist, "zset-ziplist", read_rdb_zset_ziplist},
    RdbValueType{rdb::kTypeZsetListpack, "zset-listpack", read_rdb_zset_listpack},
};

}  // namespace

constinit const ValueCodec kZsetCodec = {
    .type = ValueType::zset,
    .rdb_types = kZsetRdbTypes,
    .rdb_type = zset_rdb_type,
    .write_rdb = write_rdb_zset,
    .write_commands = write_zset_commands,
    .table = &kZsetTableCodec,
    .digest_type = 3,
    .digest = digest_zset,
};

}  // namespace holdfast::node
