// Subcommands of DEBUG that make or inspect data: POPULATE, OBJECT, DIGEST, HTSTATS, LISTPACK, STRUCTSIZE.
#include "common/base/append_format.h"
#include "common/base/text.h"
#include "node/collections/hash_object.h"
#include "node/collections/list_object.h"
#include "node/collections/opened.h"
#include "node/collections/set_object.h"
#include "node/collections/zset_object.h"
#include "node/commands/server/debug.h"
#include "node/commands/server/digest.h"
#include "node/commands/support/arguments.h"
#include "node/commands/support/at_site.h"
#include "node/engine/node.h"
#include "node/formats/rdb/dump_payload.h"

namespace holdfast::node {

// POPULATE <count> [<prefix>] [<size>]: creates keys, which only a site propagates.
void debug_populate(Call& call) {
  constexpr std::string_view kRange = "ERR value is out of range, must be positive";
  const auto count = read_integer_in(call, call.args[2], 0, INT64_MAX, kRange);
  if (!count) return;
  const std::string_view prefix = call.argc() > 3 ? call.args[3] : "key";
  int64_t size = 0;
  if (call.argc() > 4) {
    const auto given = read_integer_in(call, call.args[4], 0, call.node.config().max_bulk_bytes, kRange);
    if (!given) return;
    size = *given;
  }
  call.no_propagation();
  for (int64_t i = 0; i < *count; ++i) {
    const std::string key = fmt::format("{}:{}", prefix, i);
    if (call.keys.find(call.db(), key) != nullptr) continue;
    std::string value = fmt::format("value:{}", i);
    if (size > 0) value.resize(static_cast<size_t>(size), '\0');
    if (call.cells != nullptr) {
      call.cells->put_value(key, CellType::string);
      call.node.effects().push(call.effect({"SET", key, value}));
    }
    call.keys.set(call.db(), key, Value::raw_string(std::move(value)));
  }
  call.reply.ok();
}

void debug_digest(Call& call) { call.reply.simple(to_hex(data_set_digest(call.keys))); }

void debug_digest_value(Call& call) {
  call.reply.array(call.argc() - 2);
  for (const std::string_view key : call.args.subspan(2)) {
    call.reply.simple(to_hex(value_digest(call.keys.find_raw(call.db(), key))));
  }
}

namespace {

// The table has no chains: a bucket holds seven entries and puts the rest into its neighbours.
void append_table(std::string& text, const DictStatistics& table) {
  append_format(text, "Hash table 0 stats (main hash table):\n");
  if (table.entries == 0) {
    append_format(text, "No stats available for empty dictionaries\n");
    return;
  }
  const size_t slots = table.buckets == 0 ? table.entries : table.buckets * Bucket::kSlots;
  append_format(text, " table size: {}\n number of elements: {}\n", slots, table.entries);
  if (table.buckets == 0) return;
  append_format(text, " segments: {}\n buckets: {}\n elements outside their bucket: {}\n", table.segments,
                table.buckets, table.displaced);
  append_format(text, " Bucket fill distribution:\n");
  for (size_t fill = 0; fill < table.fill.size(); ++fill) {
    if (table.fill[fill] == 0) continue;
    append_format(text, "   {}: {} ({:.2f}%)\n", fill, table.fill[fill],
                  100.0 * static_cast<double>(table.fill[fill]) / static_cast<double>(table.buckets));
  }
}

}  // namespace

void debug_htstats(Call& call) {
  const auto db = read_integer(call, call.args[2]);
  if (!db) return;
  if (*db < 0 || *db >= call.keys.database_count()) return call.reply.error("ERR Out of range database");
  const DictStatistics table = call.keys.table_statistics(static_cast<int>(*db));
  std::string text = "[Dictionary HT]\n";
  append_table(text, table);
  // Expiries lie in the entries themselves, so there is no second table.
  text += "[Expires HT]\n";
  if (table.expiring == 0) {
    text += "Hash table 0 stats (main hash table):\nNo stats available for empty dictionaries\n";
  } else {
    append_format(text, "Hash table 0 stats (main hash table):\n number of elements: {}\n", table.expiring);
  }
  call.reply.verbatim(text);
}

namespace {

// Returns the hash table of a large value, or null if it has none.
const Dict* table_of(const Entry& entry) {
  const Object* object = Dict::object_of(entry);
  return object == nullptr ? nullptr : object->table();
}

// Returns the flat table of a value, as the statistics of a table without buckets, or nothing if it has none.
std::optional<DictStatistics> flat_statistics(const Entry& entry) {
  const auto of = [](const auto& opened) -> std::optional<DictStatistics> {
    if (opened->flat() == nullptr) return std::nullopt;
    return DictStatistics{.entries = opened->size()};
  };
  if (entry.type() == ValueType::hash) return of(Opened<HashObject>(entry));
  if (entry.type() == ValueType::set) return of(Opened<SetObject>(entry));
  return entry.type() == ValueType::zset ? of(Opened<ZsetObject>(entry)) : std::nullopt;
}

// Returns a listpack without a block if the value is none.
Listpack listpack_of(const Entry& entry) {
  if (entry.value().encoding() != "listpack") return Listpack(nullptr);
  if (PackRoom room; entry.type() == ValueType::hash)
    return Listpack::copy_of(Opened<HashObject>(entry)->listpack(room));
  return entry.type() == ValueType::zset ? Opened<ZsetObject>(entry)->packed()->clone() : Listpack(nullptr);
}

void print(const Listpack& pack) {
  fmt::print("{{total bytes {}}} {{num entries {}}}\n", pack.size_bytes(), pack.count());
  Listpack::Scratch scratch;
  for (auto at = pack.first(); at != Listpack::kEnd; at = pack.next(at)) {
    fmt::print("{{offset {}}} {}\n", at, in_quotes(pack.get(at).view(scratch)));
  }
}

void print(const ListObject& list) {
  for (size_t i = 0; i < list.node_count(); ++i) {
    const ListObject::NodeView node = list.node(i);
    fmt::print("{{node {}}} {{{}}} {{bytes {}}}\n", i, node.plain ? "plain" : "listpack", node.bytes.size());
    if (!node.plain) print(Listpack::copy_of(node.bytes));
  }
}

// Returns the fields that DEBUG OBJECT shows for lists only.
std::string list_nodes(const ListObject& list, const EncodingLimits& limits) {
  size_t bytes = 0;
  for (size_t i = 0; i < list.node_count(); ++i) bytes += list.node(i).bytes.size();
  const double average =
      list.node_count() == 0 ? 0 : static_cast<double>(list.size()) / static_cast<double>(list.node_count());
  return fmt::format(" ql_nodes:{} ql_avg_node:{:.2f} ql_listpack_max:{} ql_compressed:0 ql_uncompressed_size:{}",
                     list.node_count(), average, limits.list_node, bytes);
}

}  // namespace

void debug_object(Call& call) {
  const Entry* entry = call.keys.find_raw(call.db(), call.args[2]);
  if (entry == nullptr) return call.reply.error(kNoSuchKey);
  const Value value = entry->value();
  if (entry->type() == ValueType::string && !call.reply.claim(value.length())) return;  // for compressing it
  const int64_t idle_ms = entry->idle_ms(call.now_ms());
  constexpr int64_t kClockBits = 0xffffff;
  std::string text =
      fmt::format("Value at:{} refcount:{} encoding:{} serializedlength:{} lru:{} lru_seconds_idle:{}", fmt::ptr(entry),
                  reference_count(value, call.node.config()), shown_encoding(value, call.node.config()),
                  serialized_length(value, call.node.config().rdb_compression),
                  (call.now_ms() - idle_ms) / 1000 & kClockBits, idle_ms / 1000);
  if (value.type() == ValueType::list) {
    text += list_nodes(*Opened<ListObject>(value), call.node.config().encodings);
  }
  call.reply.simple(text);
}

void debug_htstats_key(Call& call) {
  const Entry* entry = call.keys.find(call.db(), call.args[2]);
  if (entry == nullptr) return call.reply.error(kNoSuchKey);
  const Dict* table = table_of(*entry);
  const auto statistics = table != nullptr ? table->statistics() : flat_statistics(*entry);
  if (!statistics) {
    return call.reply.error("ERR The value stored at the specified key is not represented using an hash table");
  }
  std::string text;
  append_table(text, *statistics);
  call.reply.verbatim(text);
}

void debug_listpack(Call& call) {
  const Entry* entry = call.keys.find(call.db(), call.args[2]);
  if (entry == nullptr) return call.reply.error(kNoSuchKey);
  const Listpack pack = listpack_of(*entry);
  if (!pack) return call.reply.error("ERR Not a listpack encoded object.");
  print(pack);
  call.reply.simple("Listpack structure printed on stdout");
}

void debug_quicklist(Call& call) {
  const Entry* entry = call.keys.find(call.db(), call.args[2]);
  if (entry == nullptr) return call.reply.error(kNoSuchKey);
  if (entry->type() != ValueType::list) return call.reply.error("ERR Not a quicklist encoded object.");
  print(*Opened<ListObject>(*entry));
  call.reply.simple("Quicklist structure printed on stdout");
}

void debug_structsize(Call& call) {
  call.reply.simple(fmt::format("bits:{} entry:{} bucket:{} segment:{} value:{} session:{}", 8 * sizeof(void*),
                                sizeof(Entry), sizeof(Bucket), sizeof(Segment), sizeof(Value),
                                sizeof(server::Session)));
}

}  // namespace holdfast::node
