#include "tests/fuzz/data_text.h"

#include <algorithm>
#include <vector>

#include "common/base/text.h"
#include "node/collections/bloom_object.h"
#include "node/collections/hash_object.h"
#include "node/collections/list_object.h"
#include "node/collections/opened.h"
#include "node/collections/set_object.h"
#include "node/collections/stream_object.h"
#include "node/collections/zset_object.h"
#include "node/json/json_object.h"
#include "node/json/text.h"

namespace holdfast::fuzz {
namespace {

using namespace node;  // NOLINT: the values' types

std::string joined(std::vector<std::string> parts) {
  std::ranges::sort(parts);
  std::string out;
  for (const std::string& part : parts) out += " " + part;
  return out;
}

std::string text_of(const ListObject& list) {
  std::string out = "list";
  Listpack::Scratch scratch;
  for (auto at = list.at(0); at; at.next()) out += " " + in_quotes((*at).view(scratch));
  return out;
}

std::string text_of(const SetObject& set) {
  std::vector<std::string> members;
  set.for_each([&](std::string_view member) { members.push_back(in_quotes(member)); });
  return "set" + joined(std::move(members));
}

std::string text_of(const ZsetObject& zset) {
  std::string out = "zset";
  zset.for_each([&](std::string_view member, double score) {
    char text[kDoubleChars];
    out += fmt::format(" {}={}", in_quotes(member), std::string_view(text, write_double(text, score)));
  });
  return out;
}

std::string text_of(const HashObject& hash) {
  std::vector<std::string> fields;
  hash.for_each([&](std::string_view field, std::string_view value, int64_t expires_ms) {
    fields.push_back(in_quotes(field) + "=" + in_quotes(value));
    if (expires_ms != HashObject::kNoExpiry) fields.back() += fmt::format("@{}", expires_ms);
  });
  return "hash" + joined(std::move(fields));
}

std::string text_of(StreamId id) { return fmt::format("{}-{}", id.ms, id.seq); }

std::string text_of(const StreamObject& stream) {
  std::string out = fmt::format("stream last {} deleted {} added {}:", text_of(stream.last_id()),
                                text_of(stream.max_deleted_id()), stream.entries_added());
  for (StreamRange range(stream, kFirstStreamId, kLastStreamId); range.next();) {
    out += " " + text_of(range.id());
    range.for_each_field([&](const Listpack::Element& field, const Listpack::Element& value) {
      Listpack::Scratch scratch;
      out += " " + in_quotes(field.view(scratch));
      out += "=" + in_quotes(value.view(scratch));
    });
  }
  for (const auto& [name, group] : stream.groups()) {
    out += fmt::format("; group {} last {} consumers", in_quotes(name), text_of(group->last_id));
    for (const auto& [consumer, known] : group->consumers()) out += " " + in_quotes(consumer);
    out += " pending";
    for (auto at = group->pending().first(); at; at.next()) {
      out += fmt::format(" {}:{}", text_of(at.id()), in_quotes(group->consumer(at->consumer).name));
    }
  }
  return out;
}

std::string text_of(const JsonObject& document) {
  std::string out = "json ";
  json::append_text(out, document.root());
  return out;
}

std::string text_of(const BloomObject& filter) {
  std::string out = "bloom " + in_quotes(filter.header().encode());
  uint64_t offset = 0;
  for (const BloomLayer& layer : filter.header().layers) {
    out += fmt::format(" {:x}", std::hash<std::string>()(filter.read(offset, layer.bytes())));
    offset += layer.bytes();
  }
  return out;
}

}  // namespace

std::string value_text(const Entry& entry) {
  switch (entry.type()) {
    case ValueType::string: {
      Value::Scratch scratch;
      return "string " + in_quotes(entry.bytes(scratch));
    }
    case ValueType::list:
      return text_of(*Opened<ListObject>(entry));
    case ValueType::set:
      return text_of(*Opened<SetObject>(entry));
    case ValueType::zset:
      return text_of(*Opened<ZsetObject>(entry));
    case ValueType::hash:
      return text_of(*Opened<HashObject>(entry));
    case ValueType::stream:
      return text_of(static_cast<const StreamObject&>(*entry.object()));
    case ValueType::json:
      return text_of(*Opened<JsonObject>(entry));
    case ValueType::bloom:
      return text_of(static_cast<const BloomObject&>(*entry.object()));
  }
  return {};
}

DataText data_text(const Keyspace& keys) {
  DataText data;
  for (int db = 0; db < keys.database_count(); ++db) {
    keys.for_each_key(db, [&](const Entry& entry) {
      std::string text = value_text(entry);
      if (const auto expires_at = entry.expires_at()) text += fmt::format(" until {}", to_unix_ms(*expires_at));
      data[fmt::format("{} {}", db, in_quotes(entry.key()))] = std::move(text);
    });
  }
  return data;
}

std::string first_difference(const DataText& here, const DataText& there) {
  for (const auto& [name, text] : here) {
    const auto other = there.find(name);
    if (other == there.end()) return fmt::format("{} is missing: {}", name, text);
    if (other->second != text) return fmt::format("{} is\n  {}\nand not\n  {}", name, other->second, text);
  }
  for (const auto& [name, text] : there) {
    if (!here.contains(name)) return fmt::format("{} is too many: {}", name, text);
  }
  return {};
}

}  // namespace holdfast::fuzz
