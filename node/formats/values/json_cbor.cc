#include "node/formats/values/json_cbor.h"

#include <algorithm>
#include <cstring>
#include <optional>

#include "node/formats/values/json_import.h"
#include "node/json/narrow_floats.h"

namespace holdfast::node {

namespace {

using json::FloatFormat;

struct TypedArray {
  uint64_t tag;
  size_t width;
  bool is_signed = false;
  std::optional<FloatFormat> floats = {};
};

constexpr TypedArray kTypedArrays[] = {
    {.tag = 64, .width = 1},
    {.tag = 69, .width = 2},
    {.tag = 70, .width = 4},
    {.tag = 71, .width = 8},
    {.tag = 72, .width = 1, .is_signed = true},
    {.tag = 77, .width = 2, .is_signed = true},
    {.tag = 78, .width = 4, .is_signed = true},
    {.tag = 79, .width = 8, .is_signed = true},
    {.tag = 84, .width = 2, .floats = FloatFormat::fp16},
    {.tag = 85, .width = 4, .floats = FloatFormat::fp32},
    {.tag = 86, .width = 8, .floats = FloatFormat::fp64},
    {.tag = 65536, .width = 2, .floats = FloatFormat::bf16},  // This tag is RedisJSON's own.
};

class CborReader {
 public:
  explicit CborReader(std::string_view bytes) : rest_(bytes) {}

  Result<json::Document> run() {
    if (read_item() && !rest_.empty()) out_.invalid("bytes follow the CBOR item");
    return out_.finish();
  }

 private:
  enum class Major : uint8_t { positive, negative, bytes, text, array, map, tag, simple };
  // The low five bits of an item's first byte.
  enum Info : uint8_t { kFalse = 20, kTrue, kNull, kOneByte = 24, kTwoBytes, kFourBytes, kEightBytes };
  struct Head {
    Major major = Major::positive;
    uint8_t info = 0;
    uint64_t argument = 0;
  };

  bool take(uint64_t size, std::string_view& bytes) {
    if (size > rest_.size()) return out_.invalid("the CBOR is truncated");
    bytes = rest_.substr(0, size);
    rest_.remove_prefix(size);
    return true;
  }

  bool read_head(Head& head) {
    std::string_view bytes;
    if (!take(1, bytes)) return false;
    const auto first = static_cast<uint8_t>(bytes[0]);
    head = {.major = static_cast<Major>(first >> 5), .info = static_cast<uint8_t>(first & 31)};
    if (head.info < kOneByte) return head.argument = head.info, true;
    if (head.info > kEightBytes) return out_.invalid("a CBOR item has no definite length");
    if (!take(uint64_t{1} << (head.info - kOneByte), bytes)) return false;
    for (const char byte : bytes) head.argument = head.argument << 8 | static_cast<uint8_t>(byte);
    return true;
  }

  bool read_string(Major major, std::string_view& bytes, std::string_view otherwise) {
    Head head;
    return read_head(head) && (head.major == major ? take(head.argument, bytes) : out_.invalid(otherwise));
  }

  // JsonImport::begin() bounds the recursion.
  bool read_item() {
    Head head;
    std::string_view text;
    if (!read_head(head)) return false;
    switch (head.major) {
      case Major::positive:
        return out_.integer(head.argument);
      case Major::negative:
        return out_.integer(-1 - json::Integer{head.argument});
      case Major::text:
        return take(head.argument, text) && out_.string(text);
      case Major::array:
        return read_container(json::Kind::array, head.argument);
      case Major::map:
        return read_container(json::Kind::object, head.argument);
      case Major::tag:
        return read_typed_array(head.argument);
      case Major::simple:
        return add_simple(head);
      case Major::bytes:
        break;
    }
    return out_.invalid("a CBOR byte string has no tag");
  }

  bool add_simple(const Head& head) {
    if (head.info == kFalse || head.info == kTrue) return out_.boolean(head.info == kTrue);
    if (head.info == kNull) return out_.null();
    if (head.info < kTwoBytes) return out_.invalid(fmt::format("the CBOR simple value {} is unknown", head.argument));
    // Outside a typed array, a float is narrow only if that is exact, so it keeps all its digits.
    constexpr FloatFormat kFormats[] = {FloatFormat::fp16, FloatFormat::fp32, FloatFormat::fp64};
    return out_.real(json::float_from_bits(head.argument, kFormats[head.info - kTwoBytes]));
  }

  bool read_name() {
    std::string_view name;
    return read_string(Major::text, name, "a member's name is not a string") && out_.name(name);
  }

  bool read_container(json::Kind kind, uint64_t count) {
    if (!out_.begin(kind)) return false;
    for (; count > 0; --count) {
      if ((kind == json::Kind::object && !read_name()) || !read_item()) return false;
    }
    out_.end();
    return true;
  }

  bool read_typed_array(uint64_t tag) {
    const TypedArray* type = std::ranges::find(kTypedArrays, tag, &TypedArray::tag);
    if (type == std::end(kTypedArrays)) return out_.invalid(fmt::format("the CBOR tag {} is unknown", tag));
    std::string_view bytes;
    if (!read_string(Major::bytes, bytes, "a typed array is not a byte string")) return false;
    if (bytes.size() % type->width != 0) return out_.invalid("a typed array ends inside an element");
    if (!out_.begin(json::Kind::array)) return false;
    for (; !bytes.empty(); bytes.remove_prefix(type->width)) {
      uint64_t bits = 0;
      std::memcpy(&bits, bytes.data(), type->width);  // Documents require a little-endian machine.
      if (!add_number(*type, bits)) return false;
    }
    out_.end();
    return true;
  }

  bool add_number(const TypedArray& type, uint64_t bits) {
    if (type.floats) {
      const double exact = json::float_from_bits(bits, *type.floats);
      return out_.real(json::narrow_float(exact, *type.floats).value_or(exact));
    }
    if (!type.is_signed) return out_.integer(bits);
    const size_t unused_bits = 64 - 8 * type.width;
    return out_.integer(static_cast<int64_t>(bits << unused_bits) >> unused_bits);
  }

  std::string_view rest_;
  JsonImport out_;
};

}  // namespace

Result<json::Document> json_from_cbor(std::string_view bytes) { return CborReader(bytes).run(); }

}  // namespace holdfast::node
