// JSON documents, as values of the module type ReJSON-RL. docs/formats/rdb.md describes the versions.
#include <memory>
#include <string>
#include <utility>

#include "node/collections/opened.h"
#include "node/formats/values/json_cbor.h"
#include "node/formats/values/json_import.h"
#include "node/formats/values/module_value.h"
#include "node/formats/values/value_codec.h"
#include "node/json/frozen_json.h"
#include "node/json/json_object.h"
#include "node/json/parser.h"
#include "node/json/text.h"

namespace holdfast::node {

namespace {

constexpr std::string_view kJsonModule = "ReJSON-RL";
// Holdfast writes kJsonText, which both RedisJSON and valkey-json read.
enum JsonVersion : uint8_t { kJsonNodes = 0, kJsonTextWithTrailer = 2, kJsonText = 3, kJsonCbor = 4 };
constexpr size_t kJsonSliceBytes = 32 * 1024;

// Reads version 0, in which each node begins with its type.
class JsonNodeReader {
 public:
  JsonNodeReader(ModuleReader& in, JsonImport& out) : in_(in), out_(out) {}

  // JsonImport::begin() bounds the recursion.
  bool read_node() {
    uint64_t type = 0;
    int64_t integer = 0;
    double real = 0;
    std::string_view text;
    if (!in_.read_unsigned(type)) return false;
    switch (type) {
      case kNull:
        return out_.null();
      case kString:
        return in_.read_string(text) && out_.string(text);
      case kDouble:
        return in_.read_double(real) && out_.real(real);
      case kInteger:
        return in_.read_signed(integer) && out_.integer(integer);
      case kBoolean:
        if (!in_.read_string(text)) return false;
        return text == "0" || text == "1" ? out_.boolean(text == "1") : out_.invalid("a boolean is neither 0 nor 1");
      case kObject:
        return read_container(json::Kind::object);
      case kArray:
        return read_container(json::Kind::array);
      default:
        return out_.invalid(fmt::format("a node has the unexpected type {}", type));
    }
  }

 private:
  static constexpr uint64_t kNull = 1, kString = 2, kDouble = 4, kInteger = 8, kBoolean = 16, kObject = 32, kArray = 64,
                            kMember = 128;

  bool read_name() {
    uint64_t type = 0;
    std::string_view name;
    if (!in_.read_unsigned(type)) return false;
    if (type != kMember) return out_.invalid("a member has no name");
    return in_.read_string(name) && out_.name(name);
  }

  bool read_container(json::Kind kind) {
    uint64_t count = 0;
    if (!in_.read_unsigned(count) || !out_.begin(kind)) return false;
    for (; count > 0; --count) {
      if ((kind == json::Kind::object && !read_name()) || !read_node()) return false;
    }
    out_.end();
    return true;
  }

  ModuleReader& in_;
  JsonImport& out_;
};

bool take_document(ModuleReader& in, Result<json::Document> document, std::optional<Value>& value) {
  if (!document) return in.corrupt("Invalid JSON document: " + document.error().text);
  // Numbers can grow when they are printed, and a longer text could be saved but never loaded again.
  if (document->memory_bytes() > json::kMaxUnmeasuredBytes && json::text_size(document->root()) > json::kMaxTextBytes) {
    return in.corrupt("A JSON document exceeds 4 GB");
  }
  value = Value::object(std::make_unique<JsonObject>(std::move(*document)));
  return true;
}

bool read_json_nodes(ModuleReader& in, std::optional<Value>& value) {
  JsonImport document;
  const bool decoder_failed = !JsonNodeReader(in, document).read_node() && document.ok();
  return !decoder_failed && take_document(in, document.finish(), value);
}

bool read_json_text(ModuleReader& in, std::optional<Value>& value) {
  bool complete = false;
  const auto read = [&](const json::TakePiece& take) { complete = in.read_string_in_pieces(std::nullopt, take); };
  auto document = json::parse_pieces(read, json::kMaxDepth);
  return complete && (in.has_dropped(value) || take_document(in, std::move(document), value));
}

bool read_json(ModuleReader& in, std::optional<Value>& value) {
  std::string_view bytes;
  uint64_t has_strings = 0;
  switch (in.version()) {
    case kJsonNodes:
      return read_json_nodes(in, value);
    case kJsonTextWithTrailer:
      if (!read_json_text(in, value) || !in.read_unsigned(has_strings)) return false;
      return has_strings == 0 || (in.read_string(bytes) && in.read_string(bytes));
    case kJsonText:
      return read_json_text(in, value);
    case kJsonCbor:
      return in.read_string(bytes) && take_document(in, json_from_cbor(bytes), value);
    default:
      return in.unsupported_version();
  }
}

// Divides a document's text into slices of kJsonSliceBytes. The boundaries do not depend on how the document is stored.
class JsonSlices {
 public:
  explicit JsonSlices(const Value& value) {
    // A snapshot passes the result of freeze(), which exists only to be consumed here.
    if (value.is_object()) rest_ = dynamic_cast<FrozenJson*>(const_cast<Object*>(&value.object()));
    if (rest_ != nullptr) return;
    const json::View root = Opened<JsonObject>(value)->root();
    if (root.memory_bytes() > json::kMaxUnmeasuredBytes) {
      rest_ = &own_.emplace(root);
    } else {
      json::append_text(text_, root);
    }
  }

  // Call it before next().
  size_t text_size() const { return rest_ != nullptr ? rest_->text_size() : text_.size(); }
  // Advances to the next slice, and returns false after the last one.
  bool next() {
    if (std::exchange(started_, true)) text_.erase(0, kJsonSliceBytes);
    if (rest_ != nullptr) rest_->write(text_, kJsonSliceBytes);
    return !text_.empty();
  }
  std::string_view slice() const { return std::string_view(text_).substr(0, kJsonSliceBytes); }

 private:
  std::optional<FrozenJson> own_;
  FrozenJson* rest_ = nullptr;  // null if the whole text is in text_
  std::string text_;
  bool started_ = false;
};

SlicedWrite write_rdb_json(RdbOutput& out, const Value& value, RdbDialect) {
  JsonSlices text(value);
  ModuleWriter fields(out, kJsonModule, kJsonText);
  fields.begin_string(text.text_size());
  while (text.next()) {
    fields.put_string_piece(text.slice());
    co_await std::suspend_always();
  }
  fields.end();
}

SlicedWrite write_json_commands(CommandOutput& out, std::string_view key, const Value& value) {
  JsonSlices text(value);
  out.begin(4);
  out.word("JSON.SET");
  out.word(key);
  out.word(".");
  out.begin_word(text.text_size());
  while (text.next()) {
    out.put_raw(text.slice());
    co_await std::suspend_always();
  }
  out.end_word();
}

void digest_json(DigestInput& digest, const Value& value) {
  for (JsonSlices text(value); text.next();) digest.ordered(text.slice());
}

}  // namespace

constinit const ValueCodec kJsonCodec = {
    .type = ValueType::json,
    .module_name = kJsonModule,
    .read_module = read_json,
    .rdb_type = module_rdb_type,
    .write_rdb = write_rdb_json,
    .write_commands = write_json_commands,
    .digest_type = kModuleDigestType,
    .digest = digest_json,
    .required_features = [](const Value&) { return RequiredFeatures{.json = true}; },
};

}  // namespace holdfast::node
