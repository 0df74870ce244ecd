// Sets: an intset (type 11), plain members (2), or since Redis 7.2 a listpack of them (20).
#include <utility>

#include "node/collections/opened.h"
#include "node/collections/set_object.h"
#include "node/formats/primitives/rdb_format.h"
#include "node/formats/values/table_codec.h"
#include "node/formats/values/value_codec.h"
#include "node/types/listpack.h"

namespace holdfast::node {

namespace {

bool read_rdb_set(RdbDecoder& in, const EncodingLimits& limits, std::optional<Value>& value) {
  auto set = std::make_unique<SetObject>();
  uint64_t count = 0;
  if (!in.read_length(count)) return false;
  for (; count > 0; --count) {
    std::string_view member;
    if (!in.read_text(member)) return false;
    in.drop_if_large(set);
    if (!set->add(member, limits)) return in.corrupt("Duplicate set members detected");
  }
  if (!set->gone()) value = Value::object(std::move(set));
  return true;
}

bool read_rdb_set_intset(RdbDecoder& in, const EncodingLimits& limits, std::optional<Value>& value) {
  std::string_view block;
  if (!in.read_text(block)) return false;
  if (!Intset::validate(block)) return in.corrupt("Intset integrity check failed.");
  auto set = std::make_unique<SetObject>();
  set->load_intset(Intset::copy_of(block), limits);
  if (!set->gone()) value = Value::object(std::move(set));
  return true;
}

bool read_rdb_set_listpack(RdbDecoder& in, const EncodingLimits& limits, std::optional<Value>& value) {
  std::string_view block;
  if (!in.read_text(block)) return false;
  const Listpack pack = in.load_listpack(block);
  if (!pack) return in.corrupt("Set listpack integrity check failed.");
  auto set = std::make_unique<SetObject>();
  Listpack::Scratch scratch;
  for (auto at = pack.first(); at != Listpack::kEnd; at = pack.next(at)) {
    if (!set->add(pack.get(at).view(scratch), limits)) return in.corrupt("Set listpack integrity check failed.");
  }
  if (!set->gone()) value = Value::object(std::move(set));
  return true;
}

ElementView set_element(const Entry& entry) { return {.name = entry.key()}; }
void put_set_element(RdbOutput& out, const TableHead&, RdbDialect, const ElementView& element) {
  out.put_string(element.name);
}
void add_set_element(CommandBatch& batch, const ElementView& element) { batch.add<1>({element.name}); }

constexpr TableCodec kSetTableCodec = {
    .element_of = set_element,
    .rdb_type = [](const TableHead&, RdbDialect) { return rdb::kTypeSet; },
    .begin_rdb = put_element_count,
    .put_rdb_element = put_set_element,
    .command = "SADD",
    .add_to_command = add_set_element,
};

uint8_t set_rdb_type(const Value& value, RdbDialect) {
  return Opened<SetObject>(value)->intset() != nullptr ? rdb::kTypeSetIntset : rdb::kTypeSet;
}

SlicedWrite write_rdb_set(RdbOutput& out, const Value& value, RdbDialect) {
  const Opened<SetObject> set(value);
  if (const Intset* integers = set->intset()) {
    out.put_string(integers->bytes());
  } else {
    out.put_length(set->size());
    set->for_each([&](std::string_view member) { out.put_string(member); });
  }
  return SlicedWrite::finished();
}

SlicedWrite write_set_commands(CommandOutput& out, std::string_view key, const Value& value) {
  const Opened<SetObject> set(value);
  CommandBatch batch(out, kSetTableCodec.command, key, set->size());
  set->for_each([&](std::string_view member) { add_set_element(batch, {.name = member}); });
  return SlicedWrite::finished();
}

void digest_set(DigestInput& digest, const Value& value) {
  Opened<SetObject>(value)->for_each([&](std::string_view member) { digest.unordered(member); });
}

constexpr std::array kSetRdbTypes = {
    RdbValueType{rdb::kTypeSet, "set", read_rdb_set},
    RdbValueType{rdb::kTypeSetIntset, "set-intset", read_rdb_set_intset},
    RdbValueType{rdb::kTypeSetListpack, "set-listpack", read_rdb_set_listpack},
};

}  // namespace

constinit const ValueCodec kSetCodec = {
    .type = ValueType::set,
    .rdb_types = kSetRdbTypes,
    .rdb_type = set_rdb_type,
    .write_rdb = write_rdb_set,
    .write_commands = write_set_commands,
    .table = &kSetTableCodec,
    .digest_type = 2,
    .digest = digest_set,
};

}  // namespace holdfast::node
