#include "common/archive/aof_translator.h"

#include <algorithm>
#include <array>
#include <climits>
#include <utility>

#include "common/base/text.h"
#include "common/resp/writer.h"

namespace holdfast::archive {

namespace {

// Reads the auxiliary fields with which an RDB file begins. The node's own reader would refuse a file with types or a
// version that Holdfast does not know, and such a file must still be restorable for the server that wrote it.
class AuxFields {
 public:
  explicit AuxFields(std::string_view rdb) : rest_(rdb) { take(kMagicLength); }

  bool at_field() { return take(1) == "\xfa"; }
  // Returns "" for a compressed string.
  std::string string() {
    const uint64_t first = big_endian(1);
    if (first >> 6 != 3) return std::string(take(length(first)));
    if (first == kCompressed) {
      const uint64_t stored = length(big_endian(1));
      length(big_endian(1));
      take(stored);
      return "";
    }
    uint64_t value = 0;  // Database numbers are never negative.
    const std::string_view bytes = take(uint64_t{1} << (first & 3));
    for (size_t i = bytes.size(); i-- > 0;) value = value << 8 | static_cast<unsigned char>(bytes[i]);
    return std::to_string(value);
  }

 private:
  static constexpr size_t kMagicLength = 9;
  static constexpr uint64_t kCompressed = 0xc3, kLength32 = 0x80;

  std::string_view take(uint64_t count) {
    const std::string_view bytes = rest_.substr(0, count);
    rest_.remove_prefix(bytes.size());
    return bytes;
  }
  uint64_t big_endian(size_t count) {
    uint64_t value = 0;
    for (const char byte : take(count)) value = value << 8 | static_cast<unsigned char>(byte);
    return value;
  }
  uint64_t length(uint64_t first) {
    if (first >> 6 == 0) return first;
    if (first >> 6 == 1) return (first & 0x3f) << 8 | big_endian(1);
    return big_endian(first == kLength32 ? 4 : 8);
  }

  std::string_view rest_;
};

int database_number(std::string_view text) {
  return static_cast<int>(std::clamp<int64_t>(parse_int64(text).value_or(0), 0, INT_MAX));
}

}  // namespace

int stream_database(std::string_view rdb) {
  for (AuxFields fields(rdb); fields.at_field();) {
    const std::string name = fields.string(), value = fields.string();
    if (name == "repl-stream-db") return database_number(value);
  }
  return 0;
}

Result<> AofTranslator::translate(std::string_view bytes, std::string& aof) {
  using Status = resp::RequestParser::Status;
  if (!std::exchange(selected_, true)) {
    const std::string number = std::to_string(database_);
    resp::Writer(aof).command(std::array<std::string_view, 2>{"SELECT", number});
  }
  rest_ += bytes;
  std::string_view unparsed = rest_;
  while (!unparsed.empty()) {
    const Status status = parser_.parse(unparsed, {.max_bulk = INT64_MAX / 2});
    if (status == Status::error) return fail("it has a malformed command");
    if (status == Status::need_more) break;
    if (keeps(parser_.args())) aof += unparsed.substr(0, parser_.consumed());
    unparsed.remove_prefix(parser_.consumed());
  }
  rest_.erase(0, rest_.size() - unparsed.size());
  return {};
}

bool AofTranslator::keeps(std::span<const std::string_view> argv) {
  if (argv.empty()) return false;
  const auto is = [name = argv[0]](std::string_view command) {
    return name.size() == command.size() && iequals(name, command);
  };
  if (is("select") && argv.size() == 2) database_ = database_number(argv[1]);
  if (is("flushdb")) flushed_.insert(database_);
  if (is("flushall")) flushed_.insert(kAllDatabases);
  // A PING with an argument carries one of Holdfast's own records, such as a change of users.
  return !(is("ping") && argv.size() == 1) && !is("publish") && !is("spublish") && !is("replconf");
}

std::set<int> AofTranslator::flushed_databases() const {
  return flushed_.contains(kAllDatabases) ? std::set<int>() : flushed_;
}

}  // namespace holdfast::archive
