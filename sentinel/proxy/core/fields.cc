#include "sentinel/proxy/core/fields.h"

namespace holdfast::sentinel::proxy {

Fields::Fields(std::string_view text) : restoring_(true) {
  for (link::Reader reader(text); reader.ok() && !reader.finished();) {
    const std::string_view name = take_item(reader);
    found_.emplace_back(name, take_item(reader));
    require("(truncated)", reader.ok());
  }
}

Result<> Fields::result() const {
  if (!invalid_.empty()) return fail("the field {} is invalid", invalid_);
  return {};
}

void Fields::require(std::string_view name, bool valid) {
  if (restoring_ && !valid && invalid_.empty()) invalid_ = name;
}

size_t Fields::begin_item() {
  link::put_word(text_, 0);
  return text_.size();
}

void Fields::end_item(size_t begin) {
  std::string length;
  link::put_word(length, text_.size() - begin);
  length.copy(&text_[begin - length.size()], length.size());
}

std::optional<std::string_view> Fields::find(std::string_view name) {
  for (size_t tried = 0; tried < found_.size(); ++tried) {
    const auto& [candidate, value] = found_[next_++ % found_.size()];
    if (candidate == name) return value;
  }
  return std::nullopt;
}

}  // namespace holdfast::sentinel::proxy
