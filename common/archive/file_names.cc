#include "common/archive/file_names.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <ctime>
#include <span>
#include <vector>

#include "common/base/text.h"

namespace holdfast::archive {

namespace {

constexpr int64_t kLargestNumber = int64_t{1} << 60;  // The sum of two such numbers cannot overflow.
constexpr int64_t kLongestDuration = int64_t{1} << 32;

std::string utc_text(Second time, const char* format) {
  const auto seconds = static_cast<time_t>(time);
  tm parts{};
  std::string text(64, '\0');
  text.resize(::gmtime_r(&seconds, &parts) == nullptr ? 0 : std::strftime(text.data(), text.size(), format, &parts));
  return text;
}

std::string compact_time(Second time) { return utc_text(time, "%Y%m%dT%H%M%SZ"); }

// Reads the fields of a name from left to right. A malformed field yields some value, so the caller must format the result
// again and compare it with the name. That also gives each file exactly one name.
class NameFields {
 public:
  explicit NameFields(std::string_view name) : fields_(split(name.substr(0, name.rfind('.')), '_')) {}

  size_t left() const { return fields_.size() - next_; }
  std::string_view text() { return left() == 0 ? std::string_view() : fields_[next_++]; }
  int64_t number(int64_t largest = kLargestNumber) { return std::clamp(digits<int64_t>(10), int64_t{0}, largest); }
  uint64_t checksum() { return digits<uint64_t>(16); }
  RunId branch() { return RunId::parse(text()).value_or(RunId()); }
  Second time() {
    tm parts{};
    return ::strptime(std::string(text()).c_str(), "%Y%m%dT%H%M%SZ", &parts) == nullptr ? 0 : ::timegm(&parts);
  }

 private:
  template <class T>
  T digits(int base) {
    const std::string_view field = text();
    T value = 0;
    (void)std::from_chars(field.begin(), field.end(), value, base);
    return value;
  }

  std::vector<std::string_view> fields_;
  size_t next_ = 0;
};

template <class Name>
std::optional<Name> if_named(const Name& name, std::string_view text) {
  return text_of(name) == text ? std::optional(name) : std::nullopt;
}

std::string escaped_group(std::string_view group) {
  std::string text;
  for (const char c : group) {
    const bool plain =
        (to_lower(c) >= 'a' && to_lower(c) <= 'z') || (c >= '0' && c <= '9') || (c == '-' && !text.empty());
    text += plain ? std::string(1, c) : fmt::format("={:02x}", static_cast<unsigned char>(c));
  }
  return text;
}

std::string unescaped_group(std::string_view text) {
  std::string group;
  for (size_t at = 0; at < text.size(); ++at) {
    auto byte = static_cast<unsigned char>(text[at]);
    if (byte == '=' && at + 2 < text.size()) {
      (void)std::from_chars(&text[at + 1], &text[at + 1] + 2, byte, 16);
      at += 2;
    }
    group += static_cast<char>(byte);
  }
  return group;
}

bool is_hexadecimal(std::string_view text, size_t length) {
  return text.size() == length && text.find_first_not_of("0123456789abcdef") == std::string_view::npos;
}

}  // namespace

std::string text_of(const PeriodName& name) {
  return fmt::format("{}_{}_{}_{}.v{}", escaped_group(name.group), compact_time(name.started), name.owner, name.id,
                     kFormatVersion);
}

std::string text_of(const BaseName& name) {
  return fmt::format("base_{}_{}_{}_{:016x}.rdb", compact_time(name.time), name.branch.view(), name.offset,
                     name.checksum);
}

std::string text_of(const SegmentName& name) {
  const std::string flush =
      name.flush ? fmt::format("_flush_{}_{}", name.flush->time - name.begin, name.flush->offset - name.from) : "";
  return fmt::format("{:08}_{}_{}_{}_{}_{}{}_{:016x}.zst", name.number, compact_time(name.begin), name.end - name.begin,
                     name.branch.view(), name.from, name.to - name.from, flush, name.checksum);
}

std::optional<PeriodName> parse_period_name(std::string_view text) {
  NameFields fields(text);
  const PeriodName name{unescaped_group(fields.text()), fields.time(), std::string(fields.text()),
                        std::string(fields.text())};
  if (!is_hexadecimal(name.owner, 16) || !is_hexadecimal(name.id, 8)) return std::nullopt;
  return if_named(name, text);
}

std::optional<BaseName> parse_base_name(std::string_view text) {
  NameFields fields(text);
  if (fields.text() != "base") return std::nullopt;
  return if_named(BaseName{fields.time(), fields.branch(), fields.number(), fields.checksum()}, text);
}

std::optional<SegmentName> parse_segment_name(std::string_view text) {
  NameFields fields(text);
  SegmentName name;
  name.number = static_cast<uint64_t>(fields.number());
  name.begin = fields.time();
  name.end = name.begin + fields.number(kLongestDuration);
  name.branch = fields.branch();
  name.from = fields.number();
  name.to = name.from + fields.number();
  if (fields.left() > 1 && fields.text() == "flush") {
    name.flush = Flush{name.begin + fields.number(kLongestDuration), name.from + fields.number(name.to - name.from)};
  }
  name.checksum = fields.checksum();
  return if_named(name, text);
}

bool is_later_format(std::string_view directory) {
  const size_t suffix = directory.rfind(".v");
  return suffix != std::string_view::npos && parse_int64(directory.substr(suffix + 2)).value_or(0) > kFormatVersion;
}

std::string time_text(Second time) { return utc_text(time, "%Y-%m-%d %H:%M:%S UTC"); }

}  // namespace holdfast::archive
