// Builds a JSON document from the values in a file, and checks what json::Builder leaves to its caller.
#pragma once

#include <cmath>
#include <cstdint>
#include <string>
#include <string_view>

#include "common/base/result.h"
#include "node/json/builder.h"
#include "node/json/text.h"

namespace holdfast::node {

// Each function returns false if the document is invalid, after which only finish() may be called.
class JsonImport {
 public:
  bool null() { return builder_.null(), count_text(kScalarChars); }
  bool boolean(bool value) { return builder_.boolean(value), count_text(kScalarChars); }
  bool integer(json::Integer value) {
    if (value < INT64_MIN) return invalid("an integer is out of range");
    return builder_.integer(value), count_text(kScalarChars);
  }
  bool real(double value) {
    if (!std::isfinite(value)) return invalid("a number is infinite or NaN");
    return builder_.real(value), count_text(kScalarChars);
  }
  // Strings and names are not escaped yet.
  bool string(std::string_view text) { return add_text(text, &json::Builder::string); }
  bool name(std::string_view text) { return add_text(text, &json::Builder::name); }
  bool begin(json::Kind container) {
    if (builder_.depth() == json::kMaxDepth) return invalid(fmt::format("it has more than {} levels", json::kMaxDepth));
    return builder_.begin(container), count_text(kPunctuationChars);
  }
  void end() { builder_.end(); }

  bool invalid(std::string_view reason) {
    error_ = reason;
    return false;
  }
  bool ok() const { return error_.empty(); }
  Result<json::Document> finish() {
    if (!ok()) return fail("{}", error_);
    return builder_.finish();
  }

 private:
  // Upper bounds for the text, including a comma.
  static constexpr size_t kScalarChars = 25, kPunctuationChars = 3;

  bool count_text(size_t bytes) {
    text_bytes_ += bytes;
    return text_bytes_ <= json::kMaxTextBytes || invalid("its text could exceed 4 GB");
  }
  bool add_text(std::string_view text, void (json::Builder::*add)(std::string_view)) {
    if (!json::is_utf8(text)) return invalid("a string is not valid UTF-8");
    const std::string_view escaped = json::escape(text, scratch_);
    if (!count_text(escaped.size() + kPunctuationChars)) return false;
    (builder_.*add)(escaped);
    return true;
  }

  json::Builder builder_;
  uint64_t text_bytes_ = 0;
  std::string scratch_, error_;
};

}  // namespace holdfast::node
