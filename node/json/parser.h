// Parses JSON text (RFC 8259, in UTF-8) straight into a document. Any thread.
#pragma once

#include <cstddef>
#include <string_view>

#include "common/base/result.h"
#include "node/json/document.h"

namespace holdfast::node::json {

// `max_depth` is at most kMaxDepth. An error names the cause and the place: "syntax error at line 1 column 4".
Result<Document> parse(std::string_view text, size_t max_depth = kMaxClientDepth);

}  // namespace holdfast::node::json
