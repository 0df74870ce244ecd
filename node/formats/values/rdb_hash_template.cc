// Hashes of Redis 8.10 that share the names of their fields, and the templates that hold these. They become plain hashes.
//
//   template  id | count | names; a record of its own, before the keys
//   29        names | listpack of the id and the values          names: 0 and a listpack of them,
//   31        names | values                                            or 1, count and texts
//   30        listpack of the template's id and the values
//   32        the template's id | values
#include "node/formats/values/rdb_hash_template.h"

#include <utility>
#include <vector>

#include "node/collections/hash_object.h"

namespace holdfast::node {

namespace {

constexpr std::string_view kTemplateFault = "Template-encoded hash with invalid fields";

using FieldNames = std::vector<std::string>;

bool read_field_names(RdbDecoder& in, FieldNames& texts) {
  uint64_t count = 0;
  if (!in.read_length(count)) return false;
  for (; count > 0; --count) {
    if (!in.read_string(texts.emplace_back())) return false;
  }
  return true;
}

bool read_names(RdbDecoder& in, FieldNames& names) {
  enum Form : uint64_t { kPacked = 0, kPlain = 1 };
  uint64_t form = 0;
  if (!in.read_length(form)) return false;
  if (form == kPlain) return read_field_names(in, names);
  std::string_view block;
  if (form != kPacked) return in.corrupt(kTemplateFault);
  if (!in.read_text(block)) return false;
  const Listpack pack = in.load_listpack(block);
  if (!pack) return in.corrupt(kTemplateFault);
  Listpack::Scratch scratch;
  for (auto at = pack.first(); at != Listpack::kEnd; at = pack.next(at)) names.emplace_back(pack.get(at).view(scratch));
  return true;
}

const FieldNames* find_names(RdbDecoder& in, uint64_t id) {
  const FieldNames* names = in.hash_template(id);
  if (names == nullptr) (void)in.corrupt(fmt::format("A hash refers to template {}, which is not in the file", id));
  return names;
}

void take_hash(std::unique_ptr<HashObject> hash, std::optional<Value>& value) {
  if (!hash->gone()) value = Value::object(std::move(hash));
}

// `names` may be null: the block then names a template.
bool read_packed(RdbDecoder& in, const EncodingLimits& limits, const FieldNames* names, std::optional<Value>& value) {
  std::string_view block;
  if (!in.read_text(block)) return false;
  const Listpack pack = in.load_listpack(block);
  if (!pack || pack.empty()) return in.corrupt(kTemplateFault);
  auto at = pack.first();
  const auto id = pack.get(at).integer;
  if (!id) return in.corrupt(kTemplateFault);
  if (names == nullptr) names = find_names(in, static_cast<uint64_t>(*id));
  if (names == nullptr) return false;
  if (pack.count() != names->size() + 1) return in.corrupt(kTemplateFault);
  auto hash = std::make_unique<HashObject>();
  Listpack::Scratch scratch;
  for (const std::string& name : *names) {
    at = pack.next(at);
    if (!hash->set(name, pack.get(at).view(scratch), limits)) return in.corrupt(kTemplateFault);
  }
  take_hash(std::move(hash), value);
  return true;
}

bool read_values(RdbDecoder& in, const EncodingLimits& limits, const FieldNames& names, std::optional<Value>& value) {
  auto hash = std::make_unique<HashObject>();
  std::string_view text;
  for (const std::string& name : names) {
    if (!in.read_text(text)) return false;
    if (!hash->set(name, text, limits)) return in.corrupt(kTemplateFault);
  }
  take_hash(std::move(hash), value);
  return true;
}

}  // namespace

bool read_rdb_template(RdbDecoder& in) {
  uint64_t id = 0;
  FieldNames names;
  if (!in.read_length(id) || !read_field_names(in, names)) return false;
  in.keep_hash_template(id, std::move(names));
  return true;
}

bool read_rdb_hash_named_listpack(RdbDecoder& in, const EncodingLimits& limits, std::optional<Value>& value) {
  FieldNames names;
  return read_names(in, names) && read_packed(in, limits, &names, value);
}

bool read_rdb_hash_named(RdbDecoder& in, const EncodingLimits& limits, std::optional<Value>& value) {
  FieldNames names;
  return read_names(in, names) && read_values(in, limits, names, value);
}

bool read_rdb_hash_template_listpack(RdbDecoder& in, const EncodingLimits& limits, std::optional<Value>& value) {
  return read_packed(in, limits, nullptr, value);
}

bool read_rdb_hash_template(RdbDecoder& in, const EncodingLimits& limits, std::optional<Value>& value) {
  uint64_t id = 0;
  if (!in.read_length(id)) return false;
  const FieldNames* names = find_names(in, id);
  return names != nullptr && read_values(in, limits, *names, value);
}

}  // namespace holdfast::node
