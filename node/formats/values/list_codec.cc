// Lists. Version 10 has nodes (type 18: each a listpack or one large element); older ones have nodes of ziplists (14),
// one ziplist (10), or plain elements (1).
#include <utility>

#include "node/collections/list_object.h"
#include "node/collections/opened.h"
#include "node/formats/primitives/rdb_format.h"
#include "node/formats/values/old_encodings.h"
#include "node/formats/values/value_codec.h"

namespace holdfast::node {

namespace {

enum Container : uint8_t { kPlain = 1, kPacked = 2 };

ListObject::Limits node_limits(const EncodingLimits& limits) {
  return {.fill = limits.list_node, .plain_bytes = limits.list_plain_bytes};
}

void finish(std::unique_ptr<ListObject> list, std::optional<Value>& value) {
  if (!list->gone()) value = Value::object(std::move(list));
}

bool push_ziplist(RdbDecoder& in, const ListObject::Limits& limits, ListObject& list) {
  std::string_view block;
  if (!in.read_text(block)) return false;
  const bool sound = walk_ziplist(block, [&](std::string_view element) {
    list.push(ListObject::End::tail, element, limits);
    return true;
  });
  return sound || in.corrupt("Ziplist integrity check failed.");
}

bool read_rdb_list(RdbDecoder& in, const EncodingLimits& limits, std::optional<Value>& value) {
  const auto form = node_limits(limits);
  auto list = std::make_unique<ListObject>();
  uint64_t count = 0;
  if (!in.read_length(count)) return false;
  for (; count > 0; --count) {
    std::string_view element;
    if (!in.read_element(element)) return false;
    in.drop_if_large(list);
    list->push(ListObject::End::tail, element, form);
  }
  finish(std::move(list), value);
  return true;
}

bool read_rdb_list_ziplist(RdbDecoder& in, const EncodingLimits& limits, std::optional<Value>& value) {
  auto list = std::make_unique<ListObject>();
  if (!push_ziplist(in, node_limits(limits), *list)) return false;
  finish(std::move(list), value);
  return true;
}

bool read_rdb_quicklist(RdbDecoder& in, const EncodingLimits& limits, std::optional<Value>& value) {
  const auto form = node_limits(limits);
  auto list = std::make_unique<ListObject>();
  uint64_t count = 0;
  if (!in.read_length(count)) return false;
  for (; count > 0; --count) {
    in.drop_if_large(list);
    if (!push_ziplist(in, form, *list)) return false;
  }
  finish(std::move(list), value);
  return true;
}

bool read_rdb_quicklist_2(RdbDecoder& in, const EncodingLimits& limits, std::optional<Value>& value) {
  const auto form = node_limits(limits);
  auto list = std::make_unique<ListObject>();
  uint64_t count = 0;
  if (!in.read_length(count)) return false;
  for (; count > 0; --count) {
    uint64_t container = 0;
    std::string_view node;
    if (!in.read_length(container)) return false;
    if (container != kPlain && container != kPacked) return in.corrupt("Quicklist integrity check failed.");
    if (!(container == kPlain ? in.read_element(node) : in.read_text(node))) return false;
    in.drop_if_large(list);
    if (container == kPlain) {
      list->load_plain(node);
      continue;
    }
    Listpack pack = in.load_listpack(node);
    if (!pack) return in.corrupt("Listpack integrity check failed.");
    if (!pack.empty()) list->load_packed(std::move(pack), form);
  }
  finish(std::move(list), value);
  return true;
}

uint8_t list_rdb_type(const Value&, RdbDialect) { return rdb::kTypeQuicklist2; }

SlicedWrite write_rdb_list(RdbOutput& out, const Value& value, RdbDialect) {
  const Opened<ListObject> list(value);
  out.put_length(list->node_count());
  for (size_t i = 0; i < list->node_count(); ++i) {
    const ListObject::NodeView node = list->node(i);
    out.put_length(node.plain ? kPlain : kPacked);
    out.put_string(node.bytes);
    co_await std::suspend_always();
  }
}

SlicedWrite write_list_commands(CommandOutput& out, std::string_view key, const Value& value) {
  const Opened<ListObject> list(value);
  CommandBatch batch(out, "RPUSH", key, list->size());
  Listpack::Scratch scratch;
  for (auto at = list->at(0); at; at.next()) {
    batch.add<1>({(*at).view(scratch)});
    co_await std::suspend_always();
  }
}

void digest_list(DigestInput& digest, const Value& value) {
  const Opened<ListObject> list(value);
  Listpack::Scratch scratch;
  for (auto at = list->at(0); at; at.next()) digest.ordered((*at).view(scratch));
}

constexpr std::array kListRdbTypes = {
    RdbValueType{rdb::kTypeList, "list", read_rdb_list},
    RdbValueType{rdb::kTypeListZiplist, "list-ziplist", read_rdb_list_ziplist},
    RdbValueType{rdb::kTypeQuicklist, "list-quicklist", read_rdb_quicklist},
    RdbValueType{rdb::kTypeQuicklist2, "list-quicklist-2", read_rdb_quicklist_2},
};

}  // namespace

constinit const ValueCodec kListCodec = {
    .type = ValueType::list,
    .rdb_types = kListRdbTypes,
    .rdb_type = list_rdb_type,
    .write_rdb = write_rdb_list,
    .write_commands = write_list_commands,
    .digest_type = 1,
    .digest = digest_list,
};

}  // namespace holdfast::node
