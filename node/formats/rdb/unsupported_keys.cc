#include "node/formats/rdb/unsupported_keys.h"

#include <cerrno>

#include "common/base/text.h"

namespace holdfast::node {

void UnsupportedKeys::add(int db, std::string_view key, const std::string& description, bool skippable) {
  constexpr size_t kMaxTypes = 100;  // A damaged file must not make the message arbitrarily long.
  if (count_++ == 0 || !skippable) example_ = fmt::format("Key {} in DB {} is {}", in_quotes(key), db, description);
  skippable_ = skippable_ && skippable;
  ++counts_[counts_.size() < kMaxTypes || counts_.contains(description) ? description : "other types"];
}

std::string UnsupportedKeys::counts_by_type() const {
  std::string text;
  for (const auto& [description, keys] : counts_) {
    text += fmt::format("{}{} ({})", text.empty() ? "" : ", ", description, keys);
  }
  return text;
}

std::string UnsupportedKeys::warning() const {
  return fmt::format("Skipped {} keys whose value types this server does not support: {}", count_, counts_by_type());
}

Error UnsupportedKeys::refusal(bool read_whole_file) const {
  return {
      fmt::format(
          "{}, which this server does not support. Unsupported keys in {}: {}. Delete them on the server that wrote the file{}",
          example_, read_whole_file ? "the file" : "the readable part of the file", counts_by_type(),
          skippable_ ? ", or set `load-foreign-values skip` to leave such keys out" : ""),
      ENOTSUP};
}

}  // namespace holdfast::node
